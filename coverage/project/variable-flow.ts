/**
 * Follows an environment variable through the declarations of a project, to tell whether a fault can depend on it. It
 * does not tell the fields of an object apart, so in doubt a variable counts.
 */
import { nodesOfFile } from "../infer/source-file.ts";
import { childrenOf, nameOf, namesAlong, nodesIn, parseFunction, type Syntax } from "../engine/syntax.ts";
import {
  Bindings,
  type Identifier,
  isFunction,
  type Module,
  requiredBy,
  Scopes,
  stemOf,
  targetsOf,
} from "./bindings.ts";
import { scriptFile } from "./loader/assets.ts";

/** A statement that runs while the files load, or while a factory makes the machine. */
interface Definition {
  /** The bindings that the statement declares or may change. */
  readonly names: readonly string[];
  /** The bindings that it mentions anywhere, that it reads at once, and that it may call at once. */
  readonly mentioned: readonly string[];
  readonly read: readonly string[];
  readonly called: readonly string[];
}

/** The binding of a function, with those of each of its parameters. */
interface Signature {
  readonly name: string;
  readonly parameters: readonly (readonly string[])[];
}

/** A definition with this name shapes a chart or a model. */
const chart = "the chart";
/** These functions keep the functions among their arguments for later. */
const defers = /^(assign|enqueueActions|raise|sendTo|sendParent|emit|log|spawnChild|stopChild|cancel|and|or|not)$/;

const calleeName = (node: Syntax): string => ("callee" in node ? (namesAlong(node.callee).at(-1) ?? "") : "");

/** Lists the children of a node without types, and without actors, which never run. */
function partsOf(node: Syntax): Syntax[] {
  if (
    /^from(Promise|Callback|(Event)?Observable)$/.test(calleeName(node)) ||
    /^TS(Type(?!Assertion)|Interface)/.test(node.type)
  )
    return [];
  if (node.type === "Property" && !node.computed) return nameOf(node.key) === "actors" ? [] : [node.value];
  if (node.type !== "ObjectExpression") return childrenOf(node);
  const keyOf = (one: Syntax): string => (one.type === "Property" ? (nameOf(one.key) ?? "") : "");
  const isInvoke =
    node.properties.some((one) => keyOf(one) === "src") &&
    node.properties.some((one) => /^(input|onDone|onError)$/.test(keyOf(one)));
  return node.properties.filter((one) => !isInvoke || !/^(src|input)$/.test(keyOf(one)));
}

/** Returns the bindings that a node names by itself, or undefined if its parts have to be read. */
type Resolve = (node: Syntax) => string[] | undefined;

/** Lists the bindings that a node uses. A property or a string, which may name the environment's, begins with a dot. */
function namesIn(node: Syntax, resolve: Resolve, withFunctions = true): string[] {
  const inner = (one: Syntax): string[] => namesIn(one, resolve, withFunctions);
  if ("params" in node && !withFunctions) return [];
  const resolved = resolve(node);
  if (resolved !== undefined) return resolved;
  if (node.type === "Literal") return [`.${nameOf(node)}`];
  if (node.type === "ObjectPattern")
    return nodesIn(node).flatMap((one) =>
      one.type === "Identifier" ? `.${one.name}` : one.type === "AssignmentPattern" ? inner(one.right) : [],
    );
  if (node.type !== "MemberExpression" || node.computed) return partsOf(node).flatMap(inner);
  return [...inner(node.object), `.${nameOf(node.property)}`];
}

/** Reads the definitions of one file. */
class DefinitionReader {
  readonly #bindings: Bindings;
  readonly #module: Module;

  constructor(bindings: Bindings, module: Module) {
    this.#bindings = bindings;
    this.#module = module;
  }

  definitionsIn(node: Syntax): Definition[] {
    const inner = (one: Syntax): Definition[] => this.definitionsIn(one);
    const { path } = this.#module;
    if (node.type === "ImportDeclaration") return [];
    if (node.type.startsWith("Export") && "source" in node && node.source) {
      const passedOn = this.#bindings.imported(this.#module, { from: nameOf(node.source) ?? "", name: "*" });
      return [{ names: [path], mentioned: passedOn, read: passedOn, called: [] }];
    }
    if (/^(Program|BlockStatement|VariableDeclaration|Export\w+)$/.test(node.type))
      return childrenOf(node).flatMap(inner);
    if (!this.#hasChart(node))
      return [this.#definition([...this.#definedBy(node), path], node), ...this.#assignmentsIn(node)];
    const factories = nodesIn(node).flatMap((one) =>
      isFunction(one) && this.#hasChart(one) ? [...one.params, one.body] : [],
    );
    return [this.#definition([chart], node), ...factories.flatMap(inner)];
  }

  signatures(): Signature[] {
    return nodesOfFile(this.#module.source).flatMap((node) => {
      const isHolder = /^(ExportDefaultDeclaration|VariableDeclarator|Property\w*|MethodDefinition)$/.test(node.type);
      const value = isHolder ? childrenOf(node).at(-1) : node;
      if (value === undefined || !isFunction(value)) return [];
      const id = "id" in node ? node.id : undefined;
      const names = node.type === "ExportDefaultDeclaration" ? [this.#module.path] : this.#changedBy(id);
      // The receiver of a method is unknown, so a factory counts wherever a method of its name is called.
      const method = nameOf("key" in node ? node.key : id);
      if (method !== undefined && this.#hasChart(value)) names.push(`.${method}`);
      return names.map((name) => ({ name, parameters: value.params.map((one) => this.#changedBy(one)) }));
    });
  }

  /** An argument defines a parameter, which a factory's chart or a returned guard can read. */
  argumentsTo(signatures: readonly Signature[], node: Syntax): Definition[] {
    if (isFunction(node) && !this.#hasChart(node)) return [];
    const inner = partsOf(node).flatMap((one) => this.argumentsTo(signatures, one));
    if (node.type !== "CallExpression" && node.type !== "NewExpression") return inner;
    const method = node.type === "NewExpression" ? "constructor" : calleeName(node);
    const callees = [...this.#changedBy(node.callee), `.${method}`];
    const called = signatures.filter(({ name }) => callees.includes(name));
    const own = called.flatMap(({ parameters }) =>
      node.arguments.map((argument, at) => this.#definition(parameters[at] ?? [], argument)),
    );
    return [...own, ...inner];
  }

  readonly #resolve: Resolve = (node) => {
    if (node.type === "Identifier") return this.#bindings.of(this.#module, node.name, node.start);
    const from = requiredBy(node);
    return from === undefined ? undefined : this.#bindings.imported(this.#module, { from, name: "*" });
  };

  #definition(names: readonly string[], node: Syntax): Definition {
    const mentioned = namesIn(node, this.#resolve);
    return { names, mentioned, read: namesIn(node, this.#resolve, false), called: this.#calledIn(node) };
  }

  #makesChart(node: Syntax): boolean {
    if (node.type !== "CallExpression") return false;
    const name = calleeName(node);
    // Frameworks call their `provide` with a key and a value.
    if (name === "provide") return node.callee.type === "MemberExpression" && node.arguments.length === 1;
    if (name === "createMachine" || name === "defineModel") return true;
    return this.#changedBy(node.callee).some(
      (one) => /^xstate (setup|createMachine)$/.test(one) || (one === "xstate *" && name === "setup"),
    );
  }

  #hasChart(node: Syntax): boolean {
    return nodesIn(node).some((one) => this.#makesChart(one));
  }

  #calledIn(node: Syntax): string[] {
    if ("params" in node) return [];
    const isEager = "callee" in node && !this.#makesChart(node) && !defers.test(calleeName(node));
    return isEager ? namesIn(node, this.#resolve) : partsOf(node).flatMap((one) => this.#calledIn(one));
  }

  #changedBy(target: Syntax | null | undefined): string[] {
    return targetsOf(target).flatMap((one) => this.#resolve(one) ?? []);
  }

  /** A function can pass a value on through a variable outside of it. */
  #assignmentsIn(node: Syntax): Definition[] {
    const isOuter = ({ name, start }: Identifier): boolean => {
      const { scope } = this.#module.scopes.find(name, start) ?? {};
      return scope !== undefined && (scope.type === "Program" || scope.start < node.start);
    };
    const names = nodesIn(node)
      .flatMap((one) => (one.type === "AssignmentExpression" ? targetsOf(one.left).filter(isOuter) : []))
      .flatMap((one) => this.#changedBy(one));
    if (names.length === 0) return [];
    const definition = this.#definition(names, node);
    return [{ ...definition, read: [...definition.read, ...this.#definedBy(node)] }];
  }

  #definedBy(node: Syntax): string[] {
    if ("id" in node && node.id) return this.#changedBy(node.id);
    if (node.type.endsWith("Pattern")) return this.#changedBy(node);
    return nodesIn(node).flatMap((one) => {
      if (one.type === "AssignmentExpression") return this.#changedBy(one.left);
      if (one.type === "VariableDeclarator") return this.#changedBy(one.id);
      if (one.type !== "CallExpression") return [];
      const receiver = namesAlong(one.callee)[0] === "Object" ? one.arguments[0] : one.callee;
      return this.#changedBy(receiver).filter((name) => !/^(global|xstate) /.test(name));
    });
  }
}

/** esbuild numbers a variable that has the name of another one. */
const unnumbered = (name: string): string => name.replace(/\d+$/, "");

export class VariableFlow {
  readonly #bindings: Bindings;
  /** This is undefined if a file cannot be parsed. */
  readonly #definitions: readonly Definition[] | undefined;
  readonly #used = new Map<Syntax, string[]>();
  readonly #words = new Map<Syntax, ReadonlySet<string>>();

  constructor(files: readonly string[]) {
    this.#bindings = new Bindings(files.filter((file) => scriptFile.test(file)));
    const { modules } = this.#bindings;
    if (modules.some(({ tree, source }) => tree === undefined && source.text.includes(".env"))) return;
    const readers = modules.map((one) => ({ tree: one.tree, reader: new DefinitionReader(this.#bindings, one) }));
    const signatures = readers.flatMap(({ reader }) => reader.signatures());
    this.#definitions = readers.flatMap(({ tree, reader }) =>
      tree === undefined ? [] : [...reader.definitionsIn(tree), ...reader.argumentsTo(signatures, tree)],
    );
  }

  /** Whether a variable has shaped the chart while it loaded, or whether one of the functions can read it. */
  reaches(variable: string, functions: readonly unknown[]): boolean {
    const definitions = this.#definitions;
    if (definitions === undefined) return true;
    const spread = (isReached: (one: Definition, names: ReadonlySet<string>) => boolean): Set<string> => {
      const names = new Set([`.${variable}`]);
      for (let size = 0; size < names.size;) {
        size = names.size;
        for (const one of definitions) if (isReached(one, names)) for (const name of one.names) names.add(name);
      }
      return names;
    };
    const code = spread(({ mentioned }, names) => mentioned.some((name) => names.has(name)));
    const values = spread(
      ({ read, called }, names) => read.some((name) => names.has(name)) || called.some((name) => code.has(name)),
    );
    const trees = functions.flatMap((run) => parseFunction(run)?.tree ?? []);
    return values.has(chart) || trees.some((tree) => this.#usedBy(tree).some((name) => code.has(name)));
  }

  /** Lists the bindings that a compiled function can read. It does not know its place, so each that fits counts. */
  #usedBy(tree: Syntax): string[] {
    const known = this.#used.get(tree);
    if (known !== undefined) return known;
    const bindings = this.#bindings;
    const places = this.#placesOf(tree);
    const own = new Scopes(tree);
    const used = namesIn(tree, (node) => {
      if (node.type === "Identifier") {
        const names = own.find(node.name, node.start) ? [] : [...new Set([node.name, unnumbered(node.name)])];
        return places.flatMap(({ module, at }) => names.flatMap((name) => bindings.of(module, name, at)));
      }
      const from = requiredBy(node);
      if (from !== undefined) return places.flatMap(({ module }) => bindings.imported(module, { from, name: "*" }));
      // esbuild turns an imported name into a property of its module.
      const [variable = "", name = "", ...rest] = namesAlong(node);
      if (!variable.startsWith("import_") || name === "" || rest.length > 0) return undefined;
      return [...new Set(places.map(({ module }) => module))].flatMap((module) =>
        specifiersFor(variable, module).flatMap((one) => bindings.imported(module, { from: one, name })),
      );
    });
    this.#used.set(tree, used);
    return used;
  }

  /** Finds the functions in the sources whose words differ least from those of a compiled function. */
  #placesOf(tree: Syntax): { readonly module: Module; readonly at: number }[] {
    const wanted = [...this.#wordsIn(tree)];
    const places = this.#bindings.modules.flatMap((module) =>
      nodesOfFile(module.source)
        .filter(isFunction)
        .map((node) => {
          const words = this.#wordsIn(node);
          return { module, at: node.start, shared: wanted.filter((word) => words.has(word)).length };
        }),
    );
    const most = places.reduce((best, { shared }) => Math.max(best, shared), 0);
    return places.filter(({ shared }) => shared === most);
  }

  /** Lists the names and literals of a function, without the imported names, which a compiler may have replaced. */
  #wordsIn(root: Syntax): ReadonlySet<string> {
    const wordsOf = (node: Syntax): string[] => {
      if (node.type === "MemberExpression" && nameOf(node.object)?.startsWith("import_") === true) return [];
      const name = nameOf(node);
      return name === undefined ? childrenOf(node).flatMap(wordsOf) : [unnumbered(name)];
    };
    const words = this.#words.get(root) ?? new Set(wordsOf(root));
    this.#words.set(root, words);
    return words;
  }
}

/** Lists the imports of a file after which esbuild can have named a variable. In doubt, those are all. */
function specifiersFor(variable: string, { tree }: Module): string[] {
  const statements = tree === undefined ? [] : childrenOf(tree);
  const all = statements.flatMap((node) => (node.type === "ImportDeclaration" ? String(node.source.value) : []));
  const named = all.filter((one) => unnumbered(`import_${stemOf(one)}`) === unnumbered(variable));
  return named.length > 0 ? named : all;
}

/**
 * Follows an environment variable through the declarations of a project, to tell whether a fault can depend on it. It
 * goes by names and ignores scopes, so in doubt a variable counts.
 */
import { readFileSync } from "node:fs";
import { chainsIn } from "../infer/closures.ts";
import { attempt } from "../infer/recording-proxy.ts";
import { childrenOf, nameOf, namesAlong, nodesIn, parseFile, parseFunction, type Syntax } from "../infer/syntax.ts";
import { scriptFile } from "./loader/assets.ts";

/** A statement that runs while the files load, or while a factory makes the machine. */
interface Definition {
  readonly names: readonly string[];
  /** The names that it mentions anywhere, that it reads at once, and that it may call at once. */
  readonly mentioned: readonly string[];
  readonly read: readonly string[];
  readonly called: readonly string[];
}

/** A definition with this name shapes a chart or a model. */
const chart = "the chart";
const makesChart = /^(createMachine|setup|provide|defineModel)$/;
/** These functions keep the functions among their arguments for later. */
const defers = /^(assign|enqueueActions|raise|sendTo|sendParent|emit|log|spawnChild|stopChild|cancel|and|or|not)$/;

const calleeName = (node: Syntax): string => ("callee" in node ? (namesAlong(node.callee).at(-1) ?? "") : "");
const hasChart = (node: Syntax): boolean => nodesIn(node).some((one) => makesChart.test(calleeName(one)));
const moduleName = (path: string): string =>
  `module ${/[^\\/]*$/.exec(path.replace(/([\\/]index)?(\.[cm]?[jt]sx?)?$/, ""))?.[0].replaceAll(/\W/g, "_")}`;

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

/**
 * Lists the variables that a node uses. A property or a string, which may name the environment's, begins with a dot.
 */
function namesIn(node: Syntax, withFunctions = true): string[] {
  const inner = (one: Syntax): string[] => namesIn(one, withFunctions);
  if ("params" in node && !withFunctions) return [];
  if (node.type === "Identifier") return [node.name];
  if (node.type === "Literal") return [`.${nameOf(node)}`];
  if (node.type === "ObjectPattern")
    return nodesIn(node).flatMap((one) =>
      one.type === "Identifier" ? `.${one.name}` : one.type === "AssignmentPattern" ? inner(one.right) : [],
    );
  if (node.type === "CallExpression" && calleeName(node) === "require")
    return [moduleName(nameOf(node.arguments[0]) ?? "")];
  if (node.type !== "MemberExpression" || node.computed) return partsOf(node).flatMap(inner);
  const property = nameOf(node.property) ?? "";
  // esbuild turns an imported name into a property of its module.
  const [, module] = /^import_(\w+?)\d*$/.exec(nameOf(node.object) ?? "") ?? [];
  if (module !== undefined) return [property === "default" ? moduleName(module) : property];
  return [...inner(node.object), `.${property}`];
}

function calledIn(node: Syntax): string[] {
  if ("params" in node) return [];
  const isEager = "callee" in node && !makesChart.test(calleeName(node)) && !defers.test(calleeName(node));
  return isEager ? namesIn(node) : partsOf(node).flatMap(calledIn);
}

/** Lists the variables that a statement declares or may change. */
function definedBy(node: Syntax): string[] {
  if ("id" in node && node.id) return chainsIn(node.id).flat();
  if (node.type.endsWith("Pattern"))
    return chainsIn(node)
      .map(([name = ""]) => name)
      .filter((name) => !(name in globalThis));
  return nodesIn(node).flatMap((one) => {
    if (one.type === "AssignmentExpression") return chainsIn(one.left).map(([name = ""]) => name);
    if (one.type !== "CallExpression") return [];
    const [root = ""] = namesAlong(
      namesAlong(one.callee)[0] === "Object" ? (one.arguments[0] ?? one.callee) : one.callee,
    );
    return root in globalThis ? [] : root;
  });
}

function definitionsIn(node: Syntax, module: string): Definition[] {
  const inner = (one: Syntax): Definition[] => definitionsIn(one, module);
  const alias = (name: string | undefined, of = ""): Definition => ({
    names: [name ?? ""],
    mentioned: [of],
    read: [of],
    called: [],
  });
  if (node.type === "ImportDeclaration")
    return node.specifiers.map((one) =>
      alias(
        one.local.name,
        one.type === "ImportSpecifier" ? nameOf(one.imported) : moduleName(String(node.source.value)),
      ),
    );
  if (node.type === "ExportSpecifier") return [alias(nameOf(node.exported), nameOf(node.local))];
  if (/^(Program|BlockStatement|VariableDeclaration|Export\w+)$/.test(node.type))
    return childrenOf(node).flatMap(inner);
  const own = { mentioned: namesIn(node), read: namesIn(node, false), called: calledIn(node) };
  if (!hasChart(node)) return [{ ...own, names: [...definedBy(node), module] }];
  const factories = nodesIn(node).flatMap((one) =>
    /Function(Expression|Declaration)$/.test(one.type) && hasChart(one)
      ? childrenOf(one).slice("id" in one && one.id ? 1 : 0)
      : [],
  );
  return [{ ...own, names: [chart] }, ...factories.flatMap(inner)];
}

export class VariableFlow {
  /** This is undefined if a file cannot be parsed. */
  readonly #definitions: readonly Definition[] | undefined;

  constructor(files: readonly string[]) {
    const parsed = files
      .filter((file) => scriptFile.test(file))
      .map((file) => ({ file, text: attempt(() => readFileSync(file, "utf8")) ?? "" }))
      .map((one) => ({ ...one, tree: parseFile(one.text) }));
    if (parsed.every(({ tree, text }) => tree !== null || !text.includes(".env")))
      this.#definitions = parsed.flatMap(({ file, tree }) => (tree ? definitionsIn(tree, moduleName(file)) : []));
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
    return values.has(chart) || trees.some((tree) => namesIn(tree).some((name) => code.has(name)));
  }
}

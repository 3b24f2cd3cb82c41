/**
 * Reads the literals of a user's source files without running them. Names, spreads and calls are followed across files,
 * as far as the syntax tells. The results only point to lines, so a guess is acceptable and a failure is no error.
 */
import { readFileSync } from "node:fs";
import { basename, relative } from "node:path";
import type { AnyNode, Expression, Identifier, Literal } from "acorn";
import { childrenOf, parseFile as parseProgram } from "../engine/syntax.ts";

/** A node with the file that it is in. */
export interface Syntax {
  readonly node: AnyNode;
  readonly file: ParsedFile;
}

/** A property of an object, or a member of an enum. */
export interface Member {
  readonly name: string;
  readonly key: Syntax;
  readonly value: Syntax;
}

interface ParsedFile {
  readonly path: string;
  readonly declarations: Declaration[];
  /** The first argument of each call of `createMachine`. */
  readonly configs: AnyNode[];
}

interface Declaration {
  /** The name of a default export is `default`, and that of `export { a as b }` is `export b`. */
  readonly name: string;
  readonly scope: AnyNode;
  readonly value: AnyNode | { readonly type: "import"; readonly name: string; readonly from: string };
}

/** Acorn's types lack the nodes of TypeScript. */
interface TypeScriptNode {
  readonly type: string;
  readonly id?: Identifier | Literal;
  readonly expression?: Expression;
  readonly initializer?: Expression;
  readonly members?: readonly TypeScriptNode[];
}

const typeWrappers = /^(?:TS(?:AsExpression|SatisfiesExpression|NonNullExpression|TypeAssertion)|ChainExpression)$/;

export class SourceValues {
  readonly #cwd: string;
  readonly #texts: ReadonlyMap<string, string>;
  readonly #parsed = new Map<string, ParsedFile>();
  readonly #values = new Map<AnyNode, Syntax[]>();
  readonly #members = new Map<AnyNode, Member[]>();

  /** @param files absolute paths. A file is parsed only once it may declare something that is looked for. */
  constructor(files: readonly string[], cwd: string) {
    const sources = files.filter((file) => /\.[cm]?[jt]sx?$/.test(file) && !file.includes("node_modules"));
    this.#cwd = cwd;
    this.#texts = new Map(sources.map((path) => [path, readText(path)]));
  }

  /** Returns `file:line`, relative to `cwd`. */
  placeOf({ node, file }: Syntax): string {
    return `${relative(this.#cwd, file.path)}:${node.loc?.start.line}`;
  }

  /** Returns the objects that are passed to `createMachine`. */
  configs(): Syntax[] {
    return this.#filesWith("createMachine").flatMap((file) =>
      file.configs.flatMap((node) => this.#valuesOf({ node, file })),
    );
  }

  /** Returns what an export may evaluate to. For a machine, its model or its factory, that is the configuration. */
  exported(path: string, name: string): Syntax[] {
    const file = this.#filesWith(name).find((one) => one.path === path);
    const named = (wanted: string): Declaration | undefined =>
      file?.declarations.find((one) => one.name === wanted && one.scope.type === "Program");
    const node = (named(`export ${name}`) ?? named(name))?.value;
    if (file === undefined || node === undefined || node.type === "import") return [];
    return this.#valuesOf({ node, file }).flatMap((value) => [value, ...this.#resultsOf(value)]);
  }

  /** Returns the members of an object in their order, including those that it spreads. */
  membersOf(object: Syntax | undefined): Member[] {
    return this.#valuesOf(object).flatMap((value) => once(this.#members, value.node, () => this.#readMembers(value)));
  }

  /** Returns the member of this name that wins, which is the last. */
  member(object: Syntax | undefined, name: string): Member | undefined {
    return this.membersOf(object).findLast((member) => member.name === name);
  }

  /** Returns the elements of an array. Any other value is a list of one, as in XState's configuration. */
  elementsOf(list: Syntax | undefined, depth = 0): Syntax[] {
    const array = this.#valuesOf(list).find(({ node }) => node.type === "ArrayExpression");
    if (array?.node.type !== "ArrayExpression" || depth > 8) return list === undefined ? [] : [list];
    const { node, file } = array;
    return node.elements.flatMap((one) => {
      if (one?.type === "SpreadElement") return this.elementsOf({ node: one.argument, file }, depth + 1);
      return one === null ? [] : [{ node: one, file }];
    });
  }

  /** Returns the text of a string or a number, if it is constant. */
  textOf(value: Syntax | undefined, depth = 0): string | undefined {
    const [found] = this.#valuesOf(value);
    if (found?.node.type === "Literal") return String(found.node.value);
    if (found?.node.type !== "TemplateLiteral" || depth > 8) return undefined;
    const { node, file } = found;
    const parts = node.expressions.map((one) => this.textOf({ node: one, file }, depth + 1));
    if (parts.includes(undefined)) return undefined;
    return node.quasis.map((quasi, at) => `${quasi.value.cooked}${parts[at] ?? ""}`).join("");
  }

  #readMembers({ node, file }: Syntax): Member[] {
    const at = (inner: AnyNode): Syntax => ({ node: inner, file });
    if (node.type !== "ObjectExpression")
      return ((node as TypeScriptNode).members ?? []).flatMap(({ id, initializer }) =>
        id === undefined ? [] : [{ name: nameOf(id), key: at(id), value: at(initializer ?? id) }],
      );
    return node.properties.flatMap((property) => {
      if (property.type === "SpreadElement") return this.membersOf(at(property.argument));
      const { key, value, computed } = property;
      return [{ name: (computed ? this.textOf(at(key)) : undefined) ?? nameOf(key), key: at(key), value: at(value) }];
    });
  }

  /** Returns the literals and functions that an expression may evaluate to. */
  #valuesOf(syntax: Syntax | undefined): Syntax[] {
    return syntax === undefined ? [] : once(this.#values, syntax.node, () => this.#evaluate(syntax));
  }

  #evaluate(syntax: Syntax): Syntax[] {
    const { node, file } = syntax;
    const of = (...nodes: (AnyNode | undefined)[]): Syntax[] =>
      nodes.flatMap((inner) => this.#valuesOf(inner && { node: inner, file }));
    if (typeWrappers.test(node.type)) return of((node as TypeScriptNode).expression);
    if (node.type === "Identifier") return this.#declared(node, file);
    if (node.type === "ConditionalExpression") return of(node.consequent, node.alternate);
    if (node.type === "LogicalExpression") return of(node.left, node.right);
    if (node.type === "MemberExpression")
      return this.#valuesOf(this.member({ node: node.object, file }, nameOf(node.property))?.value);
    if (node.type !== "CallExpression") return [syntax];
    if (node.callee.type === "MemberExpression" && nameOf(node.callee) === "provide") return of(node.callee.object);
    const returned = of(node.callee).flatMap((callee) => this.#resultsOf(callee));
    // Functions such as `createStateConfig` and `Object.freeze` return their argument.
    return returned.length > 0 ? returned : of(node.arguments[0]);
  }

  #resultsOf({ node, file }: Syntax): Syntax[] {
    return returnsOf(node).flatMap((inner) => this.#valuesOf({ node: inner, file }));
  }

  #declared({ name, start }: Identifier, file: ParsedFile): Syntax[] {
    const [own] = file.declarations
      .filter((one) => one.name === name && one.scope.start <= start && start < one.scope.end)
      .sort((a, b) => b.scope.start - a.scope.start);
    if (own === undefined) return [];
    if (own.value.type !== "import") return this.#valuesOf({ node: own.value, file });
    // Aliases and index files hide which file an import means, so any file that declares the name will do.
    const { name: wanted, from } = own.value;
    const isNamed = ({ path }: ParsedFile): boolean => stemOf(path) === stemOf(from);
    const others = this.#filesWith(wanted).filter((other) => other !== file);
    for (const other of [...others.filter(isNamed), ...(wanted === "default" ? [] : others)]) {
      const value = other.declarations.find((one) => one.name === wanted && one.scope.type === "Program")?.value;
      if (value !== undefined && value.type !== "import") return this.#valuesOf({ node: value, file: other });
    }
    return [];
  }

  #filesWith(word: string): ParsedFile[] {
    return [...this.#texts]
      .filter(([, text]) => text.includes(word))
      .map(([path, text]) => this.#parsed.get(path) ?? this.#parsed.set(path, parseFile(path, text)).get(path)!);
  }
}

/** Computes a list once for each node. A declaration that refers to itself gets an empty list. */
function once<T>(known: Map<AnyNode, T[]>, node: AnyNode, compute: () => T[]): T[] {
  if (!known.has(node)) known.set(node, []).set(node, compute());
  return known.get(node) ?? [];
}

function readText(path: string): string {
  try {
    return readFileSync(path, "utf8");
  } catch {
    // An editor may be replacing the file.
    return "";
  }
}

function stemOf(path: string): string {
  return basename(path).replace(/\.[cm]?[jt]sx?$/, "");
}

/** The name of a computed key that cannot be evaluated, such as `[Events.SAVE]`, is guessed from its last word. */
function nameOf(node: AnyNode): string {
  if (node.type === "MemberExpression") return nameOf(node.property);
  return node.type === "Identifier" ? node.name : node.type === "Literal" ? String(node.value) : "";
}

function returnsOf(callee: AnyNode): AnyNode[] {
  const within = (node: AnyNode): AnyNode[] => {
    if (node.type === "ReturnStatement") return node.argument ? [node.argument] : [];
    return "params" in node ? [] : childrenOf(node).flatMap(within);
  };
  if (!("params" in callee)) return [];
  return callee.body.type === "BlockStatement" ? within(callee.body) : [callee.body];
}

function parseFile(path: string, text: string): ParsedFile {
  const file: ParsedFile = { path, declarations: [], configs: [] };
  const visit = (node: AnyNode, scope: AnyNode): void => {
    for (const [name, value] of declaredBy(node)) file.declarations.push({ name, scope, value });
    if (node.type === "CallExpression" && nameOf(node.callee) === "createMachine")
      file.configs.push(...node.arguments.slice(0, 1));
    const isScope = node.type === "BlockStatement" || "params" in node;
    // A parameter has no known value, and hides an outer declaration of its name.
    if ("params" in node && Array.isArray(node.params))
      for (const value of node.params) file.declarations.push({ name: nameOf(value), scope: node, value });
    for (const child of childrenOf(node)) visit(child, isScope ? node : scope);
  };
  // A file with unknown syntax declares nothing.
  const program = parseProgram(text);
  if (program !== null) visit(program, program);
  return file;
}

function declaredBy(node: AnyNode): [name: string, value: Declaration["value"]][] {
  if (node.type === "VariableDeclarator") return node.init ? [[nameOf(node.id), node.init]] : [];
  if (node.type === "ExportDefaultDeclaration") return [["default", node.declaration]];
  if (node.type === "ExportSpecifier") return [[`export ${nameOf(node.exported)}`, node.local]];
  if (node.type === "ImportDeclaration")
    return node.specifiers.map((one) => {
      const name = one.type === "ImportSpecifier" ? nameOf(one.imported) : "default";
      return [one.local.name, { type: "import", name, from: String(node.source.value) }];
    });
  const { type, id } = node as TypeScriptNode;
  return id && (type === "FunctionDeclaration" || type === "TSEnumDeclaration") ? [[nameOf(id), node]] : [];
}

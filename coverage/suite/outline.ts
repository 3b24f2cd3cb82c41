/**
 * Hashes code without its layout, its logging and the names of its variables. A variable of the function or of its file
 * counts as its declaration. The hashed words are a stored format.
 */
import { calleeOf, compiledImport, referencesOf } from "../engine/closures.ts";
import { isLogging } from "../engine/probes.ts";
import { around, declarationIn, scopesOf } from "../engine/scopes.ts";
import { scriptOf } from "../engine/scripts.ts";
import { bare, childrenOf, nameOf, namesAlong, nodesIn, parseFunction, type Syntax } from "../engine/syntax.ts";
import { shortHash } from "../engine/values.ts";

const isChart = (node: Syntax): boolean => nodesIn(node).some((one) => nameOf(one) === "createMachine");

class Outline {
  readonly #variables = new Map<Syntax, Map<string, string>>();

  of(node: Syntax, scopes: readonly Syntax[]): string {
    // A compiler calls an import as `(0, module.name)`, and writes `void 0`.
    const isWrapped =
      node.type === "ParenthesizedExpression" ||
      (nameOf(childrenOf(node)[0]) === "0" && node.type === "SequenceExpression");
    if (isWrapped) return this.of(childrenOf(node).at(-1) as Syntax, scopes);
    const inner = (child: Syntax): string => this.of(child, [...scopes, node]);
    if (node.type === "Identifier") return this.#variable(node.name, scopes);
    if (node.type === "UnaryExpression" && node.operator === "void" && nameOf(node.argument) === "0")
      return "undefined";
    if (node.type === "MemberExpression" && compiledImport.test(nameOf(node.object) ?? ""))
      return `${nameOf(node.property)}`;
    if (node.type === "Literal") return `${typeof node.value} ${String(node.value)}`;
    if (node.type === "TemplateElement") return node.value.cooked ?? "";
    if (node.type === "Property" && !node.computed) return `${nameOf(node.key)}:${inner(node.value)}`;
    if (node.type === "MemberExpression" && !node.computed)
      return `${inner(node.object)}${node.optional ? "?." : "."}${nameOf(node.property)}`;
    // A variable counts where it is used, and a declaration only by what it runs.
    const children =
      "params" in node ? [node.body] : node.type === "VariableDeclarator" ? [node.init ?? []].flat() : childrenOf(node);
    const parts = children.filter((one) => !one.type.endsWith("Statement") || !isLogging(one)).map(inner);
    if (node.type === "BlockStatement" && parts.length === 1) return parts.join();
    const kind = "operator" in node ? node.operator : "params" in node ? `${node.async} function` : node.type;
    return `${kind}(${parts.join()})`;
  }

  #variable(name: string, scopes: readonly Syntax[]): string {
    const at = scopes.findLastIndex((scope) => declarationIn(scope, name) !== undefined);
    const scope = scopes[at];
    if (scope === undefined) return name;
    const [only, ...more] = declarationIn(scope, name) ?? [];
    if (typeof only === "object" && bare(only).type === "Literal" && more.length === 0) return this.of(only, []);
    const known = this.#variables.get(scope) ?? new Map<string, string>();
    this.#variables.set(scope, known);
    if (!known.has(name)) {
      // The first entry ends a recursion.
      known.set(name, "itself");
      const outer = scopes.slice(0, at + 1);
      const nesting = "params" in scope ? outer.filter((one) => "params" in one).length : "";
      const words = declarationIn(scope, name)?.map((one) =>
        typeof one === "string" ? one : isChart(one) ? "a chart" : this.of(one, outer),
      );
      known.set(name, shortHash(`${nesting} ${words?.join()}`));
    }
    return known.get(name) ?? "";
  }
}

const hashes = new WeakMap<object, string>();

/** @param node a part of `run`. The default is the whole function. */
export function hashOfCode(run: object, node?: Syntax): string {
  if (node === undefined && hashes.has(run)) return hashes.get(run) as string;
  const tree = parseFunction(run)?.tree;
  if (tree === undefined) return "";
  const own = around(tree, (node ?? tree).start, (node ?? tree).end);
  const scopes = [...scopesOf(run), ...own.slice(0, own.indexOf(node ?? tree))];
  const hash = shortHash(new Outline().of(node ?? tree, scopes));
  if (node === undefined) hashes.set(run, hash);
  return hash;
}

/**
 * Describes code that runs by its outermost operation alone, so that it can move into a helper. Its operands have
 * probes of their own.
 */
export function tokenOf(run: object, wrapped: Syntax): string {
  const node = bare(wrapped);
  if (node.type === "ExpressionStatement") return tokenOf(run, node.expression);
  if (node.type === "AwaitExpression") return tokenOf(run, node.argument);
  if (node.type === "AssignmentExpression") return `${namesAlong(node.left).slice(1).pop()} ${node.operator}`;
  if (node.type === "CallExpression") {
    const callee = calleeOf(run, node);
    return typeof callee === "function" && scriptOf(callee) === scriptOf(run)
      ? ""
      : `${namesAlong(node.callee).at(-1)}()`;
  }
  if (node.type === "MemberExpression") return node.computed ? tokenOf(run, node.object) : `.${nameOf(node.property)}`;
  if (node.type === "TemplateLiteral") return node.quasis.map(({ value }) => value.cooked).join();
  if (node.type === "Identifier" && !referencesOf(run).some(({ names }) => names[0] === node.name)) return "";
  return node.type === "Identifier" || node.type === "Literal"
    ? hashOfCode(run, node)
    : "operator" in node
      ? node.operator
      : node.type;
}

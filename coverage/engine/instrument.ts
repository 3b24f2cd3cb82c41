/**
 * Rewrites a function so that it reports the operands of its comparisons, as coverage-guided fuzzers do. The rewritten copy gets the
 * variables of the original's closure from V8's inspector, so the user's files need no loader hook.
 */
import { closureOf, localsOf } from "./closures.ts";
import { type Probe, type ProbeHooks, probesOf } from "./probes.ts";
import {
  bare,
  childrenOf,
  type FunctionSyntax,
  nameOf,
  namesAlong,
  nodesIn,
  parseFunction,
  readable,
  type Syntax,
} from "./syntax.ts";

/**
 * How the truthiness of a value is used:
 * - `arm`: as the test of `if` or `?:`, or as an operand of `&&` or `||`.
 * - `default`: as the left side of `items || []`.
 * - `value`: as a result, such as a comparison that is assigned, or the result of a callback of `filter`.
 * - `negated`: as the operand of `!`.
 */
export type Role = "arm" | "default" | "value" | "negated";

type Operation<T> = (a: unknown, b: unknown) => T;

/** The callbacks of an instrumented function. `site` is the source text of the expression that reports. */
export interface Hooks {
  compare(site: string, operator: string, left: unknown, right: unknown, run: Operation<boolean>): boolean;
  compute(site: string, operator: string, left: unknown, right: unknown, run: Operation<unknown>): unknown;
  test(site: string, value: unknown, role: Role, isComparison: boolean): unknown;
  /** Reports the left side of `??`. */
  given(site: string, value: unknown): unknown;
  spread(site: string, value: unknown): unknown;
  /** Reports the value of a `case`, which is compared with `subject`. */
  label(site: string, value: unknown): unknown;
  /** Calls `receiver[method]`, or `receiver` itself if `method` is null. */
  call(site: string, receiver: unknown, method: PropertyKey | null, isOptional: boolean, args: unknown[]): unknown;
  index(site: string, receiver: unknown, isOptional: boolean, key: unknown): unknown;
  /** The value of the most recent `switch`. */
  subject: unknown;
}

/** The further callbacks of a function that is rewritten for a dry run, where nothing is asynchronous. */
export interface DryHooks extends ProbeHooks {
  /** Runs the body of an async function. */
  settle(body: () => unknown): unknown;
  awaited(value: unknown): unknown;
  /** Returns the value that a recorder hides, if it has one. */
  known(value: unknown): unknown;
}

/** `probed` code also calls `ProbeHooks`, and `dry` code `DryHooks`. */
type Mode = "traced" | "probed" | "dry";

export interface Rewritten {
  readonly code: string;
  /** The operands of `&&` and `||`, and the tests of `if`, `?:` and `case`. */
  readonly arms: readonly string[];
  /** The conditions that choose between two results. Those that only check the event's type or assert something are left out. */
  readonly branches: readonly string[];
  /** Every site that reports, except for the checks of the event's type. */
  readonly sites: ReadonlySet<string>;
  /** The sites that look a key up in a literal, or in a variable from outside the function. */
  readonly tables: ReadonlyMap<string, Syntax>;
  /** Whether the function tests, compares, computes or looks up anything. */
  readonly hasChoices: boolean;
  readonly probes: readonly Probe[];
}

export interface Instrumented extends Rewritten {
  readonly run: AnyFunction;
}

type AnyFunction = (...args: unknown[]) => unknown;
type Of<Type extends Syntax["type"]> = Extract<Syntax, { type: Type }>;

export const hooksName = "$quorate";
const maxSourceLength = 20_000;
const comparisons = new Set(["==", "!=", "===", "!==", "<", "<=", ">", ">=", "in", "instanceof"]);
const arithmetic = new Set(["+", "-", "*", "/", "%"]);
const predicates = new Set(["filter", "find", "findLast", "findIndex", "some", "every"]);

const isLogical = (node: Syntax): node is Of<"LogicalExpression"> =>
  node.type === "LogicalExpression" && node.operator !== "??";
const isComparison = (node: Syntax): boolean =>
  (node.type === "BinaryExpression" && comparisons.has(node.operator)) ||
  (node.type === "UnaryExpression" && node.operator === "!");
const isConstant = ({ type }: Syntax): boolean => /^(Literal|TemplateLiteral|(Array|Object)Expression)$/.test(type);
const isLiteralTable = (node: Syntax): boolean =>
  /^(Array|Object)Expression$/.test(node.type) &&
  childrenOf(node).length > 0 &&
  childrenOf(node).every(({ type }) => type !== "SpreadElement");
const isEventType = (node: Syntax): boolean => namesAlong(node).slice(-2).join() === "event,type";
const throws = (node: Syntax): boolean =>
  node.type === "ThrowStatement" || (node.type === "BlockStatement" && node.body.some(throws));

/** Whether a link of a chain such as `a?.b.c()` comes at or after a `?.`. */
function isOptional(node: Syntax): boolean {
  if (node.type === "MemberExpression") return node.optional || isOptional(node.object);
  return node.type === "CallExpression" && (node.optional || isOptional(node.callee));
}

/** Names the branch of `Math.min(a, b)` or `Math.max(a, b)`. */
export const firstWins = (site: string): string => `${site} is its first argument`;

class Rewriter {
  readonly arms = new Set<string>();
  readonly branches = new Set<string>();
  readonly sites = new Set<string>();
  readonly probes: readonly Probe[];
  readonly tables = new Map<string, Syntax>();
  hasChoices = false;
  readonly #source: string;
  readonly #isDry: boolean;
  /** The function's own variables, but for those that hold a literal. */
  readonly #locals: ReadonlySet<string | undefined>;
  /** The bodies of the callbacks of `filter` and its like. */
  readonly #predicates = new Set<Syntax>();
  #isAsserting = false;

  constructor({ tree, text }: FunctionSyntax, mode: Mode) {
    this.#source = text;
    const isTable = (node: Syntax): boolean =>
      node.type === "VariableDeclarator" &&
      node.id.type === "Identifier" &&
      !!node.init &&
      isLiteralTable(bare(node.init));
    this.#locals = localsOf(nodesIn(tree).filter((node) => !isTable(node)));
    this.#isDry = mode === "dry";
    this.probes = mode === "traced" ? [] : probesOf(tree);
  }

  code(node: Syntax): string {
    if (this.#predicates.delete(node)) return this.#test(node, "value");
    if (isLogical(node)) return this.#logical(node, false);
    return node.type === "BinaryExpression" && isComparison(node) ? this.#test(node, "value") : this.#value(node);
  }

  #value(node: Syntax): string {
    const at = this.#indexOf(node, ["test", "limit", "value"]);
    return at < 0 ? this.#hooked(node) : ` ${hooksName}.probe(${at}, ${this.#hooked(node)})`;
  }

  #hooked(node: Syntax): string {
    if (node.type === "AwaitExpression" && this.#isDry) return ` ${hooksName}.awaited(${this.code(node.argument)})`;
    if (node.type === "MetaProperty" && node.meta.name === "import" && this.#isDry) return " __import_meta__";
    if (node.type === "BinaryExpression") return this.#binary(node);
    if (node.type === "CallExpression") return this.#call(node);
    if (node.type === "MemberExpression") return this.#member(node);
    if (node.type === "IfStatement" || node.type === "ConditionalExpression") {
      this.#isAsserting = throws(node.consequent);
      const test = this.#test(node.test, "arm");
      this.#isAsserting = false;
      return this.#copy(node, node.test, test);
    }
    if (node.type === "SwitchStatement") return this.#switch(node);
    if (node.type === "LogicalExpression") {
      const site = `${this.#text(node.left)} is given`;
      this.branches.add(site);
      return this.#copy(node, node.left, this.#hook("given", site, this.code(node.left)));
    }
    if (node.type === "SpreadElement")
      return `...${this.#hook("spread", `${this.#text(node)} is not empty`, this.code(node.argument))}`;
    if (node.type === "UnaryExpression" && node.operator === "!" && !isLogical(bare(node.argument)))
      return `!${this.#hook("test", this.#text(node.argument), this.#value(node.argument), '"negated"', false)}`;
    const target = targetOf(node);
    return target === undefined ? this.#copy(node) : this.#copy(node, target, this.#raw(target));
  }

  #test(node: Syntax, role: Role, isBranch = true): string {
    if (node.type === "ParenthesizedExpression" && isLogical(node.expression))
      return `(${this.#test(node.expression, role, isBranch)})`;
    if (isLogical(node)) return this.#logical(node, isBranch);
    const inner = bare(node);
    const site = this.#text(node);
    const code = this.#value(node.type === "ParenthesizedExpression" && isComparison(inner) ? inner : node);
    if (role === "arm" && !this.#isAsserting && !isLogical(inner)) this.arms.add(site);
    const made = this.#hook("test", site, code, `"${role}"`, isComparison(inner));
    // TypeScript needs `event.type === "GO"` to narrow the event, and most such checks have only one result.
    if (inner.type === "BinaryExpression" && isEventType(inner.left)) this.sites.delete(site);
    else if (!this.#isAsserting && (isBranch || isComparison(inner))) this.branches.add(site);
    return made;
  }

  /** @param isTest whether only the truthiness of the whole expression counts, so that its last operand is a branch too */
  #logical(node: Of<"LogicalExpression">, isTest: boolean): string {
    const operands = (part: Syntax): Syntax[] => (isLogical(part) ? [part.left, part.right].flatMap(operands) : [part]);
    const all = operands(node);
    // In `items || []`, the operator supplies a default value and is not a condition.
    const isDefault = isConstant(node.right);
    const join = (part: Syntax): string => {
      if (isLogical(part)) return `${join(part.left)} ${part.operator} ${this.#entered(join(part.right), part.right)}`;
      if (isDefault && part === node.right) return this.code(part);
      if (!isDefault && !isLogical(bare(part))) this.arms.add(this.#text(part));
      return this.#test(part, isDefault ? "default" : "arm", isTest || part !== all.at(-1));
    };
    return join(node);
  }

  #binary(node: Of<"BinaryExpression">): string {
    const { operator, left, right } = node;
    if (!comparisons.has(operator) && !arithmetic.has(operator)) return this.#copy(node);
    const hook = comparisons.has(operator) ? "compare" : "compute";
    // A constant that is compared with a literal is a setting, and one that is compared with data is a limit or an enum.
    const isOpen = this.#isDry && hook === "compare" && ![left, right].some(isConstant);
    const operands = [left, right].map((one) => (isOpen ? `${hooksName}.known(${this.code(one)})` : this.code(one)));
    return this.#hook(hook, this.#text(node), `"${operator}"`, ...operands, `(a, b) => a ${operator} b`);
  }

  #switch(node: Of<"SwitchStatement">): string {
    const cases = node.cases.map((one) => {
      if (one.test === null || one.test === undefined) return this.#copy(one);
      const site = `${this.#text(node.discriminant)} === ${this.#text(one.test)}`;
      const label = this.#hook("label", site, this.code(one.test));
      if (isEventType(node.discriminant)) this.sites.delete(site);
      // The last case of an exhaustive `switch` never fails.
      else if (one !== node.cases.at(-1)) for (const list of [this.branches, this.arms]) list.add(site);
      return this.#copy(one, one.test, label);
    });
    return `switch (${hooksName}.subject = (${this.code(node.discriminant)})) {\n${cases.join("\n")}\n}`;
  }

  #member(node: Of<"MemberExpression">): string {
    const object = this.code(node.object);
    if (node.computed) this.#noteTable(node, node.object);
    if (node.computed) return this.#hook("index", this.#text(node), object, isOptional(node), this.code(node.property));
    return `${object} ${isOptional(node) ? "?." : "."}${this.#raw(node.property)}`;
  }

  #call(node: Of<"CallExpression">): string {
    const { callee, arguments: args } = node;
    const [first] = args;
    const names = namesAlong(callee);
    if (predicates.has(names.at(-1) ?? "") && first?.type === "ArrowFunctionExpression" && first.expression)
      this.#predicates.add(first.body);
    const site = this.#text(node);
    if (callee.type === "MemberExpression" && names.at(-1) === "get") this.#noteTable(node, callee.object);
    if (/^Math,(min|max)$/.test(names.join()) && args.length === 2) this.branches.add(firstWins(site));
    const wasAsserting = this.#isAsserting;
    // A call whose first argument is a condition is usually an assertion. A bundler may have renamed the function.
    this.#isAsserting ||= first !== undefined && (isComparison(bare(first)) || isLogical(bare(first)));
    const list = `[${args.map((one) => this.code(one)).join(", ")}]`;
    this.#isAsserting = wasAsserting;
    if (callee.type !== "MemberExpression")
      return this.#hook("call", site, this.code(callee), "null", isOptional(node), list);
    const method = callee.computed ? this.code(callee.property) : JSON.stringify(nameOf(callee.property));
    return this.#hook("call", site, this.code(callee.object), method, isOptional(node), list);
  }

  #noteTable(lookup: Syntax, table: Syntax): void {
    const root = bare(table);
    if (root.type === "MemberExpression") return this.#noteTable(lookup, root.object);
    if (root.type === "Identifier" ? !this.#locals.has(root.name) : isLiteralTable(root))
      this.tables.set(this.#text(lookup), lookup);
  }

  /** The leading space keeps the call apart from a keyword, as in `return(a)<b`. */
  #hook(name: keyof Hooks, site: string, ...args: readonly (string | boolean)[]): string {
    this.sites.add(site);
    this.hasChoices ||= name !== "call" && name !== "spread";
    return ` ${hooksName}.${name}(${JSON.stringify(site)}, ${args.join(", ")})`;
  }

  /** Copies a node with rewritten children. The child `special` is replaced by `code`. */
  #copy(node: Syntax, special?: Syntax, code = ""): string {
    let made = "";
    let at = node.start;
    for (const child of childrenOf(node)) {
      // The key and the value of a shorthand property are the same text.
      if (child.start < at) continue;
      const gap = this.#source.slice(at, child.start);
      const inner = child === special ? code : this.code(child);
      made += (this.#isDry ? withoutAsync(gap, node) : gap) + this.#entered(inner, child, node);
      at = child.end;
    }
    return made + this.#source.slice(at, node.end);
  }

  /** Makes the code of `node` report that it begins, and run at once if it is an async body. */
  #entered(code: string, node: Syntax, parent?: Syntax): string {
    const at = this.#indexOf(node, ["statement", "branch"]);
    const enter = `${hooksName}.enter(${at})`;
    const isStatement = /(Statement|Declaration)$/.test(node.type);
    const isSkippable = node.type === "ExpressionStatement";
    const statement = isSkippable ? `if (${enter}) ${code}` : `${enter}; ${code}`;
    const isListed = parent?.type === "BlockStatement" || parent?.type === "SwitchCase";
    const made = at < 0 ? code : !isStatement ? `(${enter}, ${code})` : isListed ? `;${statement};` : `{${statement}}`;
    const isAsync = this.#isDry && parent !== undefined && "params" in parent && parent.async && parent.body === node;
    return isAsync ? `{ return ${hooksName}.settle(() => ${made}); }` : made;
  }

  #indexOf(node: Syntax, kinds: readonly Probe["kind"][]): number {
    return this.probes.findIndex((probe) => probe.node === node && kinds.includes(probe.kind));
  }

  #raw({ start, end }: Syntax): string {
    return this.#source.slice(start, end);
  }

  #text(node: Syntax): string {
    return readable(this.#raw(node));
  }
}

/** Removes `async` and the `await` of a loop from the text between the children of `node`. */
function withoutAsync(gap: string, node: Syntax): string {
  const own = node.type === "Property" && node.method ? node.value : node;
  return ("async" in own && own.async) || ("await" in own && own.await) ? gap.replace(/\b(async|await)\b/, "") : gap;
}

/** Returns the child that has to remain a reference, such as the left side of an assignment. */
function targetOf(node: Syntax): Syntax | undefined {
  if (node.type === "AssignmentExpression" || node.type === "ForInStatement" || node.type === "ForOfStatement")
    return node.left;
  if (node.type === "UpdateExpression" || (node.type === "UnaryExpression" && node.operator === "delete"))
    return node.argument;
  if (node.type === "NewExpression") return node.callee;
  return node.type === "TaggedTemplateExpression" ? node.tag : undefined;
}

/** Returns null if the function is native, very long, or cannot be rewritten. */
export function rewrite(original: AnyFunction, mode: Mode): Rewritten | null {
  const isDry = mode === "dry";
  const source = Function.prototype.toString.call(original);
  const parsed = source.length > maxSourceLength || source.includes(hooksName) ? null : parseFunction(original);
  if (parsed === null) return null;
  const { tree, text } = parsed;
  const isOutOfReach = (node: Syntax): boolean =>
    node.type === "PrivateIdentifier" || (isDry && "params" in node && node.async && node.generator);
  if ((tree.async && !isDry) || tree.generator || nodesIn(tree).some(isOutOfReach)) return null;
  const rewriter = new Rewriter(parsed, mode);
  const code = `${text === source ? "" : "function "}${rewriter.code(tree)}`;
  const { arms, branches, sites, tables, probes } = rewriter;
  const hasChoices = rewriter.hasChoices || tables.size > 0;
  return { code, arms: [...arms], branches: [...branches], sites, tables, probes, hasChoices };
}

/** Returns a copy of a function that has the variables of the original, or null if there can be none. */
export function instrument(original: AnyFunction, hooks: Hooks, isProbed = false): Instrumented | null {
  const rewritten = rewrite(original, isProbed ? "probed" : "traced");
  if (rewritten === null) return null;
  const names = nodesIn(parseFunction(original)?.tree).flatMap((node) => (node.type === "Identifier" ? node.name : []));
  const variables = closureOf(original, new Set(names));
  try {
    // oxlint-disable-next-line typescript/no-implied-eval -- the code is the user's own function, which this process runs anyway
    const make = new Function(
      hooksName,
      ...variables.keys(),
      `"use strict"; return (${rewritten.code});`,
    ) as AnyFunction;
    return { ...rewritten, run: make(hooks, ...variables.values()) as AnyFunction };
  } catch {
    // The function uses `super` or `import.meta`, which are valid only where it was written.
    return null;
  }
}

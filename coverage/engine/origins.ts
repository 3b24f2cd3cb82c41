/**
 * Tells whether a file spells out the value of a variable. Any other value may be a secret, or differ between two
 * computers, so no test may hold it.
 */
import { chainsIn, compiledImport, localsOf } from "./closures.ts";
import { around, declarationIn, scopesOf } from "./scopes.ts";
import { bare, nameOf, namesAlong, nodesIn, type Syntax } from "./syntax.ts";

export const pureGlobals =
  /^(Math|Object|\w*Array|ArrayBuffer|String|Number|Boolean|Date|JSON|RegExp|(Type|Range|Syntax|Aggregate)?Error|Map|Set|Symbol|BigInt|Intl|URL|URLSearchParams|Text(En|De)coder|Buffer|parse(Int|Float)|is(NaN|Finite)|(en|de)codeURI(Component)?|atob|btoa|undefined|NaN|Infinity)$/;
const unsteady = /^(Date|Intl|Math,random)\b/;
/** A test runner declares these as the parameters of a function around the file. */
const ofTheRunner = /^(require|module|__(dir|file)name|__vi\w+)$/;

/** An expression, with the nodes around it. */
interface Source {
  readonly node: Syntax;
  readonly scopes: readonly Syntax[];
}

/** The expressions that may give a value. It is null for a value from outside the file. */
export type Origin = readonly Source[] | null;

const joined = (origins: readonly Origin[]): Origin =>
  origins.includes(null) ? null : origins.flatMap((one) => one ?? []);

const results = new WeakMap<object, Map<string, unknown>>();

/** Each dry run asks the same questions. A question that leads back to itself gets the answer `meanwhile`. */
function once<T>(owner: object, question: string, answer: () => T, meanwhile?: T): T {
  const known = results.get(owner) ?? new Map<string, unknown>();
  results.set(owner, known);
  if (!known.has(question)) known.set(question, meanwhile).set(question, answer());
  return known.get(question) as T;
}

const scopeOf = (name: string, scopes: readonly Syntax[]): Syntax | undefined =>
  scopes.findLast((scope) => once(scope, `declares ${name}`, () => declarationIn(scope, name) !== undefined));

function findInFile([file]: readonly Syntax[], isWanted: (node: Syntax) => boolean): Source[] {
  if (file === undefined) return [];
  return once(file, "nodes", () => nodesIn(file))
    .filter(isWanted)
    .map((node) => ({ node, scopes: around(file, node.start, node.end) }));
}

/** Whether the file assigns a variable or one of its fields. TypeScript begins an enum with `Kind = {}`. */
function isAssigned(name: string, scopes: readonly Syntax[]): boolean {
  const assigns = (node: Syntax): boolean =>
    node.type === "AssignmentExpression"
      ? chainsIn(node.left)[0]?.[0] === name
      : node.type === "UpdateExpression" && namesAlong(node.argument)[0] === name;
  const beginsEnum = (node: Syntax): boolean =>
    node.type === "LogicalExpression" && node.operator === "||" && nameOf(node.left) === name;
  const scope = scopeOf(name, scopes);
  const isOwn = (one: Source): boolean => scopeOf(name, one.scopes) === scope && !one.scopes.some(beginsEnum);
  return scope !== undefined && once(scope, `assigns ${name}`, () => findInFile(scopes, assigns).some(isOwn));
}

/** Lists the arguments with which the file calls one of its functions. */
function argumentsOf(run: Syntax, at: number, scopes: readonly Syntax[]): Source[] {
  const holder = run.type === "FunctionDeclaration" ? run : scopes[scopes.indexOf(run) - 1];
  const name = nameOf((holder as { id?: Syntax } | undefined)?.id);
  return findInFile(scopes, (node) => node.type === "CallExpression" && !!name && nameOf(node.callee) === name).flatMap(
    (call) => (call.node as { arguments: Syntax[] }).arguments.slice(at, at + 1).map((node) => ({ ...call, node })),
  );
}

function originIn(names: readonly string[], scopes: readonly Syntax[]): Origin {
  const scope = scopeOf(names[0] ?? "", scopes) ?? scopes[0];
  return scope === undefined ? null : once(scope, `origin ${names.join()}`, () => findOrigin(names, scopes), []);
}

/** Whether the file adds a value from outside to a collection or an object. */
function isFilled(name: string, scopes: readonly Syntax[]): boolean {
  const fills = (node: Syntax): boolean => {
    if (node.type !== "CallExpression") return false;
    const callee = namesAlong(node.callee);
    const [first] = node.arguments;
    return callee.join() === "Object,assign"
      ? first !== undefined && namesAlong(first)[0] === name
      : callee[0] === name && /,(push|unshift|splice|set|add|append)$/.test(callee.join());
  };
  return findInFile(scopes, fills).some(
    (call) => scopeOf(name, call.scopes) === scopeOf(name, scopes) && !isSpelled([call]),
  );
}

/**
 * Whether the file passes a variable to a function that writes into it. Of a function from outside, the file shows that
 * only by calling it at load, and ignoring its result.
 */
function isHandedOver(name: string, scopes: readonly Syntax[]): boolean {
  const scope = scopeOf(name, scopes) as Syntax;
  const placeIn = (node: Syntax): number =>
    node.type === "CallExpression" ? node.arguments.findIndex((one) => namesAlong(one)[0] === name) : -1;
  const writes = ({ node, scopes: outer }: Source): boolean => {
    if (scopeOf(name, outer) !== scope) return false;
    const [callee = "", ...fields] = namesAlong((node as { callee: Syntax }).callee);
    const owner = fields.length === 0 ? scopeOf(callee, outer) : undefined;
    const [run] = (owner && declarationIn(owner, callee)) ?? [];
    if (typeof run === "object" && "params" in run && run.body !== null) {
      const parameter = nameOf(run.params[placeIn(node)]);
      return parameter !== undefined && isWritten(parameter, around(outer[0] ?? null, run.body.start, run.body.end));
    }
    const between = outer.slice(outer.indexOf(scope) + 1, outer.indexOf(node));
    return (
      !pureGlobals.test(callee) &&
      /^ExpressionStatement(,AwaitExpression)?$/.test(between.map(({ type }) => type).join())
    );
  };
  return findInFile(scopes, (node) => placeIn(node) !== -1).some(writes);
}

function isWritten(name: string, scopes: readonly Syntax[]): boolean {
  const answer = (): boolean => isAssigned(name, scopes) || isFilled(name, scopes) || isHandedOver(name, scopes);
  return once(scopeOf(name, scopes) as Syntax, `writes ${name}`, answer, false);
}

function findOrigin([name = "", ...fields]: readonly string[], scopes: readonly Syntax[]): Origin {
  // TypeScript compiles an exported constant to a field of `exports`.
  if (name === "exports")
    return findInFile(
      scopes,
      (node) => node.type === "AssignmentExpression" && namesAlong(node.left).join() === `exports,${fields[0]}`,
    ).map((one) => ({ ...one, node: (one.node as { right: Syntax }).right }));
  const scope = scopeOf(name, scopes);
  if (scope === undefined || ofTheRunner.test(name) || compiledImport.test(name)) return null;
  if (isWritten(name, scopes)) return null;
  const outer = scopes.slice(0, scopes.indexOf(scope) + 1);
  const parts = declarationIn(scope, name) ?? [];
  const sources = parts.flatMap((node): Source[] => {
    if (typeof node !== "string") return [{ node, scopes: outer }];
    return node.startsWith("parameter ") ? argumentsOf(scope, Number(node.split(" ")[1]), scopes) : [];
  });
  const keys = parts.filter((one) => typeof one === "string" && !/^(parameter |\.\.\.|unset$)/.test(one)) as string[];
  return [...keys.reverse(), ...fields].reduce<Origin>((origin, key) => partOf(origin, key), sources);
}

const scopesAround = (run: object): Syntax[] => once(run, "scopes", () => scopesOf(run));

export const isAssignedAround = (run: object, name: string): boolean => isAssigned(name, scopesAround(run));

/** @param names a variable that `run` uses, and the field that it reads */
export const originOf = (run: object, ...names: string[]): Origin => originIn(names, scopesAround(run));

/** Follows variables and `Object.freeze` to the literals of objects and arrays. It returns null if it finds anything else. */
function literalsOf(origin: Origin, seen: readonly Syntax[] = []): Origin {
  const follow = ({ node: wrapped, scopes }: Source): Origin => {
    const node = bare(wrapped);
    if (seen.includes(node)) return [];
    if (node.type === "Identifier") return literalsOf(originIn([node.name], scopes), [...seen, node]);
    if (node.type === "CallExpression" && namesAlong(node.callee).join() === "Object,freeze")
      return joined(node.arguments.map((one) => follow({ node: one, scopes })));
    return /^(Object|Array)Expression$/.test(node.type) ? [{ node, scopes }] : null;
  };
  return origin && joined(origin.map(follow));
}

/** Whether each field of a value has an origin of its own. */
export const hasParts = (origin: Origin): boolean =>
  origin !== null && origin.length > 0 && once(origin, "has parts", () => (literalsOf(origin)?.length ?? 0) > 0);

export const partOf = (origin: Origin, key: string): Origin =>
  origin !== null && hasParts(origin) ? once(origin, `part ${key}`, () => findPart(origin, key), []) : origin;

function findPart(origin: Origin, key: string): Origin {
  const parts = (literalsOf(origin) ?? []).flatMap(({ node, scopes }) =>
    (node.type === "ObjectExpression" ? node.properties : (node as { elements: (Syntax | null)[] }).elements).map(
      (one): Origin => {
        if (one?.type === "SpreadElement") return partOf([{ node: one.argument, scopes }], key);
        if (one?.type !== "Property") return one === null ? [] : [{ node: one, scopes }];
        return one.computed || nameOf(one.key) === key ? [{ node: one.value, scopes }] : [];
      },
    ),
  );
  return joined(parts);
}

/** Whether a value is computed from the file's text alone. */
export function isSpelled(origin: Origin): boolean {
  const seen = new Set<Syntax>();
  const isOwn = ({ node, scopes }: Source): boolean => {
    if (seen.has(node)) return true;
    seen.add(node);
    const used = once(node, "uses", () => {
      const locals = localsOf(nodesIn(node));
      return chainsIn(node).filter(([name]) => !locals.has(name));
    });
    return used.every((names) => {
      const [name = ""] = names;
      const isPure = pureGlobals.test(name) && scopeOf(name, scopes) === undefined;
      return isPure ? !unsteady.test(names.join()) : (originIn(names, scopes)?.every(isOwn) ?? false);
    });
  };
  return origin !== null && (origin.length === 0 || once(origin, "is spelled", () => origin.every(isOwn)));
}

/** Returns the name under which another module exports a variable. Only a script that no compiler has changed has it. */
export function importedName(run: object, name: string): string | undefined {
  const scopes = scopesAround(run);
  const imports = (node: Syntax): boolean => node.type === "ImportSpecifier" && node.local.name === name;
  const [found] = once(scopes[0] ?? run, `import ${name}`, () => findInFile(scopes, imports));
  return nameOf((found?.node as { imported?: Syntax } | undefined)?.imported);
}

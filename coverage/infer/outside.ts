/**
 * Decides whether a guard reads something outside its machine: the browser, the process, a store, a variable that other
 * code changes, or a child actor. It follows the helpers that the guard calls. Only such a guard may be stubbed, because
 * a stub of any other would take transitions that no real run takes.
 */
import { types } from "node:util";
import type { AnyStateMachine } from "xstate";
import type { Chart } from "../chart.ts";
import { builtinAt } from "../side-effects/calls.ts";
import { type Reference, referencesOf } from "./closures.ts";
import { identifiersIn, namesIn, partsOfGuard, syntaxOfMachine } from "./functions.ts";
import { nameOf, namesAlong, nodesIn, parseFunction, type Syntax } from "./syntax.ts";
import { isBuiltInGuard } from "#common/xstate-internals";
import { hasText } from "../values.ts";

const words = (text: string): ReadonlySet<string> => new Set(text.split(" "));
const pureGlobals =
  /^(Math|Object|\w*Array|ArrayBuffer|String|Number|Boolean|Date|JSON|RegExp|\w*Error|(Weak)?(Map|Set)|Symbol|BigInt|Promise|Reflect|Intl|URL\w*|Text(En|De)coder|Buffer|Blob|File|parse(Int|Float)|is(NaN|Finite)|(en|de)codeURI\w*|atob|btoa|structuredClone|console|undefined|NaN|Infinity|this)$/;
const changingMethods = words("add delete clear set push pop shift unshift splice");
/** The result of a schema's check depends only on its argument, and that of a logger is not used. */
const pureMethods = words("parse safeParse isValidSync validateSync log debug info warn error trace");
const maxDepth = 6;

/** Returns the names along what a node changes in place. */
function changedBy(node: Syntax): string[] {
  if (node.type === "AssignmentExpression") return namesAlong(node.left);
  if (node.type === "UpdateExpression") return namesAlong(node.argument);
  const names = node.type === "CallExpression" ? namesAlong(node.callee) : [];
  return changingMethods.has(names.pop() ?? "") ? names : [];
}

/** Lists the variables of a node that are constants, unless some code changes them in place. */
function constantsOf(node: Syntax): string[] {
  return node.type === "VariableDeclaration" && node.kind === "const"
    ? node.declarations.flatMap(({ id }) => nameOf(id) ?? [])
    : [];
}

function isOfSystem(run: unknown): boolean {
  const has = (name: string): boolean =>
    Object.values(Object.getOwnPropertyDescriptors(builtinAt(name) ?? {})).some(({ value }) => value === run);
  return ["fs", "os", "child_process"].some(has);
}

/** Returns a function that says whether a guard reads the outside. `files` are the nodes of the machine's source files. */
export function outsideTest(machine: AnyStateMachine, files: readonly Syntax[]): (guard: unknown) => boolean {
  const changes = [...syntaxOfMachine(machine), ...files].map(changedBy);
  const variables = new Set(changes.map(([name]) => name));
  const constants = new Set(files.flatMap(constantsOf));
  // Actions and actors do not run, so the fields that they change in the context or in their input count as outside.
  const fields = new Set(
    changes.flatMap((names) => names.filter((_, at) => /^(context|input)$/.test(names[at - 1] ?? ""))),
  );

  /** @param isMethod whether the function belongs to an object, whose state it can keep in `this` or in its closure */
  const reads = (run: unknown, isMethod: boolean, seen: Set<unknown>, depth: number): boolean => {
    const tree = parseFunction(run)?.tree;
    if (tree === undefined || depth > maxDepth || seen.has(run)) return false;
    seen.add(run);
    const names = identifiersIn(nodesIn(tree));
    if (names.some((name) => name === "getSnapshot" || fields.has(name))) return true;
    const isAccessor = depth > 0 && (isMethod || tree.params.length === 0);
    const isOutside = ({ names: [root = "", ...rest], values, isGlobal }: Reference): boolean => {
      if (isGlobal) return root === "this" ? isMethod || depth === 0 : !pureGlobals.test(root);
      // Stand-ins, the stubs of the browser and reactive stores are proxies.
      if (root.endsWith("import_meta__") || values.some(types.isProxy)) return true;
      const value = values.at(-1);
      if (typeof value === "function" && pureMethods.has(rest.at(-1) ?? "")) return false;
      if (variables.has(root)) return true;
      // The application supplies what is still missing, and what was guessed for a factory's arguments.
      if (value === undefined) return depth === 0 || isAccessor || rest.length > 0;
      if (typeof value === "function" && hasText(value)) return true;
      if (parseFunction(value) !== null) return isOfSystem(value) || reads(value, rest.length > 0, seen, depth + 1);
      if (typeof value === "function" && value.name.startsWith("bound ")) return true;
      return isAccessor && !constants.has(root) && !/^[A-Z]/.test(root);
    };
    return referencesOf(run).some(isOutside);
  };
  const isBuiltIn = (part: unknown): boolean => typeof part === "function" && isBuiltInGuard(part);
  return (guard) =>
    partsOfGuard(guard, machine).some(
      (part) => types.isProxy(part) || (!isBuiltIn(part) && reads(part, false, new Set(), 0)),
    );
}

/** Lists the guards of the transitions `ids` that read the outside. A guard without a name has its transition's id. */
export function outsideGuards(
  { machine, guardOf }: Chart,
  isOutside: (guard: unknown) => boolean,
  ids: readonly string[],
): string[] {
  const names = ids.flatMap((id) => {
    const own = namesIn(guardOf(id), machine).filter(isOutside);
    return own.length === 0 && isOutside(guardOf(id)) ? [id] : own;
  });
  return [...new Set(names)];
}

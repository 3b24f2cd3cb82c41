/**
 * Decides whether a guard reads something outside its machine: the browser, the process, a store, a variable that other
 * code changes, or a child actor. It follows the helpers that the guard calls. Only such a guard may be stubbed, because
 * a stub of any other would take transitions that no real run takes.
 */
import { types } from "node:util";
import type { AnyStateMachine } from "xstate";
import type { Chart } from "../engine/chart.ts";
import { builtinAt } from "../side-effects/calls.ts";
import { type Reference, referencesOf } from "../engine/closures.ts";
import { identifiersIn, namesIn, partsOfGuard, syntaxOfMachine } from "../engine/functions.ts";
import { nameOf, namesAlong, nodesIn, ownNodesOf, parseFunction, type Syntax } from "../engine/syntax.ts";
import { isBuiltInGuard } from "#common/xstate-internals";
import { isClock } from "#common/time-marks";
import type { Secrets } from "../engine/secrets.ts";
import { hasText, isSet } from "../engine/values.ts";

const words = (text: string): ReadonlySet<string> => new Set(text.split(" "));
const pureGlobals =
  /^(Math|Object|\w*Array|ArrayBuffer|String|Number|Boolean|Date|JSON|RegExp|\w*Error|(Weak)?(Map|Set)|Symbol|BigInt|Promise|Reflect|Intl|URL\w*|Text(En|De)coder|Buffer|Blob|File|parse(Int|Float)|is(NaN|Finite)|(en|de)codeURI\w*|atob|btoa|structuredClone|console|undefined|NaN|Infinity|this)$/;
const changingMethods = words("add delete clear set push pop shift unshift splice");
/** The result of a schema's check depends only on its argument, and that of a logger is not used. */
const pureMethods = words("parse safeParse isValidSync validateSync log debug info warn error trace");
const systemModules = ["fs", "os", "child_process"];
/** The functions of these modules compute their results from their arguments, whatever state their code keeps. */
const pureModules = ["assert", "buffer", "crypto", "path", "querystring", "url", "util", "zlib"];
const maxDepth = 6;

/** Returns the names along what a node changes in place. */
function changedBy(node: Syntax): string[] {
  if (node.type === "AssignmentExpression") return namesAlong(node.left);
  if (node.type === "UpdateExpression") return namesAlong(node.argument);
  const names = node.type === "CallExpression" ? namesAlong(node.callee) : [];
  return changingMethods.has(names.pop() ?? "") ? names : [];
}

/** Lists the variables that a node declares with a value. They are constants, unless some code changes them. */
function initializedBy(node: Syntax): string[] {
  const name = node.type === "VariableDeclarator" && node.init ? nameOf(node.id) : undefined;
  return name === undefined ? [] : [name];
}

/** Lists the nodes with which a function changes its own local variables. A guard's variable of that name is another. */
function localChangesOf(node: Syntax): Syntax[] {
  const own = "params" in node ? ownNodesOf(node) : [];
  const locals = new Set(own.flatMap(initializedBy));
  return own.filter((one) => locals.has(changedBy(one)[0] ?? ""));
}

/** Whether one of these modules of Node.js exports a function. */
function isExportOf(modules: readonly string[], run: unknown): boolean {
  return modules.some((name) =>
    Object.values(Object.getOwnPropertyDescriptors(builtinAt(name) ?? {})).some(({ value }) => value === run),
  );
}

const isNamespace = (value: unknown): boolean =>
  types.isModuleNamespaceObject(value) || Object.hasOwn(Object(value) as object, "__esModule");

/**
 * Returns a function that says whether a guard reads the outside.
 * @param files the nodes of the machine's source files
 * @param knowsNamespaces whether a function of `import * as` counts as a plain one. The stubs in written tests depend
 *   on its counting as a method.
 * @param secrets the values that no payload may contain. A constant that holds one counts as a read of the process.
 */
export function outsideTest(
  machine: AnyStateMachine,
  files: readonly Syntax[],
  knowsNamespaces = false,
  secrets?: Secrets,
): (guard: unknown) => boolean {
  const nodes = [...syntaxOfMachine(machine), ...files];
  const changes = nodes.map(changedBy);
  const local = new Set(nodes.flatMap(localChangesOf));
  const variables = new Set(nodes.filter((node) => !local.has(node)).map((node) => changedBy(node)[0]));
  const constants = new Set(files.flatMap(initializedBy));
  // Actions and actors do not run, so the fields that they change in the context or in their input count as outside.
  const fields = new Set(
    changes.flatMap((names) => names.filter((_, at) => /^(context|input)$/.test(names[at - 1] ?? ""))),
  );

  const isSecret = (value: unknown): boolean =>
    (Object(value) !== value || Array.isArray(value) || isSet(value)) && secrets?.areIn(value) === true;

  /** @param isMethod whether the function belongs to an object, whose state it can keep in `this` or in its closure */
  const reads = (run: unknown, isMethod: boolean, seen: Set<unknown>, depth: number): boolean => {
    const tree = parseFunction(run)?.tree;
    if (tree === undefined || depth > maxDepth || seen.has(run) || isClock(run)) return false;
    seen.add(run);
    const names = identifiersIn(nodesIn(tree));
    if (names.some((name) => name === "getSnapshot" || fields.has(name))) return true;
    const isAccessor = depth > 0 && (isMethod || tree.params.length === 0);
    const isOutside = ({ names: [root = "", ...rest], values, isGlobal }: Reference): boolean => {
      if (isGlobal && root === "this") return isMethod || depth === 0;
      if (isGlobal) return !pureGlobals.test(root === "globalThis" ? (rest[0] ?? "") : root);
      // Stand-ins, the stubs of the browser and reactive stores are proxies.
      if (root.endsWith("import_meta__") || values.some(types.isProxy)) return true;
      const value = values.at(-1);
      if (typeof value === "function" && pureMethods.has(rest.at(-1) ?? "")) return false;
      if (variables.has(root) || values.some(isSecret)) return true;
      // The application supplies what is still missing, and what was guessed for a factory's arguments.
      if (value === undefined) return depth === 0 || isAccessor || rest.length > 0;
      if (typeof value === "function" && hasText(value)) return true;
      if (typeof value === "function" && isExportOf(pureModules, value)) return false;
      const isMember = rest.length > 0 && !(knowsNamespaces && isNamespace(values.at(-2)));
      if (parseFunction(value) !== null)
        return isExportOf(systemModules, value) || reads(value, isMember, seen, depth + 1);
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

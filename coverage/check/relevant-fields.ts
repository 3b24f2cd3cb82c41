/**
 * Tells the parts of a sequence that can have caused a dead end or a broken rule from those that only happen beside it.
 */
import type { AnyStateMachine } from "xstate";
import { isBuiltInGuard } from "#common/xstate-internals";
import { chainsIn } from "../engine/closures.ts";
import { computingFunctions, identifiersIn } from "../engine/functions.ts";
import { isPlain } from "../engine/recording-proxy.ts";
import { nameOf, nodesIn, parseFunction, resultsOf } from "../engine/syntax.ts";
import { partsOf } from "./mistakes/parts.ts";

export interface Relevant {
  /** The functions of built-in actions whose results can reach the symptom. */
  readonly functions: readonly unknown[];
  readonly hasField: (field: string) => boolean;
}

/** This stands for all fields, where the syntax does not name one. */
const anyField = "*";

function fieldsReadBy(run: unknown): string[] {
  if (typeof run !== "function" || isBuiltInGuard(run)) return [];
  const tree = parseFunction(run)?.tree;
  if (tree === undefined) return [anyField];
  const whole = [
    "arguments",
    ...tree.params
      .filter((_, at) => at !== 1)
      .flatMap((one) => (one.type === "ObjectPattern" ? [] : identifiersIn(nodesIn(one)))),
  ];
  const bound = tree.params
    .flatMap((one) => (one.type === "ObjectPattern" ? one.properties : []))
    .flatMap((one) => {
      if (one.type !== "Property" || /^(self|can|output)$/.test(nameOf(one.key) ?? "")) return anyField;
      if (nameOf(one.key) !== "context" || nameOf(one.value) === "context") return [];
      if (one.value.type !== "ObjectPattern") return anyField;
      return one.value.properties.map(
        (part) => (part.type === "Property" && !part.computed && nameOf(part.key)) || anyField,
      );
    });
  const used = chainsIn(tree.body).flatMap(([root = "", first = anyField, second = anyField]) => {
    if (root === "context") return first;
    if (!whole.includes(root) || /^(matches|hasTag|value|status|tags|event)$/.test(first)) return [];
    return first === "context" ? second : anyField;
  });
  return [...bound, ...used];
}

/**
 * Lists the functions of an action, each with the fields that it assigns. One without any steers the machine itself.
 */
function writersOf(action: unknown, machine: AnyStateMachine): { run: unknown; fields: string[] }[] {
  const { type, assignment } = partsOf(action, machine);
  if (type === "xstate.log" || type === "xstate.emit") return [];
  if (isPlain(assignment)) return Object.entries(assignment).map(([field, run]) => ({ run, fields: [field] }));
  const fields = resultsOf(assignment)
    .flatMap((result) => (result.type === "ObjectExpression" ? result.properties : undefined))
    .map((part) => (part?.type === "Property" && !part.computed && nameOf(part.key)) || anyField);
  return computingFunctions(action, machine).map((run) => ({ run, fields }));
}

/**
 * @param actions the built-in actions of the sequence
 * @param deciding its guards, its rule, and any other function whose result counts
 */
export function relevantTo(
  deciding: readonly unknown[],
  actions: readonly unknown[],
  machine: AnyStateMachine,
): Relevant {
  const read = new Set(deciding.flatMap(fieldsReadBy));
  const hasField = (field: string): boolean =>
    read.has(field) || read.has(anyField) || (field === anyField && read.size > 0);
  const writers = actions.flatMap((action) => writersOf(action, machine));
  const functions = new Set<unknown>();
  for (let size = -1; size < functions.size;) {
    size = functions.size;
    for (const { run, fields } of writers) {
      const reads = fieldsReadBy(run);
      // A function can change what it reads in place, and a spawned actor can send events.
      if (fields.length > 0 && ![...fields, ...reads].some(hasField) && !parseFunction(run)?.text.includes("spawn"))
        continue;
      functions.add(run);
      for (const field of reads) read.add(field);
    }
  }
  return { functions: [...functions], hasField };
}

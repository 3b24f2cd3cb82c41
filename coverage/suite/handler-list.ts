/**
 * A test file ends with a list of its chart's handlers. The tests take a parent's handler in only a few of its states,
 * so they cannot show what the other states gain or lose when a handler moves.
 */
import { isWithin } from "../engine/chart.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { type Handler, Handlers } from "./handlers.ts";

/** A handler at the time when the file was written. The list has the `targets` of inherited handlers only. */
export interface ListedHandler extends Omit<Handler, "branches"> {
  /** The leaf states in its state. */
  readonly leaves: readonly string[];
  /** Those of them that took it. */
  readonly takers: readonly string[];
}

export interface HandlerList {
  readonly leaves: readonly string[];
  readonly handlers: readonly ListedHandler[];
}

const heading = "// The events of each state, with which --check notices a handler that has moved:";
const root = "(root)";
const continuation = "\n//   ";

/** A name becomes one word that cannot end the comment. */
const encode = (name: string): string =>
  name.replaceAll(/[^\p{L}\p{N}_.:*/()@$-]|^\(/gu, (one) => `%${one.codePointAt(0)?.toString(16)}%`) || root;

const decode = (word: string): string =>
  word === root ? "" : word.replaceAll(/%([\da-f]+)%/g, (_, hex: string) => String.fromCodePoint(parseInt(hex, 16)));

const clause = (start: string, names: readonly string[]): string =>
  names.length === 0 ? "" : [start, ...names.map(encode)].join(" ");

const wrapped = (line: string): string => line.match(/\S.{0,113}(?= |$)|\S+/g)?.join(continuation) ?? "";

function linesOf(source: string, handlers: Handlers): string[] {
  const leaves = handlers.leaves.filter((leaf) => isWithin(leaf, source));
  const isLeaf = leaves.includes(source);
  const triggers = new Map<string, string[]>(isLeaf ? [["", []]] : []);
  for (const handler of handlers.all.filter((one) => one.source === source && leaves.length > 0)) {
    const others = leaves.filter((leaf) => !handlers.isTakenIn(leaf, handler));
    const details = isLeaf ? "" : clause("; to", handler.targets) + clause("; not in", others);
    triggers.set(details, [...(triggers.get(details) ?? []), handler.trigger]);
  }
  return [...triggers].map(([details, names]) => `// - ${wrapped(encode(source) + clause(" on", names) + details)}`);
}

/** Appends the list to a file. */
export function withHandlers(text: string, plan: SearchedPlan): string {
  const handlers = new Handlers(plan);
  const lines = ["", ...handlers.chart.states.map(({ path }) => path)].flatMap((path) => linesOf(path, handlers));
  return lines.length === 0 ? text : [text, heading, ...lines, ""].join("\n");
}

/** Returns the list of a file. A chart without states or handlers has none. */
export function handlersIn(text: string): HandlerList | undefined {
  const [, list] = new RegExp(String.raw`^${heading}((?:\n// [- ] .*)*)`, "m").exec(text.replaceAll("\r", "")) ?? [];
  if (list === undefined) return undefined;
  const lines = list
    .replaceAll(continuation, " ")
    .matchAll(/^\/\/ - (\S+)(?: on ([^;\n]*))?(?:; to ([^;\n]*))?(?:; not in (.*))?$/gm);
  const namesIn = (words?: string): string[] => words?.split(" ").map(decode) ?? [];
  const rows = [...lines].map(([, source = root, triggers, targets, others]) => ({
    source: decode(source),
    triggers: namesIn(triggers),
    targets: namesIn(targets),
    others: namesIn(others),
  }));
  const states = rows.map(({ source }) => source);
  const allLeaves = states.filter((path) => !states.some((other) => other !== path && isWithin(other, path)));
  const handlers = rows.flatMap(({ source, triggers, targets, others }) => {
    const leaves = allLeaves.filter((leaf) => isWithin(leaf, source));
    const takers = leaves.filter((leaf) => !others.includes(leaf));
    return triggers.map((trigger) => ({ source, trigger, targets, leaves, takers }));
  });
  return { leaves: allLeaves, handlers };
}

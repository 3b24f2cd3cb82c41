/**
 * A step of a test or a search, as a value. Its text is its label, such as `PAY:large if isOpen`, `save=done` or
 * `20 ms`. Other modules compare and print labels, but only this one builds them or takes them apart.
 */
import type { Decisions } from "./chart.ts";

export interface StepSpec {
  readonly kind: "start" | "send" | "settle" | "advance";
  /** The type of the event, or the id or the name of the actor. A start and a wait have none. */
  readonly target: string;
  /** The name of the machine's input, the payload, the outcome or the wait. It is empty if the label has none. */
  readonly case: string;
  /** The duration of a wait, if it is known. */
  readonly ms?: number | undefined;
  /** The results of the guards that the step stubs. */
  readonly guards?: Decisions | undefined;
}

/** The names that a label can contain. They may contain any text, so a label alone can be ambiguous. */
export interface StepNames {
  /** The guards that can be stubbed. */
  readonly outsideGuards?: readonly string[] | undefined;
  /** The events that can be sent, by their labels. */
  readonly sends?: ReadonlyMap<string, { readonly type: string }>;
  /** The ids and the names of the actors. */
  readonly actors?: readonly string[];
}

/** The name of the default payload case. Its label is the event type without a suffix. */
export const defaultCase = "default";

/** The cases of a wait. A written test has none of them, because it states each duration. */
export const waits = {
  /** It lasts until the next timer, or for `ms` if none is pending. */
  listed: "wait",
  timer: "advance",
  /** It replaces `timer` in a chart that has an event of that name. */
  timerBesideEvent: "advance time",
  moment: "wait a moment",
  almost: "wait until just before the timer",
} as const;

const namedWaits: readonly string[] = [waits.timer, waits.timerBesideEvent, waits.moment, waits.almost];
/** A wait may end in the stub of a guard that the chart has lost. */
const timedWait = /^(?:wait ([\d.]+)|([\d.]+(?:e[+-]\d+)?|Infinity) ms)(?: (?:if|unless) .*)?$/s;

/** Formats stubbed guard results as the end of a label, such as ` unless isFull if isOpen`. */
export function formatStubs(guards: Decisions = {}): string {
  return Object.entries(guards)
    .map(([name, value]) => ` ${value ? "if" : "unless"} ${name}`)
    .join("");
}

/** Returns the label of a step without its stubs. */
export function baseOf({ kind, target, case: name, ms }: StepSpec): string {
  if (kind === "send") return name === "" || name === defaultCase ? target : `${target}:${name}`;
  if (kind === "settle") return `${target}=${name}`;
  if (kind === "start") return name;
  return name === "" ? `${ms} ms` : name === waits.listed ? `wait ${ms}` : name;
}

export const formatStep = (step: StepSpec): string => baseOf(step) + formatStubs(step.guards);

/** @param kind the kind of the step, if the caller knows it. Only the caller can know that a label is a start's. */
export function parseStep(label: string, names: StepNames = {}, kind?: StepSpec["kind"]): StepSpec {
  const may = (one: StepSpec["kind"]): boolean => (kind ?? one) === one;
  const type = may("send") ? names.sends?.get(label)?.type : undefined;
  if (type !== undefined) return { kind: "send", target: type, case: label.slice(type.length + 1) };
  for (const name of / (if|unless) /.test(label) ? (names.outsideGuards ?? []) : []) {
    for (const value of [true, false]) {
      const suffix = formatStubs({ [name]: value });
      if (!label.endsWith(suffix)) continue;
      const step = parseStep(label.slice(0, -suffix.length), names, kind);
      return { ...step, guards: { ...step.guards, [name]: value } };
    }
  }
  if (kind === "start") return { kind, target: "", case: label };
  const [, listed, ms = listed] = (may("advance") && timedWait.exec(label)) || [];
  if (ms !== undefined) return { kind: "advance", target: "", case: listed ? waits.listed : "", ms: Number(ms) };
  if (may("advance") && namedWaits.includes(label)) return { kind: "advance", target: "", case: label };
  const isOutcome = may("settle") && label.includes("=");
  const actor = isOutcome ? names.actors?.find((one) => label.startsWith(`${one}=`)) : undefined;
  const target = actor ?? label.split(isOutcome ? "=" : ":", 1).join();
  return { kind: isOutcome ? "settle" : "send", target, case: label.slice(target.length + 1) };
}

/** The public forms of a step, `CoverageInput` and `PlanStep`, have its case only in their label. */
type Labelled = { readonly label: string; readonly guards?: Decisions } & (
  | ({ readonly kind: "send" } & ({ readonly type: string } | { readonly event: { readonly type: string } }))
  | { readonly kind: "settle"; readonly child: string }
  | { readonly kind: "advance" }
);

export function specOf(step: Labelled): StepSpec {
  const { kind, label, guards } = step;
  const base = label.slice(0, label.length - formatStubs(guards).length);
  if (kind === "advance") return { ...parseStep(base, {}, kind), guards };
  const target = kind === "settle" ? step.child : "type" in step ? step.type : step.event.type;
  return { kind, target, case: base.slice(target.length + 1), guards };
}

/** Gives the outcome of an actor the actor's display name in place of its id. */
export function withActorName(step: StepSpec, actors: ReadonlyMap<string, string>): StepSpec {
  return step.kind === "settle" ? { ...step, target: actors.get(step.target) ?? step.target } : step;
}

/** Returns the arguments of the method of `TestChart` that is named after the step's kind. */
export function argumentsOf(step: StepSpec): (string | number)[] {
  const stubs = formatStubs(step.guards);
  if (step.kind === "advance") return [step.ms ?? 0, ...(stubs === "" ? [] : [stubs.slice(1)])];
  return step.kind === "settle" ? [step.target, step.case + stubs] : [formatStep(step)];
}

/** The reverse of `argumentsOf`. */
export function labelOfCall(kind: string, [first, second = ""]: readonly (string | number)[]): string {
  if (kind === "advance") return `${first} ms${second === "" ? "" : ` ${second}`}`;
  return kind === "settle" ? `${first}=${second}` : String(first);
}

/** Whether a label can be that of an event, also with a case or a stub that is no longer known. */
export function mayName(label: string, type: string): boolean {
  return label.startsWith(type) && /^($|:| if | unless )/.test(label.slice(type.length));
}

/** Makes a text fit to be the name of a case, by removing what has a meaning in a label. */
export const asCaseName = (text: string): string =>
  text
    .replaceAll(/[\p{C}\p{Z}="\\]+/gu, " ")
    .replaceAll(/(?<=^| )(if|unless)(?= |$)/g, "'$1'")
    .trim();

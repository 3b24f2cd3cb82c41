/** Recognises the faults that show in one step or one state: crashes, loops, broken invariants and dead ends. */
import { activePaths, type Chart, leafPaths, type TransitionInfo } from "../engine/chart.ts";
import type { Move } from "./moves.ts";
import { endOf, failureIn, isCrash, isLoop, type Rule } from "./rules.ts";
import type { Arrival } from "./trail.ts";
import { activeTransitions, declaredFor } from "../engine/declared.ts";
import { liveChildren, messageOf, outcomeEvent, type Step, type World } from "../engine/world.ts";
import type { Fault } from "./finding.ts";
import { withoutSecretData } from "../engine/secrets.ts";

export interface Symptom extends Omit<Fault, "test"> {
  /** The world in which the fault shows. */
  readonly world: World;
  /** The broken rule, and how it fails. */
  readonly broken?: { readonly rule: Rule; readonly how: string };
}

export const quotedStates = ({ snapshot }: World): string => `"${leafPaths(snapshot.value).join('", "') || "(root)"}"`;

/** Whether the machine has ended because no transition took the error of a child. */
export function isRejection({ input, step }: Arrival): boolean {
  return isCrash(step) && input?.kind === "settle" && "error" in input.outcome && step.thrown === input.outcome.error;
}

/** Returns the first line of a step's exception, without the one that XState puts before that of a guard. */
export function reasonOf({ thrown }: Step): string {
  const text = messageOf(thrown).replace(/^Unable to evaluate guard.*\n/, "");
  // The cut must not leave the first line of a secret behind.
  return withoutSecretData(text).trim().replace(/\n.*/s, "");
}

export function failedStep(chart: Chart, arrival: Arrival): Symptom | undefined {
  const { before, input, step } = arrival;
  if (!isCrash(step) && !isLoop(step)) return undefined;
  const common = { world: endOf(step), doubts: [] };
  if (isLoop(step)) {
    const [transition] = step.taken.slice(Math.floor(step.taken.length / 2)).sort();
    const message = `a step never ends${transition === undefined ? "" : `, because it takes ${transition} again and again`}`;
    return { ...common, kind: "endless-loop", key: `loop ${transition}`, message, subject: { transition } };
  }
  const [leaf] = leafPaths(before?.snapshot.value);
  if (input?.kind === "settle" && isRejection(arrival)) {
    const name = chart.actors.get(input.child);
    const active = activePaths(before?.snapshot.value);
    const owner = chart.states.find(
      ({ path, node }) => active.includes(path) && node.invoke.some(({ id }) => id === input.child),
    );
    const message = `if ${name ?? "a spawned promise"} fails, no onError takes the error, and the machine ends`;
    return {
      ...common,
      kind: "rejection",
      key: `rejection ${owner?.path} ${name}`,
      message,
      subject: { state: owner?.path },
    };
  }
  const type = typeOf(arrival);
  const text = reasonOf(step);
  const declared = before === undefined ? [] : declaredFor(chart, before, type).map(({ id }) => id);
  const transition = declared.findLast((id) => chart.thrown.has(id)) ?? declared.at(-1);
  const { stack } = Object(step.thrown) as Partial<Error>;
  return {
    ...common,
    kind: "crash",
    // Messages often quote a payload, and each payload would count as another fault.
    key: `crash ${transition} ${text.replaceAll(/".*"|\d+|: .*/g, "")}`,
    message: `${causeOf(chart, arrival)} crashes the machine: ${text}`,
    subject: { stack, transition, state: leaf },
  };
}

function typeOf({ before, input }: Arrival): string {
  if (input?.kind === "send") return input.type;
  if (input?.kind === "settle") return outcomeEvent(input.child, input.outcome).type;
  return before?.timers.toSorted((a, b) => a.dueMs - b.dueMs)[0]?.event.type ?? "";
}

export function causeOf({ actors }: Chart, { input }: Arrival): string {
  if (input === undefined) return "the start";
  if (input.kind === "settle") return `the step after ${actors.get(input.child) ?? "a spawned actor"}`;
  return input.kind === "send" ? `the event ${input.type}` : "the step of a timer";
}

export const keyOfRule = ({ kind, name }: Rule): string => `${kind} ${name}`;

export function violationOf(rule: Rule, how: string, world: World, doubts: readonly string[] = []): Symptom {
  const message = `the rule "${rule.name}" is violated: it ${how}`;
  return {
    kind: rule.kind,
    key: keyOfRule(rule),
    message,
    subject: { rule: rule.name },
    doubts,
    world,
    broken: { rule, how },
  };
}

export function brokenRule(rule: Rule, { before, step }: Arrival): Symptom | undefined {
  // A machine that does not start has no snapshot.
  if (before === undefined && step.error !== null) return undefined;
  const failure = failureIn(rule, before ?? null, step);
  return failure && violationOf(rule, failure.message, failure.world);
}

/** Whether a transition waits for a child that is still running. */
export function awaitsChild({ event }: TransitionInfo, world: World): boolean {
  const [, child] = /^xstate\.(?:\w+\.actor|snapshot)\.(.*)$/s.exec(event) ?? [];
  return liveChildren(world).some(({ id }) => id === child);
}

/** @param moves all moves that are possible in `world` */
export function deadEnd(chart: Chart, world: World, moves: readonly Move[]): Symptom | undefined {
  if (world.timers.length > 0 || moves.some(({ step }) => step.taken.length > 0 || step.error !== null))
    return undefined;
  const all = activeTransitions(chart, world);
  if (all.some((one) => !one.guarded && awaitsChild(one, world))) return undefined;
  // A timer or a child whose transition has no target was never meant to lead on.
  const exits = all.filter(({ event, targets }) => targets.length > 0 || !/^(xstate\.|$)/.test(event));
  const leaves = leafPaths(world.snapshot.value);
  const own = exits.filter(({ source }) => leaves.length === 0 || leaves.includes(source));
  const [first] = own.length > 0 ? own : exits.filter(({ source }) => source !== "");
  if (first === undefined) return undefined;
  const doubts = own.length === 0 ? ["only its ancestors have transitions, so it may be an intended end"] : [];
  if (own.length > 0 && own.every(({ event }) => event.startsWith("xstate.error.")))
    doubts.push("only an error leads out of it, so it may be an intended end");
  const message = `the machine is stuck in ${quotedStates(world)}: none of its transitions can be taken any more`;
  return {
    kind: "dead-end",
    key: `dead end ${first.source}`,
    message,
    subject: { state: first.source },
    doubts,
    world,
  };
}

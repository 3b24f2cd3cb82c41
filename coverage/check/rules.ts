/** Lists the rules of a model, and evaluates them in the snapshots of a step. */
import type { AnyMachineSnapshot } from "xstate";
import { Checkpoint } from "../engine/in-place.ts";
import { ruleOptions, type Rules } from "../engine/model.ts";
import { type AnyEvent, EndlessTimers, type Step, type World } from "../engine/world.ts";
import { failureOf } from "../engine/evaluate.ts";

const kinds = {
  invariants: "invariant",
  stepInvariants: "step-invariant",
  alwaysReachable: "always-reachable",
} as const;

export interface Rule {
  readonly kind: (typeof kinds)[keyof typeof kinds];
  readonly name: string;
  readonly holds: (snapshot: AnyMachineSnapshot, event?: AnyEvent, after?: AnyMachineSnapshot) => unknown;
}

export function listRules(model: Rules): Rule[] {
  return ruleOptions.flatMap((option) =>
    Object.entries(model[option] ?? {}).map(([name, holds]) => ({ kind: kinds[option], name, holds }) as Rule),
  );
}

export const isLoop = ({ error }: Step): boolean =>
  /Infinite loop|sends events to itself without end/.test(error ?? "");

/** Whether a real actor has the status `error` after the step. */
export const isCrash = (step: Step): boolean =>
  step.error !== null && !isLoop(step) && !(step.thrown instanceof EndlessTimers);

/** Returns the world after a step. As in XState, a crash keeps the last snapshot, with the status `error`. */
export function endOf(step: Step): World {
  if (!isCrash(step)) return step.world;
  const last = step.rests?.at(-1)?.snapshot ?? step.world.snapshot;
  return {
    ...step.world,
    timers: [],
    snapshot: { ...last, status: "error", error: step.thrown } as AnyMachineSnapshot,
  };
}

/** Lists a world for each snapshot that an observer of the step can see. */
export function worldsIn(step: Step): World[] {
  const { rests = [], world, error } = step;
  const passed = (error === null ? rests.slice(0, -1) : rests).map(({ snapshot }) => ({ ...world, snapshot }));
  return [...passed, endOf(step)];
}

export interface RuleFailure {
  /** How the rule fails, such as `returned false`. */
  readonly message: string;
  readonly world: World;
}

/** Returns the first failure of an invariant or a step invariant in a step. `before` is null for the start. */
export function failureIn({ kind, holds }: Rule, before: World | null, step: Step): RuleFailure | undefined {
  for (const world of kind === "invariant" ? worldsIn(step) : []) {
    const message = failureOf(holds, world);
    if (message !== undefined) return { message, world };
  }
  const rests = kind === "step-invariant" ? (step.rests ?? []) : [];
  for (const [at, { event, snapshot }] of rests.entries()) {
    const previous = (rests[at - 1] ?? before)?.snapshot;
    if (previous === undefined || snapshot.status === "error") continue;
    const world = { ...step.world, snapshot };
    const checkpoint = new Checkpoint(previous.context, event);
    const message = failureOf((after) => holds(previous, event, after), world);
    checkpoint.restore();
    if (message !== undefined) return { message, world };
  }
  return undefined;
}

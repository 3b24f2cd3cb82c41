/**
 * The search for payloads ends in time, also where each step is slow. A written file says how far it went, so that `--check` finds
 * the same on a slower machine.
 */
import { findModel, type Found, type Plan } from "#coverage/coverage";
import type { LoadedModel } from "./load.ts";

const findMs = 2500;
const planMs = 1500;
/** A search that is repeated may take so many times as long. */
const timeFactor = { write: 3, check: 10 };

/** Where a search was cut short; 0 where it was not. */
interface Reach {
  /** How often it has asked whether its time is over. */
  readonly rounds: number;
  /** Steps of the exploration after it. */
  readonly steps: number;
}

export interface ModelSearch {
  readonly found: Found;
  readonly rounds: number;
}

/** @param old the written file, if there is one */
export function searchModel({ model, text }: LoadedModel, old: string | null, isCheck: boolean): ModelSearch {
  const known = old === null ? null : readReach(old);
  const times = known === null ? 1 : timeFactor[isCheck ? "check" : "write"];
  const before = process.cpuUsage();
  const spentMs = (): number => {
    const { user, system } = process.cpuUsage(before);
    return (user + system) / 1000;
  };
  let asked = 0;
  let rounds = 0;
  const isOver = (): boolean => {
    asked += 1;
    if (rounds === 0 && (asked === known?.rounds || (asked % 16 === 0 && spentMs() > findMs * times))) rounds = asked;
    return rounds > 0;
  };
  const found = findModel(model.machine, { source: text, isOver });
  const { limits = {} } = found.model;
  const perMs = found.steps / Math.max(spentMs(), 1);
  const steps = known !== null && known.steps > 0 ? known.steps : Math.ceil(perMs * planMs * times);
  const limited = { ...found.model, limits: { ...limits, steps: Math.min(limits.steps ?? steps, steps) } };
  return { found: { ...found, model: limited }, rounds };
}

/** A comment for the written file; empty if the search came to its end. */
export function reachOf({ rounds }: ModelSearch, { model, coverage }: Plan): string {
  const steps = coverage.cuts.some((cut) => cut.includes("limits.steps")) ? (model.limits?.steps ?? 0) : 0;
  return rounds + steps === 0 ? "" : `The search was cut short at ${rounds}/${steps}. --check repeats it that far.`;
}

function readReach(text: string): Reach {
  const [, rounds = 0, steps = 0] = /^\/\/ The search was cut short at (\d+)\/(\d+)/m.exec(text) ?? [];
  return { rounds: Number(rounds), steps: Number(steps) };
}

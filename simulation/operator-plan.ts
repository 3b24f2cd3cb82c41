/** Plans an operator's commands in advance, like faults. A command does not depend on the outcome of earlier ones. */
import type { NodeName } from "#protocol/identifiers";
import { operatorKinds, type Fault, type FaultKind } from "./faults.ts";
import { streamOf } from "./random.ts";

export interface OperatorPlanOptions {
  readonly seed: string | number;
  readonly nodes: readonly NodeName[];
  /** The allowed kinds. Those that are not an operator's commands are ignored. */
  readonly kinds: readonly FaultKind[];
  readonly fromMs: number;
  readonly untilMs: number;
  readonly meanPauseMs: number;
}

/** The sizes from which a new view is drawn. A repeated size is more likely. */
const sizes = [3, 3, 3, 3, 5, 4, 2, 1];
/** The relative frequency of each command. */
const weights: Readonly<Record<(typeof operatorKinds)[number], number>> = {
  members: 6,
  stepDown: 2,
  removeNode: 2,
  recreate: 1,
};

export function planOperator(options: OperatorPlanOptions): Fault[] {
  const { nodes, kinds, fromMs, untilMs, meanPauseMs } = options;
  const random = streamOf(options.seed, "operator");
  const wanted = operatorKinds.filter((kind) => kinds.includes(kind));
  const drawn = wanted.flatMap((kind) => Array.from({ length: weights[kind] }, () => kind));
  const plan: Fault[] = [];
  if (drawn.length === 0) return plan;
  for (let atMs = fromMs; ;) {
    atMs += random.exponential(meanPauseMs);
    if (atMs >= untilMs) return plan;
    const kind = random.pick(drawn);
    const size = kind === "removeNode" || kind === "stepDown" ? 1 : random.pick(sizes);
    const id = 100_000 + plan.length;
    const act = { id, kind, atMs: Math.floor(atMs), forMs: 0, nodes: random.shuffle(nodes).slice(0, size), amount: 0 };
    plan.push(act);
    // Sometimes the leader steps down in the middle of the change.
    if (kind === "members" && wanted.includes("stepDown") && random.chance(0.3))
      plan.push({ ...act, id: id + 1, kind: "stepDown", atMs: act.atMs + random.below(400), nodes: [] });
  }
}

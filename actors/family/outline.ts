/**
 * Tells a sender if the child machines whose steps it computes differ from those of the workers, who publish an outline
 * of theirs in the key `chart`. No call waits for the comparison, and it changes no result.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { QuorateError } from "#common/errors";
import { isBuiltInAction } from "#common/xstate-internals";
import { asNotice } from "../errors.ts";
import { digestOf, familyOf, nodesOf } from "../step/logic.ts";
import { workerTimeoutMs } from "../storage/call.ts";
import { type ChartPorts, publishPauseMs, type StoredChart } from "../storage/chart.ts";
import type { Address } from "../storage/keys.ts";

/**
 * Returns a digest of what decides the steps of the children, or undefined without child machines. It omits effects,
 * which only workers run, and the texts of functions, which bundlers change.
 */
export function outlineOf(root: AnyStateMachine): string | undefined {
  const children = [...familyOf(root)].slice(1);
  const parts = children.flatMap((child) => [...nodesOf(child.root).flatMap(partsOfState), ...namedPartsOf(child)]);
  return children.length === 0 ? undefined : digestOf([...new Set(parts)].sort());
}

function partsOfState({ id, type, transitions, always = [] }: AnyStateNode): string[] {
  const edges = [...transitions.values(), always]
    .flat()
    .map(({ eventType, target = [] }) => [id, eventType, ...target.map((state) => state.id)].join(" "));
  return [`${id} ${type}`, ...edges];
}

/** A placeholder such as `() => false` is recognised by taking no argument. */
function namedPartsOf({ id, implementations: { guards, delays, actions } }: AnyStateMachine): string[] {
  const builtIn = Object.entries<unknown>(actions).filter(
    ([, one]) => typeof one === "function" && isBuiltInAction(one),
  );
  return [...Object.entries<unknown>(guards), ...Object.entries<unknown>(delays), ...builtIn].map(
    ([name, one]) => `${id} ${name} ${typeof one === "number" ? one : typeof one === "function" && one.length > 0}`,
  );
}

export class OutlineCheck {
  readonly #machine: AnyStateMachine;
  readonly #ports: ChartPorts;
  readonly #report: (error: QuorateError, child: Address) => void;
  #nextReadAt = -Infinity;

  constructor(machine: AnyStateMachine, ports: ChartPorts, report: (error: QuorateError, child: Address) => void) {
    this.#machine = machine;
    this.#ports = ports;
    this.#report = report;
  }

  /** Spares the next read if a chart that this process has read anyway has its outline. */
  noteChart({ outline }: Partial<StoredChart>): void {
    if (outline !== undefined && outline === outlineOf(this.#machine))
      this.#nextReadAt = Math.max(this.#nextReadAt, this.#ports.clock.now() + publishPauseMs);
  }

  /** Notes that this process runs the code of a child. */
  noteUse(child: Address): void {
    const { clock, workerOutline } = this.#ports;
    if (workerOutline !== undefined || clock.now() < this.#nextReadAt) return;
    this.#nextReadAt = clock.now() + publishPauseMs;
    // The chart may be in an unavailable shard, which is no failure of this actor. A later use reads it again.
    this.#compare(child).catch(() => undefined);
  }

  async #compare(child: Address): Promise<void> {
    const { store, keys } = this.#ports;
    const entry = await store.get(keys.chart, { timeoutMs: workerTimeoutMs });
    const { outline } = Object(entry?.value) as StoredChart;
    if (outline === undefined || outline === outlineOf(this.#machine)) return;
    this.#nextReadAt = Infinity;
    const message =
      "send computes steps of children with the machines of this process, which differ from those of a worker: unless a deployment is under way, provide the workers' children, guards and delays here too";
    this.#report(asNotice(new QuorateError("CONFIG", message)), child);
  }
}

/** Bugs of the ring: docs/reference/RING_RULES.md. Each search starts at a seed that is known to catch its bug. */
import type { FaultKind } from "#simulation/faults";
import { roughNetwork, ringRun, strictQuorums as quorums } from "#test/simulation/ring-runs";
import { alone, type Edit, type Plant, seedsFrom } from "../plant.ts";

const replica = "services/ring/replica/replica.ts";

function handoff(what: string, judge: Plant["judge"], event: FaultKind, from: number, edits: Edit[]): Plant {
  const run = alone("handoff", { nemesis: [event], store: "pinned" });
  return { name: `handoff ${event}`, what, edits, run, seeds: seedsFrom(from, 60), judge };
}

export const ring: readonly Plant[] = [
  handoff("requests ignore the former owners during a move", "ring-lost", "ringJoin", 25, [
    ["services/ring/requests.ts", "let step: RequestStep;", "$& input = { ...input, former: undefined };"],
  ]),
  handoff("commands discard the results of former owners", /the first reply of a command/, "ringJoin", 7, [
    ["services/ring/request-steps.ts", "body.stamp ? stamp : null", "null"],
  ]),
  handoff("a handoff ends before it has sent anything", "ring-convergence", "ringRemove", 4, [
    ["services/ring/handoff/pass.ts", "async step(): Promise<Step | null> {", "$& return null;"],
  ]),
  handoff("a handoff skips a part of a large range", "ring-convergence", "ringJoin", 19, [
    ["services/ring/replica/sum-tree.ts", "total + entries", "span.from === 128 && span.to === 256 ? 0 : $&"],
  ]),
  handoff("a node with a lost disk counts as a replica", "ring-lost", "lostRing", 19, [
    ["services/ring/handoff/handoffs.ts", "get isIncomplete(): boolean {", "$& return false;"],
  ]),
  handoff("a node acknowledges before its fsync", "ring-lost", "blackout", 28, [
    [replica, "this.#batches.whenDurable(callback, heldBytes)", "callback(true)"],
  ]),
  handoff("tombstones are reaped while a node is away", "ring-returned", "ringOutage", 20, [
    [
      "services/ring/handoff/node-calls.ts",
      "const verdict = await this.#call(node, view, question, dataAttempts);",
      `const { kind, entries } = question(); $&
      const isReaping = kind === "forget" || (kind === "store" && entries.every(({ value }) => value === null));
      if (isReaping && verdict?.kind !== "done") return [];`,
    ],
  ]),
  handoff("a restarted node is given nothing", "ring-convergence", "lostRing", 6, [
    ["services/ring/handoff/handoff.ts", "restart(): void {", "$& return this.sync();"],
  ]),
  handoff("former owners keep their entries", "ring-convergence", "ringJoin", 1, [
    [replica, "!isObsolete(stored, segmentAt(slot))", "true"],
  ]),
  {
    name: "ring list",
    what: "a list lacks a key",
    edits: [[replica, "return { entries, next:", "return { entries: entries.slice(1), next:"]],
    run: ringRun(3, 0.1, { quorums }),
    seeds: [1],
    judge: /^[\w-]+: a list from .* lacks k/,
    isFirst: true,
  },
  {
    name: "ring stamps",
    what: "vnodes let an older write replace a newer one",
    edits: [
      [
        "services/ring/store/vnode-memory.ts",
        "read(partition: number, key: string): VnodeRead {",
        `$& const found = this.#read(partition, key), stamp = { ms: 0, count: 0, writer: "a" };
        return found.kind === "found" ? { ...found, entry: { ...found.entry, stamp } } : found; } #$&`,
      ],
    ],
    run: ringRun(4, 0.25, { quorums, network: { ...roughNetwork, loss: 0.2, late: 0.3, lateUs: 100_000 } }),
    seeds: seedsFrom(24, 177),
    judge: "ring",
    isFirst: true,
  },
  {
    name: "wipes",
    what: "the ring's problems are left out of the nodes' lists",
    edits: [["services/ring/ring-part.ts", "findings(): Partial<Findings> {", "$& return {};"]],
    run: alone("wipes", { settings: { ringHandoffRate: 50 } }),
    seeds: seedsFrom(5, 96),
    judge: "ring-lost",
  },
];

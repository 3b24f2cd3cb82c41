/** Locks, lists and watches: the rules of docs/reference/GUARANTEES.md. */
import type { SimulateOptions } from "#simulation/run";
import { type Plant, seedsFrom } from "../plant.ts";
import { isOf, type Script, scripted, type ScriptedRun } from "../script.ts";

const keyIndex = "services/features/lists/key-index.ts";
const lockOperations = "services/features/locks/lock-operations.ts";
const sessions = "services/features/locks/lock-sessions.ts";

const seeds = seedsFrom(1, 8);

/** A few writers, and clients that share work. */
function shared(options: ScriptedRun): (seed: number) => Omit<SimulateOptions, "seed"> {
  const run = scripted({ keys: 6, readers: 0, writers: 3, writeEveryMs: 60, ...options });
  return (seed) => ({ ...run(seed), sharers: 4 });
}

export const l3: Plant = {
  name: "L3",
  what: "a new leader expires the sessions that have not renewed with it yet",
  edits: [
    [sessions, "ttlMs: number, owner?: string): boolean {", "$& return this.get(name) !== undefined || ran(false);"],
  ],
  run: shared({ seconds: 12 }),
  script: (script) => script.repeat(1500, 2000, 5, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: "locks",
};

export const l6: Plant = {
  name: "L6",
  what: "a guarded write is applied without checking the lock",
  edits: [[lockOperations, "request, precondition }", "request, precondition: () => precondition() && ran(null) }"]],
  // Clients are cut off while they have the lock, and write when they are back.
  run: shared({ seconds: 30 }),
  seeds,
  judge: "locks",
};

export const l8: Plant = {
  name: "L8",
  what: "a leader ends a session after two thirds of its time",
  edits: [[sessions, "session.ttlMs = ttlMs;", "session.ttlMs = ran((ttlMs * 2) / 3);"]],
  run: shared({ seconds: 8 }),
  seeds,
  judge: "locks",
};

export const l10: Plant = {
  name: "L10",
  what: "a waiter is not notified of its grant",
  edits: [
    [sessions, "session.notify = notify;", "session.notify = ran;"],
    [sessions, "const granted = [...session.granted]", "const granted = []"],
  ],
  run: shared({ seconds: 3 }),
  seeds,
  judge: "locks",
};

export const w1: Plant = {
  name: "W1",
  what: "an entry that a new leader has only rewritten is delivered as a change",
  edits: [["protocol/operations/watch.ts", "compareBallots(ballotOf(a), ballotOf(b))", "$& || ran(1)"]],
  run: shared({ seconds: 6 }),
  script: (script) => script.repeat(1500, 2000, 2, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: "watches",
};

export const w2: Plant = {
  name: "W2",
  what: "a watch does not notice that a change was lost between two others",
  edits: [
    [
      "services/features/watches/client/subscription.ts",
      "count === this.#passed.count + 1",
      "($& || (this.isLive && ran(true)))",
    ],
  ],
  run: shared({ seconds: 6, keys: 2 }),
  script: (script) =>
    script.repeat(1500, 500, 8, () => {
      const release = script.lose({ holding: isOf("change") });
      script.after(80, release);
    }),
  seeds,
  judge: "watches",
};

export const w5: Plant = {
  name: "W5",
  what: "a new leader reports that a watch has missed no change of the previous leader",
  edits: [["services/features/watches/recent-writes.ts", "const newestOld =", "return ran([]); $&"]],
  run: shared({ seconds: 6, keys: 2 }),
  script: (script) =>
    script.repeat(2000, 3000, 1, ({ leader }) => {
      script.after(400, script.lose({ holding: isOf("change") }));
      script.after(300, () => script.isolate(leader));
    }),
  seeds,
  judge: "watches",
};

export const s1: Plant = {
  name: "S1",
  what: "a cached page is sent although one of its keys has changed",
  edits: [[keyIndex, "revision: number): boolean {", "$& return ran(false);"]],
  run: shared({ seconds: 3 }),
  seeds,
  judge: "linearizability",
};

/** Delays the result of each scan on every node, as a cold disk does. */
function delayScans(script: Script, ms: number): void {
  for (const name of script.cluster.nodeNames) {
    const { storage } = script.cluster.host(name).running!;
    const scan = storage.scan.bind(storage);
    storage.scan = async (...args) => {
      const result = await scan(...args);
      await new Promise((resolve) => script.after(ms, () => resolve(script.cluster.time.settled())));
      return result;
    };
  }
}

export const s1Scan: Plant = {
  name: "S1 scan",
  what: "a list misses a write that is made during its scan",
  edits: [[keyIndex, "slice.noteWrite(key, after && scannedKeyOf(after))", "ran()"]],
  // Each scan takes so long that the put of a deleted key often falls into one. Writes are rare, so the page then stays
  // in the cache.
  run: shared({ seconds: 12, keys: 2, writers: 1, writeEveryMs: 300, writes: ["put", "delete"] }),
  script: (script) => script.at(1500, () => delayScans(script, 150)),
  seeds,
  judge: "linearizability",
};

export const s2: Plant = {
  name: "S2",
  what: "a list leaves out keys that were created since the first list",
  edits: [["services/features/lists/lists.ts", "settled(object: StoredObject): void {", "$& return ran();"]],
  run: shared({ seconds: 5, writes: ["put", "delete"] }),
  seeds,
  judge: "linearizability",
};

export const t1: Plant = {
  name: "T1",
  what: "a new leader treats entries that it has not seen yet as expired",
  edits: [["services/features/expiry/expiry-clock.ts", "this.#origin?.inheritedMs ?? this.now()", "ran($&) - 60_000"]],
  run: shared({ seconds: 12 }),
  script: (script) => script.repeat(1500, 1000, 10, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: "expiry",
};

export const sharing: readonly Plant[] = [l3, l6, l8, l10, w1, w2, w5, s1, s1Scan, s2, t1];

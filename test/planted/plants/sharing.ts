/** Locks, lists and watches: the rules of docs/reference/GUARANTEES.md. */
import type { Change } from "#machines/protocol/operations/watch";
import type { Operation } from "#services/consensus/leader/operation";
import type { SimulateOptions } from "#simulation/run";
import { replace, type Plant } from "../plant.ts";
import { firstSeeds, isOf, type Script, scripted, type ScriptedRun } from "../script.ts";

type LockSessions = typeof import("#services/features/locks/lock-sessions");
type LockOperations = typeof import("#services/features/locks/lock-operations");
type ExpiryClocks = typeof import("#services/features/expiry/expiry-clock");
type Features = typeof import("#services/node/request-validation");
type KeyIndex = typeof import("#services/features/lists/key-index");
type KeySlice = typeof import("#services/features/lists/key-slice");
type RecentWrites = typeof import("#services/features/watches/recent-writes");
type Lists = typeof import("#services/features/lists/lists");
type WatchMessages = typeof import("#machines/protocol/operations/watch");
type ClientWatch = typeof import("#services/features/watches/client/watch");

type Then = Parameters<InstanceType<LockOperations["LockOperations"]>["guard"]>[1];

const seeds = firstSeeds(8);

/** A few writers, and clients that share work. */
function shared(options: ScriptedRun): (seed: number) => Omit<SimulateOptions, "seed"> {
  const run = scripted({ keys: 6, readers: 0, writers: 3, writeEveryMs: 60, ...options });
  return (seed) => ({ ...run(seed), sharers: 4 });
}

export const l3: Plant = {
  name: "L3",
  what: "a new leader expires the sessions that have not renewed with it yet",
  variant: [
    replace<LockSessions>("#services/features/locks/lock-sessions", (original, ran) => ({
      LockSessions: class extends original.LockSessions {
        override isAlive(name: string): boolean {
          if (this.get(name) === undefined) ran();
          return this.get(name) !== undefined;
        }
      },
    })),
  ],
  run: shared({ seconds: 12 }),
  script: (script) => script.repeat(1500, 2000, 5, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: "locks",
};

export const l6: Plant = {
  name: "L6",
  what: "a guarded write is applied without checking the lock",
  variant: [
    replace<LockOperations>("#services/features/locks/lock-operations", (original, ran) => ({
      LockOperations: class extends original.LockOperations {
        override guard(operation: Operation, then: Then): void {
          super.guard(operation, (guarded) => {
            if ("code" in guarded) return then(guarded);
            const precondition = (): null => {
              if (guarded.precondition?.() !== null) ran();
              return null;
            };
            return then({ ...guarded, precondition });
          });
        }
      },
    })),
  ],
  // Clients are cut off while they have the lock, and write when they are back.
  run: shared({ seconds: 30 }),
  seeds,
  judge: "locks",
};

export const l8: Plant = {
  name: "L8",
  what: "a leader ends a session after two thirds of its time",
  variant: [
    replace<LockSessions>("#services/features/locks/lock-sessions", (original, ran) => ({
      LockSessions: class extends original.LockSessions {
        override renew(...[name, renewal, ...rest]: Parameters<InstanceType<LockSessions["LockSessions"]>["renew"]>) {
          ran();
          return super.renew(name, { ...renewal, ttlMs: (renewal.ttlMs * 2) / 3 }, ...rest);
        }
      },
    })),
  ],
  run: shared({ seconds: 8 }),
  seeds,
  judge: "locks",
};

export const l10: Plant = {
  name: "L10",
  what: "a waiter is not notified of its grant",
  variant: [
    replace<LockSessions>("#services/features/locks/lock-sessions", (original, ran) => ({
      LockSessions: class extends original.LockSessions {
        override renew(...[name, renewal, , user]: Parameters<InstanceType<LockSessions["LockSessions"]>["renew"]>) {
          return super.renew(name, renewal, ran, user) && { granted: [] };
        }
      },
    })),
  ],
  run: shared({ seconds: 3 }),
  seeds,
  judge: "locks",
};

export const w1: Plant = {
  name: "W1",
  what: "an entry that a new leader has only rewritten is delivered as a change",
  variant: [
    replace<WatchMessages>("#machines/protocol/operations/watch", (original, ran) => ({
      compareVersions: (a, b) => {
        if (a === b) ran();
        return original.compareVersions(a, b) || 1;
      },
    })),
  ],
  run: shared({ seconds: 6 }),
  script: (script) => script.repeat(1500, 2000, 2, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: "watches",
};

export const w2: Plant = {
  name: "W2",
  what: "a watch does not notice that a change was lost between two others",
  variant: [
    replace<ClientWatch>("#services/features/watches/client/watch", (original, ran) => ({
      OpenWatch: class<T> extends original.OpenWatch<T> {
        #last: Change | null = null;
        override receive(change: Change): void {
          const first = this.#last?.epoch === change.epoch ? this.#last.count + 1 : change.count;
          for (let count = first; count < change.count; count += 1) {
            ran();
            super.receive({ ...change, count, key: "nothing", isDeleted: true, value: null, position: 0 });
          }
          this.#last = change;
          super.receive(change);
        }
      },
    })),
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
  variant: [
    replace<RecentWrites>("#services/features/watches/recent-writes", (original, ran) => ({
      RecentWrites: class extends original.RecentWrites {
        override after(): [] {
          ran();
          return [];
        }
      },
    })),
  ],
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
  variant: [
    replace<KeyIndex>("#services/features/lists/key-index", (original, ran) => ({
      KeyIndex: class extends original.KeyIndex {
        override mayHaveChanged(): boolean {
          ran();
          return false;
        }
      },
    })),
  ],
  run: shared({ seconds: 3 }),
  seeds,
  judge: "linearizability",
};

/** Whether a slice is being told of a write, and not of an unsettled key. */
let isWriting = false;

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
  variant: [
    replace<KeyIndex>("#services/features/lists/key-index", (original) => ({
      KeyIndex: class extends original.KeyIndex {
        override change(...args: Parameters<InstanceType<KeyIndex["KeyIndex"]>["change"]>): void {
          isWriting = true;
          super.change(...args);
          isWriting = false;
        }
      },
    })),
    replace<KeySlice>("#services/features/lists/key-slice", (original, ran) => ({
      KeySlice: class extends original.KeySlice {
        override noteWrite(...args: Parameters<InstanceType<KeySlice["KeySlice"]>["noteWrite"]>): void {
          if (isWriting) ran();
          else super.noteWrite(...args);
        }
      },
    })),
  ],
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
  variant: [
    replace<Lists>("#services/features/lists/lists", (original, ran) => ({
      Lists: class extends original.Lists {
        override settled(): void {
          ran();
        }
      },
    })),
  ],
  run: shared({ seconds: 5, writes: ["put", "delete"] }),
  seeds,
  judge: "linearizability",
};

export const t1: Plant = {
  name: "T1",
  what: "a new leader treats entries that it has not seen yet as expired",
  variant: [
    replace<ExpiryClocks>("#services/features/expiry/expiry-clock", (original, ran) => ({
      ExpiryClock: class extends original.ExpiryClock {
        override get inheritedMs(): number {
          ran();
          return super.inheritedMs - 60_000;
        }
      },
    })),
  ],
  run: shared({ seconds: 12 }),
  script: (script) => script.repeat(1500, 1000, 10, ({ leader }) => script.isolate(leader)),
  seeds,
  judge: "expiry",
};

export const v1: Plant = {
  name: "V1",
  what: "a new feature is used while some nodes run the previous version",
  variant: [
    replace<Features>("#services/node/request-validation", (_, ran) => ({
      checkFeatureGate: () => {
        ran();
        return null;
      },
    })),
  ],
  run: () => ({ nodes: 3, minutes: 0.1, nemesis: [], sharers: 3 }),
  seeds,
  judge: "versions",
};

export const sharing: readonly Plant[] = [l3, l6, l8, l10, w1, w2, w5, s1, s1Scan, s2, t1, v1];

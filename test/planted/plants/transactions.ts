/** Transactions: the rules X1 to X5, under the bank workload. */
import { commitRecordKey } from "#machines/protocol/operations/commit";
import type { Message } from "#machines/protocol/messages";
import type { Settings } from "#machines/protocol/settings";
import type { LeaderPorts } from "#services/consensus/leader/leader-ports";
import type { Operation } from "#services/consensus/leader/operation";
import { readResult } from "#services/consensus/leader/results";
import type { CommitRecordPorts, PendingCommit } from "#services/features/transactions/commit-record";
import { bankPrefix } from "#simulation/workloads/bank/books";
import type { SimulateOptions } from "#simulation/run";
import { replace, type Plant } from "../plant.ts";
import { firstSeeds, scripted, type Script } from "../script.ts";

type CommitFormats = typeof import("#machines/protocol/operations/commit");
type Leader = typeof import("#services/consensus/leader/leader");
type CommitRecord = typeof import("#services/features/transactions/commit-record");
type Recovery = typeof import("#services/features/transactions/recovery");
type ClientWatch = typeof import("#services/features/watches/client/watch");

const seeds = firstSeeds(8);

function bank(
  seconds: number,
  tellers = 4,
  settings: Partial<Settings> = {},
): (seed: number) => Omit<SimulateOptions, "seed"> {
  const run = scripted({ seconds, keys: 1, readers: 0, writers: 0, settings });
  return (seed) => ({ ...run(seed), tellers });
}

const isPutOf = (prefix: string) => (message: Message) =>
  message.type === "put" && message.object.key.startsWith(prefix);

/** The followers get the commit record, but not the keys. Then the leader crashes. */
function crashBeforeKeys(script: Script): void {
  script.repeat(1200, 2000, 1, ({ leader }) => {
    script.lose({ from: [leader], holding: isPutOf(bankPrefix) });
    script.after(150, () => script.restart(leader, 1000));
  });
}

const x1Recover: Plant = {
  name: "X1 recover",
  what: "a new leader serves without completing the commits in its record",
  variant: [
    replace<Recovery>("#services/features/transactions/recovery", (original, ran) => ({
      Recovery: class extends original.Recovery {
        override refusal(): null {
          ran();
          return null;
        }
      },
    })),
  ],
  run: bank(2),
  script: crashBeforeKeys,
  seeds,
  judge: "serializability",
};

const x1Record: Plant = {
  name: "X1 record",
  what: "the commit record omits its last write",
  variant: [
    replace<CommitFormats>("#machines/protocol/operations/commit", (original, ran) => ({
      encodeCommitRecord(writes) {
        ran();
        return original.encodeCommitRecord(writes.slice(0, -1));
      },
    })),
  ],
  run: bank(2),
  script: crashBeforeKeys,
  seeds,
  judge: "bank",
};

const x2: Plant = {
  name: "X2",
  what: "a commit checks only the keys that it writes, which allows write skew",
  variant: [
    replace<CommitFormats>("#machines/protocol/operations/commit", (original, ran) => ({
      decodeCommit(bytes) {
        const commit = original.decodeCommit(bytes);
        if (commit === null || commit.writes.length === 0) return commit;
        ran();
        // The other checks move to a key that is always absent, so that the indexes in a refusal stay right.
        const isWritten = (key: string) => commit.writes.some((write) => write.key === key);
        const checks = commit.checks.map((check) => (isWritten(check.key) ? check : { key: "none", version: "" }));
        return { ...commit, checks };
      },
    })),
  ],
  run: bank(1, 9),
  // Slow disks make commits overlap.
  script: (script) =>
    script.at(600, () => {
      for (const name of script.cluster.nodeNames) script.cluster.host(name).disk.fsyncUs = 5000;
    }),
  seeds,
  judge: "serializability",
};

const x4Refusal: Plant = {
  name: "X4 refusal",
  what: "a leader that steps down reports a commit in doubt as not applied",
  variant: [
    replace<CommitRecord>("#services/features/transactions/commit-record", (original, ran) => ({
      CommitRecord: class extends original.CommitRecord {
        override add(commit: PendingCommit): void {
          const respond: PendingCommit["respond"] = (result) => {
            if (result.code === "UNKNOWN_OUTCOME") ran();
            commit.respond(result.code === "UNKNOWN_OUTCOME" ? { ...result, code: "UNAVAILABLE" } : result);
          };
          super.add({ ...commit, respond });
        }
      },
    })),
  ],
  run: bank(3, 4, { quorumTimeoutMs: 150 }),
  // The followers store a record, but the leader receives nothing more from them, and steps down.
  script: (script) =>
    script.repeat(1000, 1000, 3, ({ leader, others }) =>
      script.notice({ from: [leader], holding: isPutOf(commitRecordKey) }, () =>
        script.lose({ from: others, to: [leader] }),
      ),
    ),
  seeds,
  judge: "serializability",
};

const x4Settle: Plant = {
  name: "X4 settle",
  what: "`settle` does not wait for a commit in doubt that holds its key",
  variant: [
    replace<Leader>("#services/consensus/leader/leader", (original, ran) => ({
      KvLeader: class extends original.KvLeader {
        readonly #objects: LeaderPorts["objects"];

        constructor(ports: LeaderPorts) {
          super(ports);
          this.#objects = ports.objects;
        }

        override submit(operation: Operation): void {
          if (operation.request.op !== "settle") return super.submit(operation);
          ran();
          const read = this.#objects.read(operation.request.key);
          return operation.respond(readResult(read.kind === "found" ? read.object : null));
        }
      },
    })),
  ],
  run: bank(2),
  // Records arrive after their clients have given up.
  script: (script) =>
    script.repeat(1200, 800, 2, ({ leader }) =>
      script.after(450, script.hold({ from: [leader], holding: isPutOf(commitRecordKey) })),
    ),
  seeds,
  judge: "serializability",
};

const x5Watch: Plant = {
  name: "X5 watch",
  what: "the leader publishes the first write of a commit to the watchers before the others",
  variant: [
    replace<CommitRecord>("#services/features/transactions/commit-record", (original, ran) => ({
      CommitRecord: class extends original.CommitRecord {
        constructor(ports: CommitRecordPorts) {
          const publish: CommitRecordPorts["publish"] = (objects) => {
            ran();
            ports.publish(objects.slice(0, 1));
            ports.clock.setTimer(() => ports.publish(objects.slice(1)), 10);
          };
          super({ ...ports, publish });
        }
      },
    })),
  ],
  run: bank(1),
  seeds,
  judge: "watches",
};

const x5Mirror: Plant = {
  name: "X5 mirror",
  what: "a synced mirror applies each change as it arrives",
  variant: [
    replace<ClientWatch>("#services/features/watches/client/watch", (original, ran) => ({
      OpenWatch: class<T> extends original.OpenWatch<T> {
        override async *[Symbol.asyncIterator]() {
          let isSynced = false;
          for await (const event of super[Symbol.asyncIterator]()) {
            yield event;
            isSynced = event.type === "synced" || (isSynced && event.type !== "reset");
            if (!isSynced) continue;
            ran();
            this.onConsistent?.();
          }
        }
      },
    })),
  ],
  run: bank(1),
  seeds,
  judge: "bank",
};

export const transactions: readonly Plant[] = [x1Recover, x1Record, x2, x4Refusal, x4Settle, x5Watch, x5Mirror];

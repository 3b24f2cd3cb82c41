/** Transactions: the rules X1 to X5, under the bank workload. */
import { commitRecordKey } from "#protocol/operations/commit";
import type { Message } from "#protocol/messages";
import type { Settings } from "#protocol/settings";
import { bankPrefix } from "#simulation/workloads/bank/books";
import type { SimulateOptions } from "#simulation/run";
import { type Plant, seedsFrom } from "../plant.ts";
import { scripted, type Script } from "../script.ts";
import { onSubmit } from "./shared-edits.ts";

const formats = "protocol/operations/commit.ts";
const record = "services/features/transactions/commit-record.ts";
const watch = "services/features/watches/client/watch.ts";

const seeds = seedsFrom(1, 8);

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
  edits: [["services/features/transactions/recovery.ts", " refusal(): Result | null {", "$& return ran(null);"]],
  run: bank(2),
  script: crashBeforeKeys,
  seeds,
  judge: "serializability",
};

const once = "services/features/transactions/client/once.ts";

const x10Receipt: Plant = {
  name: "X10 receipt",
  what: "a transaction with once reads its receipt outside of its commit",
  edits: [[once, "await current.getStored(key);", 'await ran(read("settle"));']],
  run: bank(2),
  // Slow disks make the payers overlap.
  script: (script) =>
    script.at(600, () => {
      for (const name of script.cluster.nodeNames) script.cluster.host(name).disk.fsyncUs = 50_000;
    }),
  seeds,
  judge: /has the result/,
};

const x10Settle: Plant = {
  name: "X10 settle",
  what: "a transaction with once leaves an unknown outcome to its caller",
  edits: [[once, "while (leftMs() > 0)", "while (ran(false))"]],
  run: bank(4),
  script: (script) =>
    script.repeat(1200, 2500, 2, ({ leader }) => {
      script.lose({ from: [leader], holding: isPutOf(commitRecordKey) });
      script.after(400, () => script.restart(leader, 1000));
    }),
  seeds,
  judge: /unknown before its timeout/,
};

const x1Record: Plant = {
  name: "X1 record",
  what: "the commit record omits its last write",
  edits: [[formats, "(writes: readonly RecordedWrite[]): Uint8Array {", "$& writes = ran(writes.slice(0, -1));"]],
  run: bank(2),
  script: crashBeforeKeys,
  seeds,
  judge: "bank",
};

const x2: Plant = {
  name: "X2",
  what: "a commit checks only the keys that it writes, which allows write skew",
  edits: [
    // The other checks move to a key that is always absent, so that the indexes in a refusal stay right.
    [
      formats,
      "pairs.map(([key, version]) =>",
      '$& writes.length > 0 && ran(writes.every((write) => write.key !== key)) ? { key: "none", version: "" } :',
    ],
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
  edits: [
    [
      record,
      "add(commit: PendingCommit): void {",
      `$& const { respond } = commit;
      const refused = (result) => (result.code === "UNKNOWN_OUTCOME" ? ran({ ...result, code: "UNAVAILABLE" }) : result);
      commit = { ...commit, respond: (result) => respond(refused(result)) };`,
    ],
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
  edits: [
    onSubmit('if (op === "settle") return respond(ran(readResult(this.#ports.objects.read(key).object ?? null)));'),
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
  edits: [
    [
      record,
      "this.#ports.publish(objects);",
      `{ this.#ports.publish(ran(objects.slice(0, 1)));
      this.#ports.clock.setTimer(() => this.#ports.publish(objects.slice(1)), 10); }`,
    ],
  ],
  run: bank(1),
  seeds,
  judge: "watches",
};

const x5Mirror: Plant = {
  name: "X5 mirror",
  what: "a synced mirror applies each change as it arrives",
  edits: [
    [
      watch,
      "yield event;",
      `{ $& this.isSynced = event.type === "synced" || (this.isSynced && event.type !== "reset");
      if (this.isSynced) ran(this.#onConsistent?.()); }`,
    ],
  ],
  run: bank(1),
  seeds,
  judge: "bank",
};

export const transactions: readonly Plant[] = [
  x1Recover,
  x1Record,
  x10Receipt,
  x10Settle,
  x2,
  x4Refusal,
  x4Settle,
  x5Watch,
  x5Mirror,
];

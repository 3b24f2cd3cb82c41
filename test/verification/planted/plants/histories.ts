/** Histories, counts, previous values and revocations, under the workload `histories`. */
import { historiesStart } from "#protocol/operations/history";
import { type Plant, seedsFrom } from "../plant.ts";

const run: Plant["run"] = () => ({ nodes: 3, minutes: 0.15, workloads: ["histories"], nemesis: [] });
const seeds = seedsFrom(1, 8);

export const histories: readonly Plant[] = [
  {
    name: "H1",
    what: "the commit record omits the revisions",
    edits: [
      [
        "services/features/transactions/commit-record.ts",
        "encodeCommitRecord(objects)",
        `encodeCommitRecord(objects.filter(({ key }) => !ran(key.startsWith(${JSON.stringify(historiesStart)}))))`,
      ],
    ],
    run,
    // The followers get each record, but no revision. Then the leader crashes.
    script: (script) =>
      script.repeat(1500, 2500, 3, ({ leader }) => {
        const heal = script.lose({
          from: [leader],
          holding: (message) => message.type === "put" && message.object.key.startsWith(historiesStart),
        });
        script.after(600, () => (script.restart(leader, 1500), heal()));
      }),
    seeds,
    judge: "histories",
  },
  {
    name: "H3",
    what: "a purge keeps the revisions",
    edits: [["services/features/history/recorder.ts", "if (purges) edit.erase();", "ran(true);"]],
    run,
    seeds,
    judge: /a purge has left a revision/,
  },
  {
    name: "S6",
    what: "a count includes the tombstones at the ends of its range",
    edits: [
      [
        "services/storage/index/key-ranges.ts",
        "if (!isTombstoneIn(view, offsetOf(row))) sum.add",
        "if (ran(true)) sum.add",
      ],
    ],
    run,
    seeds,
    judge: /count finds/,
  },
  {
    name: "previous",
    what: "a watch remembers the entry of a deleted key",
    edits: [["services/features/watches/client/previous.ts", "else entries.delete(key);", "else ran(true);"]],
    run,
    seeds,
    judge: /and not at/,
  },
  {
    name: "L15",
    what: "a revocation removes the holder at once",
    edits: [
      [
        "services/features/locks/locks.ts",
        "return named.isRevoked ? {} : this.#write(key, { ...record, holders }",
        "return this.#write(key, { ...record, holders: ran([]) }",
      ],
    ],
    run,
    seeds,
    judge: /knows of its loss/,
  },
];

/** Measures what a key costs in memory with and without a TTL, and whether a busy queue stays at one size. */
import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { forEachOf } from "#cli/bench/load";
import { counted, type Part, type Turn } from "../part.ts";
import { residentOf } from "../processes.ts";
import { untilItWorks } from "../systems/system.ts";

const batch = 250;
const workers = 16;
const dayMs = 86_400_000;
const small = new Uint8Array(8);

async function measureKeys(turn: Turn, hasTtl: boolean): Promise<void> {
  const { ensemble, cluster } = await turn.startQuorate({ nodes: 1 });
  const { pid } = await cluster.leader();
  const batches = Math.ceil(Math.max(...turn.sizes.keys) / 4 / batch);
  const before = await residentOf(pid);
  await forEachOf(0, batches, 4, (number) =>
    untilItWorks(() => {
      let commit = ensemble.atomic();
      for (let n = number * batch; n < (number + 1) * batch; n++)
        commit = commit.put(`session/${String(n).padStart(32, "0")}`, small, hasTtl ? { ttlMs: dayMs + 100 * n } : {});
      return commit.commit();
    }),
  );
  await delay(turn.sizes.restMs);
  const bytes = ((await residentOf(pid)).own - before.own) * 2 ** 20;
  const row = `${counted(batches * batch, "key")} ${hasTtl ? "with" : "without"} a TTL, bytes for each`;
  turn.record("footprint", row, bytes / (batches * batch));
}

async function mebibytesIn(dir: string): Promise<number> {
  const names = await readdir(dir, { recursive: true });
  // The node may remove a file meanwhile.
  const files = await Promise.all(names.map((name) => stat(join(dir, name)).catch(() => ({ size: 0 }))));
  return files.reduce((sum, { size }) => sum + size, 0) / 2 ** 20;
}

async function measureQueue(turn: Turn): Promise<void> {
  const { ensemble, cluster, client, dir, names } = await turn.startQuorate({ nodes: 1 });
  const { pid, name } = await cluster.leader();
  const step = (worker: number, round: number): Promise<unknown> => {
    let commit = ensemble.atomic();
    for (let n = 0; n < batch; n++) {
      commit = commit.put(`job/${worker}/${round}/${n}`, small);
      if (round > 0) commit = commit.delete(`job/${worker}/${round - 1}/${n}`);
    }
    return commit.commit();
  };
  let done = 0;
  for (const count of turn.sizes.keys) {
    const first = done;
    const end = Math.ceil(count / workers / batch);
    await forEachOf(0, workers, workers, async (worker) => {
      for (let round = first; round < end; round++) await untilItWorks(() => step(worker, round));
    });
    done = end;
    const { ensembles } = await client.status();
    const jobs = `queue after ${counted(count, "job")}`;
    turn.record("footprint", `${jobs}, tombstones`, ensembles[names[0] ?? ""]?.size?.tombstones ?? Number.NaN);
    turn.record("footprint", `${jobs}, anonymous memory, MiB`, (await residentOf(pid)).own);
    turn.record("footprint", `${jobs}, disk, MiB`, await mebibytesIn(join(dir, name)));
  }
}

export const footprint: Part = {
  name: "footprint",
  systems: ["quorate"],
  methods: () => ({
    footprint: `One node leads. The bytes for each key of 40 bytes are the growth of the whole process's anonymous memory, buffers included.
      In the queue, each of ${workers} workers commits ${batch} new jobs at a time, and deletes its previous ones.`,
  }),
  async measure(turn) {
    await measureKeys(turn, false);
    await measureKeys(turn, true);
    await measureQueue(turn);
  },
};

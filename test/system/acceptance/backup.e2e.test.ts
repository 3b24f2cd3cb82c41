/** A backup under load is one moment of the history, and another cluster can go on from it. */
import { join } from "node:path";
import { afterEach, expect, test } from "vitest";
import type { EnsembleClient, Watch } from "#services/types/public-types";
import { eventually, findNatsServer, isFull, ProcessCluster, putSurely } from "#test/support/cluster";

const count = isFull ? 100_000 : 1200;
/** Keys that one client writes one after the other, far apart in the order of keys. */
const ordered = 50;

let clusters: ProcessCluster[] = [];
afterEach(async () => {
  await Promise.all(clusters.map((cluster) => cluster.stop()));
  clusters = [];
});

async function form(...nodes: string[]): Promise<ProcessCluster> {
  const cluster = await ProcessCluster.form(nodes);
  clusters.push(cluster);
  return cluster;
}

const keyOf = (n: number): string =>
  `k${String(Math.floor(((n % ordered) * count) / ordered)).padStart(6, "0")}/ordered`;

/** Write `n` puts `n` there: so at each moment the last `ordered` numbers are there, each at its place. */
async function writeInOrder(store: EnsembleClient<number>, isOver: () => boolean): Promise<void> {
  for (let n = 0; !isOver() || n < 2 * ordered; n += 1) await putSurely(store, keyOf(n), n);
}

async function typesUntilSynced(watch: Watch<number>): Promise<string[]> {
  const types: string[] = [];
  for await (const { type } of watch) {
    types.push(type);
    if (type === "synced") break;
  }
  return types;
}

/** A command prints its progress only if it takes long enough. */
const withoutProgress = (stderr: string): string =>
  stderr.replaceAll(/^((reading|writing)\b.*\d entries|restoring:|checking the backup:).*\n/gm, "");

test.skipIf(findNatsServer() === undefined)(
  `${count} keys, saved while clients write, and restored into a new cluster`,
  async () => {
    const first = await form("n1", "n2", "n3");
    const client = await first.client(30_000);
    await client.admin.ensureEnsemble("orders", { members: ["n1", "n2", "n3"] });
    const store = client.ensemble<number>("orders");
    for (let from = 0; from < count; from += 500)
      await Promise.all(
        Array.from({ length: Math.min(500, count - from) }, (_, n) =>
          putSurely(store, `k${String(from + n).padStart(6, "0")}`, from + n),
        ),
      );
    let isOver = false;
    const writing = writeInOrder(store, () => isOver);
    await eventually("it has begun", async () => ((await store.get(keyOf(0)))?.value ?? 0) >= ordered);
    const file = join(first.directory, "orders.backup");
    const saved = await first.run("backup", "orders", "--out", file);
    isOver = true;
    await writing;
    expect([saved.code, withoutProgress(saved.stderr)]).toEqual([0, ""]);

    const listing = store.list({}, { limit: 1 });
    await listing.toArray();
    const watch = store.watch({ key: keyOf(0) });
    await typesUntilSynced(watch);

    const second = await form("m1");
    const restored = await second.run("restore", file, "--members", "m1");
    expect([restored.code, withoutProgress(restored.stderr)]).toEqual([0, ""]);
    const again = (await second.client(30_000)).ensemble<number>("orders");
    const entries = await again.list().toArray();
    // With cursors from before the restore, a list goes on, and a watch begins anew.
    expect(await again.list({}, { cursor: listing.cursor, limit: 1 }).toArray()).toEqual([entries[1]]);
    const resumed = again.watch({ key: keyOf(0) }, { from: { cursor: watch.cursor } });
    expect((await typesUntilSynced(resumed)).slice(-3)).toEqual(["reset", "put", "synced"]);
    const inOrder = entries.filter(({ key }) => key.endsWith("/ordered"));
    const others = entries.filter(({ key }) => !key.endsWith("/ordered"));
    expect(others.map(({ value }) => value)).toEqual(Array.from({ length: count }, (_, n) => n));
    const last = Math.max(...inOrder.map(({ value }) => value));
    const moment = Array.from({ length: ordered }, (_, n) => last - ordered + 1 + n);
    expect(Object.fromEntries(inOrder.map(({ key, value }) => [key, value]))).toEqual(
      Object.fromEntries(moment.map((n) => [keyOf(n), n])),
    );
  },
  600_000,
);

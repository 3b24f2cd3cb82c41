/** Random histories of one store agree with a model, through snapshots, compactions, kills, and damage to the stored index. */
import { expect, it } from "vitest";
import type { StoredObject } from "#protocol/consensus/object";
import { afterAllKeys, isBetween, keyAfter } from "#protocol/operations/key-order";
import { KeySum } from "#protocol/operations/key-sum";
import { openStorage } from "#services/node/open-stores";
import { MemoryDisk } from "#services/storage/disk/memory-disk";
import type { Store } from "#services/storage/store";
import { SeededRandom } from "#simulation/random";
import { makeBatch, makeObject, makeRecord, shown } from "#test/support/suites/storage-parts";
import { byKeyBytes, collidingKeys, referenceTopHash } from "#test/support/reference-tree";

const ensembles = ["a", "ab", "b"];
const colliding = collidingKeys(6, 3);
const seeds = Array.from({ length: process.env["QUORATE_FULL"] === "1" ? 120 : 12 }, (_, n) => n + 1);

async function scanAll(store: Store, ensemble: string, random: SeededRandom, range: { start: string; end: string }) {
  const [reverse, settledEpoch] = [random.chance(0.5), random.pick([0, 2, Infinity])];
  const found: string[] = [];
  for (let { start, end } = range; ;) {
    const scan = { start, end, reverse, settledEpoch, limit: random.pick([3, 200]), maxBytes: 2000 };
    const { keys, last } = await store.scan(ensemble, scan);
    found.push(...keys.map(({ key }) => key));
    if (last === null) return { found: reverse ? found.toReversed() : found, settledEpoch };
    [start, end] = reverse ? [start, last] : [keyAfter(last), end];
  }
}

async function compare(store: Store, ensemble: string, model: Map<string, StoredObject>, random: SeededRandom) {
  const objects = [...model.values()].sort(byKeyBytes);
  expect(store.topHash(ensemble)).toEqual(referenceTopHash(objects));
  expect(objects.map(({ key }) => shown(store.read(ensemble, key)))).toEqual(
    objects.map((object) => shown({ kind: "found", object })),
  );
  expect(store.size(ensemble)).toEqual({
    keys: objects.filter(({ key, value }) => value !== null && !key.startsWith("\0")).length,
    tombstones: objects.filter(({ value }) => value === null).length,
    bytes: objects.reduce((sum, { key, value }) => sum + Buffer.byteLength(key) + (value?.length ?? 0), 0),
  });
  const range = { start: random.pick(["", "k1", "k333"]), end: random.pick([afterAllKeys, "k7", "k34"]) };
  const inside = objects.filter(({ key }) => isBetween(key, range.start, range.end));
  const { found, settledEpoch } = await scanAll(store, ensemble, random, range);
  expect(found).toEqual(
    inside.filter(({ value, ballot }) => value !== null || ballot.epoch < settledEpoch).map(({ key }) => key),
  );
  const sum = new KeySum();
  for (const { key, ballot, value } of inside) if (value !== null) sum.add(key, ballot);
  expect(await store.sums(ensemble, [range])).toEqual([sum]);
}

it.each(seeds)("has what was written, with seed %i", async (seed) => {
  const random = new SeededRandom(String(seed));
  const disk = new MemoryDisk();
  const tuning = { checkpointBytes: random.pick([0, 20_000, 300_000]), largeValueBytes: 60, cacheBytes: 0 };
  const open = async (): Promise<Store> => {
    const opened = openStorage({ dir: "", backend: "memory", memory: { disk }, tuning, cluster: "c", node: "n1" });
    expect((await opened.open()).distrusted).toEqual(new Map());
    return opened;
  };
  let store = await open();
  await store.persist(makeBatch({ records: Object.fromEntries(ensembles.map((one) => [`${one}/n1`, makeRecord(1)])) }));
  const models = new Map(ensembles.map((ensemble) => [ensemble, new Map<string, StoredObject>()]));
  const keyCount = random.pick([40, 1500]);
  const drawKey = (): string =>
    random.chance(0.15)
      ? random.pick(colliding)
      : `${random.pick(["k", "k", "k", "\0l", "é", "\u{1f600}", "\uffff"])}${random.below(keyCount)}`;
  for (let [step, seq] = [1, 0]; step <= 240; step++) {
    const ensemble = random.pick(ensembles);
    const model = models.get(ensemble) ?? expect.unreachable();
    const start = random.below(model.size + 1);
    const run = [...model.values()].sort(byKeyBytes).slice(start, start + random.pick([0, 0, 2, 2, 2, 300]));
    const isRemoval = random.chance(0.5);
    const epoch = 1 + Math.floor(step / 100);
    const written = Array.from({ length: random.pick([1, 20, 90]) }, () => {
      const value = random.chance(0.1) ? null : "v".repeat(random.pick([0, 10, 100])) + seq;
      return makeObject(drawKey(), value, epoch, ++seq);
    });
    if (!isRemoval) written.push(...run.map(({ key }) => makeObject(key, null, epoch, ++seq)));
    const objects = [...new Map(written.map((object) => [object.key, object])).values()];
    const removed = isRemoval ? run.map(({ key }) => key) : [];
    for (const key of removed) model.delete(key);
    for (const object of objects) model.set(object.key, object);
    await store.persist(
      makeBatch({ objects: objects.map((one) => [ensemble, one]), removed: removed.map((key) => [ensemble, key]) }),
    );
    if (step % 10 === 0) await compare(store, ensemble, model, random);
    if (!random.chance(0.08)) continue;
    // The background work gets a random part of the way.
    for (let jobs = random.pick([0, 10, 40, 200, 5000]); jobs > 0; jobs--) await Promise.resolve();
    if (random.chance(0.3)) await store.close();
    else disk.cutOff();
    const shard = String(random.below(10));
    for (const name of disk.records.keys()) if (name.startsWith(shard)) disk.records.delete(name);
    store = await open();
    for (const [name, expected] of models) await compare(store, name, expected, random);
    // The scrub has a lost shard written again, so that the next loss is again the only one.
    await store.scrub();
    while (![0, 1, 2, 3, 4].every((n, _, [first]) => countOf(disk, n) === countOf(disk, first ?? 0)))
      await store.checkpoint();
  }
  for (const ensemble of ensembles) expect(await store.verify(ensemble)).toEqual([]);
  await store.close();
});

const countOf = ({ records }: MemoryDisk, shard: number): number =>
  [...records.keys()].filter((name) => name.startsWith(String(shard))).length;

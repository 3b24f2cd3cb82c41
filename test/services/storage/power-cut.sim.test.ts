/** Power cuts and failed syncs at any moment of a commit, a checkpoint, a snapshot, a compaction and a start. Source: docs/internals/STORAGE.md. */
import { expect, it, vi } from "vitest";
import { Log } from "#services/storage/log/log";
import { readCheckpoint } from "#services/storage/snapshot/checkpoint";
import { chunkName } from "#services/storage/snapshot/chunks";
import { StoredIndex } from "#services/storage/snapshot/stored-index";
import { ProcessClock, VirtualTime } from "#simulation/clock";
import { calmDisk, SimulatedDisk } from "#simulation/disk";
import { SeededRandom } from "#simulation/random";
import { SimulatedStorage } from "#simulation/storage";
import { makeBatch, makeObject, makeRecord, shown, sound } from "#test/support/suites/storage-parts";
import { sized } from "#test/support/short-run";
import { shardsOf } from "./rigs.ts";

/** The long keys make the stored index change quickly, so that snapshots are frequent. */
const keys = Array.from({ length: 24 }, (_, n) => `k${n}`.padEnd(n % 2 === 0 ? 0 : 400));
/** These keys are written once. Their rows give a snapshot several slices. */
const cold = Array.from({ length: 60 }, (_, n) => makeObject(`cold ${n} `.padEnd(150, "."), "c"));
const tuning = { checkpointBytes: 6000, largeValueBytes: 100, cacheBytes: 0 };

/** Writes until the disk stops answering. `possible` has, for each key, its acknowledged value and those of later commits. */
async function write(
  store: SimulatedStorage,
  random: SeededRandom,
  possible: Map<string, string[]>,
  count: { n: number },
) {
  for (;;) {
    // The first keys change often and the others seldom, so that old files keep a few live values.
    const key = keys[random.below(random.chance(0.85) ? 3 : keys.length)]!;
    const value = random.chance(0.1) ? null : `${(count.n += 1)}`.padEnd(random.pick([1, 150, 300]));
    const expected = value === null ? "absent" : `=${value}`;
    possible.get(key)!.push(expected);
    const records = store.record("demo/n1") === undefined || random.chance(0.05) ? { "demo/n1": makeRecord(1) } : {};
    const objects = value === null ? [] : [["demo", makeObject(key, value, 1, count.n)] as const];
    await store.persist(makeBatch({ records, objects, removed: value === null ? [["demo", key]] : [] } as never));
    possible.set(key, [expected]);
  }
}

async function run(seed: number, seen: Record<string, number>): Promise<void> {
  const [time, random] = [new VirtualTime(), new SeededRandom(`cut ${seed}`)];
  const disk = new SimulatedDisk({ node: "n1", time, random, observer: { records() {}, object() {} } });
  disk.conditions = { ...calmDisk, failures: random.pick([0, 0, 0.01]) };
  const possible = new Map(keys.map((key) => [key, ["absent"]]));
  const count = { n: 0 };
  let isSettled = false;
  for (let start = 0; start <= 12; start += 1) {
    const options = { time, name: "n1", rate: 1, startMs: 0, wallOffsetMs: 0, timerSlackUs: 0, random };
    const clock = new ProcessClock({ ...options, onError: (error) => expect.unreachable(String(error)) });
    const store = new SimulatedStorage(disk, clock, { cluster: "c", node: "n1", tuning });
    const found: unknown[] = [];
    const life = async (): Promise<void> => {
      const { distrusted } = await store.open();
      // The trust that a commit claimed is revoked if that commit's objects were lost.
      if (isSettled) found.push(...distrusted.values());
      for (const key of keys) {
        const value = shown(store.read("demo", key)) ?? "";
        if (!possible.get(key)!.includes(value)) found.push(`${key.trim()} is ${value.trim()}`);
        possible.set(key, [value]);
      }
      if (isSettled) found.push(...cold.filter(({ key }) => shown(store.read("demo", key)) !== "=c"));
      if (start === 12) return void found.push(await store.verify("demo"));
      if (!isSettled) await store.persist(makeBatch({ objects: cold.map((object) => ["demo", object]) }));
      await store.persist(makeBatch({ records: { "demo/n1": makeRecord(1) } }));
      isSettled = true;
      return write(store, random, possible, count);
    };
    life().catch((error: unknown) => String(error).includes("EIO") || found.push(error));
    await time.runUntil(time.nowUs + (start === 12 ? 1e6 : random.below(random.pick([600, 60_000, 60_000]))));
    expect(found, `seed ${seed}, start ${start}`).toEqual(start === 12 ? [sound] : []);
    for (const state of statesOf(disk)) seen[state] = (seen[state] ?? 0) + 1;
    clock.kill();
    store.crash();
  }
}

/** Tells what the store is doing, from its disk and from the calls that the test spies on. */
function statesOf(disk: SimulatedDisk): string[] {
  const checkpoint = readCheckpoint({ get: (key) => disk.records.get(key.toString("latin1")) });
  if (disk.process?.isServing !== true || checkpoint === undefined) return ["start"];
  const [{ mock: writes }, { mock: appends }] = [
    vi.mocked(StoredIndex.prototype.write),
    vi.mocked(Log.prototype.append),
  ];
  const states = {
    commit: disk.unsure.length > 0,
    checkpoint: writes.settledResults.at(-1)?.type === "incomplete",
    snapshot: disk.records.has(shardsOf(chunkName("base", checkpoint.base.end))[0]!),
    // Only a compaction writes several objects at once, apart from the first commit.
    compaction: appends.calls.some(
      ([{ objects, place }]) =>
        objects.length > 1 &&
        objects[0]?.object !== cold[0] &&
        (place.file - checkpoint.file || place.offset - checkpoint.offset) >= 0,
    ),
  };
  return Object.entries(states).flatMap(([state, isIn]) => (isIn ? state : []));
}

it("lose no acknowledged write, bring back no removed key, and cost no trust", async () => {
  const seen: Record<string, number> = {};
  const spies = [vi.spyOn(Log.prototype, "append"), vi.spyOn(StoredIndex.prototype, "write")];
  for (let seed = 0; seed < sized(40, 1000); seed += 1) {
    await run(seed, seen);
    for (const spy of spies) spy.mockClear();
  }
  const states = ["start", "commit", "checkpoint", "snapshot", "compaction"];
  for (const state of states) expect(seen[state], `cuts in a ${state}`).toBeGreaterThanOrEqual(10);
}, 600_000);

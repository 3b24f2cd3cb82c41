/** A feed offers a wake key when it is due and unclaimed, and a lane serves it once at a time. */
import { EventEmitter, on } from "node:events";
import { expect, it } from "vitest";
import { claimOf, type LaneName } from "#actors/storage/keys";
import { errorPauseMs, Feed, minWindow } from "#actors/worker/feed";
import { Lane } from "#actors/worker/lane";
import { kindIn } from "../made-records.ts";

interface Range {
  readonly start: string;
  readonly end: string;
}

/** A shard whose watch delivers the events that the test gives. */
function scripted(name: LaneName = "steps") {
  const listed: { key: string; value: unknown }[] = [];
  const windows: Range[] = [];
  const errors: unknown[] = [];
  const emitter = new EventEmitter();
  const shard = {
    list: ({ start, end }: Range) => listed.filter(({ key }) => key >= start && key < end),
    watch(range: Range) {
      windows.push(range);
      const events = on(emitter, "event");
      return {
        close: () => events.return?.(),
        async *[Symbol.asyncIterator]() {
          for await (const [event] of events) yield event;
        },
      };
    },
  } as never;
  const { records, clock } = kindIn(shard);
  const sinceMs = clock.wall();
  const keyAt = (ms: number, seq = 0) => records.keys.wake(name, sinceMs + ms, "a", seq);
  const tell = async (...events: object[]) => {
    await clock.settle();
    for (const event of events) emitter.emit(event instanceof Error ? "error" : "event", event);
    await clock.settle();
  };
  const options = { records, name, onError: (error: unknown) => errors.push(error) };
  const offers: [string, number][] = [];
  const follow = (size = minWindow) => {
    const feed = new Feed({ ...options, shard, size, onReady: (_, key) => offers.push([key, clock.wall() - sinceMs]) });
    void feed.follow(new AbortController().signal);
    return feed;
  };
  return { keys: records.keys, clock, listed, windows, errors, options, offers, keyAt, tell, follow };
}

const put = (key: string, value: unknown = null) => ({ type: "put", entry: { key, value } });
const gone = (key: string) => ({ type: "delete", key });
const synced = { type: "synced" };

it("offers each key once at its time, and an inbox key after the ordinary one has had its chance", async () => {
  const { keys, clock, offers, keyAt, tell, follow } = scripted();
  follow();
  await tell(
    put(keyAt(0)),
    put(keyAt(70)),
    put(keyAt(80)),
    put(keyAt(90), true),
    put(keys.inbox("a")),
    synced,
    put(keyAt(0)),
    gone(keyAt(80)),
  );
  expect(clock.armed).toBe(3);
  await clock.advance(1000);
  expect(offers).toEqual([
    [keyAt(0), 0],
    [keyAt(90), 0],
    [keyAt(70), 70],
    [keys.inbox("a"), 500],
  ]);
});

it("offers a key only while it has no claim", async () => {
  const { offers, keyAt, tell, follow } = scripted("effects");
  const [feed, key] = [follow(), keyAt(0, 2)];
  await tell(put(key), put(claimOf(key), "worker"), synced);
  expect(offers).toEqual([]);
  await tell(gone(claimOf(key)), put(claimOf(key), "other"));
  expect([offers, feed.take(key)]).toEqual([[[key, 0]], false]);
});

it.each(["reset", "restart", "error"])("forgets its keys at a %s, and goes on", async (cause) => {
  const { clock, offers, errors, windows, keyAt, tell, follow } = scripted();
  const feed = follow();
  await tell(put(keyAt(0)), put(keyAt(5000)), synced);
  if (cause === "restart") feed.restart();
  else await tell(cause === "reset" ? { type: "reset" } : new Error("lost"));
  expect(feed.isReady(keyAt(0))).toBe(false);
  await clock.advance(50);
  expect([windows.length, clock.armed]).toEqual([1, 1]);
  await clock.advance(errorPauseMs);
  await tell(put(keyAt(1)), synced);
  expect([offers.map(([key]) => key), errors.length, windows.length]).toEqual([
    [keyAt(0), keyAt(1)],
    cause === "error" ? 1 : 0,
    cause === "reset" ? 1 : 2,
  ]);
});

it.each([
  [0, null],
  [1001, true],
])("works through a backlog at %i ms with the value %s in windows, and then begins again", async (ms, value) => {
  const { keys, clock, listed, windows, keyAt, tell, follow } = scripted("effects");
  for (let n = 0; n <= minWindow; n += 1) listed.push({ key: keyAt(ms, 1000 + n), value });
  const feed = follow();
  await tell(put(keyAt(ms, 1000), value), synced);
  expect(windows).toEqual([{ start: keys.startOf("effects"), end: keyAt(ms, 1500) }]);
  feed.take(keyAt(ms, 1000));
  await tell(synced);
  expect(windows.slice(1)).toEqual([{ start: keyAt(ms, 1500), end: keys.dueAt("effects", Infinity) }]);
  await clock.advance(100);
  expect(windows[2]).toEqual(windows[0]);
});

it.each([
  [499, 1001, 30_000],
  [500, 1001, 1001],
  [600, 1000, 30_000],
  [601, 1000, 1000],
])("with %i timers in %i ms, a window for 600 keys lasts %i ms", async (count, ms, lastsMs) => {
  const { clock, listed, windows, keyAt, tell, follow } = scripted();
  for (let n = 0; n < count; n += 1) listed.push({ key: keyAt(ms, 1000 + n), value: null });
  follow(600);
  await tell(synced);
  await clock.advance(lastsMs - 1);
  expect(windows).toHaveLength(1);
  await clock.advance(1);
  expect(windows).toHaveLength(2);
});

function serving() {
  const parts = scripted();
  const runs: ((result: boolean | Promise<boolean>) => void)[] = [];
  const lane = Lane.serving(parts.options, 2, () => new Promise((resolve) => runs.push(resolve)));
  lane.start();
  lane.start();
  const end = (at: number, result: boolean | Promise<boolean>) => {
    runs[at]?.(result);
    return parts.clock.settle().then(() => runs.length);
  };
  return { ...parts, lane, runs, end };
}

it("a lane keeps to its concurrency, and stops when its running keys are done", async () => {
  const { lane, runs, end, keyAt, tell, windows } = serving();
  await tell(...[3, 4, 5, 6, 7].map((seq) => put(keyAt(0, seq))), synced);
  expect([runs.length, lane.countReady(9), lane.countReady(2), await end(0, false), windows.length]).toEqual([
    2, 3, 2, 3, 1,
  ]);
  let isStopped = false;
  void lane.stop().then(() => (isStopped = true));
  expect([await end(1, true), isStopped, await end(2, false), isStopped]).toEqual([3, false, 3, true]);
});

it("a lane serves a key again if it came up meanwhile, has more work, or has failed", async () => {
  const { clock, errors, runs, end, keyAt, tell } = serving();
  await tell(put(keyAt(0)), synced);
  await tell(put(keyAt(0)));
  expect([
    runs.length,
    await end(0, false),
    await end(1, true),
    await end(2, Promise.reject(new Error("failed"))),
  ]).toEqual([1, 2, 3, 3]);
  await clock.advance(errorPauseMs);
  expect([runs.length, await end(3, false), errors.length]).toEqual([4, 4, 1]);
});

import { expect, it } from "vitest";
import { pageEntries, ReapBacklog } from "#services/consensus/leader/reap-backlog";
import { objectOf } from "../../runtime/fakes.ts";

it("finds by a walk the keys that it could not remember", async () => {
  let tree: ReturnType<typeof objectOf>[] = [];
  const backlog = new ReapBacklog({ tombstones: 0, leaves: async (after) => (after === null ? tree : []) });
  const drain = async () => {
    const seen = new Set<string>();
    do for (const key of await backlog.page()) seen.add(key);
    while (backlog.advance() !== "nothing");
    return seen;
  };
  expect((await drain()).size).toBe(0);
  tree = [objectOf("k59999", 1, 1, null), objectOf("alive", 1, 2)];
  for (let n = 0; n < 60_000; n += 1) backlog.add(`k${n}`);
  const seen = await drain();
  expect([seen.size, seen.has("k59999")]).toEqual([50_001, true]);
});

/** The tree has no end, and a tombstone on each page. */
function walking(keys: number, tombstones = 0) {
  const limits: number[] = [];
  const objects = {
    tombstones,
    leaves: async (_: unknown, limit: number) => (limits.push(limit), [objectOf("found", 1, 1, null)]),
  };
  const backlog = new ReapBacklog(objects);
  for (let n = 0; n < keys; n += 1) backlog.add(`k${n}`);
  return { backlog, objects, limits };
}

it.each([
  [255, 0, 1, [256], "walk"],
  [256, 0, 256, [], "walk"],
  [256, 9000, 257, [512], "keys"],
])(
  "with %i deleted keys of %i tombstones, a page during a walk has %i",
  async (keys, tombstones, length, reads, next) => {
    const { backlog, limits } = walking(keys, tombstones);
    expect([(await backlog.page(4096)).length, limits, backlog.advance()]).toEqual([length, reads, next]);
  },
);

it("repeats a page until it is done, and has forgotten keys if it misses more than a page", async () => {
  const { backlog, objects } = walking(2048);
  expect([walking(2047).backlog.isLong, backlog.isLong]).toEqual([false, true]);
  expect(await backlog.page(48)).toEqual(await backlog.page(48));
  expect(backlog.advance()).toBe("keys");
  backlog.add("next");
  backlog.park("pinned");
  expect([2002, 2003].map((count) => ((objects.tombstones = count + pageEntries), backlog.hasForgotten))).toEqual([
    false,
    true,
  ]);
});

it("limits the length of the keys in a page and in memory", async () => {
  const { backlog } = walking(0);
  for (let n = 0; n < 600; n += 1) backlog.add(String(n >> 1).padEnd(2 ** 15));
  const lengths: number[] = [];
  do lengths.push((await backlog.page()).length);
  while (backlog.advance() === "keys" && lengths.length < 9);
  expect(lengths).toEqual([64, 64, 64, 64]);
});

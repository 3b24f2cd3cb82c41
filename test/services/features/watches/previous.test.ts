/** Law: `previous` is the entry that the reader had for the key before the change. */
import { beforeAll, expect, it } from "vitest";
import { loadWatches } from "#services/features/watches/client/watch";
import { keeping } from "../history/keeping.ts";

beforeAll(() => loadWatches());

it.each(["all", "now"] as const)("of a mirror, and of a watch from %s", async (from) => {
  const { cluster, store, end } = await keeping(0);
  await end(store.put("k", 1));
  const [mirrored, watched]: unknown[][] = [[], []];
  (await end(store.mirror())).onChange((entry, _, previous) => mirrored.push([previous?.value, entry?.value]));
  void (async () => {
    for await (const event of store.watch({}, { from, previous: true }))
      watched.push(
        "cursor" in event && event.type !== "put" && event.type !== "delete" ? event.type : event.previous?.value,
      );
  })();
  for (const write of [
    () => store.get("k"),
    () => store.put("k", 2),
    () => store.delete("k"),
    () => store.put("k", 3),
  ]) {
    await end<unknown>(write());
    await cluster.clock.advance(500);
  }
  expect(mirrored).toEqual([
    [1, 2],
    [2, undefined],
    [undefined, 3],
  ]);
  expect(watched).toEqual([...(from === "all" ? [undefined] : []), "synced", 1, 2, undefined]);
  expect(() => store.watch({}, { from: { cursor: "c" }, previous: true })).toThrow(/cannot know the previous/);
});

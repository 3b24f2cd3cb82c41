/** A reader of changes keeps all of its state in the cursor. */
import { expect, it } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { type FeedPage, readChanges } from "#services/features/watches/client/change-feed";
import { codeOf, patience, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("feed");
let prefixes = 0;

/** Stores the keys below a new prefix, each with the value 1. */
async function feedOf(...keys: string[]) {
  const client = await cluster().connect();
  const store = client.ensemble("feed");
  const prefix = `p${(prefixes += 1)}/`;
  const put = (key: string, value: number) => store.put(prefix + key, value);
  for (const key of keys) await put(key, 1);
  const read = (cursor?: string, waitMs = 0, of = prefix) =>
    readChanges(internalsOf(client).ports, "feed", of, cursor, { waitMs });
  const shown = ({ steps }: FeedPage) =>
    steps.map((step) => {
      const event = step.event();
      if (event.type === "put") return `${event.entry.key.slice(prefix.length)}=${String(event.entry.value)}`;
      return event.type === "delete" ? `${event.key.slice(prefix.length)} ${event.reason}` : event.type;
    });
  return { put, remove: (key: string) => store.delete(prefix + key), read, shown };
}

it("gives the entries, and then the last change of each key", async () => {
  const { put, remove, read, shown } = await feedOf("b", "a");
  const first = await read();
  for (const value of [2, 3]) await put("b", value);
  await remove("a");
  const second = await read(first.cursor);
  expect([first, second, await read(second.cursor)].map(shown)).toEqual([
    ["a=1", "b=1", "synced"],
    ["b=3", "a deleted"],
    [],
  ]);
});

it("continues among the entries with the changes of those that the reader has", async () => {
  const { put, remove, read, shown } = await feedOf("a", "b", "c", "d");
  const cursor = (await read()).steps[1]!.cursor();
  await Promise.all([put("d", 2), put("b", 2), remove("c")]);
  expect(shown(await read(cursor))).toEqual(["b=2", "d=2", "synced"]);
});

it("waits for a change", async () => {
  const { put, read, shown } = await feedOf();
  const waiting = read((await read()).cursor, patience.timeout);
  await put("a", 2);
  const page = await waiting;
  expect([page, await read(page.cursor)].map(shown)).toEqual([["a=2"], []]);
});

it("refuses a damaged cursor, and one of another prefix", async () => {
  const { read } = await feedOf();
  const { cursor } = await read();
  const calls = [read(`${cursor}0`), read(""), read(cursor, 0, "other/")];
  expect(await Promise.all(calls.map(codeOf))).toEqual(Array(3).fill("INVALID_ARGUMENT"));
});

it("starts over if the leader's history is lost, with a reset unless the reader has nothing", async () => {
  const { read, shown } = await feedOf("a", "b");
  const { cursor, steps } = await read();
  await cluster().restart(await cluster().leader("feed"));
  await cluster().leader("feed");
  const reset = await read(cursor);
  await cluster().restart(await cluster().leader("feed"));
  await cluster().leader("feed");
  expect([reset, await read(steps[0]!.cursor()), await read(reset.cursor)].map(shown)).toEqual([
    ["reset"],
    ["reset"],
    ["a=1", "b=1", "synced"],
  ]);
});

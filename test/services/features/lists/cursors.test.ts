// @module-tag keyspace
/** A watch that resumes at the cursor of any event goes back to no older value, and misses no change. Rule W8 of docs/reference/GUARANTEES.md. */
import { describe, expect, it } from "vitest";
import { compareVersions } from "#protocol/operations/watch";
import type { Watch, WatchEvent } from "#services/types/public-types";
import { WatchQueue } from "#services/features/watches/client/watch-queue";
import { clientOf, ended, serving } from "../locks/clients.ts";
import { seededRandom } from "../../node/cluster.ts";

type Event = WatchEvent<unknown>;

const selector = { prefix: "w/" };

/** The versions that a reader knows after these events, and the events that took it back in time. */
function replay(events: Event[], deletedAfter: (key: string, version: string) => boolean) {
  const copy = new Map();
  const newest = new Map();
  const older = [];
  for (const event of events) {
    if (event.type === "reset") copy.clear();
    if (event.type === "delete") {
      const known = copy.get(event.key);
      if (known !== undefined && !deletedAfter(event.key, known)) older.push(`delete of ${event.key} after ${known}`);
      copy.delete(event.key);
    }
    if (event.type !== "put") continue;
    const { key, version } = event.entry;
    const last = newest.get(key) ?? "";
    if (compareVersions(version, last) < 0) older.push(`${key} at ${version} after ${last}`);
    newest.set(key, version);
    copy.set(key, version);
  }
  return { copy, older };
}

async function untilSynced(watch: Watch<unknown>) {
  const events = [];
  for await (const event of watch) if (events.push(event) > 0 && event.type === "synced") break;
  return events;
}

it.each([1, 2, 3, 4, 5, 6])("seed %i: each cursor leads on to the present entries (W8)", async (seed) => {
  const random = seededRandom(seed * 104_729);
  const cluster = await serving();
  const [writer, reader] = [clientOf(cluster, "writer").store, clientOf(cluster, "reader").store];
  const lastPuts = new Map();
  const deletes: { key: string; after: string }[] = [];
  const deletedAfter = (key: string, version: string) =>
    deletes.some((one) => one.key === key && compareVersions(one.after, version) >= 0);
  const write = async () => {
    const key = `w/${random.below(6)}`;
    if (random.below(5) > 0) return void lastPuts.set(key, (await ended(cluster, writer.put(key, 0))).version);
    deletes.push({ key, after: lastPuts.get(key) ?? "" });
    await ended(cluster, writer.delete(key));
  };
  for (let n = 0; n < 5; n += 1) await write();

  const changes = seed % 4 === 0 ? "every" : "latest";
  const iterator = reader.watch(selector, { changes })[Symbol.asyncIterator]();
  const events: Event[] = [];
  let reading: Promise<void> | null = null;
  let checked = 0;
  let continued = 0;
  const resumeAtEachCursor = async () => {
    const present = new Map((await ended(cluster, writer.list(selector).toArray())).map((e) => [e.key, e.version]));
    const read = [...events];
    // A watch for each change shows all that follows a cursor. The other kind would replace most of it.
    const resume = ({ cursor }: Event, at: number) =>
      untilSynced(writer.watch(selector, { from: { cursor }, changes: at % 3 === 0 ? "latest" : "every" }));
    const rests = read.slice(checked).map(resume);
    for (const [at, rest] of (await ended(cluster, Promise.all(rests))).entries()) {
      const all = [...read.slice(0, checked + at + 1), ...rest];
      expect(replay(all, deletedAfter)).toEqual({ copy: present, older: [] });
      if (rest[0]?.type !== "reset") continued += 1;
    }
    checked = read.length;
  };

  for (let step = 1; step <= 120; step += 1) {
    // The reader is slower than the writer, and some changes are lost on their way.
    const isLost = random.below(15) === 0;
    cluster.loses = (_, { messages }) => isLost && messages.some(({ type }) => type === "change");
    await write();
    cluster.loses = () => false;
    if (random.below(6) === 0) await cluster.clock.advance(600);
    if (random.below(5) < 2)
      reading ??= iterator.next().then(({ value }) => {
        events.push(value);
        reading = null;
      });
    if (step % 30 === 0) await resumeAtEachCursor();
    if (step !== 60 || seed % 2 === 1) continue;
    cluster.kill((await cluster.serving()).name);
    await cluster.clock.advance(3000);
  }
  expect(continued).toBeGreaterThan(5);
});

describe("the queue of a slow reader", () => {
  const change = (key: string, position: number) => ({
    key,
    version: `1.${position}`,
    isDeleted: false,
    value: null,
    position,
  });

  it("delivers a key that changes all the time", () => {
    const queue = new WatchQueue(false);
    const read = [];
    for (let n = 0; n < 10; n += 1) {
      queue.add(change(`cold ${n}`, 2 * n), null);
      queue.add(change("hot", 2 * n + 1), null);
      read.push(queue.shift()?.what);
    }
    expect(read).toContainEqual(expect.objectContaining({ key: "hot" }));
  });

  it("keeps each first entry before `synced`", () => {
    const queue = new WatchQueue(false);
    for (const what of [change("a", 0), "synced" as const, change("b", 1), change("a", 2), change("a", 3)])
      queue.add(what, null);
    const read = Array.from({ length: queue.size }, () => queue.shift()?.what);
    expect(read).toEqual([change("a", 0), "synced", change("b", 1), change("a", 3)]);
  });
});

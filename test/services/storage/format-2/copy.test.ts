/** Reads, checks and copies stores of format 2 that are made by hand. test/releases/migration.test.ts has one that the release wrote. */
import { describe, expect, it, vi } from "vitest";
import type { StoredObject } from "#protocol/consensus/object";
import { storedKey } from "#protocol/operations/stored-key";
import type { Finding } from "#services/storage/check/findings";
import { encodeRecord } from "#services/storage/database/records";
import { checkFormat2Trees } from "#services/storage/format-2/check";
import { convertManager, convertObject, damagedObject } from "#services/storage/format-2/convert";
import { copyStore } from "#services/storage/format-2/copy";
import { readTree, surveyTrees } from "#services/storage/format-2/trees";
import type { ChainReport } from "#services/storage/format-3/commit-chain";
import { contentHash } from "#services/storage/objects/content-hash";
import { objectKeyOf } from "#services/storage/objects/object-codec";
import { hashInto, Sum } from "#services/storage/tree/hashes";
import { segmentOf } from "#services/storage/tree/shape";
import { makeObject, makeRecord } from "#test/support/suites/storage-parts";
import { encodeObject } from "#test/support/stored";
import { cleanMarker } from "../format-3/chain.ts";
import { names, segmentContent, twins } from "../format-5/old-records.ts";
import { spoil, StoreRig } from "../rigs.ts";
import { collect, times, tracedMemory } from "../trace.ts";

/** A segment of format 2 is one of format 5 with a ballot after its index. */
function segmentFor(objects: StoredObject[], lowWater = 0): Buffer {
  const content = segmentContent(objects);
  return Buffer.concat([content.subarray(0, 4), Buffer.alloc(16, lowWater), content.subarray(4)]);
}

async function oldStore(objects: StoredObject[], lowWater = 0) {
  const { memory, db } = await tracedMemory();
  const putSegment = (key: string, content: Buffer) =>
    memory.records.set(names.segment(key), encodeRecord(Buffer.from(names.segment(key), "latin1"), content));
  const [sum, hash, bySegment] = [new Sum(), new Uint8Array(16), new Map<number, StoredObject[]>()];
  for (const one of objects) {
    memory.records.set(names.object(one.key), encodeObject(objectKeyOf("a", one.key), one));
    bySegment.set(segmentOf(one.key), [...(bySegment.get(segmentOf(one.key)) ?? []), one]);
  }
  for (const group of bySegment.values()) {
    putSegment(group[0]!.key, segmentFor(group, lowWater));
    hashInto(segmentFor(group, lowWater), hash);
    sum.add(hash, 0);
  }
  const chain: ChainReport = { turn: 5, chain: 1, problem: undefined, sums: new Map([["a", sum.toBytes()]]) };
  const read = async (report = chain) => {
    const items = await collect(readTree(db, "a", (await surveyTrees(db, report, [])).get("a")!, report));
    return items.map((item) => {
      if (item.kind === "damagedTree") return `${item.isRestored ? "restored" : "lost"} ${item.what.split(" ")[0]}`;
      return item.kind === "object" ? item.object.key : `damaged ${item.entry.key}`;
    });
  };
  const copy = async (problem?: string, manager = Buffer.alloc(0)) => {
    const target = new StoreRig();
    await target.open();
    const peers = new Map(
      Object.entries({ "a/n1": 5, "late/n1": 6, "untrusted/n1": 6 }).map(([label, trustedFromTurn]) => {
        return [label, { record: makeRecord(1, label !== "untrusted/n1"), trustedFromTurn }];
      }),
    );
    const source = {
      db,
      chainReport: chain,
      problem,
      metadata: { cluster: "c1", node: "n1", peers, manager },
    };
    const persist = vi.spyOn(target.store, "persist");
    const copied = await copyStore(source, target.store, 77, (event) => target.events.push(event));
    expect(
      await Promise.all(persist.mock.results.map(({ value }) => Promise.race([value, Promise.resolve("pending")]))),
    ).not.toContain("pending");
    const trusted = target.store.labels().filter((label) => target.store.record(label)?.trusted);
    return { ...copied, target, trusted, batches: persist.mock.calls.map(([batch]) => batch.objects.length) };
  };
  return { memory, db, chain, putSegment, read, copy };
}

const object = makeObject("k", "1", 2, 3);

describe("a tree", () => {
  it("gives each object once, and ignores strays and malformed keys if it has its sum", async () => {
    const { read, memory, db, chain } = await oldStore(twins.map((key) => makeObject(key, "1")));
    memory.records.set(names.object("k"), encodeObject(objectKeyOf("a", "k"), object));
    memory.records.set("s", Buffer.alloc(1));
    spoil(memory, names.object(twins[1]));
    expect(await read()).toEqual([twins[0], `damaged ${twins[1]}`]);
    const surveys = Object.fromEntries(await surveyTrees(db, { ...chain, sums: new Map() }, ["b"]));
    expect(surveys).toMatchObject({ a: { segments: 1, entries: 2, damage: undefined }, b: { segments: 0 } });
    // Without a sum, the stray may be the only trace of a write.
    expect(await read({ ...chain, problem: "broken" })).toEqual([twins[0], `damaged ${twins[1]}`, "k"]);
  });

  it.each<[string, (content: Buffer) => Buffer]>([
    ["is shorter than its head", (content) => content.subarray(0, 19)],
    ["has another index", (content) => content.fill(255, 0, 4)],
    ["ends within a length", (content) => content.subarray(0, 21)],
    ["ends within an entry", (content) => content.subarray(0, -1)],
  ])("restores a segment that %s", async (_, change) => {
    const { read, putSegment, chain } = await oldStore([object]);
    putSegment("k", change(segmentFor([object])));
    expect(await read()).toEqual(["k", "restored segment"]);
    expect(await read({ ...chain, problem: "broken" })).toEqual(["k", "lost segment"]);
  });

  it("restores an outdated segment with its ballot and its other entries", async () => {
    const [first, second] = twins.map((key) => makeObject(key, "1", 2, 3)) as [StoredObject, StoredObject];
    const { read, putSegment, memory } = await oldStore([first, second], 7);
    putSegment(first.key, segmentFor([second], 7));
    expect(await read()).toEqual([second.key, first.key, "restored segments"]);
    putSegment(first.key, segmentFor([makeObject(first.key, "0", 2, 2), second], 7));
    expect(await read()).toEqual([`damaged ${first.key}`, second.key, first.key, "restored segments"]);
    putSegment(first.key, segmentFor([second], 7).subarray(0, 20));
    expect(await read()).toEqual([...twins, "restored segments"]);
    spoil(memory, names.object(first.key));
    expect(await read()).toEqual([second.key, "lost segments"]);
  });
});

it("checks and counts the trees and objects", async () => {
  const { db, chain, memory } = await oldStore([
    makeObject("gone", null),
    object,
    ...times(298, (n) => makeObject(`k${n}`, "1")),
  ]);
  const check = async (report = chain) => {
    const [findings, shares]: [Finding[], number[]] = [[], []];
    const counts = await checkFormat2Trees(
      db,
      report,
      (one) => findings.push(one),
      (share) => shares.push(share),
    );
    return { ...counts, shares, findings: findings.map(({ part, where }) => `${part} ${where}`) };
  };
  const counts = { ensembles: 1, pages: 0, segments: 300, objects: 300, tombstones: 1, shares: [256 / 300] };
  expect(await check()).toEqual({ ...counts, closedCleanly: false, findings: [] });
  memory.records.set("c", cleanMarker(5, 1));
  expect((await check({ ...chain, problem: "broken" })).closedCleanly).toBe(false);
  for (const name of [names.object("k"), names.segment("k0")]) spoil(memory, name);
  expect(await check()).toMatchObject({ objects: 300, closedCleanly: true, findings: ['object a: key "k"', "tree a"] });
});

describe("a copy", () => {
  it("keeps the trust of a peer whose last turn has arrived, unless the whole store has a problem", async () => {
    const { copy } = await oldStore([object]);
    const { target, ...copied } = await copy();
    expect(copied).toMatchObject({
      trusted: ["a/n1"],
      distrusted: new Map([["late/n1", expect.stringContaining("turn 6")]]),
    });
    expect([target.read("k"), target.store.record("a/n1")?.restartWaitMs, copied.hasDamagedObjects]).toEqual([
      "=1",
      77,
      false,
    ]);
    expect([target.eventTypes, target.store.manager(), (await copy("why")).trusted]).toEqual([
      ["migration", "distrusted"],
      undefined,
      [],
    ]);
  });

  it("has the manager's state, with the directory's identity", async () => {
    const { copy } = await oldStore([object]);
    const { target } = await copy(undefined, Buffer.from('{"instance":"i","phase":"member","state":{"a":1}}'));
    const stored: unknown = JSON.parse(String(Buffer.from(target.store.manager() ?? Buffer.from("{}"))));
    expect(stored).toMatchObject({ instance: "i", manager: { phase: "member", state: { a: 1 } } });
  });

  it.each([
    [[names.segment("k")], "indexRestored", true, "=1"],
    [[names.object("k")], "valueDamaged", true, "damaged"],
    [[names.object("k"), names.segment("k")], "distrusted", false, "absent"],
    [[names.object("\0k")], "distrusted", false, "=1"],
  ])("of the damaged records %j reports %s", async (damaged, type, isTrusted, value) => {
    const { copy, memory } = await oldStore([object, makeObject("\0k", "1")]);
    for (const name of damaged) spoil(memory, name);
    const { target, trusted, hasDamagedObjects } = await copy();
    expect(target.eventTypes.filter((one) => one !== "migration")).toEqual([type, "distrusted"]);
    expect([trusted.length > 0, target.read("k"), hasDamagedObjects]).toEqual([
      isTrusted,
      value,
      type === "valueDamaged",
    ]);
  });

  it("is written in batches of 2,000 objects or 4 MiB, and reports its progress", async () => {
    const { batches, target } = await (await oldStore(times(2001, (n) => makeObject(`k${n}`, "")))).copy();
    expect([batches, target.events[0]?.what, target.eventTypes.length]).toEqual([
      [2000, 1, 0],
      "migrated 2000 of 2001 objects",
      2,
    ]);
    const big = await oldStore(times(3, (n) => makeObject(`k${n}`, "v".repeat(2 ** 21 - 2))));
    expect((await big.copy()).batches).toEqual([2, 1, 0]);
  });
});

describe("the conversion", () => {
  const jsonIn = (bytes: Uint8Array | null | undefined): unknown => JSON.parse(String(Buffer.from(bytes!)));
  const features = expect.arrayContaining(["nul-keys"]);

  it("escapes keys that begin with NUL, adds the features to the root's state, and changes nothing else", () => {
    const [nul, key] = [makeObject("\0k", "text"), storedKey("\0k")];
    expect(convertObject("a", object)).toBe(object);
    expect(convertObject("a", nul)).toEqual({ ...nul, key, hash: contentHash(key, "1.1", nul.value) });
    expect(jsonIn(convertObject("root", makeObject("state", '{"a":1}')).value)).toEqual({ a: 1, features });
    expect(convertObject("root", makeObject("state", null))).toEqual(makeObject("state", null));
    expect(() => convertObject("root", nul)).toThrow("no JSON");
    expect([damagedObject("root", object), damagedObject("a", object)?.hash]).toEqual([undefined, object.hash]);
  });

  it("keeps a manager only for a node that has left the phase `new`", () => {
    const converted = (phase: string) =>
      jsonIn(convertManager(Buffer.from(JSON.stringify({ instance: "i", phase, state: { a: 1 } }))));
    expect(converted("new")).toMatchObject({ format: 2, instance: "i", manager: null });
    expect(converted("member")).toMatchObject({ format: 3, manager: { phase: "member", state: { a: 1, features } } });
  });
});

// @module-tag slow
/** What a caller reads through the gateway, it can write back unchanged. Source: docs/guides/GATEWAY.md. */
import fc from "fast-check";
import { afterAll, beforeAll, expect, it, onTestFinished, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { durable } from "#api/actors";
import type { Dispatcher } from "#gateway/dispatcher";
import { fromTaggedText, taggedText } from "#gateway/tagged-text";
import { toTagged } from "#services/transfer/tagged-json";
import type { EnsembleClient } from "#services/types/public-types";
import { sized } from "#test/support/short-run";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { type Ask, askDirectly, dispatcherOf, type Json, orThrow } from "./support.ts";

const cluster = useTestCluster("demo");
let gateway: Dispatcher;
let store: EnsembleClient<unknown>;
const ask: Ask = (call, fields) => orThrow(askDirectly(gateway, "demo")(call, fields));
const putText = (value: string): Promise<Json> => ask("put", `{"ensemble":"demo","key":"n","value":${value}}`);

beforeAll(async () => {
  gateway = dispatcherOf(() => cluster().connect());
  store = await storeOf(cluster(), "demo");
});
afterAll(() => gateway.stop());

const values = fc.anything({
  key: fc.constantFrom("a", "b", "$date", "$bigint", "$number", "$object", "base64"),
  values: [
    fc.constantFrom(null, true, -0, 1e18, 7n, "9007199254740993", '{"$bigint":"9007199254740993"}'),
    fc.double(),
    fc.bigInt(),
    fc.string(),
    fc.date({ noInvalidDate: true }),
    fc.uint8Array().map((bytes) => Buffer.from(bytes)),
  ],
  withMap: true,
  withSet: true,
  maxDepth: 3,
  maxKeys: 3,
});

it("get, list and changes give an entry in one form, which update stores as the same value", async () => {
  const property = fc.asyncProperty(values, async (value) => {
    await store.put("k", value);
    const stored = (await store.get("k"))?.value;
    const { entry } = await ask("get", { key: "k" });
    expect((await ask("list", { prefix: "k" })).entries).toEqual([entry]);
    expect((await ask("changes", { prefix: "k" })).events[0].entry).toEqual(entry);
    await ask("update", entry);
    expect((await store.get("k"))?.value).toStrictEqual(stored);
    expect(fromTaggedText(taggedText(toTagged(stored)), expect.fail)).toStrictEqual(stored);
  });
  await fc.assert(property, { seed: 1, numRuns: sized(150, 3000) });
});

it("an actor's context can be sent back in an event", async () => {
  const keep = assign(({ event }) => ({ kept: event["kept"], turn: event["turn"] }));
  const boxes = durable(createMachine({ id: "box", context: {}, on: { KEEP: { actions: keep } } }), { store });
  const stop = new AbortController();
  const worker = boxes.work({ signal: stop.signal });
  onTestFinished(async () => {
    stop.abort();
    await worker;
  });
  await boxes.start("b");
  let turn = 0;
  const property = fc.asyncProperty(values, async (kept) => {
    await boxes.send("b", { type: "KEEP", kept, turn: 0 });
    const before = await boxes.waitFor("b", ({ context }) => context["turn"] === 0);
    const { actor } = await ask("actor-get", { name: "box", id: "b" });
    const event = { ...(actor.tagged ?? actor).context, type: "KEEP", turn: (turn += 1) };
    await ask("actor-send", { name: "box", id: "b", event, type: actor.tagged ? "tagged" : "json" });
    const after = await boxes.waitFor("b", ({ context }) => context["turn"] === turn);
    expect(after.context["kept"]).toStrictEqual(before.context["kept"]);
  });
  await fc.assert(property, { seed: 1, numRuns: sized(30, 500) });
});

it("long integers have one form, and as many as a request holds can be read", async () => {
  await putText("[1700000000000000000,1700000000000000001]");
  expect((await ask("get", { key: "n" })).entry.value.flatMap(Object.keys)).toEqual(["$bigint", "$bigint"]);
  const ids = Array.from({ length: 40_000 }, (_, index) => 2n ** 62n + BigInt(index));
  await putText(`[${ids.join()}]`);
  const { entry } = await ask("get", { key: "n" });
  expect([entry.type, (await ask("list", { prefix: "n" })).entries]).toEqual(["tagged-text", [entry]]);
  await ask("update", entry);
  expect((await store.get("n"))?.value).toEqual(ids);
});

it("a float that C has rounded to the even digit is accepted", async () => {
  await putText("[123456789012345.62,-100000000000000.12]");
  expect((await store.get("n"))?.value).toEqual([123_456_789_012_345 + 5 / 8, -1e14 - 1 / 8]);
});

const putDate = ($date: string): Promise<Json> => ask("put", { key: "d", type: "tagged", value: { $date } });

it.each([
  "2026-03-01T00:00:00",
  "2026-03-01",
  "2026-03-01 05:30:00.000000+05:30",
  "2026-03-01 01:00:00 +0100 CET",
  "Sun, 01 Mar 2026 00:00:00 GMT",
  "Sat Feb 28 2026 19:00:00 GMT-0500 (Eastern Standard Time)",
  "March 1, 2026",
  "Sat, 28 Feb 2026 16:00:00 -0800 (PST)",
  "Feb 28, 2026, 4:00 PM GMT-8",
  "Mar 1, 2026 12:00 AM",
  "Sun Mar  1 00:00:00 2026",
  "Sat Feb 28 17:00:00 -0700 2026",
  "01-Mar-2026 UTC",
  " 2026-03-01T00:00:00,000Z ",
  "2/28/2026, 4:00:00\u202FPM UTC-8",
  "Sun Mar 1 01:00:00 2026 +0100",
  "Sun 1 Mar 00:00:00 UTC 2026",
  "19:00 -05:00 Feb 28, 2026",
])("the date %s does not depend on the gateway's zone", async (text) => {
  vi.stubEnv("TZ", "Asia/Tokyo");
  onTestFinished(() => void vi.unstubAllEnvs());
  expect(await putDate(text)).not.toHaveProperty("warnings");
  expect((await store.get("d"))?.value).toEqual(new Date("2026-03-01T00:00:00Z"));
});

it.each([
  "12/31/2026",
  "12-31-2026",
  "31 Dec 2026",
  "12.31.2026",
  "03/3/2026",
  "12/12/2026",
  "Thu 12/31/2026",
  "2026.12.31",
  "2026. 12. 31.",
  "2026-Dec-31",
  "Dec-31-2026",
  "Dec 31,2026",
  "31/Dec/2026",
  "31. December 2026",
  "31DEC2026",
])("the unambiguous date %s is the day that `Date.parse` gives, as in release 0.3.0", async (text) => {
  await putDate(text);
  expect((await store.get("d"))?.value).toEqual(new Date(Date.parse(`${text} 00:00 UTC`)));
});

it.each([
  "2/30/2026",
  "1/11/2026",
  "3/3/26",
  "order 2026",
  "2026.5",
  "order 7",
  "7",
  "2026-02-30T00:00:00Z",
  "2026-13-01",
  "2026-00-01",
  "2026-03-01T25:00Z",
  "03/01/2026",
  "item 1 2026",
  "2026-03-01T12:00:00Z+01:00",
  "1 March 2026 13:00 PM",
  "1 March 2026 12:00 IST",
  "Sat, 28 Feb 2026 19:00:00 CST",
  "Mar 1 2026 14:30 (CET)",
  "Mar 1 2026 14:30 GMT (CET)",
  "Sunday, 01-Mar-26 00:00:00 GMT",
  "12/31/26",
  "March 2026",
])("%s is no date", async (text) => {
  await expect(putDate(text)).rejects.toMatchObject({ code: "INVALID_ARGUMENT" });
});

it("each kind of write warns once if a date loses its microseconds", async () => {
  const value = { $set: [1, 2].map((day) => ({ $date: `2026-03-0${day}T00:00:00.123456+00:00` })) };
  const write = { key: "micro", type: "tagged", value };
  const { version, ...created } = await ask("create", write);
  await durable(createMachine({ id: "clock" }), { store }).start("c");
  const replies = [
    created,
    await ask("update", { ...write, version }),
    await ask("put", { ...write, type: "tagged-text", value: JSON.stringify(value) }),
    await ask("commit", { writes: [write] }),
    await ask("actor-send", { name: "clock", id: "c", type: "tagged", event: { type: "AT", value } }),
  ];
  for (const { warnings } of replies) expect(warnings).toEqual([expect.stringContaining("below a millisecond")]);
  expect((await ask("get", { key: "micro" })).entry.value.$set[0]).toEqual({ $date: "2026-03-01T00:00:00.123Z" });
});

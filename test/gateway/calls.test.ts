/** The calls of docs/reference/GATEWAY.md for keys, commits, counters and actors, beside a Node.js client. */
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { assign, createMachine } from "xstate";
import { durable } from "#api/actors";
import type { Dispatcher } from "#gateway/dispatcher";
import type { EnsembleClient } from "#services/types/public-types";
import { storeOf, useTestCluster } from "#test/support/test-cluster";
import { type Ask, askDirectly, dispatcherOf, type Json } from "./support.ts";
import { Records } from "#actors/storage/records";

const cluster = useTestCluster("demo");
let gateway: Dispatcher;
let ask: Ask;
let store: EnsembleClient<unknown>;

beforeAll(async () => {
  gateway = dispatcherOf(() => cluster().connect());
  ask = askDirectly(gateway, "demo");
  store = await storeOf(cluster(), "demo");
});
afterAll(() => gateway.stop());

const refusal = (code: string, text = ""): object => ({ error: { code, message: expect.stringContaining(text) } });

describe("keys", () => {
  it("are shared with clients, with their versions", async () => {
    expect(await ask("get", { key: "a" })).toEqual({ entry: null });
    const { version } = await ask("create", { key: "a", value: { total: 30 } });
    expect(await store.get("a")).toEqual({ key: "a", value: { total: 30 }, version });
    expect(await ask("create", { key: "a", value: 1 })).toEqual(refusal("PRECONDITION_FAILED"));
    const next = await store.update("a", version, null);
    expect(await ask("get", { key: "a" })).toEqual({ entry: next });
    expect(await ask("update", { key: "a", value: 2, version })).toEqual(refusal("PRECONDITION_FAILED"));
    expect(await ask("delete", { key: "a", version })).toEqual(refusal("PRECONDITION_FAILED"));
    const last = await ask("update", { key: "a", value: 2, version: next.version });
    expect(await ask("delete", { key: "a", ...last })).toEqual({});
    expect([await store.get("a"), await ask("delete", { key: "a" })]).toEqual([undefined, {}]);
  });

  it("expire", async () => {
    await ask("put", { key: "brief", value: 1, ttlMs: 600_000 });
    expect((await ask("get", { key: "brief" })).entry.ttlMs).toBeGreaterThan(0);
    await cluster().advance(700_000);
    expect(await ask("get", { key: "brief" })).toEqual({ entry: null });
  });

  it("get a new expiry from touch, and keep their version", async () => {
    const { version } = await ask("put", { key: "touched", value: 1, ttlMs: 600_000 });
    expect(await ask("touch", { key: "touched", ttlMs: 6_000_000 })).toEqual({});
    await cluster().advance(700_000);
    expect(await ask("get", { key: "touched" })).toMatchObject({ entry: { value: 1, version } });
    expect(await ask("touch", { key: "absent", ttlMs: 1000 })).toEqual(refusal("PRECONDITION_FAILED"));
  });

  it.each([
    [Buffer.of(0, 255), { type: "bytes", value: "AP8=" }],
    [{ at: new Date(0) }, { type: "tagged", value: { at: { $date: "1970-01-01T00:00:00.000Z" } } }],
    [{ $date: "text" }, { value: { $date: "text" } }],
  ])("have the values of kv export: %o", async (value, form) => {
    const { version } = await store.put("typed", value);
    expect(await ask("get", { key: "typed" })).toEqual({ entry: { key: "typed", version, ...form } });
    await ask("put", { key: "copy", ...form });
    expect((await store.get("copy"))?.value).toEqual(value);
  });

  it("keep a long integer exactly, and refuse a number that would be rounded (G7)", async () => {
    const put = (value: string): Promise<Json> => ask("put", `{"ensemble":"demo","key":"n","value":${value}}`);
    await put('{"id":9007199254740993,"text":"9007199254740993","all":[-18446744073709551615,0.1,1e3]}');
    const all = [-18_446_744_073_709_551_615n, 0.1, 1000];
    expect((await store.get("n"))?.value).toEqual({ id: 9_007_199_254_740_993n, text: "9007199254740993", all });
    expect((await ask("get", { key: "n" })).entry.value.id).toEqual({ $bigint: "9007199254740993" });
    for (const literal of ["0.12345678901234567890123", "1e999", "1e-999", "9007199254740993.0"])
      expect(await put(literal)).toEqual(refusal("INVALID_ARGUMENT", "would be stored as"));
  });
});

describe("list", () => {
  const keys = Array.from({ length: 30 }, (_, at) => `list/${String(at).padStart(2, "0")}`);
  beforeAll(() => Promise.all(keys.map((key) => store.put(key, "é".repeat(100)))));

  async function pagesOf(from: Ask, limit?: number): Promise<string[][]> {
    const pages: string[][] = [];
    let cursor: string | null = null;
    do {
      const reply: Json = await from("list", { prefix: "list/", limit, cursor });
      pages.push(reply.entries.map(({ key }: Json) => key));
      ({ cursor } = reply);
    } while (cursor !== null);
    return pages;
  }

  it("has a null cursor at the end, also after a full page", async () => {
    expect(await pagesOf(ask, 15)).toEqual([keys.slice(0, 15), keys.slice(15)]);
    expect(await pagesOf(ask)).toEqual([keys]);
  });

  it("ends a page early at max_payload (G6)", async () => {
    const pages = await pagesOf(askDirectly(gateway, "demo", "any", 2048));
    expect([pages.length > 3, pages.flat()]).toEqual([true, keys]);
  });

  it("names an entry that fits into no reply, and can go on after it (G6)", async () => {
    const small = askDirectly(gateway, "demo", "any", 2048);
    await Promise.all([store.put("big/1", 1), store.put("big/2", "x".repeat(3000)), store.put("big/3", 3)]);
    expect(await small("get", { key: "big/2" })).toEqual(refusal("INVALID_ARGUMENT", "max_payload"));
    const first = await small("list", { prefix: "big/" });
    const { error } = await small("list", { prefix: "big/", cursor: first.cursor });
    expect(error).toMatchObject({ code: "INVALID_ARGUMENT", message: expect.stringContaining('"big/2"') });
    const last = await small("list", { prefix: "big/", cursor: error.cursor });
    expect([...first.entries, ...last.entries].map(({ value }) => value)).toEqual([1, 3]);
  });
});

describe("commit", () => {
  it("writes all or nothing, and names the failed checks", async () => {
    await store.put("c/gone", 1);
    const checks = [{ key: "c/a", version: null }];
    const writes = [
      { key: "c/a", value: 70, ttlMs: "1h" },
      { key: "c/b", value: "AQ==", type: "bytes" },
      { key: "c/gone", delete: true },
    ];
    const { versions } = await ask("commit", { checks, writes });
    const entries = await store.list({ prefix: "c/" }).toArray();
    expect(entries).toEqual([
      { key: "c/a", value: 70, version: versions["c/a"], expiresInMs: expect.any(Number) },
      { key: "c/b", value: Buffer.of(1), version: versions["c/b"] },
    ]);
    const { error } = await ask("commit", { checks, writes: [{ key: "c/b", value: 2 }] });
    expect(error).toMatchObject({ code: "PRECONDITION_FAILED", keys: ["c/a"] });
    expect(await store.get("c/b")).toEqual(entries[1]);
  });

  it("is refused before it is applied if its reply would not fit (G6)", async () => {
    const writes = Array.from({ length: 100 }, (_, at) => ({ key: `wide/${at}`, value: 0 }));
    expect(await askDirectly(gateway, "demo", "any", 1024)("commit", { writes })).toEqual(refusal("INVALID_ARGUMENT"));
    expect(await store.get("wide/0")).toBeUndefined();
  });
});

it("add counts once for each idempotency key", async () => {
  expect(await ask("add", { name: "visits" })).toEqual({ total: 1 });
  for (const once of ["x", "x"]) expect(await ask("add", { name: "visits", amount: 5, once })).toEqual({ total: 6 });
  expect(await store.counter("visits").get()).toBe(6);
});

it("a counter refuses another amount, expires, and can be deleted", async () => {
  const add = (amount: number, more = {}) => ask("add", { name: "rate", amount, ...more });
  expect(await add(1, { once: "x", ttlMs: 3_600_000 })).toEqual({ total: 1 });
  expect(await add(2, { once: "x" })).toEqual(refusal("INVALID_ARGUMENT"));
  await cluster().advance(7_200_000);
  expect([await add(3), await ask("delete-counter", { name: "rate" }), await add(0)]).toEqual([
    { total: 3 },
    {},
    { total: 0 },
  ]);
});

it("put, update and commit keep an expiry", async () => {
  const write = { key: "kept", value: 1, keepTtl: true };
  await store.put("kept", 0, { ttlMs: 3_600_000 });
  await ask("update", { ...write, ...(await ask("put", write)) });
  await ask("commit", { writes: [{ ...write, value: 2 }] });
  expect(await store.get("kept")).toMatchObject({ value: 2, expiresInMs: expect.any(Number) });
});

it("actor-get waits for the snapshot after its cursor", async () => {
  const states = { shut: { on: { OPEN: "open" } }, open: {} };
  const doors = durable(createMachine({ id: "door", initial: "shut", states }), { store });
  const get = async (more?: object) => (await ask("actor-get", { name: "door", id: "d", ...more })).actor;
  await doors.start("d");
  const { cursor } = await get();
  const next = get({ cursor, waitMs: 30_000 });
  expect(await get({ cursor, waitMs: 20 })).toMatchObject({ cursor, state: "shut" });
  await doors.send("d", { type: "OPEN" });
  expect([(await next).state, (await get({ cursor, waitMs: 30_000 })).state]).toEqual(["open", "open"]);
  const gone = get({ cursor: (await next).cursor, waitMs: 30_000 });
  await doors.delete("d");
  expect(await gone).toBeNull();
  expect(await ask("actor-get", { name: "door", id: "d", cursor: "?" })).toEqual(refusal("INVALID_ARGUMENT"));
});

it("actor-list pages through the actors with a term", async () => {
  const states = { open: { on: { CLOSE: "closed" } }, closed: { type: "final" as const } };
  const machine = createMachine({
    id: "task",
    context: ({ input }) => ({ owner: input as string }),
    initial: "open",
    states,
  });
  const tasks = durable(machine, { store, index: ({ context }) => [context.owner] });
  for (const id of ["a", "b", "c", "d/1"]) await tasks.start(id, { input: id === "b" ? "eve" : "bob" });
  await tasks.send("d/1", { type: "CLOSE" });
  const list = (more: object) => ask("actor-list", { name: "task", index: "bob", limit: 2, ...more });
  const { actors, cursor } = await list({});
  expect(actors).toMatchObject([{ id: "a", state: "open" }, { id: "c" }]);
  for (const filter of [{ state: "closed" }, { status: "done" }]) {
    expect(await list(filter)).toEqual({ actors: [], cursor });
    expect(await list({ ...filter, cursor })).toMatchObject({ actors: [{ id: "d/1" }], cursor: null });
  }
  for (const bad of [{ index: "" }, { cursor: "?" }, { index: "eve", cursor }])
    expect(await list(bad)).toEqual(refusal("INVALID_ARGUMENT"));
});

it("an event reaches a durable actor once", async () => {
  const add = assign(({ context, event }) => ({ sum: context["sum"] + event["by"] }));
  const machine = createMachine({ id: "tally", context: { sum: 0 }, on: { ADD: { actions: add } } });
  const tallies = durable(machine, { store });
  const actor = { name: "tally", id: "t/1" };
  expect(await ask("actor-get", actor)).toEqual({ actor: null });
  expect(await ask("actor-send", { ...actor, event: { type: "ADD" } })).toEqual(refusal("NO_SUCH_ACTOR"));
  await tallies.start("t/1");
  for (const once of ["a", "a", "b"])
    expect(await ask("actor-send", { ...actor, event: { type: "ADD", by: 2 }, once })).toEqual({});
  expect((await ask("actor-get", actor)).actor.jobs).toHaveLength(2);
  const stop = new AbortController();
  const worker = tallies.work({ signal: stop.signal });
  await tallies.waitFor("t/1", ({ context }) => context["sum"] === 4);
  stop.abort();
  await worker;
  expect((await ask("actor-get", actor)).actor).toMatchObject({ id: "t/1", context: { sum: 4 }, jobs: [] });
});

it("an actor is started once, with its input, and only under a lock that is held", async () => {
  const boxes = durable(createMachine({ id: "box", context: ({ input }) => ({ input }) }), { store });
  const { lock: guard } = await ask("acquire", { name: "scheduler", ttlMs: 600_000 });
  const start = (id: string, input: unknown) => ask("actor-start", { name: "box", id, input, type: "tagged", guard });
  const date = { $date: "1970-01-01T00:00:00.000Z" };
  expect([await start("a", date), await start("a", 2)]).toEqual([{ isNew: true }, { isNew: false }]);
  expect((await ask("actor-get", { name: "box", id: "a" })).actor).toMatchObject({ jobs: [{ name: "xstate.init" }] });
  await ask("release", { lock: guard });
  const late = [await start("b", 1), await ask("actor-send", { name: "box", id: "a", event: { type: "A" }, guard })];
  expect(late).toEqual([refusal("LOCK_LOST"), refusal("LOCK_LOST")]);
  expect((await boxes.start("a")).context).toEqual({ input: new Date(0) });
});

it.each<[string, object | string, string]>([
  ["gte", { key: "a" }, 'there is no call "gte"'],
  ["constructor", {}, "there is no call"],
  ["get", "", "the request is empty"],
  ["get", '{"ensemble":"demo",\n"key" "a"}', "not JSON (line 2, column 7): a colon is expected"],
  ["get", Buffer.of(0x22, 0xff, 0x22), "not valid UTF-8"],
  ["get", "[]", "the request must be an object, not an array"],
  ["get", '{"key":"a"}', 'needs the field "ensemble"'],
  ["get", { key: 5 }, '"key" must be a string, not 5'],
  ["get", { key: "a", ensemble: "a.b" }, "is not a name"],
  ["put", { key: "a" }, 'needs the field "value"'],
  ["put", { key: "a", value: 1, gaurd: "x" }, 'unknown field "gaurd"'],
  ["put", { key: "a", value: 1, guard: null }, '"guard" must be a string, not null'],
  ["put", { key: "a", value: 1, guard: "" }, "the lock is damaged"],
  ["put", { key: "a", value: "?", type: "bytes" }, "must be base64"],
  ["put", '{"ensemble":"demo","key":"a","value":1,"\\u006bey":"b"}', 'the field "key" twice'],
  ["delete", { key: "a", version: 1.1 }, '"version" must be a string'],
  ["get", { key: "a", keyspace: "shop" }, '"ensemble" takes the name of a keyspace'],
  ["list", { prefix: "", cursor: "x" }, "the cursor is damaged"],
  ["commit", {}, "the commit is empty"],
  ["commit", { checks: [{ key: "a" }] }, '"checks[0]" needs the field "version"'],
  ["commit", { writes: [{ key: "a", value: 1, delete: true }] }, '"writes[0]" needs either'],
  ["add", '{"ensemble":"demo","name":"n","amount":9007199254740993}', '"amount" must be an integer'],
  ["add", { name: "n", once: "" }, '"once" must not be empty'],
  ["acquire", { name: "l", ttlMs: 100 }, '"ttlMs" must be an integer from 3000 to 86400000, not 100'],
  ["actor-send", { name: "tally", id: "1", event: { type: "xstate.stop" } }, "XState's own"],
])("%s with %j names its fault (G7)", async (call, fields, text) => {
  expect(await ask(call, fields)).toEqual(refusal("INVALID_ARGUMENT", text));
});

it("never acts as the nodes (G2)", async () => {
  expect(await askDirectly(gateway, "demo", "nodes")("get", { key: "a" })).toEqual(refusal("FORBIDDEN"));
});

it("an unknown ensemble has the code of the client", async () => {
  expect(await ask("get", { ensemble: "other", key: "a" })).toEqual(refusal("NO_SUCH_ENSEMBLE"));
});

it("a user stays one writer of each kind of actor, for up to 64 kinds", async () => {
  const drawName = vi.spyOn(Records.prototype, "drawName");
  const get = (kind: number) => askDirectly(gateway, "demo", "many")("actor-get", { name: `kind${kind}`, id: "a" });
  await Promise.all(Array.from({ length: 64 }, (_, kind) => get(kind)));
  const writers: number[] = [];
  for (const kind of [0, 1, 64, 0]) await get(kind).then(() => writers.push(drawName.mock.calls.length));
  expect(writers).toEqual([64, 64, 65, 66]);
});

/**
 * Any value, key and option is refused with a code, or is read back in the stored form that docs/reference/API.md describes. The node, its disk and
 * NATS are real. `QUORATE_VALUES=20000 QUORATE_SEED=7` runs more cases.
 */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { inspect } from "node:util";
import fc from "fast-check";
import { afterAll, beforeAll, expect, it } from "vitest";
import { runCli } from "#cli/program";
import { connect, startNode } from "#api/quorate";
import { QuorateError } from "#common/errors";
import { largestValueBytes } from "#protocol/consensus/object";
import type { Entry, QuorateClient, QuorateNode } from "#services/types/public-types";
import { startTestNats, type TestNats } from "#test/support/nats-server";
import { anyKey, anyOption, anyValue, anyWriteOptions, refused } from "#test/support/any-value";
import { sized } from "#test/support/short-run";

const numRuns = Number(process.env["QUORATE_VALUES"] ?? sized(100, 300));
const seed = Number(process.env["QUORATE_SEED"] ?? 1);
const timeoutMs = 60_000;

let directory: string;
let nats: TestNats;
let node: QuorateNode;
let client: QuorateClient;

const start = (): Promise<QuorateNode> =>
  startNode({
    ...{ name: "n1", cluster: "shop", servers: nats.url, dataDir: join(directory, "n1"), members: ["n1"] },
    settings: { maxValueBytes: 2 ** 30 },
    modifiers: { replace: (_, argument) => argument },
  });

beforeAll(async () => {
  directory = mkdtempSync(join(tmpdir(), "quorate-round-trip-"));
  nats = await startTestNats();
  node = await start();
  await node.whenJoined();
  client = await connect({ cluster: "shop", servers: nats.url, timeoutMs });
});

afterAll(async () => {
  await client.close();
  await node.stop();
  await nats.stop();
  rmSync(directory, { recursive: true, force: true });
});

async function quorate(...args: string[]): Promise<string> {
  let printed = "";
  const print = (text: string): void => void (printed += text);
  const target = args[0] === "dump" ? [] : ["--nats", nats.url, "--cluster", "shop"];
  const ports = { connect, startNode: expect.unreachable, up: expect.unreachable } as never;
  const code = await runCli([...args, ...target], "0", { out: print, err: print, env: {} }, ports);
  return code === 0 ? printed : `exit ${code}: ${printed}`;
}

async function ensemble(name: string) {
  await client.admin.createEnsemble(name, { members: ["n1"] });
  return client.ensemble(name);
}

/** The code of a call's error, or `ok`. Any error other than a QuorateError is thrown. */
async function codeOf(call: () => unknown): Promise<string> {
  try {
    await call();
    return "ok";
  } catch (error) {
    if (error instanceof QuorateError) return error.code;
    throw error;
  }
}

/** Unlike `toEqual`, the text shows types, holes, -0, invalid dates and the order of members. */
const exactly = (value: unknown): string =>
  inspect(value, { depth: null, maxArrayLength: null, maxStringLength: null, breakLength: Infinity });
const contentOf = (entries: Iterable<Entry<unknown>>) =>
  new Map([...entries].map(({ key, value }) => [key, exactly(value)]));

it("what is put is refused, or read back through get, list, watch, the ring, backup, dump and restore", async () => {
  const store = await ensemble("any");
  const watch = store.watch({}, { changes: "every" })[Symbol.asyncIterator]();
  expect((await watch.next()).value).toMatchObject({ type: "synced" });
  const expected = new Map<string, string>();
  const property = fc.asyncProperty(anyKey, anyValue, anyWriteOptions, async (key, { value, form }, write) => {
    const isData = key.isValid && form !== refused && form !== undefined;
    const name = key.key as string;
    const ring = client.ring("bucket", { n: 1 });
    expect(await codeOf(() => ring.put(name, value))).toBe(isData ? "ok" : "INVALID_ARGUMENT");
    if (isData) expect(exactly(((await ring.get(name))[0] as { value: unknown }).value)).toBe(exactly(form));
    const code = await codeOf(() => store.put(name, value, write.options as never));
    expect(code).toBe(isData && write.isValid ? "ok" : "INVALID_ARGUMENT");
    if (code !== "ok") return;
    expected.set(name, exactly(form));
    const { entry } = (await watch.next()).value as { entry: Entry<unknown> };
    for (const found of [[entry], [await store.get(name)], await store.list({ key: name }).toArray()])
      expect(contentOf(found as Entry<unknown>[])).toEqual(new Map([[name, exactly(form)]]));
  });
  await fc.assert(property, { seed, numRuns, endOnFailure: true });
  await watch.return?.();
  expect(expected.size).toBeGreaterThan(numRuns / 10);
  // Earlier releases mark an unfinished restore with this key.
  await store.put("quorate restore is not finished", "mine");
  await store.put("\0dumped", "mine");
  for (const key of ["quorate restore is not finished", "\0dumped"]) expected.set(key, exactly("mine"));

  const [backup, dump] = [join(directory, "any.backup"), join(directory, "any.dump")];
  expect(await quorate("backup", "any", "--out", backup)).not.toMatch(/^exit/);
  await node.stop();
  expect(await quorate("dump", join(directory, "n1"), "--out", dump)).not.toMatch(/^exit/);
  node = await start();
  await node.ready("any");
  expect(await quorate("restore", backup, "--as", "any=backed")).not.toMatch(/^exit/);
  expect(await quorate("restore", dump, "--as", "any=dumped")).not.toMatch(/^exit/);
  for (const name of ["any", "backed", "dumped"])
    expect(contentOf(await client.ensemble(name).list().toArray())).toEqual(expected);
});

it("modify, modifiers and elections carry the same stored forms", async () => {
  const store = await ensemble("others");
  const property = fc.asyncProperty(anyValue, async ({ value, form }) => {
    fc.pre(form !== undefined);
    const code = form === refused ? "INVALID_ARGUMENT" : "ok";
    expect(await codeOf(() => store.modify("a", () => value))).toBe(code);
    expect(await codeOf(() => store.modifyWith("b", "replace", { argument: value }))).toBe(code);
    if (form === refused) return;
    for (const key of ["a", "b"]) expect(exactly((await store.get(key))?.value)).toBe(exactly(form));
    const election = store.election("e");
    const term = await election.campaign({ value }).catch((error: Error) => error);
    if (term instanceof Error) return void expect(term.message).toMatch(/too large/);
    expect(exactly((await election.leader())?.value)).toBe(exactly(form));
    await term.release();
  });
  await fc.assert(property, { seed, numRuns: numRuns / 5, endOnFailure: true });
});

it("any argument of any call gives a result or a QuorateError, and no later read fails", async () => {
  const store = await ensemble("options");
  const ring = client.ring("bucket", { n: 1 });
  const withField = (...names: string[]) =>
    fc.oneof(anyOption, ...names.map((name) => anyOption.map((value) => ({ [name]: value }))));
  const call = ["timeoutMs", "signal"];
  const calls: readonly [(argument: never) => unknown, fc.Arbitrary<unknown>][] = [
    [(options) => store.put("k", 1, options), withField(...call, "ttlMs", "session", "guard")],
    [(options) => store.modify("k", () => 1, options), withField(...call, "ttlMs", "guard")],
    [(options) => store.get("k", options), withField(...call, "readRepair")],
    [(options) => store.delete("gone", options), withField(...call, "guard")],
    [(options) => store.list({}, options).toArray(), withField(...call, "limit", "reverse", "cursor", "values")],
    [(options) => store.watch({}, options).close(), withField(...call, "from", "values", "changes")],
    [(options) => store.snapshot(options), withField("signal")],
    [(selector) => store.list(selector).toArray(), withField("key", "prefix", "start", "end")],
    [(selector) => store.clear(selector), withField("key", "prefix", "end")],
    [(keys) => store.getMany(keys), anyOption],
    [(version) => store.update("k", version, 1), anyOption],
    [(ttlMs) => store.touch("k", ttlMs), anyOption],
    [(parts) => store.modifyWith("k", "replace", parts), withField("argument", "initial")],
    [(by) => store.counter("c").add(by), anyOption],
    [(options) => store.counter("c").add(0, options), withField(...call, "once")],
    [(name) => store.counter(name).get(), anyOption],
    [(permits) => store.semaphore("s", permits).available(), anyOption],
    [
      async (options) => (await store.acquire("l", options))?.release(),
      withField("signal", "mode", "session", "ifAvailable"),
    ],
    [async (options) => (await store.session(options)).end(), withField("signal", "ttlMs")],
    [(options) => ring.put("k", 1, options), withField(...call, "n", "w", "pw")],
    [(options) => ring.get("k", options), withField(...call, "r", "pr", "resolve")],
    [(options) => client.ring("bucket", options), withField("n", "r")],
    [(name) => client.ensemble(name), anyOption],
  ];
  const uncoded = new Set<string>();
  for (const [run, argument] of calls) {
    for (const one of fc.sample(argument, { seed, numRuns: Math.ceil(numRuns / 6) }))
      await codeOf(() => run(one as never)).catch((error: unknown) => uncoded.add(`${String(run)}: ${String(error)}`));
    expect(await codeOf(() => store.snapshot())).toBe("ok");
  }
  expect([...uncoded]).toEqual([]);
});

it("the command line keeps long numbers, and refuses one that would change", async () => {
  const store = await ensemble("typed");
  const typed = '{"id":1234567890123456789}';
  expect(await quorate("kv", "put", "typed", "k", typed)).toContain(typed);
  expect((await store.get("k"))?.value).toEqual({ id: 1_234_567_890_123_456_789n });
  await quorate("ring", "put", "typed", "k", typed);
  expect(await quorate("ring", "get", "typed", "k")).toContain(typed);
  expect(await quorate("kv", "put", "typed", "k", "1234e5678")).toMatch(/^exit 2: .* would be stored as Infinity/);
});

it("a raised maxValueBytes holds for clients, lists, watches, the ring, backup and restore", async () => {
  const store = await ensemble("large");
  // This key takes the most room in a page of a list.
  const key = "\u0001".repeat(1024);
  const value = Buffer.alloc(largestValueBytes - 5, 7);
  const isWhole = (found: unknown): boolean => value.equals((found as { value: Buffer }).value);
  const mirror = await store.mirror();
  const changed = new Promise((resolve) => mirror.onChange(resolve));
  await store.put(key, value, { ttlMs: 3_600_000 });
  await store.put(`${key.slice(1)}z`, 1);
  const ring = client.ring("large", { n: 1 });
  await ring.put(key, value);
  const file = join(directory, "large.backup");
  await quorate("backup", "large", "--out", file);
  await quorate("restore", file, "--as", "large=large2");
  const [listed] = await client.ensemble("large2").list().toArray();
  expect([await changed, await store.get(key), (await ring.get(key))[0], listed].map(isWhole)).not.toContain(false);
  await expect(store.put(key, Buffer.alloc(largestValueBytes))).rejects.toThrow(`at most ${largestValueBytes}`);
  await mirror[Symbol.asyncDispose]();
});

// @module-tag slow
/** A restore writes everything or says what it has left out, and undoes no client's write (docs/operations/BACKUPS.md). */
import files from "node:fs/promises";
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { internalsOf } from "#services/cluster/client-internals";
import { QuorateError } from "#common/errors";
import type { DataLine } from "#services/backup/file-format";
import { restore, type RestorePlan } from "#services/backup/restore";
import { restoreDataLine } from "#services/backup/restore-data";
import { closingKey, noHash, unfinishedKey, waitingKey } from "#services/backup/restore-mark";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import { patience } from "#test/support/test-cluster";
import { clientOf, contentsOf, useOneNode } from "./clients.ts";
import { backupText, entry, recordingJob, streamed } from "./jobs.ts";
import { replace, Steps } from "./steps.ts";

const cluster = useOneNode("a", "b", "counts");
/** This epoch lies far ahead of the clock, so that only the first restore into an ensemble waits for an election. */
const head = (ensemble: string) => ({ ensemble, members: ["n1"], epoch: 1.8e9 });
const ringLine = (key: string, ms = 5) => ({
  ring: ["b", key],
  value: entry(key, ms).value,
  stamp: { ms, count: 0, writer: "c" },
  n: 3,
});
const nothing = { ensembles: [], entries: 0, notRestored: [] };
let client: QuorateClient;
let a: EnsembleClient;
let b: EnsembleClient;

beforeEach(async () => {
  client = await clientOf(cluster());
  [a, b] = [client.ensemble("a"), client.ensemble("b")];
  await Promise.all([a, b].map((store) => store.clear({ prefix: "" })));
});

function run(lines: readonly object[], plan: RestorePlan = {}, header: object = {}, lacks?: string[]) {
  const [job, { text, sha256 }] = [recordingJob(), backupText(lines, header, lacks)];
  return { job, sha256, report: restore((work) => work(client), streamed(text), plan, job) };
}

it("gives each ensemble its own entries, under its new name, and repeats the backup's warnings", async () => {
  const lines = [head("a"), entry("k", 1), entry("t", 2, { ttlMs: 3_600_000 }), head("old"), entry("k", 3)];
  const { report, job } = run(lines, { as: { old: "b" } }, { omits: ["sessions", "later"] }, ["a gap"]);
  expect(await report).toEqual({
    ensembles: ["a", "b"],
    entries: 3,
    lacks: ["a gap"],
    notRestored: ["entries of sessions", "later"],
  });
  expect(await Promise.all([a, b].map(contentsOf))).toEqual([{ k: 1, t: 2 }, { k: 3 }]);
  expect((await a.getMany(["k", "t"])).map((found) => found?.expiresInMs !== undefined)).toEqual([false, true]);
  expect([job.warnings, job.stages.at(-1)?.slice(0, 2)]).toEqual([
    ["warning from the time of the backup: a gap"],
    ["restoring", 3],
  ]);
});

it("creates a missing ensemble, and warns that an existing one keeps its members", async () => {
  const { report, job } = run([head("a"), { ...head("new"), members: ["gone"] }, { counter: "c", count: 4 }], {
    members: ["n1"],
  });
  expect(await report).toEqual({ ...nothing, ensembles: ["a", "new"], entries: 1 });
  expect(await client.ensemble("new").counter("c").get()).toBe(4);
  expect(job.warnings).toEqual(["warning: a exists, and keeps its members despite <members>"]);
});

it.each<[RestorePlan, string]>([
  [{ ringOnly: true, ring: false }, "<ringOnly> contradicts <noRing>"],
  [{ ringOnly: true, tokensAbove: 1n }, "<ringOnly> contradicts <tokensAbove>"],
  [{ ringOnly: true }, "f has no ring"],
  [{ as: { c: "d" } }, "f has no ensemble c"],
  [{ as: { a: "b" } }, "two ensembles would get the name b: nothing was written"],
  [{ access: true }, "f has no access rules: leave out <access>"],
])("refuses %o, and closes the file", async (plan, message) => {
  const steps = new Steps();
  let opened = 0;
  replace(files, "open", (open) => async (path: string, flags: string) => {
    const handle = await open(path, flags);
    opened += 1;
    return Object.assign(handle, { close: steps.of("close", handle.close.bind(handle)) });
  });
  const { report } = run([head("a"), entry("k", 1), head("b")], plan, { omits: ["ring"] });
  await expect(report).rejects.toMatchObject({ code: "INVALID_ARGUMENT", message });
  expect([steps.done.length, await contentsOf(a)]).toEqual([opened, {}]);
});

it("writes nothing, and creates nothing, if one ensemble is in use", async () => {
  await b.put("k", "theirs");
  await expect(run([head("never"), head("b"), entry("k", 1)]).report).rejects.toMatchObject({
    code: "ENSEMBLE_EXISTS",
    message: expect.stringMatching(/stop its clients$/),
  });
  expect(await client.ensembles()).not.toContain("never");
  vi.spyOn(client.admin, "createEnsemble").mockRejectedValue(new QuorateError("INVALID_ARGUMENT", "no such node"));
  await expect(run([head("never")]).report).rejects.toMatchObject({
    code: "INVALID_ARGUMENT",
    message: "no such node",
  });
});

describe("the ring", () => {
  const read = (key: string) => client.ring("b").read(key);

  it("gets the saved writes, and keeps newer ones", async () => {
    expect(await run([ringLine("r1"), ringLine("r2")]).report).toEqual({
      ...nothing,
      ringEntries: 2,
      ringEntriesOutdated: 0,
    });
    expect(await run([ringLine("r1", 4)], { continue: true }).report).toEqual({
      ...nothing,
      ringEntries: 0,
      ringEntriesOutdated: 1,
    });
    expect(await run([ringLine("r1", 4), ringLine("r2", 6)], { ringOnly: true }).report).toMatchObject({
      ringEntries: 1,
      ringEntriesOutdated: 1,
    });
    expect([await read("r1"), await read("r2")]).toEqual([5, 6]);
  });

  it.each<RestorePlan>([{}, { as: { a: "a" } }, { ring: true }])("is refused with %j if it has data", async (plan) => {
    await client.ring("other").put("k", 1);
    await expect(run([head("a"), entry("k", 1), ringLine("deleted")], plan).report).rejects.toMatchObject({
      code: "ENSEMBLE_EXISTS",
      message: expect.stringMatching(/^the ring has data.*<noRing>.*<ringOnly>$/),
    });
    expect({ ring: await read("deleted"), a: await contentsOf(a), b: await contentsOf(b) }).toEqual({ a: {}, b: {} });
    // A file without entries of the ring cannot bring any back.
    expect(await run([head("a"), entry("k", 1)], plan).report).toMatchObject({ entries: 1 });
  });

  it.each([false, true])("is left alone by a copy under other names, if it has data; continue: %s", async (again) => {
    await client.ring("other").put("k", 1);
    const { report } = run([head("a"), entry("k", 1), ringLine("deleted")], { as: { a: "b" }, continue: again });
    expect((await report).notRestored).toEqual(["the ring, because it has data: see <ringOnly>"]);
    expect({ ring: await read("deleted"), b: await contentsOf(b) }).toEqual({ b: { k: 1 } });
  });

  it("is completed by a copy that had begun to write it", async () => {
    await client.ring("other").put("k", 1);
    const lines = [head("a"), entry("k", 1), ringLine("begun")];
    const { sha256 } = backupText(lines, {});
    await internalsOf(b).pastMark().put(closingKey(sha256), sha256);
    await run(lines, { as: { a: "b" }, continue: true }).report;
    expect(await read("begun")).toBe(5);
  });

  it("can be left out, or restored alone", async () => {
    const lines = [head("a"), entry("k", 1), ringLine("r3")];
    await expect(run(lines, { ringOnly: true, as: { a: "b" } }).report).rejects.toThrow(
      "<as> renames an ensemble, but",
    );
    expect(await run(lines, { ring: false }).report).toEqual({
      ensembles: ["a"],
      entries: 1,
      notRestored: ["the ring, because of <noRing>"],
    });
    expect(await read("r3")).toBeUndefined();
    await a.put("k", "theirs");
    expect(await run(lines, { ringOnly: true }).report).toEqual({
      ...{ ensembles: [], entries: 0, ringEntries: 1, ringEntriesOutdated: 0 },
      notRestored: ["the ensemble a, because of <ringOnly>"],
    });
    expect([await read("r3"), await contentsOf(a)]).toEqual([5, { k: "theirs" }]);
    expect((await run([], { ring: false }, { omits: ["ring"] }).report).notRestored).toEqual(["the ring"]);
  });
});

it.each([
  ["NO_SPACE", "NO_SPACE"],
  ["INVALID_ARGUMENT", "CONFIG"],
] as const)("stays marked after %s, and can be continued", async (cause, code) => {
  const lines = [head("a"), entry("k", 1)];
  vi.spyOn(a, "create").mockRejectedValueOnce(new QuorateError(cause, "refused"));
  const { report, sha256 } = run(lines);
  await expect(report).rejects.toMatchObject({
    code,
    message:
      'writing "k" to a failed: refused. The restore of a is not finished: remove the cause, and repeat the <invocation> with <continue>',
  });
  expect(await contentsOf(a)).toEqual({ [closingKey(sha256)]: sha256 });
  await expect(run(lines).report).rejects.toThrow("go on with <continue>");
  const again = run(lines, { continue: true, members: ["n1"] });
  expect([(await again.report).entries, again.job.warnings, await contentsOf(a)]).toEqual([1, [], { k: 1 }]);
});

it("names what was written before the mark, keeps it, and restores the rest", async () => {
  await client.admin.ensureEnsemble("busy", { members: ["n1"] });
  const busy = client.ensemble("busy");
  const lines = [head("busy"), entry("k", 1), { counter: "c", count: 4 }, entry("rest", 2)];
  const { sha256 } = backupText(lines, {});
  await Promise.all([busy.put("k", "theirs"), busy.counter("c").add(1)]);
  await busy.put(closingKey(sha256), sha256);
  const error = (await run(lines, { continue: true }).report.catch((cause: unknown) => cause)) as QuorateError;
  expect(error.code).toBe("PRECONDITION_FAILED");
  for (const part of ['the key "k" of busy', 'the counter "c" of busy', "Everything else is restored"])
    expect(error.message).toContain(part);
  expect([await contentsOf(busy), await busy.counter("c").get()]).toEqual([{ k: "theirs", rest: 2 }, 1]);
});

it("writes nothing more once an operator has opened the ensemble", async () => {
  const { report, sha256 } = run([head("a"), entry("k", 1)]);
  const { create } = a;
  a.create = async (...args) => (await a.delete(closingKey(sha256)), create(...args));
  await expect(report).rejects.toThrow("a is open to clients");
  expect(await contentsOf(a)).toEqual({});
});

describe("the writes in flight", () => {
  /** A line with a key of two bytes, and so many bytes in all. The encoding of such a value has a head of five bytes. */
  const sized = (bytes: number) => entry("é", Buffer.alloc(bytes - 7));

  it.each([
    ["500 lines", () => Array<object>(501).fill(entry("k", 1)), [500, 1]],
    ["2 MiB", () => [sized(2 ** 20), sized(2 ** 20), entry("k", 1), entry("k", 1)], [2, 2]],
  ])("are at most %s", async (_, lines, expected) => {
    const batches: number[] = [];
    let running = 0;
    const create = new Steps().of("create", async () => void (running -= 1));
    a.create = (() => {
      batches.push((running === 0 ? 0 : (batches.pop() ?? 0)) + 1);
      running += 1;
      return create();
    }) as never;
    await run([head("a"), ...lines()]).report;
    expect(batches).toEqual(expected);
  });
});

describe("one line", () => {
  const write = (line: DataLine) =>
    restoreDataLine(
      { name: "counts", stores: [client.ensemble("counts")], receivers: [], isFilling: () => true },
      line,
      recordingJob(),
    );
  beforeEach(async () => {
    await client.ensemble("counts").put(waitingKey, noHash);
    return () => client.ensemble("counts").delete(waitingKey);
  });

  it("can be written twice, and is written again if a client deletes its key", async () => {
    const store = client.ensemble("counts");
    onTestFinished(async () => void (await store.delete("k")));
    vi.spyOn(store, "create").mockRejectedValueOnce(new QuorateError("PRECONDITION_FAILED", "it exists"));
    expect([await write(entry("k", [1])), await write(entry("k", [1])), await write(entry("k", [2]))]).toEqual([
      true,
      true,
      false,
    ]);
    expect((await store.get("k"))?.value).toEqual([1]);
  });

  it("creates a counter once, however late it is repeated, and never adds to one", async () => {
    const line = { counter: "c", count: 4 };
    expect(await write(line)).toBe(true);
    await cluster().advance(48 * 3_600_000);
    expect({ again: await write(line), other: await write({ ...line, count: 3 }) }).toEqual({
      again: true,
      other: false,
    });
    await client.ensemble("counts").delete(waitingKey);
    expect(await client.ensemble("counts").counter("c").get()).toBe(4);
  });

  it("fails with an error that names its key once", async () => {
    const error = new QuorateError("NO_SPACE", 'create "k" is refused');
    vi.spyOn(client.ensemble("counts"), "create").mockRejectedValueOnce(error);
    await expect(write(entry("k", 1))).rejects.toBe(error);
  });
});

it("health warns of an ensemble for as long as it has the mark of a restore, and stays healthy", async () => {
  const [older, newer] = ["0".repeat(64), "f".repeat(64)];
  await Promise.all([a.put(unfinishedKey(older), older), b.put(unfinishedKey("1 of a user"), 1)]);
  await a.delete(unfinishedKey(older));
  await a.put(closingKey(newer), newer);
  const found = async () => {
    const { healthy, warnings } = await client.health();
    return {
      healthy,
      of: warnings.filter(({ kind }) => kind === "restore-unfinished").map(({ ensemble }) => ensemble),
    };
  };
  await expect.poll(found, patience).toEqual({ healthy: true, of: ["a"] });
  await a.delete(closingKey(newer));
  await expect.poll(found, patience).toEqual({ healthy: true, of: [] });
});

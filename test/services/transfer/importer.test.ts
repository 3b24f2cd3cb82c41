/** An import replaces a stored value only if the user allows it, and says how far it has come (docs/guides/IMPORT.md). */
import { beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { SortedSpool } from "#services/backup/sorted-spool";
import { importEntries, type ImportOptions } from "#services/transfer/import";
import { type ExistingKeys, planImport, writeImport } from "#services/transfer/importer";
import type { SourceEntry, SourceOptions } from "#services/transfer/source";
import { StagedEntries } from "#services/transfer/staged-entries";
import { type ErrorCode, QuorateError } from "#common/errors";
import type { EnsembleClient } from "#services/types/public-types";
import { patience, storeOf, useTestCluster } from "#test/support/test-cluster";
import { jumpingClock, recordingJob } from "../backup/jobs.ts";
import { listening, streamOf } from "./sources.ts";

const cluster = useTestCluster("to");
const hourMs = 3_600_000;
const none = { created: 0, replaced: 0, skipped: 0, unchanged: 0 };
let store: EnsembleClient;

beforeEach(async () => {
  store ??= await storeOf(cluster(), "to");
  await store.clear({ prefix: "" });
});

/** The clock is at 0 until a failure is tried again. */
function importOf(entries: readonly Partial<SourceEntry>[], existing: ExistingKeys = "refuse") {
  const { options, said } = listening();
  const staged = new StagedEntries(options, false);
  onTestFinished(() => staged.close());
  for (const entry of entries) staged.add({ place: "line 1", key: "k", value: "new", ...entry });
  const to = { store, existing, clock: jumpingClock(), timeoutMs: patience.timeout, warn: options.warn };
  const steps: number[] = [];
  const progress = { begin: () => undefined, add: (count: number) => void steps.push(count) };
  return {
    said,
    steps,
    clock: to.clock,
    plan: () => planImport(staged, to, progress),
    write: (absent?: readonly Uint8Array[]) => writeImport(staged, to, progress, absent),
  };
}

const keyed = (...keys: string[]) => keys.map((key) => ({ key }));
const failure = (code: ErrorCode) => new QuorateError(code, "it fails");
const stored = async () => {
  const { value, expiresInMs } = (await store.get("k")) ?? {};
  return { value, hours: expiresInMs && Math.round(expiresInMs / hourMs) };
};

describe("a key that another client writes after the plan", () => {
  async function raced(existing: ExistingKeys) {
    const { plan, write } = importOf([{}], existing);
    expect((await plan()).counts).toEqual({ ...none, created: 1 });
    await store.put("k", "theirs");
    return write();
  }

  it("stops an import without --replace, and keeps its value", async () => {
    await expect(raced("refuse")).rejects.toMatchObject({
      code: "PRECONDITION_FAILED",
      message: expect.stringContaining('stopped at the key "k": another client has written it meanwhile'),
    });
    expect(await stored()).toEqual({ value: "theirs" });
  });

  it.each([
    ["skip", "skipped", "theirs"],
    ["replace", "replaced", "new"],
  ] as const)("is, with %s, %s", async (existing, outcome, value) => {
    expect([await raced(existing), await stored()]).toEqual([{ ...none, [outcome]: 1 }, { value }]);
  });

  it("is created if that client deletes it again", async () => {
    vi.spyOn(store, "create").mockRejectedValueOnce(failure("PRECONDITION_FAILED"));
    expect([await importOf([{}]).write(), await stored()]).toEqual([{ ...none, created: 1 }, { value: "new" }]);
  });
});

it.each<[number | undefined, number | undefined, ExistingKeys, string, number | undefined]>([
  [undefined, 2, "replace", "replaced", 2],
  [5, undefined, "replace", "replaced", undefined],
  [undefined, 2, "skip", "skipped", undefined],
  [5, undefined, "skip", "skipped", 5],
  [5, 2, "replace", "replaced", 2],
  [5, 2, "refuse", "unchanged", 5],
  [undefined, undefined, "replace", "unchanged", undefined],
])(
  "an equal value with %s hours to live, imported with %s hours and %s, is %s",
  async (old, wanted, existing, outcome, hours) => {
    await store.put("k", "new", old === undefined ? {} : { ttlMs: old * hourMs });
    const { plan, write } = importOf([{ ttlMs: wanted && wanted * hourMs }], existing);
    const counts = { ...none, [outcome]: 1 };
    expect([(await plan()).counts, await write(), await stored()]).toEqual([counts, counts, { value: "new", hours }]);
  },
);

it("the plan counts each outcome, names five conflicts, and writes nothing", async () => {
  const conflicts = ["c1", "c2", "c3", "c4", "c5", "c6"];
  await Promise.all([store.put("b", "new"), ...conflicts.map((key) => store.put(key, "old"))]);
  const before = await store.list().toArray();
  const { plan, steps } = importOf(keyed("a", "b", ...conflicts));
  expect(await plan()).toEqual({
    counts: { created: 1, replaced: 6, skipped: 0, unchanged: 1 },
    conflicts: conflicts.slice(0, 5),
    absent: [Uint8Array.of(1, 0, 0, 0, 0, 0, 0, 0)],
  });
  expect([steps, await store.list().toArray()]).toEqual([[8], before]);
});

it("the plan reads no key of an empty ensemble, and each key if it may not list them", async () => {
  const get = vi.spyOn(store, "get");
  await importOf([{}]).plan();
  expect(get).not.toHaveBeenCalled();
  await store.put("k", "old");
  const failList = (code: ErrorCode) =>
    vi.spyOn(store, "list").mockReturnValue({ toArray: () => Promise.reject(failure(code)) } as never);
  failList("FORBIDDEN");
  expect((await importOf([{}]).plan()).conflicts).toEqual(["k"]);
  failList("CORRUPT");
  await expect(importOf([{}]).plan()).rejects.toMatchObject({ code: "CORRUPT" });
});

it("a TTL that runs in the source goes on running, and an entry that has expired is skipped", async () => {
  const { plan, write, said, steps, clock } = importOf([
    { key: "ended", ttlMs: 2 * hourMs, endMs: 2 * hourMs },
    { ttlMs: 9 * hourMs, endMs: 3 * hourMs },
  ]);
  const counts = { ...none, created: 1, skipped: 1 };
  clock.nowMs = 2 * hourMs;
  expect([(await plan()).counts, await write()]).toEqual([counts, counts]);
  expect([await stored(), await store.get("ended"), steps]).toEqual([{ value: "new", hours: 1 }, undefined, [2, 2]]);
  expect(said).toContain("some entries have expired during the import, and count as skipped");
});

describe("a write that fails", () => {
  it.each<[ErrorCode, ErrorCode, string, ErrorCode]>([
    ["FORBIDDEN", "NO_SPACE", "c", "FORBIDDEN"],
    ["INVALID_ARGUMENT", "NO_SPACE", "c", "CONFIG"],
    ["FORBIDDEN", "UNKNOWN_OUTCOME", "d", "UNKNOWN_OUTCOME"],
  ])("with %s beside %s stops the import at %s with %s", async (first, second, key, code) => {
    await store.put("a", "old");
    const create = store.create.bind(store);
    const codes: Record<string, ErrorCode> = { c: first, d: second };
    const { write, clock } = importOf(keyed("a", "b", "c", "d"), "replace");
    vi.spyOn(store, "create").mockImplementation(async (name, ...rest) => {
      if (codes[name] === undefined) return create(name, ...rest);
      clock.nowMs += patience.timeout;
      throw failure(codes[name]);
    });
    const count = code === "UNKNOWN_OUTCOME" ? "between 2 and 3 entries, as 1 got no answer" : "2 entries";
    await expect(write()).rejects.toMatchObject({
      code,
      message: `the import stopped at the key "${key}": it fails. It has written ${count}: remove the cause, and repeat the command`,
    });
  });

  it("is not counted as a replacement", async () => {
    await store.put("k", "old");
    vi.spyOn(store, "put").mockRejectedValue(failure("NO_SPACE"));
    await expect(importOf([{}], "replace").write()).rejects.toThrow("It has written 0 entries");
  });
});

describe("a write whose answer is lost", () => {
  function loseAnswer(call: "create" | "put") {
    const real = store[call].bind(store);
    return vi.spyOn(store, call).mockImplementationOnce(async (...args) => {
      await Promise.allSettled([real(...args)]);
      throw failure("UNKNOWN_OUTCOME");
    });
  }

  it.each([
    ["create", undefined, undefined, "created"],
    ["create", undefined, hourMs, "created"],
    ["create", "new", undefined, "unchanged"],
    ["create", "old", undefined, "replaced"],
    ["put", "old", undefined, "replaced"],
  ] as const)("counts, as a %s over %s with the TTL %s, as %s", async (call, old, ttlMs, outcome) => {
    if (old !== undefined) await store.put("k", old);
    const { plan, write } = importOf([{ ttlMs }], "replace");
    const { absent } = await plan();
    loseAnswer(call);
    expect(await write(absent)).toEqual({ ...none, [outcome]: 1 });
  });

  it("stays in doubt if the retry fails for another reason", async () => {
    loseAnswer("create").mockRejectedValue(failure("NO_SPACE"));
    await expect(importOf([{}]).write()).rejects.toMatchObject({
      code: "UNKNOWN_OUTCOME",
      message: expect.stringContaining("It has written between 0 and 1 entries"),
    });
  });
});

describe("the probes of the plan", () => {
  type Refusal = (key: string, value: unknown) => ErrorCode | false;

  /** Answers each probe as the nodes do, unless `refusal` gives a code. @returns the probes as `[key, value, ttlMs]`. */
  function probing(refusal: Refusal = () => false): unknown[][] {
    const probes: unknown[][] = [];
    vi.spyOn(store, "update").mockImplementation(async (key, _, value, options) => {
      probes.push([key, value, options?.ttlMs].filter((part) => part !== undefined && part !== null));
      throw failure(refusal(key, value) || "PRECONDITION_FAILED");
    });
    return probes;
  }

  it("try each prefix with a right once, then the largest value and the first expiry", async () => {
    const probes = probing((key) => key === "b" && "FORBIDDEN");
    const large = [
      { key: "a2", value: "large" },
      { key: "b/1", value: "LARGE" },
    ];
    await importOf([{ key: "a1" }, ...large, { key: "b/2", ttlMs: 5 }, { key: "b/3", ttlMs: 6 }]).plan();
    expect(probes).toEqual([["a"], ["b"], ["b/"], ["a2", "large"], ["b/2", "new", 5]]);
  });

  it("are not needed for an empty source", async () => {
    const probes = probing();
    expect([await importOf([]).plan(), probes]).toEqual([{ counts: none, conflicts: [], absent: [] }, []]);
  });

  it.each<[string, Refusal, ErrorCode]>([
    ["no right to any prefix", (_, value) => value === null && "FORBIDDEN", "FORBIDDEN"],
    ["another refusal of a prefix", (key) => key === "k" && "NO_SPACE", "NO_SPACE"],
    ["a refused value", (_, value) => value !== null && "INVALID_ARGUMENT", "CONFIG"],
    ["an unknown outcome", () => "UNKNOWN_OUTCOME", "UNAVAILABLE"],
  ])("fail the plan after %s", async (_, refusal, code) => {
    const { plan, clock } = importOf(keyed("key"));
    probing((key, value) => ((clock.nowMs += patience.timeout), refusal(key, value)));
    await expect(plan()).rejects.toMatchObject({
      code,
      message: 'the key "key" cannot be imported: it fails. Nothing was written',
    });
  });
});

describe("a whole import", () => {
  function run(
    entries: Partial<SourceEntry>[],
    more: Partial<ImportOptions> = {},
    say = (_: SourceOptions): void => undefined,
  ) {
    const job = recordingJob();
    const confirmReplacing = vi.fn(async (_: number) => undefined);
    const all = entries.map((entry) => ({ place: "line 1", key: "k", value: "new", ...entry }));
    const source = {
      name: "f",
      isLog: false,
      entries: async (options: SourceOptions) => (say(options), streamOf(all)),
    };
    const counts = importEntries(store, source, {
      ...job,
      existing: "refuse",
      isDryRun: false,
      confirmReplacing,
      ...more,
    });
    return { counts, job, confirmReplacing };
  }

  it("adds the prefix and the expiry, reports its stages, and closes its spool after the last write", async () => {
    const close = vi.spyOn(SortedSpool.prototype, "close");
    const { counts, job, confirmReplacing } = run([{ key: "a" }, { key: "b", ttlMs: hourMs }], {
      addPrefix: "p/",
      ttlMs: 2 * hourMs,
    });
    expect(await counts).toEqual({ ...none, created: 2 });
    const found = (await store.list().toArray()).map(({ key, expiresInMs = 0 }) => [
      key,
      Math.round(expiresInMs / hourMs),
    ]);
    expect(Object.fromEntries(found)).toEqual({ "p/a": 2, "p/b": 1 });
    expect(job.stages).toEqual(
      ["reading f", "comparing with to", "importing into to"].map((name) => [name, 2, 0, undefined]),
    );
    expect([close.mock.calls.length, confirmReplacing.mock.calls]).toEqual([1, []]);
  });

  it("does not hide an empty key behind the prefix", async () => {
    await expect(run([{ key: "" }], { addPrefix: "p/" }).counts).rejects.toThrow("the key is empty");
  });

  it("gives each warning once, and at most 20", async () => {
    const texts = Array.from({ length: 21 }, (_, index) => `w${index}`);
    const { counts, job } = run([], {}, ({ warn }) => {
      for (const text of ["w0", ...texts]) warn(text);
    });
    await counts;
    expect(job.warnings).toEqual(texts.slice(0, 20).map((text) => `warning: ${text}`));
  });

  it("replaces a value only with the option, outside a dry run, and after the confirmation", async () => {
    await store.put("k", "old");
    const [entries, existing] = [keyed("a", "k"), "replace"] as const;
    await expect(run(entries).counts).rejects.toThrow(
      /for 1 of the keys, such as "k"; 1 are new\. Nothing was written/,
    );
    await expect(
      run(entries, { existing, confirmReplacing: () => Promise.reject(new Error("no")) }).counts,
    ).rejects.toThrow("no");
    const counts = { ...none, created: 1, replaced: 1 };
    expect(await run(entries, { existing, isDryRun: true }).counts).toEqual(counts);
    expect(await store.list().toArray()).toMatchObject([{ key: "k", value: "old" }]);
    const real = run(entries, { existing });
    expect([await real.counts, real.confirmReplacing.mock.calls, await stored()]).toEqual([
      counts,
      [[1]],
      { value: "new" },
    ]);
  });
});

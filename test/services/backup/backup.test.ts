/** A backup has everything, or says what it lacks (docs/operations/BACKUPS.md). */
import { SortedSpool } from "#services/backup/sorted-spool";
import { beforeEach, describe, expect, it, vi } from "vitest";
import { QuorateError } from "#common/errors";
import { lockKey, toJsonBytes } from "#protocol/operations/lock";
import { backup, type BackupPlan } from "#services/backup/backup";
import type { Job } from "#services/backup/job";
import type { Output } from "#services/backup/output-file";
import { internalsOf, type EnsembleInternals } from "#services/cluster/client-internals";
import { encodeValue } from "#services/rpc/values/values";
import type { QuorateClient } from "#services/types/public-types";
import { clientOf, useOneNode } from "./clients.ts";
import { entry, jumpingClock, recordingJob } from "./jobs.ts";
import { scratch } from "./steps.ts";

const cluster = useOneNode("b", "a");
const always = ["locks", "sessions"];
const rules = { ada: { read: ["*"], write: [] } };
let client: QuorateClient;

beforeEach(async () => void (client = await clientOf(cluster())));

async function run(plan: Partial<BackupPlan> = {}, more: Partial<Job> = {}) {
  const job = recordingJob(more);
  let text = "";
  const out: Output = (produce) => produce(async (block) => void (text += block));
  const report = await backup(client, out, { cluster: "demo", spoolDirectory: scratch(), ...plan }, job);
  const [head, ...lines] = text
    .trim()
    .split("\n")
    .map((line) => JSON.parse(line) as Record<string, unknown>);
  expect(lines.pop()?.["lacks"]).toEqual(report.lacks);
  expect(job.warnings).toEqual((report.lacks ?? []).map((gap) => `warning: ${gap}`));
  return { report, head, lines, stages: job.stages };
}

async function changeStatus(change: object): Promise<void> {
  const status = await client.status();
  vi.spyOn(client, "status").mockResolvedValue({ ...status, ...change });
}

it("saves all entries and counters, and the ring once it has a key, but no locks and no entries of sessions", async () => {
  const a = client.ensemble("a");
  const session = await a.session();
  await Promise.all([
    a.put("k", 1),
    a.put("t", 2, { ttlMs: 3_600_000 }),
    a.put("s", 3, { session }),
    a.counter("c").add(4),
  ]);
  const heads = ["a", "b"].map((ensemble) => ({ ensemble, members: ["n1"], replicas: 1, epoch: expect.any(Number) }));
  const lines = [
    heads[0],
    { counter: "c", count: 4, life: expect.any(String), since: expect.any(Number) },
    entry("k", 1),
    entry("t", 2, { ttlMs: expect.any(Number) }),
    heads[1],
  ];
  const report = { ensembles: ["a", "b"], entries: 3, accessRules: [], omits: always };
  const first = await run();
  expect([first.report, first.lines, first.head?.["format"]]).toEqual([report, lines, 1]);

  await client.ring("b").put("r", 1);
  const whole = await run();
  expect([whole.report, whole.head?.["format"]]).toEqual([{ ...report, ringEntries: 1 }, 2]);
  expect(whole.lines).toEqual([...lines, { ring: ["b", "r"], value: "AQ==", stamp: expect.any(Object), n: 3 }]);
  expect(whole.stages.at(-1)).toEqual(["writing the ring", 1, 4, undefined]);

  const omits = [...always, "ring", "access"];
  expect((await run({ ring: false })).report).toEqual({ ...report, omits: [...always, "ring"] });
  expect((await run({ ensembles: ["b", "b"] })).report).toEqual({ ensembles: ["b"], entries: 0, omits });
});

it("is not written by nodes outside a cluster", async () => {
  await changeStatus({ enabled: false });
  await expect(run()).rejects.toMatchObject({ code: "NOT_ENABLED" });
});

it("names a node that is silent", async () => {
  await changeStatus({ nodes: ["n1", "n2"] });
  expect((await run({ ring: false })).report.lacks).toEqual([expect.stringMatching(/^n2 did not answer/)]);
});

describe("access rules", () => {
  it.each<[Partial<BackupPlan>, object]>([
    [{}, { access: rules }],
    [{ access: false }, { isProtected: true }],
    [{ ensembles: ["a"] }, { isProtected: true }],
    [{ ensembles: ["a"], access: true }, { access: rules }],
  ])("with the options %j leave %j in the header", async (plan, expected) => {
    vi.spyOn(client.admin, "access").mockResolvedValue(rules);
    const { report, head: { access, isProtected } = {} } = await run({ ring: false, ...plan });
    expect([{ access, isProtected }, report.lacks]).toEqual([expected, undefined]);
  });

  it.each(["FORBIDDEN", "UNAVAILABLE"] as const)("that cannot be read, with %s, count as rules", async (code) => {
    vi.spyOn(client.admin, "access").mockRejectedValue(new QuorateError(code, "fails"));
    vi.spyOn(internalsOf(client.admin), "isOpen").mockResolvedValue(false);
    const ask = (plan: Partial<BackupPlan>) => run({ ring: false, ...plan }, { clock: jumpingClock() });
    await expect(ask({})).rejects.toMatchObject({ code, message: expect.stringMatching(/add <noAccess>$/) });
    for (const plan of [{ access: false }, { ensembles: ["a"] }])
      expect((await ask(plan)).head).toMatchObject({ isProtected: true });
    const skipping = ask({ skipUnavailable: true });
    if (code === "FORBIDDEN") await expect(skipping).rejects.toMatchObject({ code });
    else expect(await skipping).toMatchObject({ head: { isProtected: true }, report: { lacks: [expect.any(String)] } });
  });

  it("are no gap if a bug or the caller stops the backup", async () => {
    const [controller, reason, bug] = [
      new AbortController(),
      new QuorateError("CANCELLED", "stopped"),
      new Error("bug"),
    ];
    const access = vi.spyOn(client.admin, "access").mockRejectedValue(bug);
    await expect(run()).rejects.toBe(bug);
    access.mockImplementation(async () => (controller.abort(reason), {}));
    const job = recordingJob({ signal: controller.signal });
    await expect(
      backup(client, () => Promise.reject(reason), { cluster: "demo", spoolDirectory: scratch() }, job),
    ).rejects.toBe(reason);
    expect(job.warnings).toEqual([]);
  });
});

describe("the parts of a snapshot", () => {
  const listed = (key: string, value: unknown) => ({
    key,
    version: "1.1",
    value: value === null ? null : encodeValue(value, 99),
  });
  const undecodable = { ...listed("undecodable", null), value: Uint8Array.of(0x92) };

  function snapshot(give: (begin: Parameters<EnsembleInternals["readSnapshot"]>[0]) => void): void {
    internalsOf(client.ensemble("a")).readSnapshot = async (begin) => (give(begin), 7);
    vi.spyOn(client.admin, "access").mockResolvedValue({});
  }

  it("count only from the last attempt, in which a change wins over a page", async () => {
    const close = vi.spyOn(SortedSpool.prototype, "close");
    snapshot((begin) => {
      const given = begin();
      given.page([listed("first attempt", 1)]);
      given.damaged?.("first attempt");
      const sink = begin();
      sink.damaged?.("mended");
      for (const change of [listed("changed", 2), listed("deleted", null), listed("mended", 3)]) sink.change(change);
      sink.page([listed("changed", 1), listed("deleted", 1)]);
      sink.page([listed("kept", 1)]);
    });
    const { lines, stages } = await run({ ensembles: ["a"] });
    expect(lines).toEqual([
      { ensemble: "a", members: ["n1"], replicas: 1, epoch: 7 },
      entry("changed", 2),
      entry("kept", 1),
      entry("mended", 3),
    ]);
    expect(stages.slice(1)).toEqual([
      ["reading a", 3, 21, undefined],
      ["writing a", 3, 20, 21],
    ]);
    expect(close).toHaveBeenCalledTimes(4);
  });

  it("with damaged keys fail the backup, unless those may be skipped", async () => {
    snapshot((begin) => {
      const sink = begin();
      sink.damaged?.(lockKey("counter", "lost"));
      sink.page([
        { ...listed(lockKey("counter", "c"), null), value: toJsonBytes({ count: 2 }) },
        listed("kept", 1),
        undecodable,
      ]);
    });
    const names = ['the counter "lost" of a', 'the key "undecodable" of a'];
    await expect(run({ ensembles: ["a"] })).rejects.toMatchObject({
      code: "CORRUPT",
      message: expect.stringMatching(new RegExp(`^no intact copy was found of ${names.join(", ")}: .*<skipDamaged>$`)),
    });
    const { report, lines } = await run({ ensembles: ["a"], skipDamaged: true });
    expect(report).toMatchObject({
      entries: 2,
      damaged: 2,
      lacks: names.map((name) => `the backup lacks ${name}, which is damaged`),
    });
    expect(lines.slice(1)).toEqual([{ counter: "c", count: 2 }, entry("kept", 1)]);
  });
});

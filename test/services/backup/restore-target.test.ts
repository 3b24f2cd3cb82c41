/** A restore writes only into an ensemble that is empty, marked, and above the saved epochs (docs/internals/decisions/0021-backups.md). */
import { beforeEach, describe, expect, it, vi } from "vitest";
import { systemClock } from "#api/wiring/system-ports";
import { QuorateError } from "#common/errors";
import type { Target } from "#services/backup/keyspaces";
import { closingKey, olderUnfinishedKey, unfinishedKey } from "#services/backup/restore-mark";
import { RestoreTargets, type TargetsOptions } from "#services/backup/restore-target";
import { internalsOf } from "#services/cluster/client-internals";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import { clientOf, contentsOf, useOneNode } from "./clients.ts";
import { recordingJob } from "./jobs.ts";
import { Steps } from "./steps.ts";

const cluster = useOneNode("a");
const sha256 = "ab".repeat(32);
const mark = closingKey(sha256);
/** On the job's clock it is 1,000 seconds after the start of 2020. */
const clock = { ...systemClock, wall: () => Date.UTC(2020, 0, 1) + 1_000_000 };
const saved = (name: string, exists = true, epoch = 1): Target[] => [
  { name, exists, shards: undefined, ensembles: [name], sources: [{ ensemble: name, members: ["n1"], epoch }] },
];
let client: QuorateClient;
let store: EnsembleClient;

beforeEach(async () => {
  client = await clientOf(cluster());
  store = client.ensemble("a");
  // The tests script the epochs of "a", so its real ones must not count.
  vi.spyOn(internalsOf(client.admin), "lastEpochOf").mockResolvedValue(0);
  await store.clear({ prefix: "" });
});

function targetsOf(more: Partial<TargetsOptions> = {}): RestoreTargets {
  return new RestoreTargets({
    client,
    sha256,
    job: recordingJob({ clock }),
    members: undefined,
    mayContinue: false,
    ...more,
  });
}

/** Makes steps of the calls to the ensemble "a". Its leader reports these epochs, and then the last one for ever. */
function watched(...epochs: number[]): Steps {
  const [steps, calls] = [new Steps(), internalsOf(store)];
  const readOccupancy = calls.readOccupancy.bind(calls);
  const read = async (ignored: readonly string[]) => ({
    ...(await readOccupancy(ignored)),
    epoch: (epochs.length > 1 ? epochs.shift() : epochs[0]) ?? 1001,
  });
  calls.readOccupancy = steps.of("read", read);
  store.put = steps.of("mark", store.put.bind(store));
  store.delete = steps.of("unmark", store.delete.bind(store));
  internalsOf(client.admin).raiseEpoch = steps.of("raise", async () => undefined);
  return steps;
}

it.each([
  ["a", ["a"]],
  ["new", []],
])("the ensemble %s is marked until the end, and serves above the saved epochs", async (name, existing) => {
  const targets = targetsOf();
  await targets.check(existing.flatMap((one) => saved(one)));
  await targets.begin(saved(name, existing.includes(name)));
  const target = client.ensemble(name);
  expect([await contentsOf(target), [...targets.unfinished]]).toEqual([{ [mark]: sha256 }, [name]]);
  expect((await target.snapshot()).epoch).toBeGreaterThan(1000);
  await targets.finish(saved(name));
  expect([[...targets.unfinished], await contentsOf(target)]).toEqual([[], {}]);
});

describe("an existing ensemble", () => {
  it.each([
    [[1001], ["read", "mark", "read", "unmark"]],
    [
      [1000, 1001],
      ["read", "raise", "read", "mark", "read", "unmark"],
    ],
  ])("with the epochs %j takes the steps %j", async (epochs, expected) => {
    const [steps, create] = [watched(...epochs), vi.spyOn(client.admin, "createEnsemble")];
    await targetsOf().begin(saved("a"));
    expect([steps.done, create.mock.calls]).toEqual([expected, []]);
  });

  it("is not marked if no leader gets above the saved epochs", async () => {
    const steps = watched(1000);
    const job = recordingJob({ clock: { ...clock, now: () => steps.done.length * 1e6 } });
    await expect(targetsOf({ job }).begin(saved("a"))).rejects.toThrow("a has elected no leader above the epochs");
    expect(await contentsOf(store)).toEqual({});
  });

  it.each([
    [false, /^the ensemble a exists, and holds the key "k": no data was written\. A restore needs/],
    [true, /no data was written\. No restore of this file has kept a closed\. A restore needs/],
  ])("with an entry is refused, also with continue (%s)", async (mayContinue, message) => {
    await store.put("k", 1);
    await expect(targetsOf({ mayContinue }).check(saved("a"))).rejects.toMatchObject({
      code: "ENSEMBLE_EXISTS",
      message: expect.stringMatching(message),
    });
  });

  it("that a client writes to while it is marked is refused, and loses the mark again", async () => {
    const put = store.put.bind(store);
    store.put = async (key, value) => (await put("k", 1), put(key, value));
    const [steps, targets] = [watched(), targetsOf()];
    await expect(targets.begin(saved("a"))).rejects.toMatchObject({ code: "ENSEMBLE_EXISTS" });
    expect([steps.done.at(-1), targets.unfinished.size, await contentsOf(store)]).toEqual(["unmark", 0, { k: 1 }]);
  });
});

describe("an interrupted restore", () => {
  it("goes on only with continue", async () => {
    const before = { [mark]: sha256, k: 1 };
    for (const [key, value] of Object.entries(before)) await store.put(key, value);
    await expect(targetsOf().check(saved("a"))).rejects.toThrow(
      "a has an unfinished restore of this file: nothing was written",
    );
    const targets = targetsOf({ mayContinue: true });
    await targets.check(saved("a"));
    expect([[...targets.continued], [...targets.unfinished]]).toEqual([["a"], ["a"]]);
    await targets.begin(saved("a"));
    expect(await contentsOf(store)).toEqual(before);
  });

  it.each([
    ["of another file", closingKey("cd".repeat(32)), "cd".repeat(32)],
    ["that has left the ensemble open, as a merge of 0.10.0 does,", unfinishedKey(sha256), sha256],
    ["of release 0.1.0", olderUnfinishedKey, sha256],
  ])("%s is not continued", async (_, key, value) => {
    await store.put(key, value);
    await expect(targetsOf({ mayContinue: true }).check(saved("a"))).rejects.toMatchObject({ code: "ENSEMBLE_EXISTS" });
  });
});

describe("the creation of an ensemble", () => {
  /** The attempts fail with these errors, and any further one does nothing. */
  function creating(...errors: unknown[]) {
    const [steps, configs]: [Steps, object[]] = [watched(2 ** 30), []];
    client.admin.createEnsemble = steps.of("create", async (_: string, config: object) => {
      configs.push(config);
      if (errors.length > 0) throw errors.shift() as Error;
    }) as never;
    return { steps, configs };
  }

  it.each([
    [999, undefined, { members: ["n1"], firstEpoch: 1000 }],
    [1000, ["n7"], { members: ["n7"], firstEpoch: 1000 + 2 ** 20 }],
  ])("with the saved epoch %d and the members %j asks for %j", async (epoch, members, config) => {
    const { steps, configs } = creating();
    await targetsOf({ members }).begin(saved("a", false, epoch));
    expect([configs, steps.done]).toEqual([
      [{ ...config, reuseName: true, awaitsRestore: true }],
      ["create", "read", "mark", "read", "unmark"],
    ]);
  });

  it("goes on if an application was first", async () => {
    const { steps } = creating(new QuorateError("ENSEMBLE_EXISTS", "it exists"));
    await targetsOf().begin(saved("a", false));
    expect(steps.done).toEqual(["create", "read", "mark", "read", "unmark"]);
  });

  it.each([new QuorateError("FORBIDDEN", "no right"), new Error("it exists")])("fails after %s", async (error) => {
    creating(error);
    await expect(targetsOf().begin(saved("a", false))).rejects.toBe(error);
  });
});

it("an ensemble that was placed is created placed, also under a deleted name", async () => {
  const create = vi.spyOn(client.admin, "createEnsemble").mockRejectedValue(new Error("created"));
  const [job, targets] = [recordingJob({ clock }), saved("placed", false)];
  Object.assign(targets[0]?.sources[0] ?? {}, { replicas: 1 });
  await expect(targetsOf({ job }).begin(targets)).rejects.toThrow("created");
  expect([create.mock.calls[0]?.[1], job.warnings.length]).toMatchObject([{ replicas: 1, reuseName: true }, 0]);
});

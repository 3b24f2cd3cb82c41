/** What a release has stored opens, whole, in this version. Source: docs/operations/UPGRADING.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it, vi } from "vitest";
import { systemClock } from "#api/wiring/system-ports";
import type { QuorateClient } from "#services/types/public-types";
import { Expiries } from "#services/features/expiry/expiries";
import { eventually } from "#test/support/cluster";
import { fingerprint } from "#test/support/fingerprint";
import { releasesSince } from "./commits.mjs";
import { contents, copyOf, factsOf, fixtures, offline, scratch, startOn } from "./fixtures.ts";

const { values, nulValues, committed, accessRules, large, ttlMs, oneReplica } = contents;

const sinceFormat5 = ["format-5", ...releasesSince("996bc727")];
const format5 = {
  inRing: new Map([...values, ...nulValues]),
  more: new Map<string, unknown>([["expires", "later"], ...committed]),
};

const releases = [
  { release: "format-2", inRing: new Map([...values, ...nulValues]), more: new Map() },
  { release: "format-3", inRing: values, more: new Map([["expires", "later"]]) },
  ...sinceFormat5.flatMap((release) => ["n1", "killed"].map((name) => ({ ...format5, release, name }))),
].map((one) => ({ name: "n1", ...one, inMain: new Map([...one.inRing, ["large", large], ...one.more]) }));

async function listed(client: QuorateClient, ensemble: string) {
  const entries = await client.ensemble(ensemble).list({ prefix: "" }).toArray();
  return new Map(entries.map(({ key, value }) => [key, value]));
}

async function expectCounterAndExpiry(client: QuorateClient, ensemble: string) {
  const store = client.ensemble(ensemble);
  expect((await store.get("expires"))?.expiresInMs).toBeGreaterThan(0.9 * ttlMs);
  expect(await store.counter("visits").add(1)).toBe(43);
}

describe.each(releases)("the data directory $name of $release", ({ release, name, inMain, inRing }) => {
  it("has every entry, version and ensemble, takes writes, and verifies afterwards", async () => {
    const dir = copyOf(release, name);
    const { client, stop } = await startOn(dir);
    const [main, ring] = [client.ensemble("main"), client.ring("bucket", oneReplica)];
    const { versions } = factsOf(release);
    expect(await listed(client, "main")).toEqual(inMain);
    for (const [key, version] of Object.entries(versions))
      expect(await main.get(key)).toEqual({ key, version, value: inMain.get(key) });
    expect(await main.get("deleted")).toBeUndefined();
    expect(await listed(client, "fixed")).toEqual(new Map([["key", "fixed"]]));
    for (const [key, value] of inRing) expect(await ring.get(key)).toEqual([expect.objectContaining({ value })]);
    expect(await ring.get("deleted")).toMatchObject([{ status: "notFound" }]);
    await expect(client.admin.createEnsemble("gone", { members: ["n1"] })).rejects.toMatchObject({
      code: "ENSEMBLE_EXISTS",
    });
    for (const [key, version] of Object.entries(versions))
      expect(Object.values(versions)).not.toContain((await main.update(key, version, "new")).version);
    await main.put("brief", 1, { ttlMs });
    await stop();
    expect(await offline("verify", dir)).toMatchObject({ code: 0, err: "" });
  });

  it("is verified and dumped without a change, and the dump restores", async () => {
    const [dir, file] = [copyOf(release, name), join(scratch(), "n1.backup")];
    const before = fingerprint(dir);
    const verified = await offline("verify", dir, "--json");
    expect(JSON.parse(verified.out)).toMatchObject({ sound: true, closedCleanly: name !== "killed", node: "n1" });
    const dumped = await offline("dump", dir, "--out", file, "--json");
    expect(dumped).toMatchObject({ code: 0, err: "" });
    expect(JSON.parse(dumped.out).accessRules).toEqual(sinceFormat5.includes(release) ? Object.keys(accessRules) : []);
    expect(fingerprint(dir)).toBe(before);
    const { client, quorate } = await startOn(dir);
    const restored = await quorate("restore", file, "--as", "main=main2", "--as", "fixed=fixed2", "--no-ring");
    expect(restored).toMatchObject({ code: 0, err: "" });
    expect(await listed(client, "main2")).toEqual(inMain);
    expect(await client.ensembles()).not.toContain("gone");
  });
});

it.each(["format-3", ...sinceFormat5])("the locks, the counter and the expiry of %s go on", async (release) => {
  const permits = release === "format-3" ? 2 : 3;
  // A counter remembers an id for a day by the wall clock, so that clock is set back to before the fixtures were written.
  const backMs = Date.now() - Date.UTC(2026, 0);
  vi.spyOn(systemClock, "wall").mockImplementation(() => Date.now() - backMs);
  const { client } = await startOn(copyOf(release));
  const main = client.ensemble("main");
  await main.counter("visits").add(42, { once: "first" });
  await expectCounterAndExpiry(client, "main");
  const held = [
    await main.acquire("lock"),
    await main.semaphore("semaphore", permits).acquire(),
    await main.election("election").campaign({ value: 2 }),
  ];
  const { tokens } = factsOf(release);
  expect(held.map((one, at) => (one?.fencingToken ?? 0n) > BigInt(tokens[at] as string))).toEqual([true, true, true]);
  for (const one of held) await one?.release();
});

it.each(["format-3", "format-5"])("a TTL of %s counts down through a restart, and in a dump", async (release) => {
  const dir = copyOf(release);
  const leftOn = async (client: QuorateClient) => (await client.ensemble("main").get("expires"))?.expiresInMs ?? NaN;
  // The leader rewrites the entry in the background, which changes the header of the value but nothing that a client can see.
  const stamped = vi.spyOn(Expiries.prototype, "written");
  const first = await startOn(dir);
  const atFirst = await leftOn(first.client);
  await first.client.admin.finalize();
  await eventually("the entry has its stamp", () => stamped.mock.calls.some(([key]) => key === "expires"));
  stamped.mockRestore();
  await eventually("a second has passed", async () => (await leftOn(first.client)) < atFirst - 1000);
  await first.stop();
  const file = join(scratch(), "dump");
  expect(await offline("dump", dir, "--out", file)).toMatchObject({ code: 0 });
  const line =
    readFileSync(file, "utf8")
      .split("\n")
      .find((text) => text.includes('"expires"')) ?? "";
  expect(JSON.parse(line).ttlMs).toBeLessThan(ttlMs - 900);
  expect(await leftOn((await startOn(dir)).client)).toBeLessThan(atFirst - 900);
});

it.each(sinceFormat5)(
  "a node of %s that was killed has its access rules, the size of its semaphore, and its fencing tokens",
  async (release) => {
    const { client } = await startOn(copyOf(release, "killed"));
    const main = client.ensemble("main");
    expect(await client.admin.access()).toEqual(accessRules);
    await expect(main.semaphore("semaphore", 2).available()).rejects.toThrow("has 3 permits");
    expect((await main.acquire("held")).fencingToken).toBeGreaterThan(BigInt(factsOf(release).heldToken));
  },
);

it.each(releases.slice(1).filter(({ name }) => name === "n1"))(
  "the backup file of $release without the ring restores",
  async ({ release, inMain }) => {
    const { client, quorate } = await startOn(copyOf("format-2"));
    // From 0.10.0 on, the file says that its cluster had access rules.
    const flags = ["--as", "main=restored", ...(releasesSince("0ed51b31").includes(release) ? ["--no-access"] : [])];
    const restored = await quorate("restore", join(fixtures, release, "main.backup"), ...flags);
    expect(restored).toMatchObject({ code: 0, err: "" });
    expect(await listed(client, "restored")).toEqual(inMain);
    await expectCounterAndExpiry(client, "restored");
  },
);

it.each(sinceFormat5)(
  "the backup file of %s with the ring and the access rules restores into a new cluster",
  async (release) => {
    const { client, quorate } = await startOn(scratch(), { isNew: true });
    const restored = await quorate("restore", join(fixtures, release, "all.backup"), "--access");
    expect(restored).toMatchObject({ code: 0, err: "" });
    expect(await listed(client, "main")).toEqual(releases[2]?.inMain);
    expect(await listed(client, "fixed")).toEqual(new Map([["key", "fixed"]]));
    await expectCounterAndExpiry(client, "main");
    const ring = client.ring("bucket", oneReplica);
    for (const [key, value] of format5.inRing) expect(await ring.read(key)).toEqual(value);
    expect(await ring.read("deleted")).toBeUndefined();
    expect(await client.admin.access()).toEqual(accessRules);
  },
);

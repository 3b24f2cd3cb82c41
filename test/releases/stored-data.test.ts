/** What a release has stored opens, whole, in this version. Source: docs/UPGRADING.md. */
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import type { QuorateClient } from "#machines/protocol/public-types";
import { fingerprint } from "#test/support/fingerprint";
import { contents, copyOf, factsOf, fixtures, offline, scratch, startOn } from "./fixtures.ts";

const { values, nulValues, large, ttlMs, oneReplica } = contents;

const releases = [
  { release: "format-2", inRing: new Map([...values, ...nulValues]), more: new Map() },
  { release: "format-3", inRing: values, more: new Map([["expires", "later"]]) },
].map((one) => ({ ...one, inMain: new Map([...one.inRing, ["large", large], ...one.more]) }));

async function listed(client: QuorateClient, ensemble: string) {
  const entries = await client.ensemble(ensemble).list({ prefix: "" }).toArray();
  return new Map(entries.map(({ key, value }) => [key, value]));
}

async function expectCounterAndExpiry(client: QuorateClient, ensemble: string) {
  const store = client.ensemble(ensemble);
  expect((await store.get("expires"))?.expiresInMs).toBeGreaterThan(0.9 * ttlMs);
  expect(await store.counter("visits").add(1)).toBe(43);
}

describe.each(releases)("the data directory $release", ({ release, inMain, inRing }) => {
  it("has every entry, version and ensemble, takes writes, and verifies afterwards", async () => {
    const dir = copyOf(release);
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
    const [dir, file] = [copyOf(release), join(scratch(), "n1.backup")];
    const before = fingerprint(dir);
    const verified = await offline("verify", dir, "--json");
    expect(JSON.parse(verified.out)).toMatchObject({ sound: true, closedCleanly: true, node: "n1" });
    expect(await offline("dump", dir, "--out", file)).toMatchObject({ code: 0, err: "" });
    expect(fingerprint(dir)).toBe(before);
    const { client, quorate } = await startOn(dir);
    const restored = await quorate("restore", file, "--as", "main=main2", "--as", "fixed=fixed2");
    expect(restored).toMatchObject({ code: 0, err: "" });
    expect(await listed(client, "main2")).toEqual(inMain);
    expect(await client.ensembles()).not.toContain("gone");
  });
});

it("the locks, the counter and the expiry of format-3 go on", async () => {
  const { client } = await startOn(copyOf("format-3"));
  const main = client.ensemble("main");
  await main.counter("visits").add(42, { once: "first" });
  await expectCounterAndExpiry(client, "main");
  const held = [
    await main.acquire("lock"),
    await main.semaphore("semaphore", 2).acquire(),
    await main.election("election").campaign({ value: 2 }),
  ];
  const { tokens } = factsOf("format-3");
  expect(held.map((one, at) => (one?.fencingToken ?? 0n) > BigInt(tokens[at] as string))).toEqual([true, true, true]);
  for (const one of held) await one?.release();
});

it("the backup file of format-3 restores", async () => {
  const { client, quorate } = await startOn(copyOf("format-2"));
  const restored = await quorate("restore", join(fixtures, "format-3/main.backup"), "--as", "main=restored");
  expect(restored).toMatchObject({ code: 0, err: "" });
  expect(await listed(client, "restored")).toEqual(releases[1]?.inMain);
  await expectCounterAndExpiry(client, "restored");
});

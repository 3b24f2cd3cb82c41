// @module-tag slow
/** Law: a restore gives each key the history that it had, and a purged value is in no later backup (H3). */
import { createReadStream, createWriteStream, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { startTestCluster } from "#api/testing";
import { settings } from "#test/support/test-cluster";
import type { Keyspace } from "#services/types/public-types";
import { streamOf } from "#simulation/random";
import { scratch } from "../../backup/steps.ts";

const keys = ["a", "a0", "ab", "\u0000a", "é".repeat(512), "😀/1/a", "before", "session"];

it.each([
  { seed: 1, shards: undefined, copyShards: undefined },
  { seed: 2, shards: 3, copyShards: 2 },
])("drawn histories come back: %j", async ({ seed, shards, copyShards }) => {
  await using cluster = await startTestCluster({ nodes: 1, ensembles: [], settings });
  const client = await cluster.connect();
  const random = streamOf(seed, "backups");
  const ensure = (name: string, config: object) =>
    shards === undefined
      ? client.admin.ensureEnsemble(name, { replicas: 1, ...config })
      : client.admin.ensureKeyspace(name, { replicas: 1, shards: name === "e" ? shards : copyShards, ...config });
  const open = (name: string) => (shards === undefined ? client.ensemble(name) : client.keyspace(name)) as Keyspace;
  await ensure("e", {});
  const store = open("e");
  await store.put("before", "unrecorded");
  await ensure("e", { history: 5 });
  await store.put("a", "erased for good");
  await store.purge("a");
  for (let step = 0; step < 60; step += 1) {
    const key = random.pick(keys.slice(0, -2));
    await (random.chance(0.3)
      ? store.delete(key)
      : store.put(key, random.pick([step, "x".repeat(450_000), new Date(step)])));
  }
  await store.put("session", 1, { session: await store.session() });
  const file = join(scratch(), "backup");
  const report = await client.backup(createWriteStream(file));
  const text = readFileSync(file, "utf8");
  const values = text
    .trim()
    .split("\n")
    .map((line) => Buffer.from(JSON.parse(line).value ?? "", "base64"));
  expect(values.some((value) => value.includes("erased for good"))).toBe(false);
  expect([JSON.parse(text.slice(0, text.indexOf("\n"))).format, report.entries]).toEqual([
    3,
    (await store.count()) - 1,
  ]);
  if (copyShards !== undefined) await ensure("copy", {});
  await client.restore(createReadStream(file), { as: { e: "copy" } });
  const copy = open("copy");
  for (const key of keys.slice(0, -1)) {
    const [original, entry] = [await store.history(key), await copy.get(key)];
    const last = { ...original.at(-1), ...(entry && { version: entry.version }) };
    expect(await copy.history(key)).toEqual([...original.slice(0, -1), last]);
  }
  expect((await copy.history("session")).map(({ type }) => type)).toEqual(["put", "expire"]);
  for (let n = 0; n < 6; n += 1) await copy.put("ab", n);
  expect(await copy.history("ab")).toMatchObject([1, 2, 3, 4, 5].map((value) => ({ value })));
});

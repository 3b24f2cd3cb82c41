/** A backup or a dump has everything, or says what it lacks: at once, in its report, and at its restore. Source: docs/operations/BACKUPS.md. */
import { cpSync, existsSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { lockKey } from "#protocol/operations/lock";
import type { QuorateClient } from "#services/types/public-types";
import { openLevel } from "#services/storage/leveldb/open";
import { putSurely } from "#test/support/cluster";
import { eraseObjects, flipObjects } from "#test/support/damage";
import { contents, fixtures } from "../releases/fixtures.ts";
import { type Ended, type LocalCluster, localCluster, patient } from "./local-cluster.ts";

const three = ["n1", "n2", "n3"];

/** Restores a file into a new cluster, and checks that the command and the restore have both named exactly these gaps. */
async function expectGaps({ out, err }: Ended, gaps: readonly RegExp[]): Promise<QuorateClient> {
  const { file, lacks = [] } = JSON.parse(out) as { file: string; lacks?: string[] };
  expect(lacks).toEqual(gaps.map((gap) => expect.stringMatching(gap)));
  const target = localCluster();
  await target.start(["n1"]);
  const restored = await target.quorate("restore", file, "--members", "n1", "--no-access", "--json");
  expect([restored.code, JSON.parse(restored.out).lacks ?? []]).toEqual([0, lacks]);
  for (const gap of lacks) expect([err, restored.err]).toEqual(Array(2).fill(expect.stringContaining(gap)));
  return target.connect();
}

const backup = (site: LocalCluster, ...flags: string[]): Promise<Ended> =>
  site.quorate("backup", "--out", site.path("backup"), "--json", ...flags);
const dump = (site: LocalCluster, node: string): Promise<Ended> =>
  site.quorate("dump", site.path(node), "--out", site.path("dump"), "--json");

it("a damaged record in the ring of 0.1.0 is the only loss of a dump, which says so", async () => {
  const site = localCluster("kept");
  cpSync(join(fixtures, "format-3/n1"), site.path("n1"), { recursive: true });
  const db = await openLevel(join(site.path("n1"), "ring"), false);
  const [key, record] = (await db.iterator().all()).find(([at]) => at.includes("overwritten"))!;
  await db.put(key, Buffer.concat([record, Buffer.of(1)]));
  await db.close();
  const restored = await expectGaps(await dump(site, "n1"), [/damaged: the ring: key \["bucket","overwritten"\]/]);
  for (const [name, value] of contents.values)
    expect(await restored.ring("bucket").read(name)).toEqual(name === "overwritten" ? undefined : value);
});

it("a node that is down is named, because it alone may know a new ensemble or have a key of the ring", async () => {
  const site = localCluster();
  await site.start(three, { members: three, ensembles: { near: { members: ["n1", "n2"] } } });
  await (await site.connect()).ensemble("near").put("key", 1);
  await site.stop("n3");
  const saved = await backup(site);
  expect(JSON.parse(saved.out).ensembles).toEqual(["near"]);
  await expectGaps(saved, [/n3 did not answer.*ensemble/, /n3 is down.*ring/]);
  await expectGaps(await backup(site, "--no-ring"), [/n3 did not answer.*ensemble/]);

  const text = readFileSync(site.path("backup"), "utf8");
  for (const changed of [text.replace("did not answer", "did now answer"), text.replace('"lacks":', '"locks":')]) {
    writeFileSync(site.path("backup"), changed);
    expect((await site.quorate("restore", site.path("backup"))).err).toContain("CORRUPT");
  }
});

it("a ring that the user may not read fails the backup", async () => {
  const site = localCluster();
  await site.start(["n1"]);
  const client = await site.connect();
  await client.ring("carts").put("ada", 1);
  await client.admin.setAccess("any", { write: ["orders/*"] });
  const refused = await backup(site);
  expect(JSON.parse(refused.err).error).toMatchObject({
    code: "FORBIDDEN",
    message: expect.stringContaining("--no-ring"),
  });
  expect(existsSync(site.path("backup"))).toBe(false);
  await expectGaps(await backup(site, "--no-ring"), []);
});

it("a dump names what only other nodes have", async () => {
  const site = localCluster();
  await site.start(["n1", "n2"]);
  const { admin } = await site.connect();
  await admin.ensureEnsemble("near", { members: ["n1"] });
  await admin.ensureEnsemble("far", { members: ["n2"] });
  await admin.setAccess("any", { write: ["*"] });
  await site.stop("n1");
  const dumped = await dump(site, "n1");
  expect(dumped.code).toBe(0);
  await expectGaps(dumped, [/lacks the ensemble far/, /reached only n2/]);
  expect(JSON.parse(dumped.out).accessRules).toEqual(["any"]);
});

describe.each([
  [["n1"], ["k0000", "k0700", "k0701", "k1499"]],
  [three, ["k0700"]],
])("values that are damaged on all of %j", (members, damaged) => {
  const keys = Array.from({ length: 1500 }, (_, at) => `k${String(at).padStart(4, "0")}`);

  it("are named, and cost no other key", async () => {
    const site = localCluster();
    await site.start(members);
    const client = await site.connect();
    await client.admin.ensureEnsemble("orders", { members });
    const orders = client.ensemble("orders");
    await Promise.all(keys.map((key) => putSurely(orders, key, key)));
    for (const name of ["lost", "kept"]) await orders.counter(name).add(7);
    for (const node of site.nodes.values()) await node.ready("orders", patient);
    await site.stop(...members);
    for (const node of members) await flipObjects(site.path(node), "orders", [...damaged, lockKey("counter", "lost")]);
    await site.start(members);

    const refused = await backup(site);
    expect(JSON.parse(refused.err).error).toMatchObject({
      code: "CORRUPT",
      message: expect.stringContaining("--skip-damaged"),
    });
    for (const name of [...damaged, "lost"]) expect(refused.err).toContain(`\\"${name}\\" of orders`);
    expect(existsSync(site.path("backup"))).toBe(false);
    await expect(orders.list({ prefix: "k07" }, { timeoutMs: 10_000 }).toArray()).rejects.toThrow(/the key "k070/);

    const saved = await backup(site, "--skip-damaged");
    expect(saved).toMatchObject({ code: 0, out: expect.stringContaining(`"damaged":${damaged.length + 1}`) });
    const restored = await expectGaps(
      saved,
      Array(damaged.length + 1).fill(/lacks the (key "k\d+"|counter "lost") of orders/),
    );
    const { entries, counters } = await restored.ensemble("orders").snapshot();
    expect([entries.map(({ value }) => value), counters]).toEqual([
      keys.filter((key) => !damaged.includes(key)),
      { kept: 7 },
    ]);
  });
});

it("a dump names a damaged key, and one whose record has vanished", async () => {
  const site = localCluster();
  await site.start(["n1"]);
  const client = await site.connect();
  await client.admin.ensureEnsemble("orders", { members: ["n1"] });
  for (const key of ["damaged", "kept", "vanished"]) await client.ensemble("orders").put(key, 1);
  await site.stop("n1");
  await flipObjects(site.path("n1"), "orders", ["damaged"]);
  await eraseObjects(site.path("n1"), "orders", ["vanished"]);
  const dumped = await dump(site, "n1");
  expect(dumped.code).toBe(1);
  const restored = await expectGaps(dumped, [/orders: key "damaged"/, /orders: key "vanished"/]);
  expect(await restored.ensemble("orders").list().toArray()).toMatchObject([{ key: "kept" }]);
});

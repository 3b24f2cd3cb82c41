/** What the releases make of a directory that this version has begun to migrate, or has migrated. Source: docs/operations/UPGRADING.md. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import { contents, copyOf, offline, owner, scratch, startOn } from "#test/releases/fixtures";
import { filesIn, storeAt, watched } from "#test/releases/migrating";
import { putBack } from "#test/support/damage";
import { startTestNats, type TestNats } from "#test/support/nats-server";

let nats: TestNats;
beforeAll(async () => void (nats = await startTestNats()));
afterAll(() => nats.stop());

async function startOld(release: string, dataDir: string) {
  const checkout = join(process.env["QUORATE_RELEASES"] ?? "", release);
  const { exports } = JSON.parse(readFileSync(join(checkout, "package.json"), "utf8"));
  const entry = pathToFileURL(join(checkout, exports["."].default)).href;
  const { connect, startNode } = (await import(entry)) as typeof import("#api/quorate");
  const target = { cluster: owner.cluster, servers: nats.url };
  const node = await startNode({ ...target, name: "n1", dataDir, ensembles: { fixed: { members: ["n1"] } } });
  return { node, connect: () => connect({ ...target, timeoutMs: 60_000 }) };
}

it.each([
  ["b3d3653", "format-3", "n1"],
  ["f145fb24", "format-5", "killed"],
  ["996bc727", "996bc727", "n1"],
  // This release converts the directory to format 5, and keeps the large values in `values/`.
  ["996bc727", "format-3", "n1"],
])(
  "%s goes on with %s/%s after a kill just before the switch, and a later migration has its writes",
  async (...args) => {
    const [release, fixture, name] = args;
    const [dir, image] = [copyOf(fixture, name), join(scratch(), "n1")];
    let isTaken = false;
    const files = watched((step) => {
      if (!isTaken && step === `write ${dir}/facts.a`) putBack(dir, image);
      isTaken ||= step === `write ${dir}/facts.a`;
    });
    const store = storeAt(dir, { files });
    await store.open().then(() => store.close());

    const old = await startOld(release, image);
    await old.node.ready("main", { timeoutMs: 60_000 });
    const oldClient = await old.connect();
    const written = oldClient.ensemble("main");
    expect((await written.get("large"))?.value).toEqual(contents.large);
    await written.put("later", contents.large);
    await written.delete("text");
    await oldClient.close().then(() => old.node.stop());

    const { client, stop } = await startOn(image);
    const found = await client.ensemble("main").getMany(["large", "later", "text", "overwritten"]);
    expect(found.map((entry) => entry?.value)).toEqual([contents.large, contents.large, undefined, "second"]);
    await stop();
    expect(await offline("verify", image)).toMatchObject({ code: 0 });
  },
);

it.each([
  ["5ade1a5", "CORRUPT", "format 6 is not known to this version"],
  ["b3d3653", "CONFIG", "a newer version of Quorate has written the data directory"],
  ["f145fb24", "CONFIG", "a newer version of Quorate has written the data directory (format 6)"],
  ["996bc727", "CONFIG", "a newer version of Quorate has written the data directory (format 6)"],
])("%s refuses a migrated directory with %s, and does it no harm", async (release, code, text) => {
  const dir = copyOf("996bc727");
  await (await startOn(dir)).stop();
  const data = () => Object.entries(filesIn(dir)).filter(([name]) => /^(log|facts|high-water)/.test(name));
  const before = data();
  await expect(startOld(release, dir)).rejects.toMatchObject({ code, message: expect.stringContaining(text) });
  expect(data()).toEqual(before);
  expect(JSON.parse((await offline("verify", dir, "--json")).out)).toMatchObject({ findings: [] });
});

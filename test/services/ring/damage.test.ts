// @module-tag slow
/** `verify`, `dump` and a start all report a damaged store of the ring. */
import { appendFileSync, readdirSync, readFileSync, rmSync, statSync, truncateSync, writeFileSync } from "node:fs";
import { expect, it } from "vitest";
import { runCli } from "#cli/program";
import { lossMark } from "#protocol/ring/vnode-store";
import { openStorage, openVnodes } from "#services/node/open-stores";
import { readRingEntries } from "#services/ring/ring-dump";
import { flipByte, putBack } from "#test/support/damage";
import { collect, tempDir, unsyncedFiles } from "../storage/trace.ts";

const named = (ring: string, pattern: RegExp) => `${ring}/${readdirSync(ring).find((name) => pattern.test(name))}`;
const logOf = (ring: string) => named(ring, /\.log$/);
const flipText = (path: string, text: string) => flipByte(path, readFileSync(path).indexOf(text));

/** Opens the ring's store, writes one batch for each key, and leaves a copy of the running store in `killed`. */
async function start(dir: string, ...keys: string[]) {
  const reports: string[] = [];
  const store = openVnodes({ backend: "level", dir, files: unsyncedFiles, onLost: (what) => reports.push(what) });
  await store.open();
  const stamp = { ms: 1, count: 0, writer: "c" };
  for (const key of keys) await store.persist([{ partition: 3, key, entry: { value: Buffer.from(`${key}!`), stamp } }]);
  const isMarked = store.read(lossMark.partition, lossMark.key).kind === "found";
  putBack(`${dir}/ring`, `${dir}/killed`);
  await store.close();
  return { reports: reports.length, isMarked };
}

async function verify(dir: string) {
  let out = "";
  const terminal = { out: (text: string) => void (out += text), err: () => undefined, env: {} };
  const code = await runCli(["verify", dir, "--json"], "0", terminal, {} as never);
  return { code, findings: JSON.parse(out).findings.map(({ part, severity }) => `${part} ${severity}`) };
}

async function killedNode() {
  const dir = tempDir();
  const storage = openStorage({ dir, backend: "level", cluster: "c1", node: "n1", files: unsyncedFiles });
  await storage.open();
  await storage.close();
  await start(dir, "old");
  putBack(`${dir}/ring`, `${dir}/ring.older`);
  await start(dir, "aaaa", "bbbb", "cccc");
  putBack(`${dir}/killed`, `${dir}/ring`);
  return dir;
}

it.each<[string, (ring: string) => void]>([
  ["an emptied log", (ring) => truncateSync(logOf(ring))],
  ["a log without its last byte", (ring) => truncateSync(logOf(ring), statSync(logOf(ring)).size - 1)],
  ["a flipped bit in the last batch", (ring) => flipText(logOf(ring), "cccc!")],
  ["a flipped bit in an earlier batch", (ring) => flipText(logOf(ring), "bbbb!")],
  ["a deleted log", (ring) => rmSync(logOf(ring))],
  ["a flipped bit in a table", (ring) => flipText(named(ring, /\.ldb$/), "old!")],
  ["a removed folder", (ring) => rmSync(ring, { recursive: true })],
  ["an older copy of the folder", (ring) => putBack(`${ring}.older`, ring)],
  ["an emptied manifest", (ring) => truncateSync(named(ring, /MANIFEST/))],
])("reports %s once, and marks the store for a refill", async (_, damage) => {
  const dir = await killedNode();
  damage(`${dir}/ring`);
  expect.soft(await verify(dir)).toEqual({ code: 1, findings: ["ring damage"] });
  expect.soft(await collect(readRingEntries(dir))).toContainEqual({ damaged: expect.stringContaining(`${dir}/ring`) });
  expect(await start(dir)).toEqual({ reports: 1, isMarked: true });
  expect(await start(dir)).toEqual({ reports: 0, isMarked: true });
  expect(await verify(dir)).toEqual({ code: 0, findings: [] });
});

it.each<[string, (ring: string) => void]>([
  ["a kill", () => undefined],
  ["a torn batch", (ring) => appendFileSync(logOf(ring), Buffer.of(1, 2, 3, 4, 99, 0, 1, 5))],
  ["a missing high-water mark", (ring) => rmSync(`${ring}.high-water`)],
  ["a damaged high-water mark", (ring) => writeFileSync(`${ring}.high-water`, Buffer.alloc(540, 0xff))],
])("takes %s for no loss", async (_, change) => {
  const dir = await killedNode();
  change(`${dir}/ring`);
  expect(await verify(dir)).toEqual({ code: 0, findings: [] });
  expect(await collect(readRingEntries(dir))).toMatchObject(["aaaa", "bbbb", "cccc", "old"].map((key) => ({ key })));
  expect(await start(dir)).toEqual({ reports: 0, isMarked: false });
});

/** docs/operations/OPERATIONS.md, "The data directory": a node whose directory is removed or replaced acknowledges nothing more, and begins no other store. */
import { cpSync, mkdirSync, mkdtempSync, readdirSync, renameSync, rmSync, symlinkSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, it } from "vitest";
import { connect, startNode } from "#api/quorate";
import { eventually, putSurely } from "#test/support/cluster";
import { startTestNats, type TestNats } from "#test/support/nats-server";

let root: string;
let nats: TestNats;

beforeAll(async () => {
  root = mkdtempSync(join(tmpdir(), "quorate-directory-loss-"));
  nats = await startTestNats();
});
afterAll(async () => {
  await nats.stop();
  rmSync(root, { recursive: true, force: true });
});

const remove = (path: string) => rmSync(path, { recursive: true });
const listing = (dir: string) => readdirSync(dir, { recursive: true }).map(String).toSorted();

/** The node's `dataDir` is `parent/link`, which points to `parent/data`. */
const losses: Record<string, (data: string, parent: string) => void> = {
  removed: (data) => remove(data),
  emptied: (data) => readdirSync(data).forEach((name) => remove(join(data, name))),
  renewed: (data) => (remove(data), mkdirSync(data)),
  copied: (data) => (renameSync(data, `${data}.old`), cpSync(`${data}.old`, data, { recursive: true })),
  relinked: (_, parent) => {
    mkdirSync(join(parent, "other"));
    rmSync(join(parent, "link"));
    symlinkSync("other", join(parent, "link"));
  },
  "without-log": (data) => remove(join(data, "log")),
  "without-objects": (data) => remove(join(data, "objects")),
  "without-ring": (data) => remove(join(data, "ring")),
};

it.concurrent.for(Object.entries(losses))("a directory that is %s", async ([cluster, lose], { expect }) => {
  const parent = join(root, cluster);
  const [data, dataDir] = [join(parent, "data"), join(parent, "link")];
  mkdirSync(data, { recursive: true });
  symlinkSync("data", dataDir);
  let attempts = 0;
  const log = (level: string) => void (attempts += Number(level === "error"));
  const ensembles = { e: { members: ["n1"] } };
  const node = await startNode({ name: "n1", cluster, servers: nats.url, dataDir, ensembles, log });
  const client = await connect({ cluster, servers: nats.url, timeoutMs: 60_000 });
  try {
    await putSurely(client.ensemble("e"), "k", 1);
    await eventually("it is ready", () => node.status().problems.length === 0);
    lose(data, parent);
    const found = () => listing(parent).filter((path) => !path.includes(".old"));
    const left = found();
    await eventually("it has noticed", () => /data directory.* while the node ran/.test(node.status().problems.join()));
    await expect(client.ensemble("e").put("k", 2, { timeoutMs: 500 })).rejects.toThrow();
    await expect(client.ring("b").put("k", 2, { timeoutMs: 500 })).rejects.toThrow();
    const health = await eventually("the verdict has the cause", async () => {
      const verdict = await client.health({ timeoutMs: 500 });
      expect(verdict.healthy).toBe(false);
      return verdict.problems[0]?.kind === "node-down" && verdict;
    });
    expect(health.problems[0]?.message).toContain("put it back");
    await eventually("it has tried to open its store again", () => attempts >= 3);
    await node.stop();
    expect(found().filter((path) => !left.includes(path))).toEqual([]);
  } finally {
    await Promise.all([client.close(), node.stop()]);
  }
});

// @module-tag repeats
/** docs/reference/RING_RULES.md on real processes: through outages, joins, removals and lost disks under writes, `read` returns the last acknowledged value. */
import { readFileSync, rmSync } from "node:fs";
import { join } from "node:path";
import { afterEach, describe, expect, it } from "vitest";
import type { QuorateClient, Ring } from "#services/types/public-types";
import { atom, decodeRingKey } from "#protocol/ring/ring-key";
import { readRingEntries } from "#services/ring/ring-dump";
import { eventually, findNatsServer, ProcessCluster } from "#test/support/cluster";
import { sized } from "#test/support/short-run";

const keys = Array.from({ length: sized(300, 1000) }, (_, index) => `k${index}`);
const clusters: ProcessCluster[] = [];

afterEach(async () => {
  for (const cluster of clusters.splice(0)) await cluster.stop();
});

async function form(nodes: readonly string[]): Promise<ProcessCluster> {
  clusters.push(await ProcessCluster.form(nodes));
  return clusters.at(-1) as ProcessCluster;
}

/** Calls `act` for all keys, a few at a time, so that a slow machine does not time out on a burst. */
async function forKeys<T>(act: (key: string) => Promise<T>): Promise<T[]> {
  const results: T[] = [];
  for (let at = 0; at < keys.length; at += 25) results.push(...(await Promise.all(keys.slice(at, at + 25).map(act))));
  return results;
}

/** Writes ascending numbers, and deletes some keys. Each key has one writer, so its last acknowledged write is known. */
class Workload {
  readonly wrong: string[] = [];
  readonly #ring: Ring<number>;
  /** The last acknowledged value of each key, and those of later writes with an unknown outcome. */
  readonly #allowed = new Map<string, (number | undefined)[]>();
  #next = 0;

  constructor(client: QuorateClient) {
    this.#ring = client.ring("b");
  }

  valueOf(key: string): number | undefined {
    return this.#allowed.get(key)?.[0];
  }

  async writeAll(): Promise<void> {
    await forKeys((key) => eventually(`${key} is written`, () => this.#write(key)));
  }

  async readAll(): Promise<void> {
    await forKeys((key) => eventually(`${key} is read`, () => this.#read(key)));
    if (this.wrong.length > 0) throw new Error(`reads returned ${this.wrong.join("; ")}`);
  }

  /** Reads all keys and writes half of them, again and again, until `event` has ended. */
  async during(event: () => Promise<unknown>): Promise<void> {
    const state = { isOver: false };
    const lanes = Array.from({ length: 4 }, async (_, lane) => {
      for (let at = lane; !state.isOver; at = (at + 4) % keys.length) {
        const key = keys[at] as string;
        await this.#read(key);
        if (at % 8 < 4) await eventually(`${key} is written`, () => this.#write(key));
      }
    });
    try {
      await event();
    } finally {
      state.isOver = true;
      await Promise.all(lanes);
    }
    await this.readAll();
  }

  async #write(key: string): Promise<boolean> {
    const value = (this.#next += 1) % 7 === 0 ? undefined : this.#next;
    this.#allowed.get(key)?.push(value);
    const call = value === undefined ? this.#ring.delete(key) : this.#ring.put(key, value);
    const isOk = await call.then(Boolean, () => false);
    if (isOk) this.#allowed.set(key, [value]);
    return isOk;
  }

  async #read(key: string): Promise<boolean> {
    try {
      const value = await this.#ring.read(key);
      const allowed = this.#allowed.get(key) ?? [];
      if (!allowed.includes(value)) this.wrong.push(`${key}: ${value}, not ${allowed.join(" or ")}`);
      return true;
    } catch {
      return false;
    }
  }
}

function atRest(cluster: ProcessCluster, nodes: readonly string[]): Promise<boolean> {
  return eventually(`the ring is at rest on ${nodes.join(", ")}`, async () => {
    const { ring = {}, nodes: members } = await cluster.status();
    const all = nodes.flatMap((node) => ring[node] ?? []);
    const entries = all.reduce((sum, one) => sum + one.keys + one.tombstones, 0);
    const isCalm = all.every(
      ({ state, toHandOff, transfers }) => state === "settled" && toHandOff + transfers.length === 0,
    );
    return members.join() === nodes.join() && all.length === nodes.length && isCalm && entries === 3 * keys.length;
  });
}

/** Stops the nodes, and checks on their disks that each key is on its three owners and nowhere else. */
async function expectOnOwners(cluster: ProcessCluster, nodes: readonly string[]): Promise<void> {
  await atRest(cluster, nodes);
  const ring = (await cluster.client()).ring("b", { r: 3, pr: 3 });
  const ownersOf = (key: string): Promise<string[]> =>
    eventually(`the owners of ${key} reply`, async () =>
      (await ring.ping(key).catch(() => undefined))?.map(({ node }) => node).sort(),
    );
  const owners = await forKeys(ownersOf);
  const holders = new Map(keys.map((key) => [key, [] as string[]]));
  const stamps = new Set<string>();
  await Promise.all(nodes.map((node) => cluster.kill(node)));
  for (const node of nodes)
    for await (const entry of readRingEntries(join(cluster.directory, node))) {
      if ("damaged" in entry) throw new Error(entry.damaged);
      holders.get(decodeRingKey(Buffer.from(entry.key, "latin1")).key as string)?.push(node);
      stamps.add(JSON.stringify(entry.stamp));
    }
  expect([...holders.values()]).toEqual(owners);
  expect(stamps.size).toBe(keys.length);
}

const [three, four, five] = [3, 4, 5].map((count) => Array.from({ length: count }, (_, at) => `n${at + 1}`)) as [
  string[],
  string[],
  string[],
];

describe.skipIf(findNatsServer() === undefined)("the ring under writes", () => {
  it("gives a node what it has missed, and then takes in a fourth one", async () => {
    const cluster = await form(three);
    const workload = new Workload(await cluster.client());
    await workload.writeAll();
    await workload.during(() => cluster.kill("n3"));
    await workload.writeAll();
    await workload.during(async () => {
      cluster.startNode("n3");
      await atRest(cluster, three);
    });
    await cluster.kill("n2");
    await workload.writeAll();
    await workload.during(async () => {
      cluster.startNode("n2");
      cluster.startNode("n4");
      await atRest(cluster, four);
    });
    await expectOnOwners(cluster, four);
  }, 600_000);

  it("grows from three nodes to five, refills a lost disk, and shrinks to three", async () => {
    const cluster = await form(three);
    const workload = new Workload(await cluster.client());
    await workload.writeAll();
    await workload.during(async () => {
      for (const node of ["n4", "n5"]) cluster.startNode(node);
      await atRest(cluster, five);
    });
    await workload.during(async () => {
      await cluster.kill("n4");
      rmSync(join(cluster.directory, "n4"), { recursive: true });
      cluster.startNode("n4");
      await atRest(cluster, five);
    });
    await workload.during(async () => {
      for (const node of ["n1", "n2"]) expect(await cluster.run("cluster", "remove", node)).toMatchObject({ code: 0 });
    });
    await expectOnOwners(cluster, five.slice(2));
  }, 600_000);

  it("is in a backup and in dumps, and a restore keeps newer writes", async () => {
    const [source, target] = [await form(four), await form(["n1"])];
    const client = await source.client();
    const workload = new Workload(client);
    await workload.writeAll();
    await client.ring(atom("é"), { n: 1 }).put("\ufeffü", new Map([[1, new Uint8Array(400_000)]]));
    const [file, dump] = [join(source.directory, "backup"), join(source.directory, "dump")];
    const live = keys.filter((key) => workload.valueOf(key) !== undefined);
    const backup = await source.run("backup", "--out", file, "--json");
    expect(JSON.parse(backup.stdout)).toMatchObject({ ringEntries: live.length + 1 });
    expect(JSON.parse(readFileSync(file, "utf8").split("\n")[0] ?? "")).toMatchObject({ format: 2 });

    const restored = await target.client();
    await restored.ring("b").put(live[0] as string, "newer");
    expect((await target.run("restore", file)).stderr).toContain("the ring has data");
    const restore = await target.run("restore", file, "--continue", "--json");
    expect(JSON.parse(restore.stdout)).toMatchObject({ ringEntries: live.length, ringEntriesOutdated: 1 });
    const expected = keys.map((key) => (key === live[0] ? "newer" : workload.valueOf(key)));
    expect(await forKeys((key) => restored.ring("b").read(key))).toEqual(expected);
    expect(await restored.ring(atom("é"), { n: 1 }).read("\ufeffü")).toEqual(new Map([[1, new Uint8Array(400_000)]]));

    // Three of four nodes have a majority of each key's replicas.
    await workload.writeAll();
    for (const node of three) {
      await source.kill(node);
      expect(await source.dump(join(source.directory, node), dump)).toMatchObject({ code: 0 });
      expect(await target.run("restore", dump, "--ring-only")).toMatchObject({ code: 0 });
      expect((await target.run("restore", dump, "--no-ring")).stdout).toContain("the ring, because of --no-ring");
    }
    expect(await forKeys((key) => restored.ring("b").read(key))).toEqual(keys.map((key) => workload.valueOf(key)));
  }, 600_000);
});

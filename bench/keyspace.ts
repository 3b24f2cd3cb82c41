/**
 * What a keyspace costs its client: routing beside direct calls of the same shards, and a long list in a small heap.
 *
 *   npm run bench:keyspace -- [--quick] [routing] [list]     default: both
 *
 * `--quick` only shows that the program works. Its sizes are too small for figures.
 */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { connect } from "#api/client";
import { forEachOf, median, round } from "#cli/bench/load";
import { type BenchCluster, startCluster } from "./cluster.ts";

const words = process.argv.slice(2);
const isQuick = words.includes("--quick");
const callers = isQuick ? 16 : 256;
const value = Buffer.alloc(128, "v");

/** Returns the microseconds of this process's CPU time for one of `count` calls. */
async function cpuOf(count: number, call: (n: number) => Promise<unknown>): Promise<number> {
  const before = process.cpuUsage();
  await forEachOf(0, count, callers, call);
  const { user, system } = process.cpuUsage(before);
  return (user + system) / count;
}

/** Both ways send the same requests. The direct one has looked up each key's shard beforehand. */
async function routing({ client }: BenchCluster): Promise<void> {
  await client.admin.ensureKeyspace("routed", { shards: 16 });
  const store = client.keyspace("routed");
  const keys = Array.from({ length: 1000 }, (_, at) => `account/${at}`);
  const shards = await Promise.all(keys.map((key) => store.shardOf(key)));
  const byName = new Map(shards.map((shard) => [shard, client.ensemble(shard)]));
  const direct = shards.map((shard) => byName.get(shard) ?? store);
  const [count, pairs, warmUp] = isQuick ? [1000, 2, 1] : [4000, 40, 4];
  for (const op of ["put", "get"] as const) {
    const through = (stores: readonly (typeof direct)[number][]) => (n: number) => {
      const [to, key] = [stores[n % keys.length] ?? store, keys[n % keys.length] ?? ""];
      return op === "put" ? to.put(key, value) : to.get(key);
    };
    const ways = [through(direct), through(keys.map(() => store))];
    const samples: number[][] = [];
    for (let pair = -warmUp; pair < pairs; pair += 1) {
      const sample = [0, 0];
      for (const at of pair % 2 === 0 ? [0, 1] : [1, 0]) sample[at] = await cpuOf(count, ways[at] as (typeof ways)[0]);
      if (pair >= 0) samples.push(sample);
    }
    const [directUs, routedUs] = [0, 1].map((at) => round(median(samples.map((sample) => sample[at] ?? 0))));
    const ratio = median(samples.map(([one = 0, other = 0]) => other / one)).toFixed(3);
    console.log(
      `${op}: direct ${directUs} µs of the client's CPU, routed ${routedUs} µs; median ratio of ${pairs} pairs ${ratio}`,
    );
  }
}

/** The keys of one commit share a tag, which comes last, so that neighbours in the list are in different shards. */
async function list({ client, url }: BenchCluster): Promise<void> {
  const [count, perCommit] = [isQuick ? 20_000 : 1_000_000, 250];
  await client.admin.ensureKeyspace("listed", { shards: 64, replicas: 1 });
  const tags = count / perCommit;
  await forEachOf(0, tags, 8, (tag) => {
    const commit = client.keyspace("listed").atomic();
    for (let n = tag; n < count; n += tags) commit.put(`${String(n).padStart(7, "0")}/{${tag}}`, value);
    return commit.commit({ timeoutMs: 60_000 });
  });
  const args = ["--max-old-space-size=128", import.meta.filename, "--reader", url, String(count)];
  console.log((await promisify(execFile)(process.execPath, args)).stdout.trim());
}

async function read(servers: string, wanted: number): Promise<void> {
  const client = await connect({ cluster: "bench", servers, timeoutMs: 60_000 });
  const beganMs = performance.now();
  let [count, heapBytes] = [0, 0];
  for await (const entry of client.keyspace<Buffer>("listed").list()) {
    if (Number.parseInt(entry.key, 10) !== count || !value.equals(entry.value))
      throw new Error(`entry ${count} is ${entry.key}`);
    if ((count += 1) % 5000 === 0) heapBytes = Math.max(heapBytes, process.memoryUsage().heapUsed);
  }
  if (count !== wanted) throw new Error(`${count} of ${wanted} keys were listed`);
  const [seconds, residentMb] = [
    round((performance.now() - beganMs) / 1000),
    Math.round(process.resourceUsage().maxRSS / 1024),
  ];
  console.log(
    `list: ${count} keys of 64 shards in order, ${seconds} s; largest heap ${Math.round(heapBytes / 2 ** 20)} MiB, resident ${residentMb} MiB`,
  );
  await client.close();
}

if (words[0] === "--reader") await read(words[1] ?? "", Number(words[2]));
else {
  const parts = Object.entries({ routing, list });
  const chosen = parts.filter(([name]) => words.includes(name));
  for (const [, part] of chosen.length > 0 ? chosen : parts) {
    const cluster = await startCluster(console.error);
    try {
      await cluster.client.admin.enable("n1", { timeoutMs: 60_000 });
      for (const node of ["n2", "n3"]) await cluster.client.admin.join(node, "n1", { timeoutMs: 60_000 });
      await part(cluster);
    } finally {
      await cluster.stop();
    }
  }
}

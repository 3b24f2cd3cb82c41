/**
 * `node dist/bench/bulk.js`: the time and memory of backup, restore, catch-up, clear and dump at two sizes. Every command and every node runs with a heap
 * of 128 MB. It exits with 1 if a job fails, or if its time grows more than 1.2 times as fast as the data. It needs Linux, and free disk space of
 * seven times the larger size.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { rmSync } from "node:fs";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { text } from "node:stream/consumers";
import { setTimeout as delay } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect, type QuorateClient, QuorateError } from "#api/quorate";
import { findNatsServer, startNatsServer } from "#cli/up/nats-server";
import { cpuSecondsOf, untilQuiet } from "./processes.ts";

const { values: flags } = parseArgs({
  options: {
    megabytes: { type: "string", default: "200,2000" },
    "value-bytes": { type: "string", default: "100000" },
  },
});
const sizes = flags.megabytes.split(",").map(Number);
const valueBytes = Number(flags["value-bytes"]);
const main = resolve(import.meta.dirname, "../cli/main.js");
const sampleMs = 50;
const timeoutMs = 3_600_000;
const maxGrowth = 1.2;
/** Four times the default times of elections, so that a busy machine changes no leader in the middle of a job. */
const settings = Object.entries({
  tickMs: 400,
  followerTimeoutMs: 1800,
  electionJitterMs: 800,
  quorumTimeoutMs: 1200,
  prefollowTimeoutMs: 800,
  probeDelayMs: 400,
  leaseMs: 1200,
}).flatMap(([name, value]) => ["--set", `${name}=${value}`]);

interface Cost {
  readonly seconds: number;
  /** Of the command and the nodes together. */
  readonly cpuSeconds: number;
  /** The peak anonymous memory of the process that does the job. It leaves out the table files that LevelDB maps. */
  readonly megabytes: number;
}

function start(...args: readonly string[]): ChildProcess {
  const argv = ["--max-old-space-size=128", main, ...args];
  return spawn(process.execPath, argv, { stdio: ["ignore", "pipe", "inherit"] });
}

async function stop(node: ChildProcess): Promise<void> {
  if (node.exitCode !== null || node.signalCode !== null) return;
  node.kill("SIGTERM");
  await once(node, "exit");
}

async function anonymousMegabytesOf(pid: number): Promise<number> {
  const status = await readFile(`/proc/${pid}/status`, "utf8").catch(() => "");
  return Number(/RssAnon:\s+(\d+)/.exec(status)?.[1] ?? 0) / 1024;
}

/** Samples `worker` until `job` ends. @param nodes the other processes whose CPU time counts. */
async function measure(worker: ChildProcess, nodes: readonly ChildProcess[], job: Promise<unknown>): Promise<Cost> {
  const [pid, others] = [worker.pid ?? 0, nodes.flatMap((node) => node.pid ?? [])];
  const startMs = performance.now();
  const before = await cpuSecondsOf([pid, ...others]);
  const ended = job.then(() => true);
  let [own, megabytes] = [0, 0];
  do {
    own = Math.max(own, await cpuSecondsOf([pid]));
    megabytes = Math.max(megabytes, await anonymousMegabytesOf(pid));
  } while (!(await Promise.race([ended, delay(sampleMs, false)])));
  const seconds = (performance.now() - startMs) / 1000;
  return { seconds, cpuSeconds: own + (await cpuSecondsOf(others)) - before, megabytes };
}

/** Runs a command, and checks that it reports `entries` entries. */
async function command(nodes: readonly ChildProcess[], entries: number, ...args: readonly string[]): Promise<Cost> {
  await untilQuiet(nodes.flatMap(({ pid }) => pid ?? []));
  const child = start(...args, "--json");
  const job = Promise.all([text(child.stdout as NodeJS.ReadableStream), once(child, "exit")]).then(([out]) => {
    const report = (child.exitCode === 0 ? JSON.parse(out) : {}) as { entries?: number; deleted?: number };
    if ((report.entries ?? report.deleted) !== entries) throw new Error(`quorate ${args.join(" ")} failed: ${out}`);
  });
  return measure(child, nodes, job);
}

async function fill(client: QuorateClient, entries: number): Promise<void> {
  await client.admin.ensureEnsemble("source", { members: ["n1"] }, { timeoutMs });
  let next = 0;
  const writer = async (): Promise<void> => {
    while (next < entries)
      await client.ensemble("source").put(`key/${(next += 1)}`, randomBytes(valueBytes), { timeoutMs });
  };
  await Promise.all(Array.from({ length: Math.min(200, Math.ceil(2e6 / valueBytes)) }, writer));
}

async function catchUp(client: QuorateClient): Promise<void> {
  await client.admin.updateMembers("source", [{ add: "n2" }], { timeoutMs }).catch((error: unknown) => {
    // After a change of leader, the next leader continues the change.
    if (!(error instanceof QuorateError && error.code === "UNKNOWN_OUTCOME")) throw error;
  });
  const untilMs = performance.now() + timeoutMs;
  const isCopied = async (): Promise<boolean> =>
    (await client.status()).ensembles["source"]?.peers.some(({ node, trusted }) => node === "n2" && trusted) === true;
  while (!(await isCopied())) {
    if (performance.now() > untilMs) throw new Error("n2 has not copied the data");
    await delay(100);
  }
}

async function runJobs(url: string, dir: string, megabytes: number): Promise<Record<string, Cost>> {
  const entries = Math.round((megabytes * 1e6) / valueBytes);
  const cluster = `bulk${megabytes}`;
  const target = ["--nats", url, "--cluster", cluster];
  const nodeFlags = [...target, "--members", "n1", "--log-level", "error", ...settings];
  const [n1, n2] = ["n1", "n2"].map((name) =>
    start("node", "--name", name, "--data", join(dir, name), ...nodeFlags),
  ) as [ChildProcess, ChildProcess];
  const [nodes, file] = [[n1, n2], join(dir, "backup")];
  const client = await connect({ cluster, servers: url });
  const costs: Record<string, Cost> = {};
  const record = (job: string, cost: Cost): void => {
    costs[job] = cost;
    const times = `${cost.seconds.toFixed(1)} s, ${cost.cpuSeconds.toFixed(1)} s of CPU`;
    console.log(`${job} of ${megabytes} MB: ${times}, ${cost.megabytes.toFixed(0)} MB of memory`);
  };
  try {
    await Promise.all(nodes.map((node) => once(node.stdout as NodeJS.ReadableStream, "data")));
    await fill(client, entries);
    record("backup", await command(nodes, entries, "backup", "source", "--out", file, ...target));
    record("restore", await command(nodes, entries, "restore", file, "--as", "source=copy", ...target));
    await rm(file);
    record("clear", await command(nodes, entries, "kv", "clear", "copy", "--all", "--timeout", "60000", ...target));
    await untilQuiet(nodes.flatMap(({ pid }) => pid ?? []));
    record("catch-up", await measure(n2, [n1], catchUp(client)));
    await Promise.all(nodes.map(stop));
    // The dump of the new member also shows that its copy is complete.
    record("dump", await command([], entries, "dump", join(dir, "n2"), "--out", file));
    return costs;
  } finally {
    await client.close();
    await Promise.all(nodes.map(stop));
  }
}

const bin = await findNatsServer({ progress: console.error });
if (bin === null) throw new Error("no nats-server: install the package nats-server, or set NATS_SERVER_BIN");
const nats = await startNatsServer({ bin });
const results: Record<string, Cost>[] = [];
try {
  for (const megabytes of sizes) {
    const dir = await mkdtemp(join(tmpdir(), "quorate-bench-"));
    const costs = await runJobs(nats.url, dir, megabytes).finally(() => rmSync(dir, { recursive: true, force: true }));
    results.push(costs);
  }
} finally {
  await nats.stop();
}
const allowed = (maxGrowth * (sizes.at(-1) ?? 1)) / (sizes[0] ?? 1);
for (const [job, small] of Object.entries(results[0] ?? {})) {
  const large = results.at(-1)?.[job] ?? small;
  const [wall, cpu] = [large.seconds / small.seconds, large.cpuSeconds / small.cpuSeconds];
  console.log(
    `${job}: ${wall.toFixed(1)} times the wall time, ${cpu.toFixed(1)} times the CPU time; ${allowed} are allowed`,
  );
  if (Math.max(wall, cpu) > allowed) process.exitCode = 1;
}

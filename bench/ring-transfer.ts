/**
 * `npm run bench:ring-transfer`: two nodes join three that hold the ring's keys, the first on an idle cluster and the second under requests, and one is removed. Reports the
 * time of the move, the nodes' memory, the latency of requests before, during and after it, and the traffic at rest.
 */
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { parseArgs } from "node:util";
import { connect as connectNats } from "@nats-io/transport-node";
import { connect, type QuorateClient } from "#api/quorate";
import { findNatsServer, startNatsServer } from "#cli/up/nats-server";

const { values } = parseArgs({
  options: {
    keys: { type: "string", default: "20000,200000" },
    rate: { type: "string", default: "200" },
    seconds: { type: "string", default: "20" },
    set: { type: "string", multiple: true, default: [] },
    refill: { type: "boolean", default: false },
    "no-traffic": { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
const help = `usage: npm run bench:ring-transfer -- [options]
  --keys L      list of sizes, default 20000,200000
  --rate N      requests a second, half of them writes, default 200
  --seconds S   the measurements of latency and traffic without a move, default 20
  --set K=V     a setting of the nodes, for example ringHandoffRate=1000
  --refill      measures instead how long a node with an empty directory copies its part: idle, and with --rate
  --no-traffic  skips the measurement of traffic, which takes a minute`;
const [rate, quietMs] = [Number(values.rate), Number(values.seconds) * 1000];
const [pollMs, warmUpMs] = [500, 10_000];
const value = new Uint8Array(128).fill(7);

class Nodes {
  readonly #url: string;
  readonly #dir: string;
  readonly #running = new Map<string, ChildProcess>();

  constructor(url: string, dir: string) {
    this.#url = url;
    this.#dir = dir;
  }

  start(name: string): void {
    const where = ["--name", name, "--nats", this.#url, "--cluster", "bench", "--data", join(this.#dir, name)];
    const args = [resolve(import.meta.dirname, "../cli/main.js"), "node", ...where, "--members", "n1,n2,n3"];
    args.push(...values.set.flatMap((setting) => ["--set", setting]));
    this.#running.set(name, spawn(process.execPath, args, { stdio: "ignore" }));
  }

  /** Kills a node, and starts it with an empty directory. */
  async wipe(name: string): Promise<void> {
    const node = this.#running.get(name) as ChildProcess;
    node.kill("SIGKILL");
    await once(node, "exit");
    await rm(join(this.#dir, name), { recursive: true });
    this.start(name);
  }

  /** The largest anonymous memory of any node, on Linux. The files that LevelDB maps do not count. */
  memoryMiB(): number {
    const of = ({ pid }: ChildProcess): number =>
      Number(/^RssAnon:\s+(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0);
    return Math.round(
      Math.max(...[...this.#running.values()].filter(({ exitCode }) => exitCode === null).map(of)) / 1024,
    );
  }

  async stop(): Promise<void> {
    const running = [...this.#running.values()].filter(({ exitCode }) => exitCode === null);
    await Promise.all(running.map((node) => (node.kill("SIGKILL"), once(node, "exit"))));
  }
}

interface Window {
  readonly fromMs: number;
  readonly toMs: number;
  readonly peakMiB: number;
  /** The share of the host's CPU time that was busy, and the share that its hypervisor withheld. */
  readonly cpu: string;
}

/** The host's CPU time since its boot, on Linux. */
function cpuTicks(): { readonly all: number; readonly idle: number; readonly stolen: number } {
  const ticks = (readFileSync("/proc/stat", "utf8").split("\n")[0] ?? "").split(/ +/).slice(1, 9).map(Number);
  const [idle = 0, waiting = 0] = ticks.slice(3);
  return { all: ticks.reduce((sum, one) => sum + one), idle: idle + waiting, stolen: ticks[7] ?? 0 };
}

function cpuSince(before: ReturnType<typeof cpuTicks>): string {
  const now = cpuTicks();
  const [all, idle, stolen] = [now.all - before.all, now.idle - before.idle, now.stolen - before.stolen];
  return `${Math.round((100 * (all - idle - stolen)) / all)} % busy, ${Math.round((100 * stolen) / all)} % stolen`;
}

/**
 * Polls the status as an operator would, until `count` nodes are at rest and `minMs` have passed. The measurements without a move poll too.
 * @returns the time from the last poll that has shown no move.
 */
async function atRest(client: QuorateClient, nodes: Nodes, count: number, minMs = 0): Promise<Window> {
  const [beganMs, ticks] = [performance.now(), cpuTicks()];
  let [fromMs, calmMs, peakMiB] = [Infinity, beganMs, 0];
  for (;;) {
    const askedMs = performance.now();
    const { ring = {}, nodes: members } = await client.status({ timeoutMs: 30_000 });
    const all = members.flatMap((node) => ring[node] ?? []);
    if (all.some(({ state }) => state === "moving")) fromMs = Math.min(fromMs, calmMs);
    calmMs = askedMs;
    peakMiB = Math.max(peakMiB, nodes.memoryMiB());
    const isAtRest = all.length === count && all.every((one) => one.state === "settled" && one.toHandOff === 0);
    if (members.length === count && isAtRest && askedMs - beganMs >= minMs)
      return { fromMs: fromMs === Infinity ? beganMs : fromMs, toMs: performance.now(), peakMiB, cpu: cpuSince(ticks) };
    await sleep(pollMs);
  }
}

const secondsOf = ({ fromMs, toMs }: Window): string => `${((toMs - fromMs) / 1000).toFixed(1)} s`;

/** Sends requests at a fixed rate, whether or not earlier ones have ended. */
class Load {
  readonly #calls: { readonly atMs: number; readonly tookMs: Promise<number> }[] = [];
  readonly #timer: NodeJS.Timeout;

  constructor(client: QuorateClient, keys: number) {
    const ring = client.ring<Uint8Array>("bench");
    this.#timer = setInterval(() => {
      const [count, atMs] = [this.#calls.length, performance.now()];
      const key = `k${(count * 7919) % keys}`;
      const tookMs = (count % 2 === 0 ? ring.put(key, value) : ring.read(key)).then(
        (result) => (result === undefined ? Infinity : performance.now() - atMs),
        () => Infinity,
      );
      this.#calls.push({ atMs, tookMs });
    }, 1000 / rate);
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  /** Summarizes the requests that began in the windows. */
  async latency(...windows: readonly Window[]): Promise<{ readonly p99: number; readonly text: string }> {
    const calls = this.#calls.filter(({ atMs }) => windows.some(({ fromMs, toMs }) => atMs >= fromMs && atMs < toMs));
    const times = (await Promise.all(calls.map(({ tookMs }) => tookMs))).sort((a, b) => a - b);
    const at = (share: number): number => times[Math.ceil(times.length * share) - 1] ?? Number.NaN;
    const failed = `${times.filter((ms) => ms === Infinity).length} of ${times.length} failed`;
    const [p50, p99, max] = [0.5, 0.99, 1].map((share) => at(share).toFixed(1));
    return { p99: at(0.99), text: `p50 ${p50} ms, p99 ${p99} ms, slowest ${max} ms, ${failed}` };
  }
}

/** Runs a join and a removal under requests. Each is compared with the requests just before and just after it, because the host's speed varies. */
async function underLoad(url: string, operator: QuorateClient, nodes: Nodes, keys: number): Promise<string[]> {
  const client = await connect({ cluster: "bench", servers: url, timeoutMs: 30_000 });
  const load = new Load(client, keys);
  const changes = [
    ["4 nodes become 5", 5, async () => nodes.start("n5")],
    ["5 nodes become 4", 4, () => operator.admin.remove("n4", { timeoutMs: 3_600_000 })],
  ] as const;
  const lines: string[] = [];
  try {
    await atRest(operator, nodes, 4, warmUpMs);
    let before = await atRest(operator, nodes, 4, quietMs);
    for (const [what, count, change] of changes) {
      const [move] = await Promise.all([atRest(operator, nodes, count), change()]);
      const after = await atRest(operator, nodes, count, quietMs);
      const [during, without] = [await load.latency(move), await load.latency(before, after)];
      const ratio = (during.p99 / without.p99).toFixed(2);
      lines.push(
        `${what}, under requests: ${secondsOf(move)}, ${move.peakMiB} MiB at most, ${ratio} times the p99`,
        `  during the move: ${during.text}; CPU ${move.cpu}`,
        `  before and after: ${without.text}; CPU ${before.cpu}, then ${after.cpu}`,
      );
      before = after;
    }
    return lines;
  } finally {
    load.stop();
    await client.close();
  }
}

/** Replaces the disk of a node four times, in turns without and with requests. Each time lasts from the node's start until it has all keys. */
async function refills(client: QuorateClient, nodes: Nodes, keys: number, say: (text: string) => void): Promise<void> {
  for (const hasLoad of [false, true, true, false]) {
    const load = hasLoad ? new Load(client, keys) : undefined;
    await nodes.wipe("n3");
    const beganMs = performance.now();
    for (let isFull = false; !isFull; await sleep(pollMs)) {
      const status = (await client.status({ timeoutMs: 30_000 })).ring?.["n3"];
      isFull = status?.state === "settled" && status.keys >= keys;
    }
    load?.stop();
    say(`refill with ${hasLoad ? rate : 0} requests a second: ${((performance.now() - beganMs) / 1000).toFixed(1)} s`);
    await sleep(warmUpMs / 2);
  }
}

async function bytesPerSecond(url: string): Promise<number> {
  const connection = await connectNats({ servers: url });
  let bytes = 0;
  connection.subscribe(">", { callback: (_, message) => void (bytes += message.data.length) });
  await sleep(quietMs);
  await connection.close();
  return Math.round((1000 * bytes) / quietMs);
}

async function measure(url: string, nodes: Nodes, keys: number): Promise<void> {
  const say = (text: string): void => console.log(`${keys} keys: ${text}`);
  for (const name of ["n1", "n2", "n3"]) nodes.start(name);
  const client = await connect({ cluster: "bench", servers: url, timeoutMs: 30_000 });
  try {
    await atRest(client, nodes, 3);
    await sleep(2000);
    if (!values["no-traffic"])
      say(`traffic of the cluster before the ring is used: ${await bytesPerSecond(url)} bytes a second`);
    const ring = client.ring<Uint8Array>("bench", { w: 3 });
    let next = 0;
    const fill = async (): Promise<void> => {
      while (next < keys) await ring.put(`k${next++}`, value);
    };
    await Promise.all(Array.from({ length: 256 }, fill));
    // The failure detector pings for 30 seconds after the last request.
    await sleep(values["no-traffic"] ? 6000 : 31_000);
    if (!values["no-traffic"]) say(`traffic at rest: ${await bytesPerSecond(url)} bytes a second`);
    if (values.refill) return await refills(client, nodes, keys, say);
    const beforeMiB = nodes.memoryMiB();
    nodes.start("n4");
    const idle = await atRest(client, nodes, 4);
    say(
      `3 nodes become 4, idle: ${secondsOf(idle)}; largest node ${beforeMiB} MiB before, ${idle.peakMiB} MiB at most`,
    );
    for (const line of await underLoad(url, client, nodes, keys)) say(line);
  } finally {
    await client.close();
  }
}

async function main(): Promise<void> {
  if (values.help) return console.log(help);
  const bin = await findNatsServer({ progress: (text) => void process.stderr.write(`${text}\n`) });
  if (bin === null) throw new Error("no nats-server: install the package nats-server, or set NATS_SERVER_BIN");
  for (const keys of values.keys.split(",").map(Number)) {
    const [nats, dir] = [await startNatsServer({ bin }), await mkdtemp(join(tmpdir(), "quorate-bench-"))];
    const nodes = new Nodes(nats.url, dir);
    try {
      await measure(nats.url, nodes, keys);
    } finally {
      await nodes.stop();
      await nats.stop();
      await rm(dir, { recursive: true, force: true });
    }
  }
}

await main();

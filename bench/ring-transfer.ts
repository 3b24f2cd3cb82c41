/**
 * `npm run bench:ring-transfer`: two nodes join three that hold the ring's keys, the first on an idle cluster and the second under requests, and one is removed. Reports the
 * time of the move, the nodes' memory, the latency of requests before and during it, and the traffic at rest.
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
    seconds: { type: "string", default: "10" },
    "no-traffic": { type: "boolean", default: false },
    help: { type: "boolean", default: false },
  },
});
const help = `usage: npm run bench:ring-transfer -- [options]
  --keys L      list of sizes, default 20000,200000
  --rate N      requests a second, half of them writes, default 200
  --seconds S   the measurements of latency and traffic without a move, default 10
  --no-traffic  skips the measurement of traffic, which takes a minute`;
const [rate, quietMs] = [Number(values.rate), Number(values.seconds) * 1000];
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
    this.#running.set(name, spawn(process.execPath, args, { stdio: "ignore" }));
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

/** Waits until `count` nodes are at rest. @returns the milliseconds since the first of them was not, and the peak of memory. */
async function atRest(client: QuorateClient, nodes: Nodes, count: number, onMove = (): void => undefined) {
  let [sinceMs, peakMiB] = [0, 0];
  for (;;) {
    const { ring = {}, nodes: members } = await client.status({ timeoutMs: 30_000 });
    const all = members.flatMap((node) => ring[node] ?? []);
    if (sinceMs === 0 && all.some(({ state }) => state === "moving")) {
      sinceMs = performance.now();
      onMove();
    }
    peakMiB = Math.max(peakMiB, nodes.memoryMiB());
    if (
      members.length === count &&
      all.length === count &&
      all.every((one) => one.state === "settled" && one.toHandOff === 0)
    )
      return { ms: performance.now() - sinceMs, peakMiB };
    await sleep(250);
  }
}

/** Sends requests at a fixed rate, whether or not earlier ones have ended. The result stops them, and gives their p99. */
function startLoad(client: QuorateClient, keys: number): () => Promise<string> {
  const ring = client.ring<Uint8Array>("bench");
  const calls: Promise<number>[] = [];
  const timer = setInterval(() => {
    const [key, sinceMs] = [`k${(calls.length * 7919) % keys}`, performance.now()];
    const call = calls.length % 2 === 0 ? ring.put(key, value) : ring.read(key);
    calls.push(
      call.then(
        (result) => (result === undefined ? Infinity : performance.now() - sinceMs),
        () => Infinity,
      ),
    );
  }, 1000 / rate);
  return async () => {
    clearInterval(timer);
    const times = (await Promise.all(calls)).sort((a, b) => a - b);
    const at = (share: number): string => (times[Math.floor(times.length * share)] ?? Number.NaN).toFixed(1);
    return `p50 ${at(0.5)} ms, p99 ${at(0.99)} ms, ${times.filter((ms) => ms === Infinity).length} of ${times.length} failed`;
  };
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
    const beforeMiB = nodes.memoryMiB();
    nodes.start("n4");
    const idle = await atRest(client, nodes, 4);
    say(
      `3 nodes become 4, idle: ${(idle.ms / 1000).toFixed(1)} s; largest node ${beforeMiB} MiB before, ${idle.peakMiB} MiB at most`,
    );
    for (const what of ["warm-up", "requests without a move"]) {
      const stop = startLoad(client, keys);
      await sleep(quietMs);
      say(`${what}: ${await stop()}`);
    }
    const changes = [
      ["4 nodes become 5", 5, async () => nodes.start("n5")],
      ["5 nodes become 4", 4, () => client.admin.remove("n4", { timeoutMs: 3_600_000 })],
    ] as const;
    for (const [what, count, change] of changes) {
      let stop = async (): Promise<string> => "the move was too short to be seen";
      const [busy] = await Promise.all([
        atRest(client, nodes, count, () => void (stop = startLoad(client, keys))),
        change(),
      ]);
      say(`${what}, under requests: ${(busy.ms / 1000).toFixed(1)} s, ${busy.peakMiB} MiB at most; ${await stop()}`);
    }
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

/**
 * The cost of the gateway: three nodes and `quorate gateway` in processes of their own, and this process as the caller.
 *
 *   npm run bench:gateway -- [--quick] [PART...]     default: latency throughput
 *
 * `--quick` only shows that the program works. Its runs are too short for figures.
 */
import { join } from "node:path";
import { connect as connectNats, type NatsConnection } from "@nats-io/transport-node";
import { measure, median, round } from "#cli/bench/load";
import { preciseCpuSecondsOf } from "./processes.ts";
import { etcd } from "./systems/etcd.ts";
import { Member, startProcess } from "./systems/member.ts";
import { type RunningQuorate, startQuorate } from "./systems/quorate.ts";
import { requestTimeoutMs, untilItWorks, withSystem } from "./systems/system.ts";

type Operation = (n: number) => Promise<unknown>;

const words = process.argv.slice(2);
const isQuick = words.includes("--quick");
const rounds = isQuick ? 1 : 5;
const value = "v".repeat(128);
const keyOf = (n: number): string => `key.${n % 1000}`;

interface Setup {
  readonly quorate: RunningQuorate;
  readonly gatewayPid: number;
  /** Sends JSON to the gateway, or with the subject `echo` to a process that only sends it back. */
  readonly request: (subject: string, fields: object) => Promise<unknown>;
}

function requester(nats: NatsConnection, ensemble: string): Setup["request"] {
  return async (subject, fields) => {
    const message = await nats.request(subject, JSON.stringify({ ensemble, ...fields }), { timeout: requestTimeoutMs });
    const reply = message.json<{ readonly error?: { readonly message: string } }>();
    if (reply.error !== undefined) throw new Error(reply.error.message);
    return reply;
  };
}

const [getSubject, putSubject] = ["quorate.bench.api.any.get", "quorate.bench.api.any.put"];

/** Returns the median time of sequential calls, in microseconds. */
async function medianMicros(operation: Operation, ms: number): Promise<number> {
  const times: number[] = [];
  for (const untilMs = performance.now() + ms; performance.now() < untilMs;) {
    const beganMs = performance.now();
    await operation(times.length);
    times.push(1000 * (performance.now() - beganMs));
  }
  return median(times);
}

async function latency({ quorate, request }: Setup): Promise<void> {
  const store = quorate.client.ensemble(quorate.names[0] ?? "");
  const operations: readonly Operation[] = [
    (n) => request("echo", { key: keyOf(n), value }),
    (n) => store.put(keyOf(n), value),
    (n) => request(putSubject, { key: keyOf(n), value }),
    (n) => store.get(keyOf(n)),
    (n) => request(getSubject, { key: keyOf(n) }),
  ];
  for (const operation of operations) await medianMicros(operation, isQuick ? 50 : 3000);
  const samples = operations.map((): number[] => []);
  // The latency of a disk drifts, so the operations take many short turns.
  for (let turn = 0; turn < 4 * rounds; turn += 1)
    for (const [at, operation] of operations.entries()) samples[at]?.push(await medianMicros(operation, 200));
  const [trip = 0, ...others] = samples.map((turns) => Math.round(median(turns)));
  console.log(`one caller: a NATS round trip takes ${trip} µs`);
  for (const [at, name] of ["put", "get"].entries()) {
    const [client = 0, gateway = 0] = others.slice(2 * at);
    const more = round((gateway - client) / trip);
    console.log(`  ${name}: client ${client} µs, gateway ${gateway} µs: ${more} round trips more`);
  }
}

async function throughput({ quorate, request, gatewayPid }: Setup): Promise<void> {
  const store = quorate.client.ensemble(quorate.names[0] ?? "");
  const systems = new Map<string, Operation>([
    ["client", (n) => store.put(keyOf(n), value)],
    ["gateway", (n) => request(putSubject, { key: keyOf(n), value })],
  ]);
  const run = async (): Promise<void> => {
    const rates = new Map([...systems.keys()].map((name): [string, number[]] => [name, []]));
    let [errors, puts] = [0, 0];
    const cpuBefore = await preciseCpuSecondsOf([gatewayPid]).catch(() => Number.NaN);
    for (let turn = 0; turn < rounds; turn += 1)
      for (const [name, operation] of systems) {
        const counted: Operation = (n) => operation(n).then(() => (puts += name === "gateway" ? 1 : 0));
        const measured = await measure(64, isQuick ? 200 : 2000, counted);
        rates.get(name)?.push(measured.perSecond);
        errors += measured.errors;
      }
    const cpuSeconds = (await preciseCpuSecondsOf([gatewayPid]).catch(() => Number.NaN)) - cpuBefore;
    console.log(`64 callers: ${errors} errors, ${Math.round((1e6 * cpuSeconds) / puts)} µs of the gateway's CPU a put`);
    for (const [name, all] of rates) console.log(`  ${name}: ${median(all)} puts a second (${all.join(", ")})`);
  };
  const missing = isQuick ? "--quick" : await etcd.missing();
  if (missing !== null) return run().then(() => console.log(`  etcd is left out: ${missing}`));
  return withSystem(etcd.start, async ({ store: { put } }) => {
    if (put !== undefined) systems.set((await etcd.version?.()) ?? "etcd", (n) => put(keyOf(n)));
    await run();
  });
}

async function main(quorate: RunningQuorate): Promise<void> {
  const gateway = [join(import.meta.dirname, "../cli/main.js"), "gateway", "--nats", quorate.url, "--cluster", "bench"];
  const members = [gateway, [import.meta.filename, "echo", quorate.url]].map(
    (args) => new Member(args[1] ?? "", () => startProcess(process.execPath, args)),
  );
  // Without this option, the NATS client captures a stack trace for each request.
  const nats = await connectNats({ servers: quorate.url, noAsyncTraces: true });
  try {
    const request = requester(nats, quorate.names[0] ?? "");
    for (const subject of [getSubject, "echo"]) await untilItWorks(() => request(subject, { key: "ready" }));
    const named = words.filter((word) => !word.startsWith("--"));
    for (const [name, part] of Object.entries({ latency, throughput }))
      if (named.length === 0 || named.includes(name))
        await part({ quorate, request, gatewayPid: members[0]?.pid ?? 0 });
  } finally {
    await nats.close();
    await Promise.all(members.map((member) => member.end("SIGTERM")));
  }
}

if (words[0] === "echo") {
  const nats = await connectNats({ servers: words[1] ?? "", reconnect: false });
  nats.subscribe("echo", { callback: (_, message) => void message.respond(message.data) });
} else await withSystem((dir) => startQuorate(dir, { ensembles: 1 }), main);

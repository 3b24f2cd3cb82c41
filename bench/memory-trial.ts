/**
 * Fills three real nodes until they refuse new keys, kills the leader, restarts all, deletes half of the keys, and
 * writes again. A watchdog kills a node whose anonymous memory passes the limit. The exit code is 0 only if it has
 * never fired, and no acknowledged write is missing. It needs Linux, and takes minutes for each kind of key.
 *
 *   node dist/bench/memory-trial.js plain|ttl|long [LIMIT_IN_MIB [SETTING=VALUE...]]
 */
import { readFileSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { QuorateError } from "#api/quorate";
import { forEachOf } from "#cli/bench/load";
import { Checkout, ownRoot } from "./checkout.ts";
import { type RunningQuorate, startQuorate } from "./systems/quorate.ts";

const kinds = {
  plain: { keyBytes: 40, hasTtl: false },
  ttl: { keyBytes: 40, hasTtl: true },
  long: { keyBytes: 1000, hasTtl: false },
};
type Kind = (typeof kinds)[keyof typeof kinds];

const batchKeys = 400;
const writers = 4;
const watchdogMs = 20;
const patienceMs = 300_000;
const transient = ["UNAVAILABLE", "UNKNOWN_OUTCOME", "TIMEOUT", "NO_SUCH_ENSEMBLE"];

/** Returns 0 for a process that has ended. */
function anonymousMib(pid: number): number {
  try {
    return Number(/RssAnon:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? 0) / 1024;
  } catch {
    return 0;
  }
}

async function repeated<T>(call: () => Promise<T>): Promise<T> {
  for (const untilMs = performance.now() + patienceMs; ; await delay(200)) {
    try {
      return await call();
    } catch (error) {
      if (performance.now() > untilMs || !transient.includes((error as QuorateError).code)) throw error;
    }
  }
}

class Trial {
  readonly #running: RunningQuorate;
  readonly #kind: Kind;
  /** For each batch whose write was acknowledged, whether its even keys have been deleted since. */
  readonly #isHalved = new Map<number, boolean>();
  #batches = 0;
  #peakMib = 0;

  constructor(running: RunningQuorate, kind: Kind) {
    this.#running = running;
    this.#kind = kind;
  }

  /** Rejects when it has killed a node. */
  async watchdog(limitMib: number): Promise<never> {
    for (; ; await delay(watchdogMs, undefined, { ref: false }))
      for (const member of this.#running.cluster.members) {
        const mib = anonymousMib(member.pid);
        this.#peakMib = Math.max(this.#peakMib, mib);
        if (mib <= limitMib) continue;
        await member.end("SIGKILL");
        throw new Error(`the watchdog has killed ${member.name} at ${Math.ceil(mib)} MiB`);
      }
  }

  async run(): Promise<void> {
    const { cluster } = this.#running;
    const [refusal] = await Promise.all(Array.from({ length: writers }, () => this.#fill()));
    const filled = [...this.#isHalved.keys()];
    this.#report(`${filled.length * batchKeys} keys fit (${refusal})`);
    await (await cluster.leader()).end("SIGKILL");
    await repeated(() => this.#write(0));
    this.#report("a new leader overwrites keys");
    await Promise.all(cluster.members.map((member) => member.end("SIGKILL")));
    for (const member of cluster.members) member.startAgain();
    await this.#untilHealthy(false);
    this.#report("all have restarted");
    await forEachOf(0, filled.length, writers, (at) => repeated(() => this.#halve(filled[at] as number)));
    await this.#untilHealthy(true);
    this.#report("half is deleted, and no node warns of its memory");
    const more = Math.ceil(filled.length / 20);
    await forEachOf(0, more, writers, (at) => repeated(() => this.#write(this.#batches + at)));
    this.#report(`${more * batchKeys} new keys are written`);
    this.#report(`all ${await this.#verify()} acknowledged keys are there, and no deleted one`);
    const { ensembles } = await repeated(() => this.#running.client.status());
    const peers = ensembles[this.#store.name]?.peers ?? [];
    console.log(`the last epoch is ${Math.max(...peers.map(({ epoch }) => epoch))}; the start and the kills explain 3`);
  }

  #report(what: string): void {
    const now = this.#running.cluster.members.map(({ pid }) => Math.round(anonymousMib(pid))).join(", ");
    console.log(`${Math.round(performance.now() / 1000)} s: ${what}; peak ${Math.ceil(this.#peakMib)} MiB, now ${now}`);
    this.#peakMib = 0;
  }

  get #store() {
    return this.#running.client.ensemble<number>(this.#running.names[0] ?? "");
  }

  /** The keys arrive in an order that looks random. */
  #keyOf(n: number): string {
    return `k/${(Math.imul(n, 0x9e_37_79_b1) >>> 0).toString(16)}/`.padEnd(this.#kind.keyBytes, "x");
  }

  async #write(batch: number): Promise<void> {
    let commit = this.#store.atomic();
    for (let n = batch * batchKeys; n < (batch + 1) * batchKeys; n++)
      commit = commit.put(this.#keyOf(n), n, this.#kind.hasTtl ? { ttlMs: 86_400_000 + 100 * n } : {});
    await commit.commit();
    this.#isHalved.set(batch, false);
  }

  async #halve(batch: number): Promise<void> {
    let commit = this.#store.atomic();
    for (let n = batch * batchKeys; n < (batch + 1) * batchKeys; n += 2) commit = commit.delete(this.#keyOf(n));
    await commit.commit();
    this.#isHalved.set(batch, true);
  }

  /** @returns the message of the refusal. */
  async #fill(): Promise<string> {
    try {
      for (;;) {
        const batch = this.#batches++;
        await repeated(() => this.#write(batch));
      }
    } catch (error) {
      const { code, message } = error as QuorateError;
      if (code !== "NO_SPACE" || !message.includes("memory")) throw error;
      return message;
    }
  }

  async #untilHealthy(needsRoom: boolean): Promise<void> {
    for (const untilMs = performance.now() + patienceMs; ; await delay(500)) {
      const health = await repeated(() => this.#running.client.health());
      if (health.healthy && !(needsRoom && health.warnings.some(({ kind }) => kind.startsWith("memory-")))) return;
      if (performance.now() > untilMs) throw new Error(`the cluster has not recovered: ${JSON.stringify(health)}`);
    }
  }

  /** @returns the number of keys that must exist. */
  async #verify(): Promise<number> {
    const expected = [...this.#isHalved.values()].reduce((sum, isHalved) => sum + batchKeys / (isHalved ? 2 : 1), 0);
    let found = 0;
    await forEachOf(0, 16, writers, async (digit) => {
      const count = await repeated(() => this.#countAcknowledged(`k/${digit.toString(16)}`));
      found += count;
    });
    if (found !== expected) throw new Error(`${expected - found} acknowledged keys are missing`);
    return found;
  }

  async #countAcknowledged(prefix: string): Promise<number> {
    let found = 0;
    for await (const { key, value } of this.#store.list({ prefix })) {
      const isHalved = this.#isHalved.get(Math.floor(value / batchKeys));
      if (key !== this.#keyOf(value)) throw new Error(`${key} has the value of another key`);
      if (isHalved === true && value % 2 === 0) throw new Error(`the deleted key ${key} has returned`);
      if (isHalved !== undefined) found += 1;
    }
    return found;
  }
}

const [name = "", limit = "512", ...settings] = process.argv.slice(2);
if (!Object.hasOwn(kinds, name) || !(Number(limit) >= 128) || anonymousMib(process.pid) === 0) {
  console.error(
    "usage, on Linux: node dist/bench/memory-trial.js plain|ttl|long [LIMIT_IN_MIB, at least 128 [SETTING=VALUE...]]",
  );
  process.exit(2);
}
const dir = await mkdtemp(join(tmpdir(), "quorate-memory-trial-"));
const nodeArgs = [`memoryLimitBytes=${Number(limit) * 2 ** 20}`, ...settings].flatMap((one) => ["--set", one]);
const running = await startQuorate(dir, new Checkout(ownRoot), { nodeArgs });
try {
  const trial = new Trial(running, kinds[name as keyof typeof kinds]);
  await Promise.race([trial.watchdog(Number(limit)), trial.run()]);
} finally {
  await running.stop();
  await rm(dir, { recursive: true, force: true });
}

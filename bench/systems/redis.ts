/** One Redis server with `redlock`, as a peer for locks. */
import { createRequire } from "node:module";
import { endProcess, startProcess } from "./member.ts";
import { findProgram, freePorts, lockTtlMs, type Running, type System, versionOf } from "./system.ts";

const findRedis = (): Promise<string | null> => findProgram("redis-server", "REDIS_BIN");

async function start(dir: string, flags: readonly string[]): Promise<Running> {
  // The package redlock has no types.
  const load = createRequire(import.meta.url);
  const { Redis } = await import("ioredis");
  const Redlock = load("redlock") as new (...args: unknown[]) => {
    lock(name: string, ms: number): Promise<{ unlock(): Promise<void> }>;
  };
  const [port] = await freePorts(1);
  const beganMs = performance.now();
  const args = ["--bind", "127.0.0.1", "--port", String(port), "--dir", dir, ...flags];
  const server = startProcess((await findRedis()) ?? "redis-server", args);
  // The client reconnects until the server listens.
  const client = new Redis(`redis://127.0.0.1:${port}`).on("error", () => undefined);
  await client.set("ready", "");
  const locks = new Redlock([client], { retryCount: -1 });
  return {
    store: { acquire: (name) => locks.lock(name, lockTtlMs).then((lock) => ({ release: () => lock.unlock() })) },
    firstPutMs: performance.now() - beganMs,
    pids: () => [server.pid ?? 0],
    stop: () => {
      client.disconnect();
      return endProcess(server, "SIGKILL");
    },
  };
}

export const redis: System = {
  name: "redis",
  title: "Redis, not syncing",
  operations: [],
  missing: async () =>
    (await findRedis()) === null ? "no Redis: apt-get install redis-server, or set REDIS_BIN" : null,
  version: async () => `Redis ${await versionOf(await findRedis())}`,
  start: (dir) => start(dir, []),
};

export const syncingRedis: System = {
  ...redis,
  name: "redis-sync",
  title: "Redis, syncing",
  start: (dir) => start(dir, ["--appendonly", "yes", "--appendfsync", "always"]),
};

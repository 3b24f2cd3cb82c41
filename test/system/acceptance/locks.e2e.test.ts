/** Locks over real processes: holders that are killed or stand still, and leaders that are killed. Source: docs/guides/LOCKS.md. */
import { type ChildProcess, spawn } from "node:child_process";
import { appendFileSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { EnsembleClient } from "#services/types/public-types";
import { eventually, ProcessCluster } from "#test/support/cluster";

const main = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));

let cluster: ProcessCluster;
let store: EnsembleClient;
let file: string;

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  store = (await cluster.client()).ensemble("demo");
  file = join(cluster.directory, "log");
  writeFileSync(file, "");
});
afterAll(() => cluster.stop());

const lines = (): string[] =>
  readFileSync(file, "utf8")
    .split("\n")
    .filter((line) => line !== "");

interface Locked {
  readonly child: ChildProcess;
  readonly ended: Promise<number | null>;
}

/** `quorate lock`, with a shell script that has the log as $0. */
function locked(name: string, script: string, ...options: string[]): Locked {
  const target = ["--nats", cluster.url, "--cluster", cluster.name];
  const child = spawn(process.execPath, [main, "lock", name, ...target, ...options, "--", "sh", "-c", script, file], {
    stdio: ["ignore", "ignore", "pipe"],
  });
  return { child, ended: new Promise((resolve) => void child.once("exit", resolve)) };
}

it("commands run one after the other, with growing tokens, and their exit codes are passed on", async () => {
  const script = 'echo "begin $QUORATE_FENCING_TOKEN" >> "$0"; sleep 0.05; echo end >> "$0"; exit 7';
  const all = [1, 2, 3].map(() => locked("turns", script));
  expect(await Promise.all(all.map(({ ended }) => ended))).toEqual([7, 7, 7]);
  expect(lines().map((line) => line.split(" ")[0])).toEqual(["begin", "end", "begin", "end", "begin", "end"]);
  const tokens = lines().flatMap((line) => line.split(" ")[1] ?? []);
  expect(tokens).toEqual(tokens.toSorted((a, b) => Number(BigInt(a) - BigInt(b))));
  expect(new Set(tokens).size).toBe(3);
});

it("a holder that is killed gives way, and one that does not wait leaves at once", async () => {
  appendFileSync(file, "again\n");
  const holder = locked("job", 'echo "holding $$" >> "$0"; exec sleep 600', "--ttl", "3000");
  const isHolding = (): string | undefined => lines().find((line) => line.startsWith("holding"));
  await eventually("the first has the lock", isHolding);
  expect(await locked("job", "exit 0", "--wait", "0").ended).toBe(1);
  const next = store.acquire("job");
  holder.child.kill("SIGKILL");
  const lock = await next;
  expect(lock.isHeld).toBe(true);
  await lock.release();
});

it("one that is stopped while it waits leaves the queue at once", async () => {
  const held = await store.acquire("queue");
  const waiting = locked("queue", "exit 0", "--ttl", "60000");
  let told = "";
  waiting.child.stderr?.on("data", (data: Buffer) => (told += data.toString()));
  await eventually("it waits", () => told.includes("waiting for the lock queue"));
  const next = store.acquire("queue");
  waiting.child.kill("SIGTERM");
  expect(await waiting.ended).toBe(143);
  await held.release();
  await (await next).release();
});

it("a holder that stood still has lost the lock, knows it at once, and cannot write any more (L4, L6)", async () => {
  const program = join(cluster.directory, "holder.mjs");
  writeFileSync(
    program,
    `import { connect } from ${JSON.stringify(new URL("../../../dist/api/client.js", import.meta.url).href)};
    import { appendFileSync } from "node:fs";
    const client = await connect({ cluster: ${JSON.stringify(cluster.name)}, servers: ${JSON.stringify(cluster.url)} });
    const store = client.ensemble("demo");
    const session = await store.session({ ttlMs: 3000 });
    const lock = await store.acquire("paused", { session });
    await store.put("state", "first", { guard: lock });
    process.once("SIGCONT", () => {
      const held = lock.isHeld;
      store.put("state", "late", { guard: lock }).then(() => "ok", (error) => error.code).then((code) => {
        appendFileSync(process.argv[2], "woke " + held + " " + code + "\\n");
        process.exit();
      });
    });
    appendFileSync(process.argv[2], "paused " + process.pid + "\\n");`,
  );
  const child = spawn(process.execPath, [program, file], { stdio: "ignore" });
  await eventually("it holds the lock", () => lines().some((line) => line.startsWith("paused")));
  const next = store.acquire("paused");
  child.kill("SIGSTOP");
  const lock = await next;
  await eventually("written", () => store.put("state", "second", { guard: lock }).catch(() => undefined));
  child.kill("SIGCONT");
  const woke = await eventually("it wakes up", () => lines().find((line) => line.startsWith("woke")));
  expect(woke).toBe("woke false LOCK_LOST");
  expect((await store.get("state"))?.value).toBe("second");
  await lock.release();
});

it("locks and their queue survive a leader that is killed", async () => {
  const held = await store.acquire("survives");
  const other = (await cluster.client()).ensemble("demo");
  let isTaken = false;
  const next = other.acquire("survives").then((lock) => {
    isTaken = true;
    return lock;
  });
  await cluster.kill(await cluster.leader());
  await eventually("another one leads", async () => (await store.put("k", 1).catch(() => undefined)) !== undefined);
  expect([held.isHeld, isTaken]).toEqual([true, false]);
  await held.release();
  expect((await next).fencingToken > held.fencingToken).toBe(true);
});

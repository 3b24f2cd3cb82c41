/** A program that computes without a pause: the node says so, and in a thread of its own it does not notice. */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { findNatsServer } from "#cli/up/nats-server";
import { startTestNats } from "#test/support/nats-server";

const root = join(import.meta.dirname, "../../..");

/** Prints what it finds. */
const program = `
  import { connect, startNode } from "quorate";
  const [servers, dataDir] = process.argv.slice(1);
  const options = { name: "n1", cluster: "t", servers, dataDir, members: ["n1"], thread: true };
  const codeOf = (promise) => promise.then(() => "ok", ({ code }) => code);
  const call = { timeoutMs: 60000 };
  console.log(await codeOf(startNode({ ...options, dataDir: "/dev/null/n1" })));
  const node = await startNode(options);
  await node.whenJoined(call);
  // A call that has timed out leaves its reply behind, which no later call may take for its own.
  const { wait } = Atomics;
  node.status();
  Atomics.wait = () => "timed-out";
  for (let count = 0; count < 20; count += 1) node.status();
  Atomics.wait = wait;
  await node.createEnsemble("a", { members: ["n1"] }, call);
  await node.ready("a", call);
  // The late notification of one reply wakes the next call early. That call must still get the current status.
  Atomics.wait = () => ((Atomics.wait = wait), "ok");
  console.log(node.status().peers.some(({ ensemble }) => ensemble === "a") ? "current" : "stale");
  console.log(await codeOf(node.createEnsemble("a", { members: ["n1"] }, call)));
  const epochs = () => JSON.stringify(node.status().peers.map(({ ensemble, epoch, serving }) => [ensemble, epoch, serving]));
  const before = epochs();
  for (const untilMs = performance.now() + 3000; performance.now() < untilMs;);
  console.log(epochs() === before ? "the same leader" : before + epochs());
  const client = await connect({ cluster: "t", servers, timeoutMs: 30000 });
  console.log(await codeOf(client.ensemble("a").put("k", 1)));
  await client.close();
  await node.stop();
  await node.stop();
  console.log(await codeOf(node.ready("a")));
`;

it.skipIf((await findNatsServer()) === null)("does not stop a node in a thread of its own", async () => {
  const nats = await startTestNats();
  const directory = mkdtempSync(join(tmpdir(), "quorate-thread-"));
  try {
    const args = ["--input-type=module", "-e", program, nats.url, directory];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
    expect(stdout.trim().split("\n")).toEqual([
      "CONFIG",
      "current",
      "ENSEMBLE_EXISTS",
      "the same leader",
      "ok",
      "CLOSED",
    ]);
  } finally {
    await nats.stop();
    rmSync(directory, { recursive: true, force: true });
  }
});

/** The node's overdue timers run before the program's new one. */
const stallingProgram = `
  import { startNode } from "quorate";
  const [servers, dataDir] = process.argv.slice(1);
  const log = (level, message) => message.includes("stood still") && console.log(level, message);
  const node = await startNode({ name: "n1", cluster: "t", servers, dataDir, members: ["n1"], log });
  for (const untilMs = performance.now() + 1500; performance.now() < untilMs;);
  await new Promise((resolve) => setTimeout(resolve));
  await node.stop();
`;

it.skipIf((await findNatsServer()) === null)("is reported by a node in the same thread", async () => {
  const nats = await startTestNats();
  const directory = mkdtempSync(join(tmpdir(), "quorate-stall-"));
  try {
    const args = ["--input-type=module", "-e", stallingProgram, nats.url, directory];
    const { stdout } = await promisify(execFile)(process.execPath, args, { cwd: root });
    expect(stdout).toMatch(/^warn the node stood still for \d+ ms: /);
  } finally {
    await nats.stop();
    rmSync(directory, { recursive: true, force: true });
  }
});

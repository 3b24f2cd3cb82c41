/** Counts how often the process of an idle node wakes. Source: docs/reference/PERFORMANCE.md. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { expect, it, onTestFinished } from "vitest";
import { findNatsServer } from "#test/support/cluster";
import { startTestNats } from "#test/support/nats-server";

/** Every three seconds, this prints the rates of timer callbacks and of requests to the thread pool. */
const counter = `
  import { createHook } from "node:async_hooks";
  const types = new Map();
  let seen = [];
  let sinceMs = performance.now();
  createHook({ init: (id, type) => types.set(id, type), before: (id) => seen.push(types.get(id)) }).enable();
  setInterval(() => {
    const rateOf = (type) => (1000 * seen.filter((one) => one?.startsWith(type)).length) / (performance.now() - sinceMs);
    console.log("rates " + rateOf("Timeout") + " " + rateOf("FSREQ"));
    seen = [];
    sinceMs = performance.now();
  }, 3000).unref();`;

it.skipIf(findNatsServer() === undefined)(
  "an idle node has at most 16 timers and 2 file requests a second",
  async () => {
    const nats = await startTestNats();
    const directory = mkdtempSync(join(tmpdir(), "quorate-idle-"));
    const command = join(import.meta.dirname, "../../../dist/cli/main.js");
    const preload = `--import=data:text/javascript,${encodeURIComponent(counter)}`;
    const args = ["node", "--name=n1", "--members=n1", "--cluster=c", "--nats", nats.url, "--data", directory];
    // Without a reserve, the count does not depend on how full this machine's disk is.
    const node = spawn(process.execPath, [preload, command, ...args, "--set", "diskReserveBytes=0"]);
    const ended = once(node, "close");
    onTestFinished(async () => {
      node.kill("SIGKILL");
      await ended;
      await nats.stop();
      rmSync(directory, { recursive: true, force: true });
    });
    // A slow machine only lowers the rates. The work of the start can last for several periods.
    const periods: { timers: number; requests: number }[] = [];
    const isIdle = ({ timers, requests }) => timers <= 16 && requests > 0 && requests <= 2;
    for await (const line of createInterface(node.stdout)) {
      const [word, timers, requests] = line.split(" ");
      if (word === "rates") periods.push({ timers: Number(timers), requests: Number(requests) });
      if (periods.filter(isIdle).length === 2 || periods.length === 20) break;
    }
    expect(periods).toSatisfy(() => periods.filter(isIdle).length === 2);
  },
);

// @module-tag repeats
/** Two instances of a small service run a job each second, while they are killed and started again: each tick runs once. */
import { type ChildProcess, spawn } from "node:child_process";
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, test } from "vitest";
import { eventually, findNatsServer, ProcessCluster } from "#test/support/cluster";

const service = (root: string): string => `
import { appendFileSync } from "node:fs";
import cron from "node-cron";
import { connect } from "${root}/dist/api/client.js";
import { runCoordinator } from "${root}/dist/api/node-cron.js";
const [servers, cluster, log] = process.argv.slice(2);
const client = await connect({ cluster, servers });
const job = ({ date }) => appendFileSync(log, date.toISOString().slice(0, 19) + " " + process.pid + "\\n");
const options = { name: "report", distributed: true, runCoordinator: runCoordinator(client.ensemble("demo")) };
cron.schedule("* * * * * *", job, options);
`;

test.skipIf(findNatsServer() === undefined)("node-cron: each tick of a job runs once", async () => {
  const cluster = await ProcessCluster.start(["n1", "n2", "n3"]);
  const root = new URL("../../..", import.meta.url).pathname.replace(/\/$/, "");
  const [program, log] = [join(root, "dist", "node-cron-test.mjs"), join(cluster.directory, "log")];
  writeFileSync(program, service(root));
  writeFileSync(log, "");
  const run = (): ChildProcess => spawn(process.execPath, [program, cluster.url, cluster.name, log]);
  const ticks = (): string[][] =>
    readFileSync(log, "utf8")
      .split("\n")
      .filter((line) => line !== "")
      .map((line) => line.split(" "));
  const running = [run(), run()];
  try {
    for (let round = 1; round <= 3; round += 1) {
      await eventually("some ticks", () => ticks().length >= 3 * round);
      running.shift()?.kill("SIGKILL");
      running.push(run());
    }
    const times = ticks().map(([time]) => time);
    expect(new Set(times).size).toBe(times.length);
  } finally {
    for (const child of running) child.kill("SIGKILL");
    rmSync(program, { force: true });
    await cluster.stop();
  }
});

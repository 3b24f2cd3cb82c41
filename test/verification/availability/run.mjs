/** Checks the laws of availability in a range of drawn worlds, and prints each breach with the command that replays it. */
import { once } from "node:events";
import { availableParallelism } from "node:os";
import { join, resolve } from "node:path";
import { isMainThread, parentPort, Worker, workerData } from "node:worker_threads";
import { readArguments } from "../../../scripts/gate/arguments.mjs";
import { loadBuild } from "../../releases/same-work/virtual-cluster.mjs";
import { allowedElections } from "./bounds.mjs";
import { brokenLaws } from "./laws.mjs";
import { drawWorld } from "./worlds.mjs";

const command = "node test/verification/availability/run.mjs";
const usage = `usage: ${command} [--from SEED] [--worlds COUNT] [--jobs COUNT] [--build BUILT_CHECKOUT] [--log]`;

function printLine({ atMs, node, message, fields }) {
  console.log(`${atMs.toFixed(0)} ${node} ${message} ${JSON.stringify(fields)}`);
}

async function serveSeeds({ dir, log }) {
  const build = await loadBuild(dir);
  async function judge(seed) {
    const totals = { elections: 0, failovers: 0 };
    function count(elections, isFailover) {
      totals.elections += elections;
      totals.failovers += Number(isFailover);
    }
    const breaches = brokenLaws(build, drawWorld(seed), log ? printLine : undefined, count);
    return { broken: await breaches.catch((error) => [`stopped: ${error.message}`]), ...totals };
  }
  parentPort.on("message", (seed) => {
    if (seed === null) parentPort.close();
    else void judge(seed).then((verdict) => parentPort.postMessage(verdict));
  });
}

function readOptions() {
  const { values, positionals } = readArguments(usage, {
    from: { type: "string", default: "1" },
    worlds: { type: "string", default: "1" },
    jobs: { type: "string", default: String(availableParallelism()) },
    build: { type: "string", default: join(import.meta.dirname, "../../..") },
    log: { type: "boolean" },
  });
  if (positionals.length > 0) throw new Error(`unexpected argument ${JSON.stringify(positionals[0])}\n${usage}`);
  function numberOf(flag) {
    if (!/^[1-9]\d{0,9}$/.test(values[flag])) throw new Error(`--${flag} takes a whole number from 1 to 9999999999`);
    return Number(values[flag]);
  }
  const count = numberOf("worlds");
  const jobs = Math.min(numberOf("jobs"), count, availableParallelism());
  return { first: numberOf("from"), count, jobs, dir: resolve(values.build), log: values.log };
}

/** @returns whether all worlds keep the laws. */
async function judgeSeeds({ first, count, jobs, dir, log }) {
  let next = first;
  let failed = 0;
  let elections = 0;
  let failovers = 0;
  async function work() {
    const worker = new Worker(import.meta.filename, { workerData: { dir, log } });
    for (let seed = next++; seed < first + count; seed = next++) {
      worker.postMessage(seed);
      const [{ broken, ...counts }] = await once(worker, "message");
      elections += counts.elections;
      failovers += counts.failovers;
      if (broken.length === 0) continue;
      failed += 1;
      console.log([`${command} --from ${seed}`, JSON.stringify(drawWorld(seed)), ...broken].join("\n  "));
    }
    worker.postMessage(null);
  }
  await Promise.all(Array.from({ length: jobs }, work));
  const allowed = allowedElections(failovers);
  console.log(`elections: ${elections} in ${failovers} failovers, which allow for ${allowed}`);
  console.log(`worlds: ${count - failed} passed, ${failed} failed`);
  return failed === 0 && elections <= allowed;
}

if (isMainThread) {
  try {
    process.exitCode = (await judgeSeeds(readOptions())) ? 0 : 1;
  } catch (error) {
    console.error(`error: ${error.message}`);
    process.exit(2);
  }
} else await serveSeeds(workerData);

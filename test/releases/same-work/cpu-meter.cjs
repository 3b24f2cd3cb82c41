/**
 * A process that preloads this file writes its CPU seconds to descriptor 3, and is killed at CPU_LIMIT_SECONDS.
 * A second thread watches the limit, because a search never yields to a timer.
 */
const { writeSync } = require("node:fs");
const { isMainThread, Worker, workerData } = require("node:worker_threads");

function cpuSeconds() {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

const report = () => writeSync(3, `${cpuSeconds()}\n`);

if (isMainThread) {
  process.on("exit", report);
  new Worker(__filename, { execArgv: [], workerData: { limitSeconds: Number(process.env.CPU_LIMIT_SECONDS) } }).unref();
} else if (workerData?.limitSeconds !== undefined) {
  setInterval(() => {
    if (cpuSeconds() < workerData.limitSeconds) return;
    report();
    process.kill(process.pid, "SIGKILL");
  }, 200);
}

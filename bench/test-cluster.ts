/**
 * Measures the start of a test cluster of three nodes (`quorate/testing`), each sample in a new process. Processor time is user and system time of
 * all threads. It includes the imports, but not the start of Node.js itself, which is shown separately.
 *
 * Run: npm run build && node dist/bench/test-cluster.js
 */
import { execFileSync } from "node:child_process";
import { join } from "node:path";

const samples = 15;

const program = (load: string): string => `
  const cpuMs = () => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  const result = { "start of Node.js, CPU": cpuMs() };
  const measure = async (name, work) => {
    const [cpu, wall] = [cpuMs(), performance.now()];
    const value = await work();
    Object.assign(result, { [name + ", CPU"]: cpuMs() - cpu, [name + ", elapsed"]: performance.now() - wall });
    return value;
  };
  (async () => {
    const { startTestCluster, first } = await measure("imports and first cluster", async () => {
      const { startTestCluster } = await measure("imports", async () => ${load}("quorate/testing"));
      return { startTestCluster, first: await startTestCluster() };
    });
    await measure("stop", first.stop);
    await (await measure("second cluster", () => startTestCluster())).stop();
    console.log(JSON.stringify(result));
  })();`;

function medians(flags: readonly string[], load: string): Record<string, number> {
  // With this variable Node.js parses all root certificates at its start.
  const env = { ...process.env, NODE_EXTRA_CA_CERTS: "" };
  const options = { cwd: join(import.meta.dirname, "../.."), env, encoding: "utf8" } as const;
  const runs = Array.from(
    { length: samples },
    () =>
      JSON.parse(execFileSync(process.execPath, [...flags, "-e", program(load)], options)) as Record<string, number>,
  );
  const median = (name: string): number =>
    runs.map((run) => run[name] ?? NaN).sort((a, b) => a - b)[samples >> 1] ?? NaN;
  return Object.fromEntries(Object.keys(runs[0] ?? {}).map((name) => [name, Math.round(median(name))]));
}

const modules = medians([], "import");
const commonJs = medians(["--no-experimental-require-module"], "require");
console.log(`milliseconds, median of ${samples} processes`);
console.table(
  Object.fromEntries(
    Object.keys(modules).map((name) => [name, { "ES modules": modules[name], CommonJS: commonJs[name] }]),
  ),
);

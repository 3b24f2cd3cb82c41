/** Measures the CPU time of importing the client, and of starting a test cluster, each in a new process. */
import { execFile } from "node:child_process";
import { promisify } from "node:util";
import { median } from "#cli/bench/load";
import type { Checkout } from "../checkout.ts";
import type { Part } from "../part.ts";

const pairs = 5;

interface Cost {
  readonly cpuMs: number;
  readonly elapsedMs: number;
}

/** The process runs in the checkout's root, where the package can import itself by its name. */
async function costOf({ root }: Checkout, statement: string): Promise<Cost> {
  const program = `
    const [beganMs, before] = [performance.now(), process.cpuUsage()];
    ${statement};
    const { user, system } = process.cpuUsage(before);
    const cost = { cpuMs: (user + system) / 1000, elapsedMs: performance.now() - beganMs };
    process.stdout.write(JSON.stringify(cost), () => process.exit());`;
  const { stdout } = await promisify(execFile)(process.execPath, ["--input-type=module", "-e", program], { cwd: root });
  return JSON.parse(stdout) as Cost;
}

export const imports: Part = {
  name: "imports",
  systems: ["quorate"],
  methods: () => ({
    imports: `The table compares the cost of importing Quorate's client with that of importing only the NATS client.
      A round imports each module ${pairs} times, each time in a new process, and takes the median. The CPU time covers all threads, and excludes the start-up of Node.js itself.`,
    "test-cluster": "A new process imports `quorate/testing`, and starts a test cluster of three nodes.",
  }),
  async measure({ checkout, record }) {
    const own: number[] = [];
    const nats: number[] = [];
    for (let pair = 0; pair < pairs; pair += 1) {
      own.push((await costOf(checkout, 'await import("quorate/client")')).cpuMs);
      nats.push((await costOf(checkout, 'await import("@nats-io/transport-node")')).cpuMs);
    }
    record("imports", "`quorate/client`, CPU, ms", median(own));
    record("imports", "`@nats-io/transport-node` alone, CPU, ms", median(nats));
    record("imports", "ratio", median(own) / median(nats));
    const cluster = await costOf(checkout, 'await (await import("quorate/testing")).startTestCluster()');
    record("test-cluster", "import and start, CPU, ms", cluster.cpuMs);
    record("test-cluster", "import and start, elapsed, ms", cluster.elapsedMs);
  },
};

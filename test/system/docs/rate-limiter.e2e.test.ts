/** Compiles docs/examples/rate-limiter as strict TypeScript against the built package, and runs its three servers. */
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { scratch } from "#test/services/backup/steps";
import { eventually, findNatsServer } from "#test/support/cluster";
import { startTestNats } from "#test/support/nats-server";

const root = join(import.meta.dirname, "../../..");

it.skipIf(findNatsServer() === undefined)(
  "the limit holds across three servers, also after one is killed",
  async () => {
    const cwd = scratch();
    const nats = await startTestNats();
    onTestFinished(() => nats.stop());
    const options = { cwd, env: { NATS_URL: nats.url, QUORATE_CLUSTER: "limiter" } };
    const run = async (program: string, ...args: string[]): Promise<string> =>
      (await promisify(execFile)(process.execPath, [join(root, program), ...args], options)).stdout;
    const quorate = (line: string): Promise<string> => run("dist/cli/main.js", ...line.split(" "));
    cpSync(join(root, "docs/examples/rate-limiter"), cwd, { recursive: true });
    writeFileSync(join(cwd, "package.json"), '{ "type": "module" }');
    mkdirSync(join(cwd, "node_modules"));
    symlinkSync(root, join(cwd, "node_modules/quorate"));
    symlinkSync(join(root, "node_modules/@types"), join(cwd, "node_modules/@types"));
    const flags = "--strict --module nodenext --types node --skipLibCheck --rewriteRelativeImportExtensions";
    await run("node_modules/typescript/bin/tsc", ...flags.split(" "), "server.ts");

    const servers = await Promise.all(
      ["n1", "n2", "n3"].map(async (name) => {
        const child = spawn(process.execPath, ["server.js", name, "0"], {
          ...options,
          stdio: ["ignore", "pipe", "ignore"],
        });
        const exited = once(child, "exit");
        const kill = async (): Promise<void> => {
          child.kill("SIGKILL");
          await exited;
        };
        onTestFinished(kill);
        return { kill, url: String(await once(child.stdout, "data")).trim() };
      }),
    );
    const statuses = async (path: string, ...order: number[]): Promise<number[]> => {
      const found: number[] = [];
      for (const at of order) found.push((await fetch(`${servers[at]?.url}${path}`)).status);
      return found;
    };
    await eventually("the cluster is healthy", () =>
      quorate("cluster health").then(
        () => true,
        () => false,
      ),
    );
    expect(await statuses("/alice", 0, 1, 2)).toEqual([200, 200, 200]);
    await servers[0]?.kill();
    expect(await statuses("/alice", 1, 2, 1, 2)).toEqual([200, 200, 429, 429]);

    await quorate("ring put limits /bob 1");
    expect(await quorate("ring command limits /bob attempt")).toMatch(/n[23] +ok +true\n.*n[23] +ok +true\n$/);
    expect(JSON.parse(await quorate("ring command limits /bob attempt 1 --w 1 --json"))).toMatchObject([
      { result: false },
    ]);
    await expect(quorate("ring command limits /bob other")).rejects.toThrow("vnodeCommands");
    expect(await quorate("ring keys limits")).toBe("/bob\n");
    expect(await quorate("ring keys limits --json")).toBe('{"key":"/bob"}\n');
  },
);

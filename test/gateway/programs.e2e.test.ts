/**
 * The programs of docs/guides/GATEWAY.md, against three nodes with `--gateway`. Go and its NATS client are Debian's. The
 * Python programs run too if QUORATE_PYTHON names an interpreter that has nats-py.
 */
// @module-tag long
import { execFile, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { cacheDirOf, unpackPackages } from "#cli/up/debian-packages";
import { eventually, ProcessCluster } from "#test/support/cluster";

const run = promisify(execFile);
const sources = join(import.meta.dirname, "../../docs/examples/gateway/go");
const library = "usr/share/gocode/src/github.com/nats-io/nats.go";

/** Unpacks what the system lacks of Go and its NATS client. @returns the command, and its environment. */
async function findGo(): Promise<{ readonly go: string; readonly env: NodeJS.ProcessEnv }> {
  const home = join(cacheDirOf(process.env), "go");
  const hasGo = await run("go", ["version"]).then(
    () => true,
    () => false,
  );
  if (!existsSync(join(home, library)) && !(hasGo && existsSync(`/${library}`))) {
    const packages = [...(hasGo ? [] : ["golang-go"]), "golang-github-nats-io-go-nats-dev"];
    await unpackPackages({ packages, withDependencies: true, home, program: library, progress: () => undefined });
  }
  const GOPATH = `${join(home, "usr/share/gocode")}:/usr/share/gocode`;
  const env = { ...process.env, GOPATH, GO111MODULE: "off", CGO_ENABLED: "0", GOCACHE: `${home}-build` };
  return { go: hasGo ? "go" : join(home, "usr/bin/go"), env };
}

/** Returns the command of a program, which it builds in `directory` if necessary. */
type Build = (name: string, directory: string) => Promise<[file: string, args: string[]]>;

const python = process.env["QUORATE_PYTHON"];
const languages: Record<string, Build> = {
  Go: async (name, directory) => {
    const { go, env } = await findGo();
    await run(go, ["build", "-o", join(directory, name), "quorate.go", `${name}.go`], { cwd: sources, env });
    return [join(directory, name), []];
  },
};
if (python !== undefined) languages["Python"] = async (name) => [python, ["-B", join(sources, `../python/${name}.py`)]];

it.each(Object.entries(languages))("the programs in %s work through a rolling restart", async (_, build) => {
  const cluster = await ProcessCluster.start(undefined, ["--gateway"]);
  onTestFinished(() => cluster.stop());
  const cas = await build("cas", cluster.directory);
  const worker = await build("worker", cluster.directory);
  const options = { env: { NATS_URL: cluster.url, QUORATE_CLUSTER: cluster.name, QUORATE_USER: "billing" } };
  const several = (program: typeof cas, count: number): Promise<string[]> =>
    Promise.all(Array.from({ length: count }, async () => (await run(...program, options)).stdout));
  const store = (await cluster.client(300_000)).ensemble(cluster.ensemble);

  expect((await several(cas, 5)).toSorted()).toEqual([10, 20, 30, 40, 50].map((sum) => `balance ${sum}\n`));
  expect((await store.get("balance"))?.value).toBe(50);

  await store.put("jobs/old", "x");
  const follower = spawn(...(await build("follow", cluster.directory)), options);
  onTestFinished(() => void follower.kill());
  let printed = "";
  for (const stream of [follower.stdout, follower.stderr]) stream.on("data", (chunk) => (printed += String(chunk)));
  // Go prints `map[a:1 b:2]`, and Python prints `{'b': 2, 'a': 1}`.
  const lastCopy = (): string | undefined =>
    printed
      .split("\n")
      .at(-2)
      ?.replaceAll(/map|[[\]{}',]|(?<=:) /g, "")
      .split(" ")
      .toSorted()
      .join(" ");
  const untilPrinted = (copy: string): Promise<unknown> =>
    eventually(copy, () => lastCopy() === copy || follower.exitCode !== null);
  await untilPrinted("jobs/old:x");

  const held = await store.acquire("report");
  const working = several(worker, 2);
  await store.delete("jobs/old", { guard: held });
  await held.release();
  const tokens = (await working).map((output) => {
    const [, token = ""] = /^step 1 with token (\d+)\nstep 2 with token \1\nstep 3 with token \1\n$/.exec(output) ?? [];
    return BigInt(token);
  });
  expect(new Set(tokens.filter((token) => token > held.fencingToken)).size).toBe(2);
  await untilPrinted("jobs/report:3");

  const restarted = new AbortController();
  const repeat = async (program: typeof cas): Promise<number> => {
    let runs = 0;
    while (!restarted.signal.aborted) runs += (await several(program, 2)).length;
    return runs;
  };
  const restart = async (): Promise<void> => {
    for (const node of ["n1", "n2", "n3"]) {
      await cluster.kill(node, "SIGTERM");
      cluster.startNode(node);
      await cluster.allInPlace();
    }
  };
  const [additions] = await Promise.all([repeat(cas), repeat(worker), restart().finally(() => restarted.abort())]);
  expect((await store.get("balance"))?.value).toBe(50 + 10 * additions);

  await cluster.kill(await cluster.leader());
  await eventually("a put succeeds", () => store.put("jobs/last", "y").catch(() => undefined));
  await untilPrinted("jobs/last:y jobs/report:3");
  expect([follower.exitCode, cluster.crashed]).toEqual([null, []]);
});

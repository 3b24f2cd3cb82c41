/** The Go programs of docs/guides/GATEWAY.md, with Debian's Go and NATS client, against three nodes with `--gateway`. */
import { execFile, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it, onTestFinished } from "vitest";
import { cacheDirOf, unpackPackages } from "#cli/up/debian-packages";
import { eventually, isFull, ProcessCluster } from "#test/support/cluster";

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

if (isFull)
  it("a compare-and-swap, a worker under a lock and a follower work beside a Node.js client", async () => {
    const { go, env } = await findGo();
    const cluster = await ProcessCluster.start(undefined, ["--gateway"]);
    onTestFinished(() => cluster.stop());
    const built = (name: string): string => join(cluster.directory, name);
    for (const name of ["cas", "worker", "follow"])
      await run(go, ["build", "-o", built(name), "quorate.go", `${name}.go`], { cwd: sources, env });
    const options = { env: { NATS_URL: cluster.url, QUORATE_CLUSTER: cluster.name, QUORATE_USER: "billing" } };
    const several = (name: string, count: number): Promise<string[]> =>
      Promise.all(Array.from({ length: count }, async () => (await run(built(name), options)).stdout));
    const store = (await cluster.client(300_000)).ensemble(cluster.ensemble);

    expect((await several("cas", 5)).toSorted()).toEqual([10, 20, 30, 40, 50].map((sum) => `balance ${sum}\n`));
    expect((await store.get("balance"))?.value).toBe(50);

    await store.put("jobs/old", "x");
    const follower = spawn(built("follow"), options);
    onTestFinished(() => void follower.kill());
    let printed = "";
    for (const stream of [follower.stdout, follower.stderr]) stream.on("data", (chunk) => (printed += String(chunk)));
    const untilPrinted = (copy: string): Promise<unknown> =>
      eventually(copy, () => printed.endsWith(`${copy}\n`) || follower.exitCode !== null);
    await untilPrinted("map[jobs/old:x]");

    const held = await store.acquire("report");
    const working = several("worker", 2);
    await store.delete("jobs/old", { guard: held });
    await held.release();
    const tokens = (await working).map((output) => {
      const [, token = ""] =
        /^step 1 with token (\d+)\nstep 2 with token \1\nstep 3 with token \1\n$/.exec(output) ?? [];
      return BigInt(token);
    });
    expect(new Set(tokens.filter((token) => token > held.fencingToken)).size).toBe(2);
    await untilPrinted("map[jobs/report:3]");

    await cluster.kill(await cluster.leader());
    await eventually("a put succeeds", () => store.put("jobs/last", true).catch(() => undefined));
    await untilPrinted("map[jobs/last:true jobs/report:3]");
    expect([follower.exitCode, cluster.crashed]).toEqual([null, []]);
  });

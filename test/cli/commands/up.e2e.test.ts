/** `quorate up` as processes over a real nats-server. */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { findNatsServer } from "#cli/up/nats-server";
import { isAlive } from "#cli/input/process-identity";
import type { UpFile } from "#cli/input/up-file";
import { eventually } from "#test/support/cluster";
import { describeLong } from "#test/support/long";
import { startTestNats } from "#test/support/nats-server";
import { longTimeouts } from "#test/support/long-timeouts";
import { sized } from "#test/support/short-run";

const command = join(import.meta.dirname, "../../../dist/cli/main.js");
const natsServer = await findNatsServer();
let env: NodeJS.ProcessEnv;

interface Ran {
  readonly code: number;
  readonly out: string;
  readonly err: string;
}

/** One `quorate up`, by its output. */
interface Up {
  readonly child: ChildProcess;
  readonly ended: Promise<number | string | null>;
  out: string;
  err: string;
}

let directory: string;
let ups: Up[];
let extra: ChildProcess[];

beforeEach(() => {
  if (!existsSync(command)) throw new Error(`${command} is missing: run "npm run build"`);
  directory = mkdtempSync(join(tmpdir(), "quorate-up-"));
  env = { ...process.env, NATS_URL: "" };
  ups = [];
  extra = [];
});

afterEach(async () => {
  for (const child of extra) child.kill("SIGTERM");
  for (const { child, ended } of ups) {
    child.kill("SIGTERM");
    await ended;
  }
  rmSync(directory, { recursive: true, force: true });
});

function startUp(...args: readonly string[]): Up {
  const set = longTimeouts.split(" ").flatMap((one) => ["--set", one]);
  const all = [command, "up", "--data", directory, "--no-inspector", ...set, ...args];
  const child = spawn(process.execPath, all, { stdio: ["ignore", "pipe", "pipe"], env });
  const ended = new Promise<number | string | null>((resolve) => {
    child.once("close", (code, signal) => resolve(code ?? signal));
  });
  const up: Up = { child, ended, out: "", err: "" };
  child.stdout.on("data", (chunk: Buffer) => (up.out += chunk.toString()));
  child.stderr.on("data", (chunk: Buffer) => (up.err += chunk.toString()));
  ups.push(up);
  return up;
}

async function untilReady(up: Up): Promise<UpFile> {
  await eventually(
    "up is ready",
    () => {
      if (up.child.exitCode !== null || up.child.signalCode !== null) throw new Error(`up ended:\n${up.out}${up.err}`);
      return /^ready$/m.test(up.out);
    },
    90_000,
  );
  return upFile();
}

function upFile(): UpFile {
  return JSON.parse(readFileSync(join(directory, "up.json"), "utf8")) as UpFile;
}

function run(...args: readonly string[]): Promise<Ran> {
  return new Promise((resolve) => {
    execFile(process.execPath, [command, ...args], { timeout: 600_000, env }, (error, out, err) => {
      resolve({ code: error === null ? 0 : Number(error.code), out, err });
    });
  });
}

const kv = (...args: readonly string[]): Promise<Ran> =>
  run("kv", ...args, "--data", directory, "--json", "--timeout", "20000");
const version = ({ out }: Ran): string => (JSON.parse(out) as { version: string }).version;
const code = ({ err }: Ran): unknown => (JSON.parse(err) as { error: { code: unknown } }).error.code;

describe.skipIf(natsServer === null)("quorate up over NATS", () => {
  it("shows a password nowhere, and keeps the data private (attack 6)", async () => {
    const nats = await startTestNats({ args: ["--user", "app", "--pass", "hunter2"] });
    try {
      const up = startUp("--nodes", "1", "--nats", `nats://app:hunter2@127.0.0.1:${nats.port}`);
      const file = await untilReady(up);
      const pids = [up.child.pid ?? 0, ...file.nodes.map(({ pid }) => pid)];
      const commands =
        process.platform === "linux" ? pids.map((pid) => readFileSync(`/proc/${pid}/cmdline`, "utf8")) : [];
      const files = readdirSync(directory, { recursive: true, withFileTypes: true }).filter((entry) => entry.isFile());
      const texts = files.map(({ parentPath, name }) => readFileSync(join(parentPath, name), "latin1"));
      for (const shown of [up.out, up.err, ...commands, ...texts]) expect(shown).not.toContain("hunter2");
      expect(file.nats.url).toBe(nats.url);
      for (const data of [directory, ...file.nodes.map(({ dataDir }) => dataDir)])
        expect(statSync(data).mode & 0o777).toBe(0o700);

      const refused = await kv("get", "demo", "alice");
      expect([refused.code, code(refused)]).toEqual([1, "CONFIG"]);
      Object.assign(env, { NATS_USER: "app", NATS_PASSWORD: "hunter2" });
      expect((await kv("get", "demo", "alice")).out).toBe("null\n");
      up.child.kill("SIGTERM");
      await up.ended;
    } finally {
      Object.assign(env, { NATS_USER: "", NATS_PASSWORD: "" });
      await nats.stop();
    }
  });

  it("serves the six operations, refuses a second up, and stops everything on SIGTERM, the server last", async () => {
    const up = startUp();
    const file = await untilReady(up);
    expect(file.nodes.map(({ name }) => name)).toEqual(["n1", "n2", "n3"]);
    const pids = [...file.nodes.map(({ pid }) => pid), file.nats.pid ?? 0];
    expect(new Set(pids).size).toBe(4);
    expect(pids.every(isAlive)).toBe(true);
    for (const name of ["n1", "n2", "n3"]) expect(up.out).toMatch(new RegExp(`^${name} +ready`, "m"));

    const created = await kv("create", "demo", "alice", '{"balance":10}');
    expect(created).toMatchObject({ code: 0, err: "" });
    expect(JSON.parse((await kv("get", "demo", "alice")).out)).toEqual(JSON.parse(created.out));
    const again = await kv("create", "demo", "alice", "1");
    expect([again.code, code(again)]).toEqual([1, "PRECONDITION_FAILED"]);
    const wrong = await kv("update", "demo", "alice", "1", "--version", "0.0");
    expect([wrong.code, code(wrong)]).toEqual([1, "PRECONDITION_FAILED"]);
    const updated = await kv("update", "demo", "alice", "11", "--version", version(created));
    expect(updated.code).toBe(0);
    expect((await kv("safe-delete", "demo", "alice", "--version", version(updated))).code).toBe(0);
    expect((await kv("get", "demo", "alice")).out).toBe("null\n");
    expect((await kv("put", "demo", "alice", "again")).code).toBe(0);
    expect((await kv("delete", "demo", "alice")).code).toBe(0);

    const status = await eventually("all leaders answer", async () => {
      const ran = await run("cluster", "status", "--data", directory, "--json");
      return ran.code === 0 && !ran.out.includes('"leader":null') && ran;
    });
    const { ensembles, nodes } = JSON.parse(status.out) as {
      ensembles: Record<string, { leader: string }>;
      nodes: string[];
    };
    expect(nodes).toEqual(["n1", "n2", "n3"]);
    expect(nodes).toContain(ensembles["demo"]?.leader);

    const second = await run("up", "--data", directory, "--json");
    expect([second.code, code(second)]).toEqual([1, "LOCKED"]);
    expect(second.err).toContain(`process ${up.child.pid}`);

    up.child.kill("SIGTERM");
    expect(await up.ended).toBe(0);
    expect(pids.filter(isAlive)).toEqual([]);
    expect(existsSync(join(directory, "up.json"))).toBe(false);
    // A server that went first would have shown in the nodes' logs as a lost connection.
    for (const { name } of file.nodes)
      expect(readFileSync(join(directory, "logs", `${name}.log`), "utf8")).not.toMatch(/"level":(50|60)/);
  });

  it("starts a node again that was killed, as often as it is", async () => {
    const up = startUp("--nodes", sized("2", "3"));
    await untilReady(up);
    for (let round = 1; round <= 2; round += 1) {
      process.kill(upFile().nodes[1]?.pid ?? 0, "SIGKILL");
      await eventually("n2 is ready again", () => up.out.match(/^n2 +ready/gm)?.length === round + 1);
    }
    expect(up.err.match(/^n2 ended \(SIGKILL\); it is started again$/gm)).toHaveLength(2);
    expect((await kv("put", "demo", "k", "1")).code).toBe(0);
  });

  describeLong(() => {
    it("leaves a node dead that was removed, says in one line how to start it, and that line works", async () => {
      const up = startUp();
      const file = await untilReady(up);
      expect((await run("cluster", "remove", "n2", "--data", directory, "--timeout", "60000")).code).toBe(0);
      const line = await eventually(
        "the line",
        () => /^n2 ended \(.*\); start it again with: (.+)$/m.exec(up.err)?.[1],
      );
      rmSync(file.nodes[1]?.dataDir ?? "", { recursive: true });
      const child = spawn("sh", ["-c", `exec ${line}`], { stdio: ["ignore", "pipe", "ignore"], env });
      extra.push(child);
      let said = "";
      child.stdout.on("data", (chunk: Buffer) => (said += chunk.toString()));
      await eventually("n2 is ready again", () => said.includes("n2 ready"));
      const closed = new Promise((resolve) => child.once("close", resolve));
      child.kill("SIGTERM");
      expect(await closed).toBe(0);
    });
  });

  it("continues with the data, even when the up before was killed with everything running", async () => {
    const [nodes, otherNodes] = sized([1, 2], [3, 5]);
    const first = startUp("--nodes", String(nodes));
    const before = await untilReady(first);
    expect((await kv("put", "demo", "k", '"kept"')).code).toBe(0);
    first.child.kill("SIGKILL");
    await first.ended;
    const second = startUp("--nodes", String(nodes));
    const after = await untilReady(second);
    expect(JSON.parse((await kv("get", "demo", "k")).out)).toMatchObject({ value: "kept" });
    await eventually("what the first up started is gone", () =>
      [...before.nodes.map(({ pid }) => pid), before.nats.pid ?? 0].every((pid) => !isAlive(pid)),
    );
    expect(after.nodes.map(({ pid }) => isAlive(pid))).toEqual(Array(nodes).fill(true));
    second.child.kill("SIGINT");
    expect(await second.ended).toBe(0);

    const other = await run("up", "--data", directory, "--nodes", String(otherNodes), "--json");
    expect([other.code, code(other)]).toEqual([1, "CONFIG"]);
    const fresh = startUp("--fresh", "--nodes", String(otherNodes));
    expect((await untilReady(fresh)).nodes).toHaveLength(otherNodes);
    expect((await kv("get", "demo", "k")).out).toBe("null\n");
  });

  it("stops cleanly while it starts", async () => {
    const up = startUp("--nodes", sized("2", "3"));
    await eventually("the server runs", () => up.out.includes("nats://"));
    up.child.kill("SIGINT");
    expect(await up.ended).toBe(0);
    expect(existsSync(join(directory, "up.json"))).toBe(false);
  });
});

describe("quorate up without NATS", () => {
  it("starts the built-in server where no real one can be had, so that other processes reach the cluster", async () => {
    const preload = join(import.meta.dirname, "../../fixtures/platforms/without-nats.cjs");
    env = { ...env, NATS_SERVER_BIN: "", NODE_OPTIONS: `--require ${JSON.stringify(preload)}` };
    const up = startUp();
    const { nats } = await untilReady(up);
    expect(up.out).toMatch(/^nats +nats:\/\/127\.0\.0\.1:\d+ .* built in$/m);
    expect(up.err).toMatch(/install it: .*nats-server/);
    expect((await kv("put", "demo", "k", "7")).code).toBe(0);
    expect(JSON.parse((await kv("get", "demo", "k")).out)).toMatchObject({ value: 7 });
    expect(readFileSync(join(directory, ".gitignore"), "utf8")).toBe("*\n");
    up.child.kill("SIGINT");
    expect(await up.ended).toBe(0);
    expect(isAlive(nats.pid!)).toBe(false);
  });

  it("does not hide a directory from git that has files of the user", async () => {
    writeFileSync(join(directory, "service.js"), "");
    expect((await run("up", "--data", join(directory, "service.js"))).err).toContain("must name a directory");
    await untilReady(startUp("--embedded", "--nodes", "1"));
    expect(readdirSync(directory)).not.toContain(".gitignore");
  });

  it("runs all nodes in one process with --embedded, and says that others cannot reach it", async () => {
    const up = startUp("--embedded");
    const file = await untilReady(up);
    expect(file.nats).toEqual({ url: null });
    expect(new Set(file.nodes.map(({ pid }) => pid))).toEqual(new Set([up.child.pid]));
    expect(statSync(join(directory, "nodes", "n1")).isDirectory()).toBe(true);
    expect(up.out).toContain("no other process can reach this cluster");
    const get = await kv("get", "demo", "k");
    expect([get.code, code(get)]).toEqual([1, "CONFIG"]);
    up.child.kill("SIGTERM");
    expect(await up.ended).toBe(0);
  });

  it("is UNAVAILABLE when the server that is named does not answer, and leaves the directory unlocked", async () => {
    for (let attempt = 0; attempt < 2; attempt += 1) {
      const ran = await run("up", "--data", directory, "--nats", "nats://127.0.0.1:1", "--no-inspector", "--json");
      expect([ran.code, code(ran)]).toEqual([1, "UNAVAILABLE"]);
    }
  });
});

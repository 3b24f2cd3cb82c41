/** `quorate lock` and `quorate elect` hold their lock until the command and all its descendants have ended. Source: docs/guides/LOCKS.md. */
import { spawn, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { fileURLToPath } from "node:url";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { processInfo } from "#cli/lock/process-table";
import type { EnsembleClient } from "#services/types/public-types";
import { eventually, ProcessCluster } from "#test/support/cluster";
import { gateTo } from "#test/support/gate";

const main = fileURLToPath(new URL("../../../dist/cli/main.js", import.meta.url));
const hasScript = spawnSync("script", ["--version"]).status === 0;

/** Works while its file `work` exists. With the argument `slow`, a signal makes it wait for the removal of that file too. */
const job = `[ "$1" = slow ] && trap 'echo > signalled' TERM HUP INT QUIT
echo $$ > pid; while [ -e work ]; do sleep 0.05; done`;

let cluster: ProcessCluster;
let store: EnsembleClient;

beforeAll(async () => {
  cluster = await ProcessCluster.start();
  store = (await cluster.client()).ensemble("demo");
});
afterAll(() => cluster.stop());

/** Runs the shell script under a lock of its own, in a directory that has `job.sh`. */
function run(verb: "lock" | "elect", script: string, { isOnTerminal = false, flags = [] as string[], env = {} } = {}) {
  const cwd = mkdtempSync(join(cluster.directory, "run-"));
  for (const [name, text] of Object.entries({ work: "", "job.sh": job, "main.sh": script }))
    writeFileSync(join(cwd, name), text);
  const words = [main, verb, cwd, "--nats", cluster.url, "--cluster", cluster.name, ...flags, "--", "sh", "main.sh"];
  const line = `exec ${[process.execPath, ...words].map((word) => `'${word}'`).join(" ")}`;
  const child = isOnTerminal
    ? spawn("script", ["--quiet", "--return", "--command", line, "/dev/null"], { cwd, env: { ...process.env, ...env } })
    : spawn(process.execPath, words, { cwd, detached: true, env: { ...process.env, ...env } });
  let output = "";
  for (const stream of [child.stdout, child.stderr]) stream.on("data", (data: Buffer) => (output += data.toString()));
  const read = (name: string) => (existsSync(join(cwd, name)) ? readFileSync(join(cwd, name), "utf8") : "");
  return {
    name: cwd,
    child,
    ended: new Promise((resolve) => void child.once("exit", resolve)),
    written: (name: string) => eventually(`${name} is written`, () => read(name) !== ""),
    printed: (text: string) => eventually(`"${text}" is printed`, () => output.includes(text)),
    read,
    isWorking: () => processInfo(Number(read("pid")))?.isZombie === false,
    endWork: () => rmSync(join(cwd, "work")),
    isHeld: async () => {
      if (verb === "elect") return (await store.election(cwd).leader()) !== undefined;
      return store.lock(cwd, { ifAvailable: true }, async (lock) => lock === undefined);
    },
  };
}

describe.runIf(process.platform === "linux").concurrent("the lock", () => {
  it.each([
    ["lock", "SIGTERM", 143],
    ["elect", "SIGHUP", 129],
    ["lock", "SIGINT", 130],
    ["elect", "SIGQUIT", 131],
  ] as const)("of `quorate %s` outlasts a child that ends slowly after %s", async (verb, signal, code) => {
    // A shell that waits for a child defers SIGINT, so a second process ends at the signal in its place.
    const parent = `require("child_process").spawn("sh", ["job.sh", "slow"], { stdio: "ignore" })`;
    const one = run(verb, `ulimit -c 0; exec '${process.execPath}' -e '${parent}'`);
    await one.written("pid");
    one.child.kill(signal);
    await Promise.all([one.written("signalled"), one.printed("waiting for the processes")]);
    expect([one.isWorking(), await one.isHeld()]).toEqual([true, true]);
    one.endWork();
    expect([await one.ended, one.isWorking(), await one.isHeld()]).toEqual([code, false, false]);
  });

  it.each(["env -i sh job.sh &", "setsid sh job.sh &"])("outlasts what the command leaves: %s", async (start) => {
    const one = run("lock", `${start}\nexit 7`);
    await one.printed("waiting for the processes");
    expect([one.isWorking(), await one.isHeld()]).toEqual([true, true]);
    one.endWork();
    expect([await one.ended, await one.isHeld()]).toEqual([7, false]);
  });

  it("ends a background job that ignores the signal, and does not report success", async () => {
    const one = run("lock", "sh job.sh &");
    await one.printed("waiting for the processes");
    one.child.kill("SIGINT");
    expect([await one.ended, one.isWorking()]).toEqual([130, false]);
  });

  it("does not leave its work running when its holder is killed", async () => {
    const one = run("lock", "sh job.sh; true");
    await one.written("pid");
    one.child.kill("SIGKILL");
    expect(await eventually("the work has ended", () => !one.isWorking())).toBe(true);
  });

  it("does not leave its work running when its holder is killed before it knows the command's pid", async () => {
    // The preloaded module kills the holder within the call that starts the command.
    const preload = join(cluster.directory, "killed-in-spawn.cjs");
    writeFileSync(
      preload,
      `const cp = require("node:child_process"), { spawn } = cp;
      cp.spawn = (file, args, options) => {
        const child = spawn(file, args, options);
        if (args[0] !== "main.sh") return child;
        cp.spawnSync("sh", ["-c", "until [ -s pid ]; do sleep 0.05; done"]);
        process.kill(process.pid, "SIGKILL");
      };
      require("node:module").syncBuiltinESMExports();`,
    );
    const one = run("lock", "env -i sh job.sh; true", {
      env: { NODE_OPTIONS: `--require ${JSON.stringify(preload)}` },
    });
    await Promise.all([one.written("pid"), one.ended]);
    expect(await eventually("the work has ended", () => !one.isWorking())).toBe(true);
  });

  it.runIf(hasScript)("leaves the terminal and Ctrl-C to the command, and outlasts its orphans there", async () => {
    const script = `env -i sh job.sh &
      trap 'echo interrupted; exit 3' INT
      read word < /dev/tty; echo "got $word"; while :; do sleep 0.05; done`;
    const one = run("lock", script, { isOnTerminal: true });
    await one.written("pid");
    one.child.stdin.write("hello\n");
    await one.printed("got hello");
    one.child.stdin.write("\u0003");
    await one.printed("interrupted");
    expect([await one.ended, one.isWorking(), await one.isHeld()]).toEqual([3, false, false]);
  });
});

function pathWithOnlyShell(): string {
  const directory = mkdtempSync(join(cluster.directory, "bin-"));
  symlinkSync("/bin/sh", join(directory, "sh"));
  return directory;
}

/** Each starts the job in a way that hides it from one means of finding it. The job survives SIGTERM. */
const hiddenJobs = [
  "exec sh job.sh slow",
  "env -i sh job.sh slow; true",
  "(setsid sh job.sh slow &); while [ -e work ]; do sleep 0.05; done",
  "env -i setsid sh job.sh slow; true",
];

describe.runIf(process.platform === "linux")("the work has ended before the next holder starts", () => {
  const cases = hiddenJobs.flatMap((start, index) =>
    [false, ...(hasScript ? [true] : [])].map((isOnTerminal) => ({
      start,
      isOnTerminal,
      verb: index % 2 === 0 ? ("lock" as const) : ("elect" as const),
    })),
  );
  /** Resolves with whether the work still runs when another client is granted the lock. */
  const overlaps = async (verb: "lock" | "elect", one: ReturnType<typeof run>): Promise<boolean> => {
    await using next = await (verb === "lock" ? store.acquire(one.name) : store.election(one.name).campaign());
    expect(next.isHeld).toBe(true);
    return one.isWorking();
  };
  /** The shell's hangup would end the job too, so it ignores that. */
  const withHolder = (start: string): string => `trap '' HUP; echo $PPID > holder; ${start}`;

  describe.each(["SIGKILL", "SIGSTOP"] as const)("if the holder gets %s", (signal) => {
    it.concurrent.each(cases)("$verb, on a terminal: $isOnTerminal, $start", async ({ start, isOnTerminal, verb }) => {
      const one = run(verb, withHolder(start), { isOnTerminal });
      await one.written("pid");
      const holder = Number(one.read("holder"));
      process.kill(holder, signal);
      const hasOverlapped = await overlaps(verb, one);
      one.endWork();
      if (signal === "SIGSTOP") process.kill(holder, "SIGKILL");
      one.child.kill("SIGKILL");
      expect(hasOverlapped).toBe(false);
    });
  });

  // Linux cuts a name at 15 bytes, which is inside a letter of the first two.
  it.runIf(hasScript).concurrent.each(["резервирование", "a日本語の名前です", "a) S 1\n2 (*"])(
    "if the holder is killed, and a process has the name %j",
    async (name) => {
      const start = `ln -s /bin/sh '${name}'; env -i './${name}' job.sh slow; true`;
      const one = run("lock", withHolder(start), { isOnTerminal: true, env: { LC_ALL: "C.UTF-8" } });
      await one.written("pid");
      process.kill(Number(one.read("holder")), "SIGKILL");
      const hasOverlapped = await overlaps("lock", one);
      one.endWork();
      one.child.kill("SIGKILL");
      expect(hasOverlapped).toBe(false);
    },
  );

  it("if the holder is stopped, and its PATH lacks the system's programs", async () => {
    const one = run("lock", `PATH=/usr/bin:/bin; ${withHolder("env -i setsid sh job.sh slow; true")}`, {
      env: { PATH: pathWithOnlyShell() },
    });
    await one.written("pid");
    one.child.kill("SIGSTOP");
    const hasOverlapped = await overlaps("lock", one);
    one.endWork();
    one.child.kill("SIGKILL");
    expect(hasOverlapped).toBe(false);
  });

  it.concurrent.each([
    ["lock", 3000, 1],
    ["elect", 10_000, 2],
    ["lock", 27_000, 3],
  ] as const)("if the network cuts off `quorate %s --ttl %d`", async (verb, ttlMs, job) => {
    const gate = await gateTo(Number(new URL(cluster.url).port));
    const one = run(verb, hiddenJobs[job] as string, { flags: ["--ttl", String(ttlMs), "--nats", gate.url] });
    await one.written("pid");
    gate.cut();
    const hasOverlapped = await overlaps(verb, one);
    one.endWork();
    if (verb === "elect") await one.printed("the term was lost").then(() => one.child.kill("SIGTERM"));
    const code = await one.ended;
    await gate.close();
    expect([hasOverlapped, code]).toEqual([false, verb === "lock" ? 1 : 143]);
    // The shortest session leaves no time that a busy machine could rely on.
    expect(ttlMs === 3000 || one.read("signalled") !== "").toBe(true);
  });
});

it.runIf(process.platform === "linux")("a change of leader does not stop the command", async () => {
  const one = run("lock", "sh job.sh slow");
  await one.written("pid");
  const { admin } = await cluster.client();
  await admin.stepDown("demo");
  // A further grant shows that the next leader serves.
  await store.lock(`${one.name}/other`, async () => undefined);
  expect([one.isWorking(), await one.isHeld()]).toEqual([true, true]);
  one.endWork();
  expect([await one.ended, one.read("signalled")]).toEqual([0, ""]);
});

it.runIf(process.platform === "linux")(
  "a command whose right is revoked is killed before another one gets its lock",
  async () => {
    const { admin } = await cluster.client();
    const one = run("lock", "sh job.sh slow; true", { flags: ["--ttl", "3000", "--user", "dave"] });
    await one.written("pid");
    const wasWorking = store.acquire(one.name).then(() => one.isWorking());
    await admin.setAccess("any", { write: ["*"] }, { timeoutMs: 60_000 });
    await one.printed("the user dave may not write");
    expect([await one.ended, await wasWorking]).toEqual([1, false]);
  },
);

/** `quorate coverage`. It checks: clear errors, partial results kept, exit codes. */
import { spawnSync } from "node:child_process";
import { copyFile, mkdir, readFile, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterAll, beforeAll, describe, expect, it, vi } from "vitest";
import { runCli } from "#cli/program";
import { simulate } from "#simulation/run";
import { withoutProgress } from "./progress-lines.ts";
import { makeProject } from "./project.ts";

const main = join(import.meta.dirname, "../../dist/cli/main.js");
/** Tests that do not depend on the runner take the one that starts fastest. */
const quickRunner = ["--runner", "node:test"];
let dir: string;

async function run(...args: readonly string[]): Promise<{ code: number; out: string; err: string }> {
  let out = "";
  let err = "";
  const refuse = (): never => {
    throw new Error("nothing is started here");
  };
  const terminal = { out: (text: string) => void (out += text), err: (text: string) => void (err += text), env: {} };
  const code = await runCli(["coverage", ...args], "0", terminal, { connect: refuse, startNode: refuse, up: refuse });
  return { code, out, err: withoutProgress(err) };
}

const machine = (body: string): string => `import { createMachine, assign } from "xstate";\n${body}`;
const files: Readonly<Record<string, string>> = {
  "gate.mjs": machine(`export const gate = createMachine({ id: "gate", initial: "shut", states: {
    shut: { on: { open: "ajar" } }, ajar: { after: { 100: "shut" }, on: { push: { guard: ({ event }) => event.force > 3, target: "wide" } } }, wide: {} } });`),
  "model.mjs": `import { gate } from "./gate.mjs";
    export { gate };
    export const gateModel = { kind: "quorate.coverage.model", name: "gate", machine: gate, events: { push: { hard: { force: 9 }, soft: { force: 1 } } } };`,
  "typed.ts": machine(`interface Context { readonly n: number }
    export const typed = createMachine({ id: "typed", context: { n: 0 } as Context, initial: "a", states: { a: { on: { go: "b" } }, b: {} } });`),
  "typed.model.ts": `import { defineModel } from "quorate/coverage"; import { gate } from "./gate.mjs";
    interface Push { readonly force: number }
    export const model = defineModel(gate, { events: { push: { hard: { force: 9 } satisfies Push, soft: { force: 1 } } } });`,
  "two.mjs": machine(
    `export const one = createMachine({ id: "one" }); export const two = createMachine({ id: "two" });`,
  ),
  "none.mjs": `export const answer = 42;`,
  "throws.mjs": `throw new Error("at load");`,
  "needy.mjs": machine(
    `export const needy = createMachine({ id: "needy", context: () => { throw new Error("it needs more"); } });`,
  ),
  "stuck.mjs":
    machine(`export const stuck = createMachine({ id: "stuck", context: { n: 0 }, initial: "a", states: { a: { on: {
    go: { guard: ({ context }) => context.n > 3, target: "b" } } }, b: {} } });`),
  "loud.mjs": machine(`console.log("loaded"); export const loud = createMachine({ id: "loud", initial: "a", states: {
    a: { on: { go: { guard: () => { console.log("asked"); return true; }, target: "b" } } }, b: {} } });`),
  "faulty.mjs":
    machine(`export const faulty = createMachine({ id: "faulty", context: { lost: 0 }, initial: "trying", states: {
    trying: { entry: "dial", after: { 200: "trying" }, on: { UP: { target: "online", actions: assign({ lost: 0 }) }, STOP: ["off", "online"] } },
    online: { on: { LOST: [{ guard: "mayRetry", target: "trying" }, "off"] } },
    off: {}, forgotten: { on: { BACK: "lost" } }, lost: { on: { AGAIN: "forgotten2" } }, forgotten2: { on: { BACK: "lost" } } } },
    { guards: { mayRetry: ({ context }) => context.lost < 3 } });`),
  "basket.mjs": `import { and, assign, setup } from "xstate";
    export const basket = setup({ guards: { isAdmin: ({ context }) => context.role === "admin", hasAny: ({ context }) => context.chosen.length > 0,
      isEmpty: (_, { order }) => order.items.length === 0 } }).createMachine({ id: "basket", context: { role: "guest", chosen: [] }, initial: "open",
      on: { LOGIN: { actions: assign({ role: ({ event }) => event.role }) } }, states: {
      open: { on: { CHOOSE: { actions: assign({ chosen: ({ context, event }) => [...context.chosen, event.id] }) }, REMOVE: { guard: and(["isAdmin", "hasAny"]), target: "loading" } } },
      loading: { invoke: { src: "load", onDone: [{ guard: { type: "isEmpty", params: ({ event }) => ({ order: event.output }) }, target: "empty" }, "full"] } }, empty: {}, full: {} } });`,
  "photos.mjs":
    machine(`export const photos = createMachine({ id: "photos", context: { files: [] }, initial: "idle", states: {
    idle: { on: { ADD: { guard: ({ event }) => event.files.every((file) => file.type.startsWith("image/")),
      actions: assign({ files: ({ context, event }) => context.files.concat(event.files) }) },
      START: { guard: ({ context }) => context.files.length > 0, target: "sending" } } }, sending: {} } });`),
  "ring.mjs": machine(`let count = 0;
    export const ring = createMachine({ id: "ring", context: () => { const made = { id: ++count }; made.next = made; return made; },
      initial: "a", states: { a: { on: { GO: { actions: assign({ id: () => ++count }), target: "b" } } }, b: {} } });`),
  "endless.mjs":
    machine(`export const endless = createMachine({ id: "endless", context: { n: 0 }, initial: "a", states: { a: { on: {
    tick: { actions: assign({ n: ({ context }) => context.n + 1 }) }, rest: "b" } }, b: {} } });
    export const model = { kind: "quorate.coverage.model", name: "endless", machine: endless };`),
};
/** As bundlers read them: an alias of tsconfig.json, and imports without an extension. */
const project: Readonly<Record<string, string>> = {
  "tsconfig.json": JSON.stringify({ compilerOptions: { paths: { "~/*": ["./lib/*"] } } }),
  "lib/seats.ts": "export const seats: number = 2;",
  "lib/prices.ts": "export const price: number = 10;",
  "booking.ts": machine(`import { seats } from "~/seats"; import { price } from "./lib/prices";
    export const booking = createMachine({ id: "booking", context: { taken: 0, owed: 0 }, initial: "open", states: {
      open: { always: { guard: ({ context }: any) => context.taken >= seats, target: "full" }, on: { BOOK: { actions: assign({
        taken: ({ context }: any) => context.taken + 1, owed: ({ context }: any) => context.owed + price }) } } }, full: {} } });`),
};
/** No tsconfig.json names the folder of `@/`: the configuration of vite does, or only one folder has the file. */
const limited = `import { limit } from "@/lib/limit"; import { createMachine } from "xstate";
  export const visits = createMachine({ id: "visits", context: { n: 0 }, initial: "a", states: {
    a: { on: { GO: { guard: ({ context }) => context.n < limit, target: "b" } } }, b: {} } });`;
const aliases: Readonly<Record<string, string>> = {
  "garden/vite.config.mjs": `export default { resolve: { alias: { "@": import.meta.dirname + "/app" } } };`,
  "garden/app/lib/limit.ts": "export const limit: number = 2;",
  "garden/app/visits.ts": limited,
  "park/source/lib/limit.ts": "export const limit: number = 2;",
  "park/visits.ts": limited,
  "street/visits.ts": limited,
};
const at = (name: string): string => join(dir, name);

beforeAll(async () => {
  dir = await makeProject();
  const others = Object.fromEntries(["garden", "park", "street"].map((name) => [`${name}/package.json`, "{}"]));
  for (const [name, text] of Object.entries({ ...files, ...project, ...aliases, ...others })) {
    await mkdir(dirname(at(name)), { recursive: true });
    await writeFile(at(name), text);
  }
});
afterAll(() => rm(dir, { recursive: true, force: true }));

describe("a machine alone, and with a model", () => {
  it("is covered by payloads that are found or given, and what is not has a reason", async () => {
    expect(await run(at("gate.mjs"), "--threshold", "100")).toMatchObject({ code: 0, err: "" });
    const stuck = await run(at("stuck.mjs"));
    expect(stuck.code).toBe(0);
    expect(stuck.out).toMatch(/states +50\.0% +1 of 2/);
    expect(stuck.out).toMatch(/a --go--> b \[context\.n > 3\] \(.*stuck\.mjs:3\): no payload found/);
    const whole = await run(at("model.mjs"), "--threshold", "100");
    expect(whole).toMatchObject({ code: 0, err: "" });
    expect(whole.out).toMatch(/run: (\d+) of \1 tests passed/);
  });

  it("fails below a threshold, and prints what it has", async () => {
    const { code, out, err } = await run(at("stuck.mjs"), "--threshold", "100");
    expect(code).toBe(1);
    expect(out).toMatch(/not covered/);
    expect(err).toMatch(/below 100%: states 50\.0%, transitions/);
  });

  it("reads TypeScript", { timeout: 600_000 }, async () => {
    for (const file of ["typed.ts", "typed.model.ts"])
      expect(await run(at(file), "--threshold", "100")).toMatchObject({ code: 0 });
  });

  it("reads what only bundlers understand, and so do the written tests", { timeout: 600_000 }, async () => {
    const { code, out, err } = await run(at("booking.ts"), "--threshold", "100", "--out", at("tests"));
    expect({ code, err }).toMatchObject({ code: 0 });
    expect(out).toMatch(/booking\.coverage\.test\.ts: \d+ tests passed/);
    expect(await readFile(at("tests/booking.coverage.test.ts"), "utf8")).toContain('importSource("../booking.ts"');
  });

  it("finds the folder of an alias, or replaces the import", { timeout: 600_000 }, async () => {
    for (const file of ["garden/app/visits.ts", "park/visits.ts"]) {
      const { out, err } = await run(at(file), "--out", at(`${file.split("/")[0]}/tests`));
      expect({ out, err }).toMatchObject({
        out: expect.stringMatching(/visits\.coverage\.test\.ts: \d+ tests passed/),
      });
    }
    const { code, out } = await run(at("street/visits.ts"), "--out", at("street/tests"), ...quickRunner);
    expect({ code, out }).toMatchObject({ code: 0, out: expect.stringContaining("@/lib/limit is replaced by") });
  });

  it("prints nothing of what the machine prints, and a model to begin with", async () => {
    const json = JSON.parse((await run(at("loud.mjs"), "--json")).out) as { machine: string };
    expect(json.machine).toBe("loud");
    expect((await run(at("gate.mjs"), "--init")).out).toMatch(
      /export const gateModel = defineModel\(gate, \{[^]*force: 4/,
    );
  });

  it("finds lists by what is read of them, and what conditions behind others need", async () => {
    const { out } = await run(at("basket.mjs"), "--init");
    expect(out).toMatch(/items: \[\]/);
    expect(out).toMatch(/role: "admin"/);
    expect(out).toMatch(/abstract: \["chosen[.a-z]*", "role"\]/);
    // No guard has to be told what to say.
    expect(out).not.toContain("outsideGuards");
    // An empty list would satisfy the guard too.
    expect((await run(at("photos.mjs"), "--threshold", "100")).code).toBe(0);
  });

  it("ends although the machine's module keeps a timer, and names the runner in the file", async () => {
    const machine = `createMachine({ id: "ticking", initial: "a", states: { a: { on: { go: "b" } }, b: {} } })`;
    const timer = `if (process.env.NODE_TEST_CONTEXT) setInterval(() => {}, 1000);`;
    await writeFile(at("ticking.mjs"), `import { createMachine } from "xstate"; ${timer} export const m = ${machine};`);
    expect((await run(at("ticking.mjs"), "--out", at("ticking"), "--runner", "node:test")).code).toBe(0);
    expect(await readFile(at("ticking/ticking.coverage.test.mjs"), "utf8")).toContain("--runner node:test");
  });

  it("does not write over a file of the user", async () => {
    await mkdir(at("own"));
    await writeFile(at("own/gate.coverage.test.mjs"), "// my own tests\n");
    expect(await run(at("gate.mjs"), "--out", at("own"))).toMatchObject({
      code: 2,
      err: expect.stringContaining("was not written by this command"),
    });
    expect(await readFile(at("own/gate.coverage.test.mjs"), "utf8")).toBe("// my own tests\n");
  });

  it.each([
    ["calls process.exit", "process.exit(0);"],
    ["ends it later", "setTimeout(() => process.exit(0), 5); await new Promise((done) => setTimeout(done, 1000));"],
    ["waits for ever", "await new Promise(() => {});"],
  ])("is no success when a file %s", async (_, body) => {
    await writeFile(at("ends.mjs"), `${files["gate.mjs"]}\n${body}`);
    const { status, stderr } = spawnSync(process.execPath, [main, "coverage", at("ends.mjs")], { encoding: "utf8" });
    expect({ status, stderr }).toMatchObject({ status: 1, stderr: expect.stringContaining("has ended this process") });
  });

  it("takes a context that is a part of itself", { timeout: 600_000 }, async () => {
    expect(await run(at("ring.mjs"), "--out", at("ring"), ...quickRunner)).toMatchObject({ code: 0 });
  });

  it("names faults of the chart itself", async () => {
    const { out } = await run(at("faulty.mjs"));
    expect(out).toMatch(/trying --after\(200\)--> trying .* leads from "trying" to itself and does nothing/);
    expect(out).toMatch(/trying --STOP--> online .* is never taken: trying --STOP--> off .* comes before it/);
    // No structural proof shows that `lost` stays below 3, so the chart is not blamed.
    expect(out).not.toMatch(/always (holds|fails)/);
    expect(out).toMatch(/online --LOST--> off .*: no payload found that makes the guard of online --LOST--> trying/);
    expect(out).toMatch(/no transition leads to "forgotten"/);
  });

  it("prints the mutation score, and fails below a wanted one", { timeout: 600_000 }, async () => {
    const good = await run(at("model.mjs"), "--mutate", "--min-score", "70");
    expect(good.code).toBe(0);
    expect(good.out).toMatch(/mutants: \d+ of \d+ killed/);
    const poor = await run(at("model.mjs"), "--criterion", "states", "--mutate", "--min-score", "99");
    expect(poor.code).toBe(1);
    expect(poor.err).toMatch(/the mutation score is .*below 99%/);
  });

  it("writes files that pass, keeps them when they hold, and finds stale ones", { timeout: 600_000 }, async () => {
    const out = at("out");
    const first = await run(at("model.mjs"), "--out", out, ...quickRunner);
    expect(first).toMatchObject({ code: 0 });
    expect(first.out).toMatch(/gate\.coverage\.test\.mjs: \d+ tests passed/);
    const path = join(out, "gate.coverage.test.mjs");
    const text = await readFile(path, "utf8");
    expect(text).toContain('import { gateModel as model } from "../model.mjs"');
    expect(await run(at("model.mjs"), "--out", out, ...quickRunner, "--check")).toMatchObject({ code: 0 });
    await writeFile(path, text.replace("push:hard", "push:soft"));
    const stale = await run(at("model.mjs"), "--out", out, ...quickRunner, "--check");
    expect(stale.code).toBe(1);
    expect(stale.err).toMatch(/is stale/);
    await rm(path);
    expect((await run(at("model.mjs"), "--out", out, ...quickRunner, "--check")).err).toMatch(/is missing/);
    expect(await run(at("model.mjs"), "--check")).toMatchObject({ code: 2 });
  });

  it("lets a model take over a file, but no other machine of the same name", { timeout: 600_000 }, async () => {
    const out = at("taken");
    expect(await run(at("gate.mjs"), "--out", out, ...quickRunner)).toMatchObject({ code: 0 });
    await writeFile(at("gate2.mjs"), files["gate.mjs"] ?? "");
    const other = await run(at("gate2.mjs"), "--out", out, ...quickRunner);
    expect(other).toMatchObject({ code: 2, err: expect.stringMatching("tests a machine of another file") });
    expect(await run(at("model.mjs"), "--out", out, ...quickRunner)).toMatchObject({ code: 0 });
  });

  it("writes the same file on a slower machine", { timeout: 600_000 }, async () => {
    await copyFile(join(import.meta.dirname, "kinds/player.mjs"), at("player.mjs"));
    const { cpuUsage } = process;
    expect(await run(at("player.mjs"), "--out", at("slow"), "--runner", "node:test")).toMatchObject({ code: 0 });
    vi.spyOn(process, "cpuUsage").mockImplementation(() => ({ user: cpuUsage.call(process).user * 1000, system: 0 }));
    expect(await run(at("player.mjs"), "--out", at("slow"), "--runner", "node:test", "--check")).toMatchObject({
      code: 0,
    });
  });

  it("reports as JSON, HTML, JUnit and the drawing with heat", { timeout: 600_000 }, async () => {
    const json = JSON.parse((await run(at("stuck.mjs"), "--report", "json")).out) as {
      machine: string;
      uncovered: unknown[];
    };
    expect(json.machine).toBe("stuck");
    expect(json.uncovered.length).toBeGreaterThan(2);
    const html = (await run(at("stuck.mjs"), "--report", "html")).out;
    expect(html).toMatch(/^<!doctype html>[^]*<svg[^]*Not covered/);
    expect((await run(at("stuck.mjs"), "--report", "junit")).out).toMatch(
      /<testsuite name="stuck" tests="\d+" failures="[1-9]/,
    );
    const svg = (await run(at("stuck.mjs"), "--report", "svg")).out;
    expect(svg).toMatch(/^<svg[^]*class="go h0"[^]*<\/svg>/);
    expect(svg).toMatch(/class=" h[1-4]" data-state="a"/);
  });
});

describe("errors", () => {
  it.each<[string, readonly string[], number, RegExp]>([
    ["no such file", ["nowhere.mjs"], 2, /there is no file .*nowhere\.mjs/],
    ["no machine in it", ["none.mjs"], 2, /exports no XState 5 machine and no model \(it exports answer\)/],
    ["several machines", ["two.mjs"], 2, /exports several: choose one, as in .*two\.mjs#one/],
    ["no such export", ["two.mjs#three"], 2, /exports no three; there are one, two/],
    ["an export that is none", ["none.mjs#answer"], 2, /neither an XState 5 machine nor a model/],
    ["a file that throws", ["throws.mjs"], 1, /throws\.mjs threw while it was loaded: at load/],
    ["a machine that throws", ["needy.mjs"], 1, /"needy" does not start: .*it needs more/],
    ["an unknown criterion", ["gate.mjs", "--criterion", "vibes"], 2, /is none of states, transitions/],
    ["nothing at all", [], 2, /a file with a machine is wanted/],
  ])("%s", async (_, [file, ...rest], code, message) => {
    const found = await run(...(file === undefined ? [] : [at(file)]), ...rest);
    expect(found.code).toBe(code);
    expect(found.err).toMatch(message);
  });

  it("an endless context is no error: what was found is kept", async () => {
    const { code, out } = await run(at("endless.mjs"));
    expect(code).toBe(0);
    expect(out).toMatch(/states +100\.0%/);
    expect(out).toMatch(/limits met:\n.*only 400 contexts/);
    // Without a model, only what guards read counts.
    expect((await run(at("endless.mjs#endless"))).out).not.toMatch(/limits met/);
  });
});

describe("recordings", () => {
  it("are counted, added up and checked against the charts", { timeout: 600_000 }, async () => {
    const { recording } = await simulate({ seed: 5, minutes: 0.3, nodes: 3, record: true });
    await writeFile(at("run.jsonl"), recording.map((record) => JSON.stringify(record)).join("\n"));
    const first = await run("--recording", at("run.jsonl"), "--counts", at("counts.json"));
    expect(first).toMatchObject({ code: 0, err: "" });
    expect(first.out).toMatch(/peer: states \d+ of \d+/);
    expect(first.out).toMatch(/steps checked against the charts, 0 gaps, 0 faults/);
    const counts = JSON.parse(await readFile(at("counts.json"), "utf8")) as {
      peer: { states: Record<string, number> };
    };
    await run("--recording", at("run.jsonl"), "--counts", at("counts.json"), "--json");
    const twice = JSON.parse(await readFile(at("counts.json"), "utf8")) as typeof counts;
    expect(twice.peer.states["probe"]).toBe(2 * (counts.peer.states["probe"] ?? 0));
    const step = recording.findIndex(
      ({ kind, machine: name, before, after }) => kind === "step" && name === "peer" && before.join() !== after.join(),
    );
    const forged = recording
      .slice(0, step + 1)
      .map((record, n) => (n === step ? { ...record, after: ["stopped"] } : record));
    await writeFile(at("forged.jsonl"), forged.map((record) => JSON.stringify(record)).join("\n"));
    const lie = await run("--recording", at("forged.jsonl"));
    expect(lie.code).toBe(1);
    expect(lie.err).toMatch(/1 recorded steps are none of the charts'/);
    expect(await run("--recording", at("none.mjs"))).toMatchObject({ code: 2 });
  });
});

// @module-tag slow
/** `quorate actors` (docs/reference/CLI.md). */
import { mkdirSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { assign, createMachine, fromPromise, setup } from "xstate";
import { day, ensemble, processOf, until, untilIdle } from "#test/actors/support";
import { useCommandLine } from "./in-process.ts";

const { cluster, run, save, path } = useCommandLine(ensemble, "demo");
const actors = (...args: string[]) => run(["actors", ...args, "--ensemble", ensemble]);

async function json(...args: string[]): Promise<Record<string, unknown>[]> {
  const { code, out, err } = await actors(...args, "--json");
  expect([code, err]).toEqual([0, ""]);
  return out.split("\n").flatMap((line) => (line === "" ? [] : JSON.parse(line)));
}

function order(mail: () => void = () => undefined) {
  const parcel = setup({ actions: { mail } }).createMachine({ id: "parcel", entry: "mail" });
  return setup({ actors: { parcel } }).createMachine({
    id: "order",
    context: { note: null },
    initial: "waiting",
    states: {
      waiting: {
        after: { [day]: "paid" },
        on: { PAY: { target: "paid", actions: assign({ note: ({ event }) => event["note"] }) } },
      },
      paid: { invoke: { id: "parcel", src: "parcel" } },
    },
  });
}

it("lists, shows, sends to and deletes actors, whose ids and contexts stay text", async () => {
  const one = await processOf(cluster(), order(), { name: 'my "order"' });
  const odd = "a\u001b[2J\nb";
  for (const id of [odd, "b"]) await one.actors.start(id);
  await one.store.put("actors/README", "no kind");
  expect(await json("list")).toEqual([{ kind: one.name, due: 0, oldestDueMs: 0, failing: 0 }]);
  const pay = ["send", one.name, odd, '{"type":"PAY","note":"\\u001b[31m"}', "--once", "k"];
  expect([await json(...pay), await json(...pay)]).toEqual([[{ stored: true }], [{ stored: false }]]);
  expect((await actors("metrics")).out).toContain(
    'quorate_actors_due_jobs{ensemble="actors",kind="my \\"order\\""} 1\n',
  );
  one.work();
  await untilIdle(one);

  expect(await actors("list", one.name, "--state", "payd")).toMatchObject({
    code: 2,
    err: expect.stringContaining('did you mean "paid"?'),
  });
  expect(await json("list", one.name, "--state", "paid")).toMatchObject([{ id: odd, status: "active", state: "paid" }]);
  expect([
    await json("list", one.name, "--limit", "1"),
    await json("list", one.name, "--status", "done"),
  ]).toMatchObject([[{ id: odd }], []]);
  expect(await json("get", one.name, odd)).toMatchObject([
    { context: { note: "\u001b[31m" }, children: [{ id: "parcel" }] },
  ]);
  expect(await json("get", one.name, "b")).toMatchObject([
    { jobs: [{ kind: "timer", name: `xstate.after.${day}.order.waiting` }] },
  ]);
  expect(await json("history", one.name, odd)).toMatchObject([
    { step: 1 },
    { step: 2, event: { type: "PAY" }, value: "paid" },
  ]);
  for (const args of [
    ["list", one.name],
    ["get", one.name, odd],
    ["history", one.name, odd],
  ]) {
    const { out } = await actors(...args);
    expect([out.includes("paid"), out.includes("\\u001b"), out.includes("\u001b")]).toEqual([true, true, false]);
  }
  for (const id of [odd, "b"]) await json("delete", one.name, id);
  expect(await one.keys()).toEqual([expect.stringMatching(/^once/), expect.stringMatching(/^sent/)]);
});

it("starts an actor with an input, and shows what its history states remember", async () => {
  const machine = createMachine({
    id: "m",
    context: ({ input }) => ({ input }),
    initial: "running",
    states: {
      running: { initial: "a", on: { PAUSE: "paused" }, states: { a: {}, last: { type: "history" } } },
      paused: {},
    },
  });
  const one = await processOf(cluster(), machine);
  expect(await actors("start", one.name, "a", '{"total":30}')).toEqual({
    code: 0,
    out: "stored: a worker starts the actor\n",
    err: expect.stringContaining("no process has run the kind"),
  });
  await json("send", one.name, "a", "PAUSE");
  expect(await json("list", one.name)).toMatchObject([{ id: "a", state: "", jobs: 2 }]);
  one.work();
  await cluster().idle();
  expect(await json("start", one.name, "a")).toEqual([{ isNew: false }]);
  expect(await json("get", one.name, "a")).toMatchObject([
    { state: "paused", context: { input: { total: 30 } }, remembered: { "m.running.last": ["m.running.a"] } },
  ]);
  expect((await actors("get", one.name, "a")).out).toMatch(/^history +m.running.last remembers m.running.a$/m);
});

it("skip warns that the state of a promise takes onError", async () => {
  const charge = fromPromise(() => Promise.reject(new Error("no bank")));
  const machine = setup({ actors: { charge } }).createMachine({ invoke: { src: "charge", onError: {} } });
  const one = await processOf(cluster(), machine, { effects: { charge: { attempts: 2, delayMs: day } } });
  await one.actors.start("a");
  await until(() => one.errors.length > 0).then(one.work());
  expect(await actors("skip", one.name, "a", "--yes")).toMatchObject({
    code: 0,
    err: expect.stringContaining("takes onError"),
  });
});

it("a failing child that has outlasted its root is listed, and can be skipped", async () => {
  const child = setup({ actions: { mail: () => JSON.parse("{") } }).createMachine({
    initial: "end",
    states: { end: { type: "final", entry: "mail" } },
  });
  const machine = setup({ actors: { child } }).createMachine({
    initial: "busy",
    states: { busy: { invoke: { src: "child", onDone: "end" } }, end: { type: "final" } },
  });
  const one = await processOf(cluster(), machine, { keepMs: 0, effects: { mail: { attempts: 1 } } });
  await one.actors.start("a");
  await until(async () => one.errors.length > 0 && (await one.actors.get("a")) === undefined).then(one.work());
  expect((await actors("list", one.name, "--failing")).out).toMatch(/^a .* in a child$/m);
  expect([await json("skip", one.name, "a", "--yes"), await json("list", one.name, "--failing")]).toEqual([
    [{ jobs: 1 }],
    [],
  ]);
});

it("A5: retry and skip resolve the failing job of a child", async () => {
  let runs = 0;
  const machine = order(() => {
    runs += 1;
    throw new Error("no\nmail");
  });
  const one = await processOf(cluster(), machine);
  const stop = one.work();
  await one.actors.start("a");
  await json("send", one.name, "a", "PAY");
  await until(() => one.errors.length > 0);
  await stop();
  expect(await json("list", one.name, "--failing")).toMatchObject([{ id: "a" }]);
  expect((await actors("list", one.name, "--failing")).out).toContain("in a child");
  expect((await actors("get", one.name, "a")).out).toMatch(/^job 1 +action mail, due .*, failed \d+×: "no\\nmail"$/m);
  expect(await json("retry", one.name, "a")).toEqual([{ jobs: 1 }]);
  expect((await actors("list")).out).toMatch(new RegExp(`^${one.name} +1 +1$`, "m"));
  expect((await actors("skip", one.name, "a", "--job", "2")).code).toBe(1);
  const refusal = await run(["actors", "skip", one.name, "a", "--ensemble", ensemble], { ask: async () => "no" });
  expect([refusal.code, await json("skip", one.name, "a")]).toEqual([1, [{ jobs: 1 }]]);
  const before = runs;
  one.work();
  await untilIdle(one);
  expect([runs, await json("list", one.name, "--failing")]).toEqual([before, []]);
});

it("check names the actors that a changed machine could not continue, and changes none", async () => {
  const one = await processOf(cluster(), createMachine({ initial: "a", states: { a: { on: { GO: "b" } }, b: {} } }), {
    name: "door",
  });
  for (const id of ["1", "2"]) await one.actors.start(id);
  await one.actors.send("2", { type: "GO" });
  mkdirSync(path("node_modules"));
  symlinkSync(join(import.meta.dirname, "../../node_modules/xstate"), path("node_modules/xstate"), "junction");
  const source = `import { createMachine } from "xstate";
    export const other = createMachine({ id: "other" });
    export const door = createMachine({ id: "door", initial: "a", states: { a: {}, c: {} } });`;
  const mend = `export const version = 2; export const migrate = ({ value, context }) => ({ value: value === "b" ? "c" : value, context });`;
  const before = await one.store.list({ prefix: "actors/door/" }).toArray();
  expect(await actors("check", save("renamed.mjs", source))).toMatchObject({
    code: 1,
    out: expect.stringMatching(/^the actor "2" in the state "b" does not fit.*\n$/),
    err: expect.stringContaining("1 of 2 stored actors"),
  });
  expect(await actors("check", save("mended.mjs", source + mend))).toMatchObject({
    code: 0,
    out: "all 2 stored actors can continue\n",
  });
  expect(await actors("check", `${path("mended.mjs")}#other`)).toMatchObject({
    code: 1,
    err: expect.stringContaining("kind other"),
  });
  const indexes = [
    ["({ context }) => context.tags.map(String)", 1],
    ['() => [""]', 1],
    ["({ value }) => [value]", 0],
    ["7", 0],
  ] as const;
  for (const [n, [index, code]] of indexes.entries()) {
    const result = await actors("check", save(`index${n}.mjs`, `${source}${mend} export const index = ${index};`));
    expect([result.code, result.out.includes('the index of the actor "1"')]).toEqual([code, code === 1]);
  }
  expect(await one.store.list({ prefix: "actors/door/" }).toArray()).toEqual(before);

  const newer = await processOf(cluster(), createMachine({ initial: "a", states: { a: {} } }), {
    name: "gate",
    version: 2,
  });
  await newer.actors.start("1");
  const rollback = await actors("check", `${path("renamed.mjs")}#door`, "--kind", "gate");
  expect(rollback.err).toContain("1 of 1 stored actors have the version 2, which was not checked");
});

it.each([
  [["get", "order", "nobody"], 1, "NO_SUCH_ACTOR"],
  [["send", "order", "nobody", "PAY"], 1, "NO_SUCH_ACTOR"],
  [["delete", "order", "nobody"], 1, "NO_SUCH_ACTOR"],
  [["retry", "order", "nobody"], 1, "NO_SUCH_ACTOR"],
  [["list", "nothing"], 1, "no actors of the kind"],
  [["list", "--failing"], 2, "need a kind"],
  [["send", "order", "a", "{type:PAY}"], 2, "no valid JSON"],
  [["send", "order", "a", "{}"], 2, "an event is an object with a type"],
  [["start", "order", "a", "{total:30}"], 2, "no valid JSON"],
  [["get", "order", ""], 2, "the id"],
  [["check", "missing.ts"], 2, "there is no file"],
])("%j fails with %i", async (args, code, text) => {
  expect(await actors(...args)).toEqual({ code, out: "", err: expect.stringContaining(text) });
});

it("lists and acknowledges drops, and shows the causes and the stack of a failure", async () => {
  const refused = Object.assign(new Error("no\u001b[2J"), { code: "ECONNREFUSED" });
  const mail = (): never => {
    throw new TypeError("fetch failed", { cause: new AggregateError([refused], "all addresses") });
  };
  const one = await processOf(cluster(), order(mail));
  await one.actors.start("a/b");
  for (const event of ["PAY", "PAY", "\u001b[2J"]) await json("send", one.name, "a/b", event);
  await until(() => one.errors.some((error) => error instanceof TypeError)).then(one.work());
  await one.actors.send("a/b", { type: "LOOK" });
  const shown = (await actors("get", one.name, "a/b")).out + (await actors("drops", one.name, "a/b")).out;
  expect(shown).toMatch(/caused by: ECONNREFUSED: no.*at .*actors-command\.test\.ts.*no transition takes it/s);
  expect(shown).not.toContain("\u001b");
  expect(await json("drops", one.name, "other")).toEqual([]);
  expect(await json("drops", one.name, "--limit", "1")).toMatchObject([{ actor: "a/b", value: { type: "PAY" } }]);
  const ids = (await json("drops", one.name)).map(({ id }) => id as string);
  expect((await actors("acknowledge", one.name, ...ids, "junk")).code).toBe(2);
  expect(await json("acknowledge", one.name, ...ids)).toEqual([{ acknowledged: 2 }]);
  expect([await json("drops", one.name), (await actors("acknowledge", one.name, ...ids)).code]).toEqual([[], 1]);
});

it("list --index finds the actors with a term, and refuses a kind without an index", async () => {
  const one = await processOf(cluster(), order(), { index: ({ value }) => [`in:${value}`] });
  const plain = await processOf(cluster(), order());
  await Promise.all([one.actors.start("a"), one.actors.start("b"), plain.actors.start("a")]);
  await one.actors.send("b", { type: "PAY" });
  expect(await json("list", one.name, "--index", "in:paid")).toMatchObject([{ id: "b" }]);
  expect(await json("list", one.name, "--index", "in:paid", "--state", "waiting")).toEqual([]);
  expect(await json("list", one.name, "--index", "in:")).toEqual([]);
  expect((await actors("get", one.name, "b")).out).toMatch(/^index +\["in:paid"\]/m);
  expect((await actors("list", one.name, "--index", "")).err).toContain("1 to 256 bytes");
  expect(await actors("list", one.name, "--index", "a", "--index", "b")).toMatchObject({
    code: 2,
    err: expect.stringContaining("only once"),
  });
  expect((await actors("list", plain.name, "--index", "in:paid")).err).toContain("not indexed");
});

// @module-tag slow
// @module-tag keyspace
/** The rules of docs/internals/ACTORS.md for steps and timers: A1, A2, A3, A8 and A10. */
import { describe, expect, it, vi } from "vitest";
import { assign, cancel, createMachine, emit, log, raise, sendTo, setup } from "xstate";
import { QuorateError } from "#common/errors";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, processOf, until, untilIdle } from "./support.ts";

const cluster = useTestCluster(ensemble);
const unknownOutcome = (): QuorateError => new QuorateError("UNKNOWN_OUTCOME", "the answer was lost");

function journal(notify: (item: unknown) => unknown = () => undefined) {
  return setup({
    types: {
      context: {} as { items: unknown[] },
      events: {} as { type: "ADD" | "NOTE"; item: unknown } | { type: "THROW" | "END" },
    },
    actions: {
      add: assign({ items: ({ context, event }) => [...context.items, "item" in event ? event.item : null] }),
      notify: ({ context }) => notify(context.items.at(-1)),
    },
  }).createMachine({
    id: "journal",
    context: { items: [] },
    initial: "open",
    states: {
      open: {
        on: {
          ADD: { actions: "add" },
          NOTE: { actions: ["add", "notify"] },
          THROW: { actions: ["add", "notify", assign(() => JSON.parse("{") as object)] },
          END: "closed",
        },
      },
      closed: { type: "final" },
    },
    output: ({ context }) => context.items.length,
  });
}

describe("the calls", () => {
  it("start, send, get, list, history and delete", async () => {
    const { actors, keys } = await processOf(cluster(), journal());
    expect(await actors.get("a")).toBeUndefined();
    expect((await actors.start("a")).matches("open")).toBe(true);
    await actors.start("b");
    await actors.send("a", { type: "ADD", item: 1 });
    expect((await actors.start("a")).context.items).toEqual([1]);
    expect(await actors.send("a", { type: "END" })).toMatchObject({ status: "done", output: 1 });
    expect(await actors.get("a")).toMatchObject({ status: "done", value: "closed", output: 1 });
    const ids = async (selector?: Parameters<typeof actors.list>[0]) =>
      (await all(actors.list(selector))).map(({ id }) => id);
    expect([await ids(), await ids({ state: "open" }), await ids({ status: "done" })]).toEqual([
      ["a", "b"],
      ["b"],
      ["a"],
    ]);
    expect(await all(actors.history("a"))).toEqual([
      { at: expect.any(Date), event: { type: "xstate.init" }, value: "open" },
      { at: expect.any(Date), event: { type: "ADD", item: 1 }, value: "open" },
      { at: expect.any(Date), event: { type: "END" }, value: "closed" },
    ]);
    await actors.send("b", { type: "NOTE", item: 1 });
    for (const id of ["a", "b", "never"]) await actors.delete(id);
    for await (const { id } of actors.drops()) await actors.acknowledgeDrop(id);
    expect(await keys()).toEqual([]);
  });

  it("waitFor sees a state that another process passes through, and ends in each other case", async () => {
    const { actors, name } = await processOf(cluster(), journal());
    const other = await processOf(cluster(), journal(), { name });
    await actors.start("a");
    let calls = 0;
    const seen = actors.waitFor("a", ({ context }) => (calls += 1) > 0 && context.items.length === 2);
    const never = codeOf(actors.waitFor("a", () => false));
    await until(() => calls > 0);
    expect(await codeOf(actors.waitFor("a", () => false, { timeoutMs: 5 }))).toBe("TIMEOUT");
    expect(await codeOf(actors.waitFor("a", () => false, { signal: AbortSignal.abort() }))).toBe("CANCELLED");
    for (const item of [1, 2, 3]) await other.actors.send("a", { type: "ADD", item });
    await other.actors.send("a", { type: "END" });
    expect((await seen).context.items).toEqual([1, 2]);
    expect(await never).toBe("ACTOR_FINISHED");
    expect(await codeOf(actors.waitFor("b", () => true))).toBe("NO_SUCH_ACTOR");
  });

  it("an id may contain any character, and all keys of an actor have one tag", async () => {
    const { actors, keys } = await processOf(cluster(), journal());
    const ids = ["a", "a/1", "a%2F1", "{a}", "}", "a}/1", "\0\n\u001b[2J", "\ud800", "%uD800", "😀", "__proto__", "a!"];
    for (const id of ids) await actors.start(id);
    for (const id of ids) await actors.send(id, { type: "NOTE", item: ids.indexOf(id) }, { once: "\ud800{" });
    const listed = new Map((await all(actors.list())).map(({ id, snapshot }) => [id, snapshot.context.items]));
    expect(listed).toEqual(new Map(ids.map((id, index) => [id, [index]])));
    const tags = (await keys()).map((key) => /^[^{}]*\{([^{}]+)\}[^{}]*$/.exec(key)?.[1]);
    expect(new Set(tags).size).toBe(ids.length);
  });

  it("types follow from the machine", async () => {
    const machine = setup({
      types: { input: {} as { total: number }, context: {} as { total: number }, events: {} as { type: "PAY" } },
    }).createMachine({ id: "typed", context: ({ input }) => input });
    const { actors } = await processOf(cluster(), machine);
    const total: number = (await actors.start("a", { input: { total: 3 } })).context.total;
    // @ts-expect-error The input has another type.
    await actors.start("a", { input: { total: "3" } });
    // @ts-expect-error The machine has no such event.
    expect((await actors.send("a", { type: "PAX" })).context.total).toBe(total);
  });
});

describe("A1: a step is stored whole or not at all", () => {
  it("runs no action of a step whose commit has failed", async () => {
    const ran: unknown[] = [];
    const machine = setup({ actions: { named: () => void ran.push("named") } }).createMachine({
      on: { GO: { actions: ["named", log("logged")] } },
    });
    vi.spyOn(console, "log").mockImplementation((text) => void ran.push(text));
    const one = await processOf(cluster(), machine);
    await one.actors.start("a");
    const before = await one.keys();
    one.intercept = () => Promise.reject(new QuorateError("UNAVAILABLE", "no leader"));
    expect(await codeOf(one.actors.send("a", { type: "GO" }, { once: "x" }))).toBe("UNAVAILABLE");
    expect([ran, await one.keys()]).toEqual([[], before]);
    const commits: unknown[] = [];
    one.intercept = (send, keys) => (commits.push(keys.map((key) => key.split("/")[2] ?? "").sort()), send());
    await one.actors.send("a", { type: "GO" }, { once: "x" });
    expect(commits).toEqual([["action", "actor", "effects", "history", "once", "sent"]]);
    expect(ran).toEqual(["logged"]);
  });
});

describe("A2: an acknowledged event is applied once", () => {
  it("keeps each caller's order while three processes send at once", async () => {
    const first = await processOf(cluster(), journal());
    const others = await Promise.all([1, 2].map(() => processOf(cluster(), journal(), { name: first.name })));
    const numbers = Array.from({ length: 20 }, (_, index) => index);
    await Promise.all(
      [first, ...others].flatMap(({ actors }, caller) => [
        actors.start("a"),
        ...numbers.map((index) => actors.send("a", { type: "ADD", item: [caller, index] })),
      ]),
    );
    const items = (await first.actors.get("a"))?.context.items as [number, number][];
    for (const caller of [0, 1, 2]) expect(items.filter(([by]) => by === caller).map(([, n]) => n)).toEqual(numbers);
  });

  it.each([
    ["stored", 0],
    ["stored", 120],
    ["lost", 0],
    ["lost", 120],
  ])("finds out about a commit that was %s, after %i steps of another process", async (fate, steps) => {
    const one = await processOf(cluster(), journal());
    const other = await processOf(cluster(), journal(), { name: one.name });
    await one.actors.start("a");
    one.intercept = async (send) => {
      one.intercept = undefined;
      if (fate === "stored") await send();
      for (let step = 0; step < steps; step += 1) await other.actors.send("a", { type: "ADD", item: "other" });
      throw unknownOutcome();
    };
    await one.actors.send("a", { type: "ADD", item: "mine" });
    expect((await one.actors.get("a"))?.context.items.filter((item) => item === "mine")).toHaveLength(1);
  });

  it("reports an unknown outcome only at its timeout, and `once` makes the repetition safe", async () => {
    const one = await processOf(cluster(), journal());
    await one.actors.start("a");
    one.intercept = async (send) => {
      one.intercept = undefined;
      await send();
      cluster().isolate(one.client);
      throw unknownOutcome();
    };
    const began = performance.now();
    const send = (timeoutMs: number) => one.actors.send("a", { type: "ADD", item: 1 }, { once: "k", timeoutMs });
    const code = await codeOf(send(1000));
    cluster().heal();
    expect([code, performance.now() - began >= 990]).toEqual(["UNKNOWN_OUTCOME", true]);
    expect((await send(60_000)).context.items).toEqual([1]);
  });

  it("`once` holds for 24 hours, also in other processes and after the end", async () => {
    const one = await processOf(cluster(), journal());
    const other = await processOf(cluster(), journal(), { name: one.name });
    await one.actors.start("a");
    const add = ({ actors }: typeof one) => actors.send("a", { type: "ADD", item: 1 }, { once: "k" });
    expect((await Promise.all([add(one), add(other)])).map(({ context }) => context.items)).toEqual([[1], [1]]);
    await cluster().advance(day - 60_000);
    expect((await add(one)).context.items).toEqual([1]);
    await cluster().advance(day / 10);
    expect((await add(one)).context.items).toEqual([1, 1]);
    for (const { actors } of [one, other])
      expect((await actors.send("a", { type: "END" }, { once: "e" })).status).toBe("done");
  });

  it("holds while the leader is killed under load", async () => {
    const { actors } = await processOf(cluster(), journal());
    const ids = ["a", "b", "c", "d", "e", "f"];
    const numbers = Array.from({ length: 30 }, (_, index) => index);
    for (const id of ids) await actors.start(id);
    const leader = await cluster().leader(ensemble);
    // A read that the dead leader has taken is sent again after a third of the timeout.
    const sends = ids.flatMap((id) =>
      numbers.map((item) => actors.send(id, { type: "ADD", item }, { timeoutMs: 60_000 })),
    );
    await sends[5];
    await cluster().kill(leader);
    await Promise.all(sends);
    await cluster().restart(leader);
    for (const id of ids) expect((await actors.get(id))?.context.items).toEqual(numbers);
  });
});

describe("A3: timers", () => {
  const mark = assign({ seen: ({ context, event }) => [...(context.seen as string[]), event.type] });
  const offer = createMachine({
    id: "offer",
    context: { seen: [] as string[] },
    initial: "open",
    on: { RING: { actions: mark }, LATE: { actions: mark } },
    states: {
      open: {
        after: { [3 * day]: { target: "expired", actions: mark } },
        on: {
          ACCEPT: "accepted",
          RENEW: { target: "open", reenter: true },
          REMIND: { actions: raise({ type: "RING" }, { delay: day, id: "reminder" }) },
          POST: { actions: sendTo(({ self }) => self, { type: "LATE" }, { delay: 2 * day }) },
          FORGET: { actions: cancel("reminder") },
        },
      },
      accepted: {},
      expired: {},
    },
  });
  const expiry = `xstate.after.${3 * day}.offer.open`;

  it("fire once and not early with three workers, and never after a cancel or an exit", async () => {
    const one = await processOf(cluster(), offer);
    for (const each of [one, ...(await Promise.all([1, 2].map(() => processOf(cluster(), offer, { name: one.name }))))])
      each.work();
    const scripts = {
      plain: [],
      left: ["ACCEPT"],
      both: ["POST", "REMIND"],
      cancelled: ["REMIND", "FORGET"],
      renewed: [],
    };
    for (const [id, types] of Object.entries(scripts)) {
      await one.actors.start(id);
      for (const type of types) await one.actors.send(id, { type });
    }
    const seen = async () =>
      Object.fromEntries((await all(one.actors.list())).map(({ id, snapshot }) => [id, snapshot.context.seen]));
    await cluster().advance(3 * day - 600_000);
    await one.actors.send("renewed", { type: "RENEW" });
    expect(await seen()).toEqual({ plain: [], left: [], both: ["RING", "LATE"], cancelled: [], renewed: [] });
    await cluster().advance(600_000);
    expect(await seen()).toEqual({
      plain: [expiry],
      left: [],
      both: ["RING", "LATE", expiry],
      cancelled: [expiry],
      renewed: [],
    });
  });

  it("fire before a later event, in the order of their deadlines, also without a worker", async () => {
    const { actors } = await processOf(cluster(), offer);
    await actors.start("a");
    for (const type of ["POST", "REMIND"]) await actors.send("a", { type });
    await cluster().advance(4 * day);
    expect(await actors.send("a", { type: "ACCEPT" })).toMatchObject({
      value: "expired",
      context: { seen: ["RING", "LATE", expiry] },
    });
  });

  it("fire in real time, for more actors than a page has, whether they are overdue or not", async () => {
    const machine = createMachine({
      initial: "a",
      states: { a: { after: { 30: "b" } }, b: { after: { 30: "c" } }, c: { type: "final" } },
    });
    const { actors, work, errors } = await processOf(cluster(), machine);
    await Promise.all(Array.from({ length: 600 }, (_, id) => actors.start(String(id))));
    work();
    await actors.waitFor("599", ({ status }) => status === "done");
    await until(async () => (await all(actors.list({ status: "done" }))).length === 600);
    const [first = 0, second = 0, third = 0] = (await all(actors.history("7"))).map(({ at }) => at.getTime());
    expect([second - first >= 30, third - second >= 30, errors]).toEqual([true, true, []]);
  });
});

it("emit causes one warning, unless the program has replaced it", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue().mockClear();
  const machine = createMachine(
    { id: "m", on: { GO: { actions: "tell" } } },
    { actions: { tell: emit({ type: "told" }) } },
  );
  for (const [one, warnings] of [
    [machine.provide({ actions: { tell: () => {} } }), 0],
    [machine, 1],
  ] as const) {
    const { actors } = await processOf(cluster(), one);
    await actors.start("a");
    for (const type of ["GO", "GO"]) await actors.send("a", { type });
    expect(warn.mock.calls.filter(([text]) => String(text).includes('"m" emits'))).toHaveLength(warnings);
  }
});

describe("A8: what a step cannot store", () => {
  it("a step that throws stores nothing, and send rejects with the cause", async () => {
    const { actors, keys } = await processOf(cluster(), journal());
    await actors.start("a");
    const before = await keys();
    await expect(actors.send("a", { type: "THROW" }, { once: "k" })).rejects.toMatchObject({
      code: "STEP_FAILED",
      message: expect.stringContaining('"open" on "THROW"'),
      cause: { name: "SyntaxError" },
    });
    expect(await keys()).toEqual(before);
  });

  it("an error keeps its name, message, code and cause, wherever it stands", async () => {
    const { actors } = await processOf(cluster(), journal());
    const error = Object.assign(new Error("declined", { cause: new TypeError("inner") }), {
      name: "CardError",
      code: 402,
    });
    const lookalike = { $quorate: "error", nested: { $quorate: "object", fields: 1 } };
    await actors.start("a");
    await actors.send("a", { type: "ADD", item: [error, new Map([[1n, new Set([error])]]), lookalike, new Date(5)] });
    const [stored] = ((await actors.get("a"))?.context.items ?? []) as [[Error, Map<bigint, Set<Error>>, object, Date]];
    for (const one of [stored[0], ...(stored[1].get(1n) ?? [undefined])]) {
      expect(one).toBeInstanceOf(Error);
      expect(one).toMatchObject({ name: "CardError", message: "declined", code: 402, cause: expect.any(TypeError) });
    }
    expect(stored.slice(2)).toEqual([lookalike, new Date(5)]);
  });

  it("other values are refused with their path", async () => {
    const { actors } = await processOf(cluster(), journal());
    const cycle: Record<string, unknown> = {};
    Object.assign(cycle, { a: cycle, b: cycle });
    await actors.start("a");
    for (const item of [() => 1, /x/, Symbol("s"), cycle])
      await expect(actors.send("a", { type: "ADD", item: { deep: item } })).rejects.toMatchObject({
        code: "INVALID_ARGUMENT",
        message: expect.stringContaining("event.item.deep"),
      });
    expect((await actors.get("a"))?.context.items).toEqual([]);
  });

  it("a timer whose step throws is kept and fails send, until the code is fixed", async () => {
    const machine = (work: () => object) =>
      createMachine({
        id: "m",
        initial: "a",
        states: { a: { after: { [day]: { target: "b", actions: assign(work) } } }, b: {} },
      });
    const broken = await processOf(
      cluster(),
      machine(() => JSON.parse("{") as object),
    );
    const stop = broken.work();
    await broken.actors.start("a");
    await cluster().advance(day);
    expect(await codeOf(broken.actors.send("a", { type: "ANY" }))).toBe("STEP_FAILED");
    expect(broken.errors[0]).toMatchObject({ code: "STEP_FAILED" });
    expect(await broken.actors.metrics()).toMatch(/^quorate_actors_failing\{.*\} 1$/m);
    await stop();
    const fixed = await processOf(
      cluster(),
      machine(() => ({})),
      { name: broken.name },
    );
    fixed.work();
    await fixed.actors.waitFor("a", ({ value }) => value === "b");
    expect(await fixed.actors.metrics()).toMatch(/^quorate_actors_failing\{.*\} 0$/m);
  });
});

describe("A10: space is bounded", () => {
  it("keepMs starts after the last job, and receipts outlast it", async () => {
    const one = await processOf(cluster(), journal(), { keepMs: 3_600_000 });
    await one.actors.start("a");
    await one.actors.send("a", { type: "NOTE", item: 1 });
    await one.actors.send("a", { type: "END" }, { once: "k" });
    await cluster().advance(7_200_000);
    one.work();
    await untilIdle(one);
    await cluster().advance(3_000_000);
    expect((await one.actors.get("a"))?.status).toBe("done");
    await cluster().advance(600_000);
    expect(await one.keys()).toEqual([
      expect.stringMatching(/^done\//),
      expect.stringMatching(/^once\//),
      expect.stringMatching(/^sent\//),
    ]);
    await cluster().advance(day);
    expect(await one.keys()).toEqual([]);
  });

  it("an expired actor is absent before a worker deletes it, and its id starts afresh", async () => {
    const { actors, keys } = await processOf(cluster(), journal(), { keepMs: 0 });
    await actors.start("a");
    await actors.send("a", { type: "END" });
    expect([await actors.get("a"), await all(actors.list())]).toEqual([undefined, []]);
    expect((await actors.start("a")).status).toBe("active");
    expect(await keys()).toEqual(["actor/{a}", "history/{a}/1"]);
  });

  it("a worker deletes the wake keys of a record that was deleted by hand", async () => {
    const one = await processOf(cluster(), journal());
    await one.actors.start("a");
    await one.actors.send("a", { type: "NOTE", item: 1 });
    await one.store.delete(`actors/${one.name}/actor/{a}`);
    one.work();
    await until(async () => !(await one.keys()).some((key) => key.startsWith("effects")));
    expect(one.errors).toEqual([]);
  });
});

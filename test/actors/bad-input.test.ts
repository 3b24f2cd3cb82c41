/** Bad input to `quorate/actors` gets a coded error that names the cause, and stores nothing. */
import { expect, it } from "vitest";
import { assign, createMachine, raise, sendTo } from "xstate";
import { createMachine as createOldMachine } from "xstate-oldest";
import { durable } from "#api/actors";
import { codeOf, storeOf, useTestCluster } from "#test/support/test-cluster";
import { all, ensemble, processOf } from "./support.ts";

const cluster = useTestCluster(ensemble);
const refusal = (code: string, text: string): unknown =>
  expect.objectContaining({ code, message: expect.stringContaining(text) });

const machine = createMachine({
  id: "m",
  initial: "idle",
  context: ({ input }) => ({ size: (input as { size: number } | null | undefined) === null ? JSON.parse("{") : 0 }),
  states: {
    idle: {
      on: {
        END: "end",
        SPIN: "spinning",
        RAISE: "raising",
        ECHO: "echoing",
        GROW: { actions: assign({ size: () => "x".repeat(600_000) }) },
      },
    },
    spinning: { always: { actions: assign({ size: 1 }) } },
    raising: { entry: raise({ type: "AGAIN" }), on: { AGAIN: { target: "raising", reenter: true } } },
    echoing: {
      entry: sendTo(({ self }) => self, { type: "AGAIN" }),
      on: { AGAIN: { target: "echoing", reenter: true } },
    },
    end: { type: "final" },
  },
});

it("durable() refuses bad machines and options", async () => {
  const store = await storeOf(cluster(), ensemble);
  const cases: [unknown, unknown, string][] = [
    [undefined, { store }, "takes an XState machine"],
    [machine.config, { store }, "takes an XState machine"],
    [createOldMachine({ id: "old" }), { store }, "need a machine of XState 5, from 5.31 on"],
    [createMachine({}), { store }, "has no id"],
    [machine, undefined, "takes an object"],
    [machine, {}, "store must be an ensemble"],
    [machine, { store: await cluster().connect() }, "store must be an ensemble"],
    [machine, { store, name: "" }, "the name"],
    [machine, { store, version: 0 }, "version"],
    [machine, { store, version: "2" }, "version"],
    [machine, { store, keepMs: Number.NaN }, "keepMs"],
    [machine, { store, migrate: {} }, "migrate"],
    [machine, { store, keep: 1 }, 'no option "keep"'],
  ];
  for (const [given, options, text] of cases)
    expect(() => durable(given as never, options as never)).toThrow(refusal("INVALID_ARGUMENT", text) as Error);
});

it("a call with bad input stores nothing", async () => {
  const { actors, store, name } = await processOf(cluster(), machine);
  await actors.start("a");
  await actors.start("done");
  await actors.send("done", { type: "END" });
  const stored = () => store.list({ prefix: `actors/${name}/` }).toArray();
  const before = await stored();
  const signal = new AbortController().signal;
  const cases: [() => Promise<unknown>, string, string][] = [
    [() => actors.send("nobody", { type: "END" }), "NO_SUCH_ACTOR", '"nobody"'],
    [() => all(actors.history("nobody")), "NO_SUCH_ACTOR", '"nobody"'],
    [() => actors.send("done", { type: "END" }, { once: "k" }), "ACTOR_FINISHED", '"end"'],
    [() => actors.start(""), "INVALID_ARGUMENT", "the id"],
    [() => actors.get(4711 as never), "INVALID_ARGUMENT", "the id"],
    [() => actors.start("b", { input: null }), "STEP_FAILED", "JSON"],
    [() => actors.start("b", { total: 3 } as never), "INVALID_ARGUMENT", 'no option "total"'],
    [() => actors.send("a", "END" as never), "INVALID_ARGUMENT", "an event is an object"],
    [() => actors.send("a", null as never), "INVALID_ARGUMENT", "an event is an object"],
    [() => actors.send("a", { type: "xstate.stop" }), "INVALID_ARGUMENT", "XState's own"],
    [() => actors.send("a", { type: "END" }, { once: 1 as never }), "INVALID_ARGUMENT", "once"],
    [() => actors.send("a", { type: "END" }, { timeoutMs: 0 }), "INVALID_ARGUMENT", "timeoutMs"],
    [() => actors.send("a", { type: "END" }, { signal: AbortSignal.abort() }), "CANCELLED", ""],
    [() => actors.send("a", { type: "GROW" }), "INVALID_ARGUMENT", "524288"],
    [() => actors.send("a", { type: "SPIN" }), "STEP_FAILED", '"spinning"'],
    [() => actors.send("a", { type: "RAISE" }), "STEP_FAILED", "10000 microsteps"],
    [() => actors.send("a", { type: "ECHO" }), "STEP_FAILED", "10000 microsteps"],
    [() => actors.waitFor("a", "end" as never), "INVALID_ARGUMENT", "a function"],
    [async () => actors.list({ state: "idel" }), "INVALID_ARGUMENT", 'no state "idel"'],
    [async () => actors.list({ status: "busy" as never }), "INVALID_ARGUMENT", "status"],
    [() => actors.work({} as never), "INVALID_ARGUMENT", "signal"],
    [() => actors.work({ signal, concurrency: 0 }), "INVALID_ARGUMENT", "concurrency"],
    [() => actors.work({ signal, sessionTtlMs: 1 }), "INVALID_ARGUMENT", "3000"],
  ];
  for (const [call, code, text] of cases) await expect.soft(call(), text).rejects.toEqual(refusal(code, text));
  expect(await stored()).toEqual(before);
});

it("a worker of an unknown ensemble rejects, and a foreign value under an actor's key is never overwritten", async () => {
  const lost = durable(machine, { store: await storeOf(cluster(), "nowhere") });
  expect(await codeOf(lost.work({ signal: new AbortController().signal }))).toBe("NO_SUCH_ENSEMBLE");
  const { actors, store, name } = await processOf(cluster(), machine);
  await store.put(`actors/${name}/actor/{a}`, "mine");
  expect(await codeOf(actors.start("a"))).toBe("CORRUPT");
});

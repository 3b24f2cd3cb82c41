/** Decision 0001: one module uses XState's internals, and they hold from the oldest to the newest supported version. */
import { readFileSync } from "node:fs";
import { describe, expect, it, vi } from "vitest";
import { projectFilesIn } from "#test/support/project-files";
import * as newest from "xstate";
import * as oldestForTools from "xstate-5-13";
import * as oldestForCharts from "xstate-oldest";
import * as internals from "#common/xstate-internals";

const versions = Object.entries({ oldestForTools, oldestForCharts, newest }) as [string, typeof newest][];

function makeDoor(xstate: typeof newest, ran: () => void = () => undefined): newest.AnyStateMachine {
  return xstate.createMachine(
    {
      id: "door",
      initial: "shut",
      states: {
        shut: { on: { push: { target: "open", actions: "ring" }, lock: "locked" } },
        open: {
          entry: [xstate.sendParent({ type: "opened" }), xstate.log("hello")],
          invoke: { id: "motor", systemId: "motor", src: xstate.fromPromise(async () => ran()), input: 3 },
          after: { 50: "shut" },
          on: { lock: "locked" },
        },
        locked: {},
      },
    },
    { actions: { ring: ran } },
  );
}

describe.each(versions)("XState, %s", (_, xstate) => {
  const door = makeDoor(xstate);
  const shut = (machine = door): newest.AnyMachineSnapshot => machine.resolveState({ value: "shut", context: {} });

  it("exposes states, transitions and inline logic", () => {
    const snapshot = shut();
    expect(internals.otherMajorVersion(door)).toBeUndefined();
    expect(internals.activeNodes(snapshot).map(({ id }) => id)).toEqual(["door", "door.shut"]);
    expect(internals.selectTransitions(door, snapshot, { type: "push" })).toEqual(door.states["shut"]?.on["push"]);
    const open = internals.nodeById(door, "door.open") as newest.AnyStateNode;
    internals.setActiveNodes(snapshot, [door.root, open], "open");
    expect(internals.activeNodes(snapshot)[1]).toBe(open);
    const src = open.invoke[0]?.src as string;
    expect(internals.isInlineSource(src)).toBe(true);
    expect(internals.isPromiseLogic(internals.logicNamed(door, src))).toBe(true);
    expect(internals.isPromiseLogic(xstate.fromCallback(() => undefined))).toBe(false);
  });

  it("reports new machines until the observer ends", () => {
    const seen = new Set<string>();
    const machines: newest.AnyStateMachine[] = [];
    const end = internals.observeNewMachines(xstate.StateMachine.prototype, (machine) => machines.push(machine));
    xstate.createMachine({ id: "first" });
    end();
    xstate.createMachine({ id: "second" });
    for (const { id } of machines) seen.add(id);
    expect([...seen]).toEqual(["first"]);
  });

  it("exposes built-in guards, and passes the snapshot to one of ours", () => {
    const guard = xstate.not(xstate.stateIn("open")) as internals.GuardFunction;
    expect(internals.isComposite(guard) && [guard.name, guard.guards.length]).toEqual(["not", 1]);
    expect(guard.guards?.[0]).toHaveProperty("stateValue", "open");
    expect([guard, () => true].map(internals.isBuiltInGuard)).toEqual([true, false]);
    const both = xstate.and([guard, internals.snapshotGuard(({ value }) => value === "shut")]);
    expect(internals.evaluateBuiltInGuard(both as never, shut(), { context: {}, event: {} })).toBe(true);
  });

  it("exposes built-in actions, and calls a replaced resolve", () => {
    const collect = (): void => undefined;
    const assign = xstate.assign({ n: 1 });
    expect([assign, collect].map(internals.isBuiltInAction)).toEqual([true, false]);
    expect(internals.argumentsOfBuiltIn(xstate.enqueueActions(collect) as never)).toContain(collect);
    const { resolve } = assign as unknown as { resolve: internals.Resolve };
    const entry = internals.withResolve(assign, (scope, snapshot, args, params, own) => {
      expect(own).toHaveProperty("assignment", { n: 1 });
      return resolve(scope, snapshot, args, params, { assignment: { n: 2 } });
    });
    const machine = xstate.createMachine({ context: { n: 0 }, entry: entry as never });
    expect(xstate.createActor(machine).getSnapshot().context).toEqual({ n: 2 });
  });

  it("steps in an inert scope", () => {
    expect(door.transition(shut(), { type: "lock" }, internals.inertScope()).value).toBe("locked");
  });

  it("reports the transitions and actions of a step, twice, and runs none", () => {
    const ran = vi.fn();
    const machine = makeDoor(xstate, ran);
    const parent = newest.createActor(newest.createMachine({}));
    const seen: string[] = [];
    const actions = new internals.DeferredActions(parent.system, ({ type }) => seen.push(type));
    internals.allowDuplicateSystemIds(parent.system);
    const scope = actions.scopeOf(newest.createActor(machine, { parent }));
    parent.system.inspect((event) => {
      actions.inspect(event);
      if (event.type === "@xstate.microstep")
        seen.push(...internals.transitionsTaken(event).map((one) => one.eventType));
    });
    for (let round = 0; round < 2; round += 1) {
      actions.during(() => machine.transition(shut(machine), { type: "push" }, scope));
      expect(seen.splice(0)).toEqual(
        expect.arrayContaining(["push", "ring", "xstate.sendTo", "xstate.log", "xstate.spawnChild"]),
      );
    }
    expect(ran).not.toHaveBeenCalled();
  });
});

it.each(versions.slice(1))("XState, %s, passes each effect of a step to its host", (_, xstate) => {
  const seen: string[] = [];
  const deferred: (() => void)[] = [];
  const door = makeDoor(xstate, () => seen.push("ran"));
  const system = {};
  const scope = internals.hostedScope({
    self: internals.withParent(internals.runningRef("door", "1", system), { id: "house" }),
    id: "door",
    sessionId: "1",
    system,
    nextSessionId: () => "2",
    execute: ({ type, exec, info, params }) => (type === "ring" ? seen.push(type) : exec?.(info, params)),
    defer: (run) => deferred.push(run),
    log: (text) => seen.push(`log ${String(text)}`),
    send: (to, { type }) => seen.push(`send ${type} to ${(to as { id: string }).id}`),
    schedule: (_to, _event, delayMs) => seen.push(`schedule ${delayMs}`),
    cancel: (id) => seen.push(`cancel ${id}`),
    stopChild: ({ id }) => seen.push(`stop ${id}`),
    onChild: (child) => internals.makeInert(child, () => seen.push(`start ${String(child.options.input)}`)),
    onMicrostep: ({ value }) => seen.push(`in ${String(value)}`),
  });
  let snapshot = door.resolveState({ value: "shut", context: {} });
  const send = (type: string): string[] => {
    snapshot = door.transition(snapshot, { type }, scope);
    for (const run of deferred.splice(0)) run();
    return seen.splice(0);
  };
  expect(send("push")).toEqual(["ring", "log hello", "in open", "send opened to house", "schedule 50", "start 3"]);
  expect(send("lock")).toEqual(["stop motor", "in locked", "cancel xstate.after.50.door.open"]);
});

it("no other source names a private member of XState", () => {
  const privateName =
    /\b(_(nodes|transitions|parent|relay|bookId|processingStatus|sendInspectionEvent)|actionExecutor|idMap|getTransitionData)\b/;
  const users = "actors api cli common coverage gateway machines services simulation visualizer"
    .split(" ")
    .flatMap(projectFilesIn)
    .filter((path) => /\.tsx?$/.test(path) && privateName.test(readFileSync(path, "utf8")));
  expect(users).toEqual(["common/xstate-internals.ts"]);
});

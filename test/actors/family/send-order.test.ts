/** "What a send costs" in docs/reference/ACTOR_RULES.md: a `send` does only the work that can change its result. */
import { describe, expect, it, vi } from "vitest";
import {
  type AnyEventObject,
  type AnyStateMachine,
  assign,
  forwardTo,
  log,
  sendParent,
  spawnChild,
  stopChild,
} from "xstate";
import { messagesOf } from "#actors/storage/schedule";
import { at, durable, eventTime } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import { all, day, ensemble, machineOf, operatorOf, processOf, started, untilIdle } from "../support.ts";

const cluster = useTestCluster(ensemble);
const answer = sendParent({ type: "YES" });
const answering = { on: { ASK: { actions: answer } } };
const timed = { after: { [day]: { actions: answer } } };

function parentOf(child: object, input?: string): AnyStateMachine {
  const on = {
    ASK: { actions: forwardTo("kid") },
    STOP: { actions: stopChild("kid") },
    NOTE: { actions: assign({ at: () => eventTime() }) },
    GROW: { actions: assign({ text: () => "x".repeat(300_000) }) },
    FILL: { actions: Array.from({ length: 800 }, () => "log") },
  };
  const kid = machineOf({ context: {}, ...child }, { delays: { past: at(() => 0) } });
  return machineOf({ context: {}, entry: spawnChild("kid", { id: "kid", input }), on }, { actors: { kid } });
}

async function resting(machine: AnyStateMachine): ReturnType<typeof started> {
  const one = await started(cluster(), machine);
  await untilIdle(one).then(one.work());
  return one;
}

async function typesIn({ actors }: Awaited<ReturnType<typeof started>>): Promise<string> {
  return (await all(actors.history("a")))
    .map(({ event }) => event.type)
    .slice(1)
    .join(" ");
}

it.each([false, true])("20 waiting sends hear the family once, with strict: %s", async (strict) => {
  const machine = parentOf({});
  const { store, name } = await resting(machine);
  const get = vi.fn<typeof store.get>(store.get);
  const actors = durable(machine, { store: { ...store, get } as typeof store, name });
  await Promise.allSettled(Array.from({ length: 20 }, () => actors.send("a", { type: "NONE" }, { strict })));
  expect(get).toHaveBeenCalledTimes(20 + 5);
});

it("a waiting send follows the answer to an earlier one, also if a worker has delivered the question", async () => {
  const one = await resting(parentOf(answering));
  const burst = () => Promise.all(["NOTE", "ASK", "NOTE"].map((type) => one.actors.send("a", { type })));
  await burst();
  one.work();
  await burst();
  expect(await typesIn(one)).toBe("NOTE ASK YES NOTE NOTE ASK YES NOTE");
});

it("a send does not share a hearing from before its call", async () => {
  const one = await resting(parentOf(timed));
  let late: Promise<unknown> | undefined;
  one.intercept = async (commit) => {
    one.intercept = undefined;
    await cluster().advance(2 * day);
    late = one.actors.send("a", { type: "LATE" });
    return commit();
  };
  await one.actors.send("a", { type: "NOTE" });
  await late;
  expect(await typesIn(one)).toBe("NOTE YES LATE");
});

it("a waiting send does not get a time before the step of another process", async () => {
  const machine = parentOf({});
  const one = await resting(machine);
  const other = await processOf(cluster(), machine, { name: one.name });
  let between = Infinity;
  one.intercept = async (commit) => {
    one.intercept = undefined;
    const result = await commit();
    await cluster().advance(day);
    between = (await other.actors.send("a", { type: "NOTE" })).context.at;
    return result;
  };
  const [, last] = await Promise.all([1, 2].map(() => one.actors.send("a", { type: "NOTE" })));
  expect(last?.context.at).toBeGreaterThanOrEqual(between);
});

it.each([
  ["is silent", "NOTE", "start", {}],
  ["is silent", "STOP", "start stop", {}],
  ["is silent", "ASK NOTE", "event", {}],
  ["is silent", "NOTE ASK NOTE ASK", "event", {}],
  ["answers its start", "NOTE", "", { entry: answer }],
  ["answers an event", "ASK NOTE", "", answering],
  ["ends", "NOTE", "", { initial: "end", states: { end: { type: "final" } } }],
  ["sets a timer", "NOTE", "", timed],
  ["sets a timer", "STOP", "start stop", timed],
  ["has a past date", "STOP", "stop", { after: { past: { actions: answer } } }],
])("if the child %s, %s leaves %j to the workers", async (_, types, left, child) => {
  const one = await started(cluster(), parentOf(child));
  await Promise.all(types.split(" ").map((type) => one.actors.send("a", { type })));
  const messages = messagesOf(await operatorOf(one).read());
  expect([messages.map(({ message }) => message.type).join(" "), one.errors]).toEqual([left, []]);
});

it("a silent message that takes the event's room in the commit is delivered first", async () => {
  const one = await started(cluster(), parentOf({}, "x".repeat(300_000)));
  expect((await one.actors.send("a", { type: "GROW" })).context.text).toHaveLength(300_000);
});

it("a silent message that takes the event's room among the jobs is delivered first", async () => {
  const one = await started(cluster(), parentOf({}));
  await one.actors.send("a", { type: "FILL" });
  expect((await operatorOf(one).read()).jobs).toHaveLength(800);
});

it("a rehearsal runs no action and reports no error", async () => {
  const entry = vi.spyOn(console, "log").mockReturnValue();
  const broken = assign(() => JSON.parse("{") as object);
  const one = await started(cluster(), parentOf({ entry: log("begun"), on: { ASK: { actions: broken } } }));
  for (const type of ["NOTE", "ASK", "NOTE"]) await one.actors.send("a", { type });
  expect(entry).toHaveBeenCalledOnce();
  // A `send` tries the failed step again if its pause has passed before the failure is stored.
  const [{ failure }] = (await operatorOf(one).read()).jobs;
  expect(one.errors.map(({ code }) => code)).toEqual(Array(failure.count).fill("STEP_FAILED"));
});

class Price {
  readonly #cents = 5;
  toJSON(): number {
    return this.#cents;
  }
}

describe.each([
  ["passes a message", []],
  ["follows a message", [forwardTo("kid")]],
  ["lacks room beside a message", Array.from({ length: 800 }, () => "log")],
])("a step that %s gets its event as it was sent", (_, others) => {
  async function taken(parts: object, take: (event: AnyEventObject) => unknown): Promise<unknown> {
    const { config, implementations } = parentOf({});
    const on = { TAKE: { actions: [assign(({ event }) => ({ taken: take(event) })), ...others] } };
    const one = await started(cluster(), machineOf({ ...config, on }, implementations));
    return (await one.actors.send("a", { type: "TAKE", ...parts })).context.taken;
  }

  it("with parts that can be copied", async () => {
    const parts = { deep: { list: [1, 2, 3] }, set: new Set([1]), map: new Map([[1, 1]]), bytes: Buffer.of(7) };
    const take = (event: AnyEventObject) => [
      event.deep.list.pop(),
      event.set.delete(1),
      event.map.delete(1),
      event.bytes[0]++,
    ];
    expect(await taken(parts, take)).toEqual([3, true, true, 7]);
  });

  it("with private fields", async () => {
    expect(await taken({ price: new Price() }, ({ price }) => price.toJSON())).toBe(5);
  });

  it("with a URL", async () => {
    const take = ({ url }: AnyEventObject) => (url.searchParams.append("ref", "mail"), url.search);
    expect(await taken({ url: new URL("https://example.com/") }, take)).toBe("?ref=mail");
  });
});

describe("messages that no worker has taken for a second", () => {
  async function abandoned(children: number, each: number) {
    const ids = Array.from({ length: children }, (_, n) => `kid${n}`);
    const on = {
      ASK: { actions: ids.flatMap((id) => Array.from({ length: each }, () => forwardTo(id))) },
      NOTE: { actions: assign({ isNoted: true }) },
      STOP: { actions: ids.map((id) => stopChild(id)) },
    };
    const entry = ids.map((id) => spawnChild("kid", { id }));
    const one = await started(cluster(), machineOf({ context: {}, entry, on }, { actors: { kid: machineOf({}) } }));
    if (each > 0) await one.actors.send("a", { type: "ASK" }, { timeoutMs: 60_000 });
    await cluster().advance(1100);
    const waiting = async () =>
      messagesOf(await operatorOf(one).read()).filter(({ message }) => message.type !== "stop").length;
    /** Returns the number of messages that the send has delivered. */
    const send = async (type: string) => {
      const before = await waiting();
      await one.actors.send("a", { type });
      return before - (await waiting());
    };
    return { send, waiting };
  }

  it.each([
    { children: 1, each: 500, type: "NOTE", delivered: 0 },
    { children: 32, each: 1, type: "NOTE", delivered: 0 },
    { children: 33, each: 0, type: "NOTE", delivered: 0 },
    { children: 33, each: 1, type: "STOP", delivered: 0 },
    { children: 33, each: 10, type: "NOTE", delivered: 4 },
    { children: 129, each: 1, type: "NOTE", delivered: 4 },
  ])("$type delivers $delivered, with $each events for each of $children children", async (row) => {
    const { send } = await abandoned(row.children, row.each);
    expect(await send(row.type)).toBe(row.delivered);
  });

  it("sends deliver all those of a large family in the end, so that later ones need not read the receivers", async () => {
    const { send, waiting } = await abandoned(40, 1);
    for (let n = 0; n < 10; n += 1) await send("NOTE");
    expect(await waiting()).toBe(0);
  });
});

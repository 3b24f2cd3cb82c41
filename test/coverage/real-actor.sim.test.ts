/** docs/reference/FINDINGS.md, "How far it searches": the search visits every snapshot that a subscriber of a real actor sees. */
import { expect, it } from "vitest";
import {
  type AnyMachineSnapshot,
  type AnyStateMachine,
  assign,
  cancel,
  createActor,
  createMachine,
  fromPromise,
  raise,
  sendTo,
} from "xstate";
import { searchFaults } from "#coverage/check/search";
import { defineModel } from "#coverage/engine/define-model";
import { RepeatableRandom } from "#coverage/engine/random";
import { sized } from "#test/support/short-run";

type Settle = (isRejected: boolean) => void;

/** The events `own` and `late` come only from the machine itself. Each running promise adds its end to `pending`. */
function timedMachine(random: RepeatableRandom, pending: Settle[]): AnyStateMachine {
  const names = ["a", "b", "c", "d"];
  const count = assign({ n: ({ context }) => (context["n"] + 1) % 3 });
  const toSelf = sendTo(({ self }) => self, { type: "own" });
  const late = (): unknown =>
    raise({ type: "late" }, { delay: random.pick([7, 20]), ...random.pick([{ id: "t" }, { id: "t" }, {}]) });
  const src = fromPromise(
    () =>
      new Promise((resolve, reject) =>
        pending.push((isRejected) => (isRejected ? reject(new Error("no")) : resolve(0))),
      ),
  );
  const sometimes = (part: object): object => (random.below(2) === 0 ? part : {});
  const states = names.map((name, at) => {
    // Only the transitions that lead forward start timers, so the number of states is finite.
    const forward = (): object => ({
      target: random.pick([...names.slice(at + 1), "end"]),
      actions: random.pick([[count], [toSelf], [late()], [late(), late()], [cancel("t")]]),
    });
    const any = (): object => random.pick([forward(), { actions: count }]);
    return [
      name,
      {
        on: {
          go: forward(),
          ...sometimes({ other: any() }),
          ...sometimes({ own: any() }),
          ...sometimes({ late: any() }),
        },
        ...sometimes({ after: { [random.pick([0, 7, 11])]: any() } }),
        ...sometimes({ invoke: { src, ...sometimes({ onDone: any() }), ...sometimes({ onError: any() }) } }),
      },
    ];
  });
  const end = { on: { late: { actions: count } } };
  return createMachine({
    initial: "a",
    context: { n: 0 },
    entry: random.pick([[], [toSelf], [late()]]),
    states: { ...Object.fromEntries(states), end },
  } as never);
}

const textOf = ({ status, value, context }: AnyMachineSnapshot): string => JSON.stringify([status, value, context]);

/** Takes random steps with a real actor. With `isAnyTime`, inputs also come between two timers, and at any moment. */
async function walk(
  machine: AnyStateMachine,
  random: RepeatableRandom,
  pending: Settle[],
  isAnyTime: boolean,
): Promise<string[]> {
  const timers = new Set<{ dueMs: number; fire: () => void }>();
  let nowMs = 0;
  const setTimeout = (fire: () => void, ms: number): unknown => [...timers.add({ dueMs: nowMs + ms, fire })].at(-1);
  const actor = createActor(machine, { clock: { setTimeout, clearTimeout: (timer) => timers.delete(timer) } });
  const seen: string[] = [];
  const note = (): void => void seen.push(textOf(actor.getSnapshot()));
  pending.length = 0;
  actor.subscribe({ next: note, error: note });
  actor.start();
  for (let step = 0; step < 12 && actor.getSnapshot().status === "active"; step += 1) {
    const choice = random.pick(["go", "other", "settle", "wait", "wait"]);
    const dueMs = timers.size === 0 ? nowMs : Math.min(...[...timers].map((timer) => timer.dueMs));
    if (isAnyTime) nowMs += random.below(dueMs - nowMs + 1);
    if (choice === "settle") pending.pop()?.(random.below(2) === 0);
    else if (choice !== "wait") actor.send({ type: choice });
    for (const timer of choice === "wait" ? timers : []) {
      if (timer.dueMs !== dueMs) continue;
      nowMs = dueMs;
      timers.delete(timer);
      timer.fire();
      if (isAnyTime) break;
    }
    await Promise.resolve();
  }
  return seen;
}

it("sees what real actors see, on random charts with timers, delayed events, events to self and promises", async () => {
  let withAnyTime = 0;
  for (let seed = 1; seed <= sized(100, 1000); seed += 1) {
    const random = new RepeatableRandom(seed);
    const pending: Settle[] = [];
    const machine = timedMachine(random, pending);
    const visited = new Set<string>();
    const invariants = { noted: (now: AnyMachineSnapshot) => visited.add(textOf(now)).size > 0 };
    const internal = ["own", "late"].filter((type) => machine.events.includes(type));
    const { rules, faults } = searchFaults(defineModel(machine, { internal, invariants }));
    expect(
      faults.flatMap(({ doubts }) => doubts),
      `seed ${seed}`,
    ).not.toContain("a real actor did not repeat it");
    // Unless the report says that the timing of inputs matters, it must not.
    const isAnyTime = !/another one runs|at one time/.test(rules.gaps.join());
    withAnyTime += Number(isAnyTime);
    for (let run = 0; run < 30; run += 1) {
      const seen = await walk(machine, random, pending, isAnyTime);
      expect(
        seen.filter((one) => !visited.has(one)),
        `seed ${seed}`,
      ).toEqual([]);
    }
  }
  expect(withAnyTime).toBeGreaterThan(10);
});

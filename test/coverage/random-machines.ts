/** Seeded random machines with nested, parallel, final and history states, and a real actor to compare the tools with. */
import {
  and,
  type AnyMachineSnapshot,
  type AnyStateMachine,
  assign,
  createActor,
  createMachine,
  not,
  or,
  raise,
  SimulatedClock,
  stateIn,
} from "xstate";
import type { PlanStep } from "#coverage/coverage";
import { RepeatableRandom } from "#coverage/engine/random";

export const eventTypes = ["A", "B", "C.x"];

interface Args {
  readonly context: { readonly n: number };
}

/** Each state and transition passes the id of its coverage item to `reach` when XState really executes it. */
export function randomMachine(seed: number, reach: (item: string) => void): AnyStateMachine {
  const random = new RepeatableRandom(seed);
  const nodes: { path: string; config: Record<string, unknown> }[] = [];
  const stateOf = (keys: readonly string[], type: string): Record<string, unknown> => {
    const path = keys.join(".");
    const config: Record<string, unknown> = { id: ["m", ...keys].join("_"), type, entry: () => reach(`state ${path}`) };
    nodes.push({ path, config });
    if (type === "history") config["history"] = random.pick(["deep", "shallow"]);
    if (type !== "compound" && type !== "parallel") return config;
    const inner = ["atomic", "atomic", ...(keys.length < 2 ? ["compound", "compound", "parallel"] : [])];
    const types = { a: inner, b: [...inner, "final"], c: ["atomic", "final", ...(keys.length > 0 ? ["history"] : [])] };
    config["states"] = Object.fromEntries(
      Object.entries(types).map(([key, list]) => [key, stateOf([...keys, key], random.pick(list))]),
    );
    return type === "compound" ? Object.assign(config, { initial: "a" }) : config;
  };
  const root = stateOf([], random.pick(["compound", "compound", "parallel"]));
  const anyState = (): string => `#${String(random.pick(nodes.slice(1)).config["id"])}`;
  const guardOf = (): never =>
    random.pick<() => unknown>([
      () => "isOdd",
      () => "isEven",
      () => () => false,
      () => async () => false,
      () =>
        ({ context }: Args) =>
          context.n === 2,
      () => not(guardOf()),
      () => and([guardOf(), guardOf()]),
      () => or([guardOf(), guardOf()]),
      () => stateIn(anyState()),
    ])() as never;
  const count = assign({ n: ({ context }) => (context["n"] + 1) % 3 });
  for (const { path, config } of nodes.filter((node) => node.config["type"] !== "history")) {
    const rows = (event: string): object[] =>
      Array.from({ length: 1 + random.below(2) }, (_, at) => ({
        ...(random.below(2) === 0 && { guard: guardOf() }),
        ...(random.below(5) > 0 && { target: anyState() }),
        actions: [
          () => reach(`transition ${path}|${event}|${at}`),
          ...random.pick<unknown[]>([[], [], [count], [count], event === "A" ? [raise({ type: "B" })] : []]),
        ],
      }));
    const id = String(config["id"]);
    config["on"] = Object.fromEntries(
      [...eventTypes, random.pick(["*", "C.*"])].filter(() => random.below(4) === 0).map((type) => [type, rows(type)]),
    );
    if (random.below(12) === 0) config["always"] = rows("");
    if (random.below(8) === 0) config["after"] = { 10: rows(`xstate.after.10.${id}`) };
    if (path !== "" && "states" in config && random.below(2) === 0) config["onDone"] = rows(`xstate.done.state.${id}`);
  }
  const guards = { isOdd: ({ context }: Args) => context.n === 1, isEven: not("isOdd") };
  return createMachine({ ...root, context: { n: 0 }, options: { maxIterations: 30 } } as never, { guards } as never);
}

export type RealStep =
  | { readonly kind: "advance"; readonly ms: number }
  | { readonly kind: "send"; readonly event: { readonly type: string } };

/** Takes steps with `createActor`, and returns the last snapshot. */
export function replay(
  machine: AnyStateMachine,
  steps: readonly (RealStep | PlanStep)[],
  input?: unknown,
): AnyMachineSnapshot {
  const clock = new SimulatedClock();
  const actor = createActor(machine, { clock, input });
  actor.subscribe({ error: () => undefined });
  actor.start();
  for (const step of steps) {
    if (actor.getSnapshot().status !== "active") break;
    if (step.kind === "send") actor.send(step.event);
    else if (step.kind === "advance") clock.increment(step.ms);
  }
  return actor.getSnapshot() as AnyMachineSnapshot;
}

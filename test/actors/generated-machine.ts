/**
 * Generates a machine from a seed. Every action mixes its name into the context, so two runs end with the same context
 * only if they have run the same actions in the same order.
 */
import { type AnyStateMachine, assign, cancel, fromPromise, raise, sendParent, sendTo, setup } from "xstate";

export const minute = 60_000;

/** Returns a seeded source of whole numbers below a bound. */
export function numbers(seed: number): (bound: number) => number {
  let state = Math.imul(seed + 1, 2_654_435_761);
  return (bound) => {
    state = (Math.imul(state, 1_664_525) + 1_013_904_223) >>> 0;
    return Math.floor((state / 2 ** 32) * bound);
  };
}

/** What a run of the machine does outside of it. */
export interface World {
  promise(token: string, signal: AbortSignal): Promise<unknown>;
  action(text: string): void;
}

interface Context {
  readonly hash: number;
  /** Each transition that can start a loop uses one unit, and each event from outside refills it. */
  readonly fuel: number;
  /** The replies of two children can arrive in either order (A7), so they are only summed. */
  readonly replies: number;
}
type Args = { readonly context: Context; readonly event: Record<string, unknown> };

interface State {
  readonly id: string;
  readonly config: Record<string, unknown>;
}

export function mixed(hash: number, text: string): number {
  let next = hash;
  for (const character of text) next = (Math.imul(next, 31) + character.charCodeAt(0)) >>> 0;
  return next;
}

const mix = (name: string, fuel?: (left: number) => number): unknown =>
  assign((({ context, event }: Args) => ({
    hash: mixed(
      context.hash,
      // A prime marks the id of a state that a later edition has renamed.
      JSON.stringify([name, event["type"], event["output"], (event["error"] as Error | undefined)?.message]).replace(
        "'",
        "",
      ),
    ),
    fuel: fuel?.(context.fuel) ?? context.fuel,
  })) as never);

function childMachine(world: World, delay: () => number): AnyStateMachine {
  const reply = sendParent(({ context }) => ({ type: "REPLY", n: (context["hash"] as number) % 1000 }));
  return setup({
    actors: { task: fromPromise(({ input, signal }) => world.promise(input as string, signal)) },
  }).createMachine({
    id: "child",
    context: ({ input }: { input: number }) => ({ hash: input, fuel: 0 }),
    initial: "a",
    on: { HELLO: { actions: [mix("hello"), reply] } },
    states: {
      a: { entry: mix("a"), after: { [delay()]: { target: "b", actions: reply } }, on: { PING: "b" } },
      b: {
        entry: [mix("b"), reply],
        invoke: {
          src: "task",
          input: ({ context }: Args) => `child ${context.hash}`,
          onDone: { target: "c", actions: mix("done") },
        },
        after: { [delay()]: "a" },
        on: { PING: "c" },
      },
      c: { type: "final", entry: reply },
    },
    output: ({ context }: Args) => context.hash,
  } as never);
}

/** A child machine costs several commits for each start, so a large sample has fewer of them. */
export function generateMachine(seed: number, world: World, { maxDepth = 3, childPercent = 26 } = {}): AnyStateMachine {
  const below = numbers(seed);
  const chance = (percent: number): boolean => below(100) < percent;
  const pick = <T>(items: readonly T[]): T => items[below(items.length)] as T;
  // Equal deadlines of two actors have no order, so the delays are many and far apart.
  const delay = (): number => (1 + below(100_000)) * minute;
  const states: State[] = [];
  const targets: string[] = [];

  const build = (id: string, depth: number, isRegion: boolean): Record<string, unknown> => {
    const config: Record<string, unknown> = { id };
    states.push({ id, config });
    if (depth > 0) targets.push(id);
    if (depth > 0 && !isRegion && (depth >= maxDepth || chance(50))) return config;
    const isParallel = !isRegion && chance(40);
    const names = ["z", "y", "x"].slice(0, 2 + below(2));
    const children = Object.fromEntries(names.map((name) => [name, build(id + name, depth + 1, isParallel)]));
    if (isParallel) return Object.assign(config, { type: "parallel", states: children });
    if (chance(depth === 0 ? 30 : 50)) {
      children["f"] = {
        id: `${id}f`,
        type: "final",
        entry: mix(`${id}f`),
        output: ({ context }: Args) => context.hash,
      };
      targets.push(`${id}f`);
    }
    if (depth > 0 && chance(50)) {
      children["h"] = { id: `${id}h`, type: "history", history: pick(["shallow", "deep"]) };
      targets.push(`${id}h`, `${id}h`);
    }
    return Object.assign(config, { initial: pick(names), states: children });
  };
  const root = build("m", 0, false);

  const target = (from: string): object => {
    // On the way to a history state from inside its parent, XState enters active states again without leaving them.
    // The first of two timers with one id then escapes its cancel, which A3 does not allow.
    const legal = targets.filter((id) => !id.endsWith("h") || !from.startsWith(id.slice(0, -1)));
    const near = legal.filter((id) => id.startsWith(from.slice(0, -1)));
    return chance(15) ? {} : { target: `#${pick(chance(70) ? near : legal)}`, reenter: from !== "m" && chance(20) };
  };
  const extra = (): unknown[] => [
    ...(chance(25) ? [raise({ type: pick(["R0", "R1"]) })] : []),
    ...(chance(10) ? [sendTo(({ self }) => self, { type: pick(["R0", "R1"]) })] : []),
    ...(chance(20) ? [raise({ type: pick(["R0", "R1"]) }, { delay: delay() })] : []),
    ...(chance(10) ? [cancel("alarm"), raise({ type: "R0" }, { delay: delay(), id: "alarm" })] : []),
    ...(chance(10) ? [cancel("alarm")] : []),
    ...(chance(30) ? [{ type: "tell", params: below(100) }] : []),
  ];
  const outer = (id: string): object => ({ ...target(id), actions: [mix(id, () => 3), ...extra()] });
  const inner = (id: string, rest: number): object => ({
    ...target(id),
    guard: ({ context }: Args) => context.fuel > 0 && context.hash % rest === 0,
    actions: [mix(id, (left) => left - 1), ...extra()],
  });

  for (const { id, config } of states) {
    const on: Record<string, unknown> = {};
    Object.assign(config, { on, entry: [mix(`enter ${id}`)], exit: mix(`exit ${id}`) });
    if (id === "m") {
      on["REPLY"] = { actions: assign({ replies: ({ context, event }) => context["replies"] + event["n"] }) };
      continue;
    }
    for (const type of ["E0", "E1", "E2"]) if (chance(45)) on[type] = outer(id);
    for (const type of ["R0", "R1"]) if (chance(30)) on[type] = inner(id, 1);
    if (chance(20)) config["always"] = inner(id, 3);
    if (chance(40)) config["after"] = { [delay()]: outer(id), ...(chance(30) && { computed: outer(id) }) };
    if ("states" in config && chance(70)) config["onDone"] = inner(id, 1);
    if (chance(25)) {
      const input = ({ context }: Args): string => `${id} ${context.hash}`;
      config["invoke"] = { src: "task", input, onDone: outer(id), ...(chance(90) && { onError: outer(id) }) };
    } else if (chance(childPercent)) {
      config["invoke"] = {
        id,
        src: "child",
        input: ({ context }: Args) => context.hash,
        onDone: outer(id),
        onError: outer(id),
      };
      if (chance(50)) (config["entry"] as unknown[]).push(sendTo(id, { type: "HELLO" }));
      on[`PING ${id}`] = { actions: sendTo(id, { type: "PING" }) };
    }
  }
  const task = fromPromise(({ input, signal }) => world.promise(input as string, signal));
  return setup({
    actors: { task, child: childMachine(world, delay) },
    actions: {
      tell: ({ context, event }, params: unknown) =>
        world.action(JSON.stringify([context["hash"], event.type, params])),
    },
    delays: { computed: ({ context }) => (1 + ((context["hash"] as number) % 100_000)) * minute },
  }).createMachine({
    ...root,
    context: { hash: seed, fuel: 3, replies: 0 },
    output: ({ context }: Args) => context.hash,
  } as never);
}

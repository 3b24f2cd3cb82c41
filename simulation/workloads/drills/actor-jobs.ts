/** Drills for the timers and the effects of durable actors. */
import { assign, cancel, createMachine, fromPromise, raise } from "quorate-xstate";
import type { AnyActorRef } from "xstate";
import { currentEffect } from "#actors/current-effect";
import { collect, openActors, startWorker } from "./actor-kinds.ts";
import type { Attempt } from "./attempt.ts";

const logEvent = assign(({ context, event }) => ({ log: [...(context["log"] as string[]), event.type] }));

/** Timers fire once, in order and never early, also if they fall due without a worker. A cancelled one never fires. */
export async function timers(attempt: Attempt): Promise<void> {
  const { random } = attempt;
  const delays = { A: 200, B: 400, C: 600, D: 800 };
  const config = {
    context: { log: [] },
    entry: random.shuffle(Object.entries(delays)).map(([type, delay]) => raise({ type }, { delay, id: type })),
    on: { B: { actions: [logEvent, cancel("C")] }, "*": { actions: logEvent } },
    initial: "waiting",
    states: {
      waiting: { on: { A: { target: "waiting", reenter: true, actions: logEvent } }, after: { 700: "late" } },
      late: {},
    },
  };
  const actors = openActors(attempt, createMachine(config as never));
  await actors.start("a");
  if (random.chance(0.5)) {
    await attempt.pause(1000);
    const { context } = await actors.send("a", { type: "SENT" });
    attempt.expect("an event after overdue timers", context.log, ["A", "B", "D", "SENT"]);
  }
  startWorker(attempt, actors);
  attempt.step = "the last timer";
  const { context } = await actors.waitFor("a", (snapshot) => snapshot.value === "late");
  attempt.expect(
    "the timers",
    (context.log as string[]).filter((type) => type !== "SENT"),
    ["A", "B", "D"],
  );
  const history = await collect(actors.history("a"), ({ at, event, value }) => ({
    atMs: at.getTime(),
    type: event.type,
    value,
  }));
  const dueMs = ({ type, value }: (typeof history)[number]): number =>
    (history[0]?.atMs ?? 0) + (value === "late" ? delays.A + 700 : (delays[type as "A"] ?? 0));
  attempt.expect(
    "the timers that are early",
    history.filter((step) => step.atMs < dueMs(step)),
    [],
  );
}

/** An effect is retried as its policy says, and the events that each attempt sends arrive once. */
export async function effects(attempt: Attempt): Promise<void> {
  const { random, client } = attempt;
  const attempts = random.between(1, 4);
  const failures = random.between(0, 4);
  const fatalAt = random.between(1, 6);
  const retryAfterMs = random.chance(0.5) ? 300 : undefined;
  const runs: { readonly id: string | undefined; readonly atMs: number }[] = [];
  const task = fromPromise<number, { parent: AnyActorRef }>(async (args) => {
    const run = runs.push({ id: currentEffect(args)?.id, atMs: client.clock.wall() });
    for (let item = 0; item < run; item += 1) args.input.parent.send({ type: "ITEM" });
    if (run <= failures) throw Object.assign(new Error("refused"), { run });
    return run;
  });
  const invoke = {
    src: "task",
    input: ({ self }: { self: AnyActorRef }) => ({ parent: self }),
    onDone: { target: "done", actions: assign(({ event }) => ({ run: event["output"] as number })) },
    onError: { target: "failed", actions: assign(({ event }) => ({ run: (event["error"] as { run: number }).run })) },
  };
  const states = { busy: { invoke }, done: {}, failed: {} };
  const config = { context: { log: [] }, on: { ITEM: { actions: logEvent } }, initial: "busy", states };
  const retryIf = (error: unknown): boolean => (error as { run: number }).run !== fatalAt;
  const actors = openActors(attempt, createMachine(config as never, { actors: { task } } as never), {
    effects: {
      "*": { attempts: 9, delayMs: 100, maxDelayMs: 250 },
      task: { attempts, retryIf, retryAfterMs: () => retryAfterMs },
    },
  });
  await actors.start("a");
  for (let workers = random.between(1, 2); workers > 0; workers -= 1) startWorker(attempt, actors);
  attempt.step = "the outcome of an effect";
  const { value, context } = await actors.waitFor("a", (snapshot) => snapshot.value !== "busy");
  const last = Math.min(attempts, failures + 1, fatalAt);
  const wanted = [last > failures ? "done" : "failed", last, last, last];
  attempt.expect(
    "the outcome, its attempt, all attempts and the events",
    [value, context.run, runs.length, context.log.length],
    wanted,
  );
  attempt.expect("the ids of an effect", new Set(runs.map(({ id }) => id)).size, 1);
  const pausesMs = runs.slice(1).map(({ atMs }, at) => atMs - (runs[at]?.atMs ?? 0));
  const short = pausesMs.filter((ms, at) => ms + 1 < (retryAfterMs ?? Math.min(250, 100 * 2 ** at)));
  attempt.expect("the pauses that are too short", short, []);
}

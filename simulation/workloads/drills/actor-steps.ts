/** Drills for the calls on durable actors. XState's own actor is the model of their steps. */
import { assign, createActor, createMachine, raise } from "quorate-xstate";
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { collect, openActors, startWorker } from "./actor-kinds.ts";
import type { Attempt } from "./attempt.ts";

const eventTypes = ["NEXT", "NEXT", "PAUSE", "RESUME", "ADD", "TWICE"];

/** The chart has parallel and history states, a raised event, and a named action on both sides of an `assign`. */
export function playerMachine(noted: (note: string) => unknown = () => undefined): AnyStateMachine {
  const count = assign(({ context }) => ({ count: (context["count"] as number) + 1 }));
  const playing = {
    initial: "first",
    states: { first: { on: { NEXT: "second" } }, second: { on: { NEXT: "first" } }, last: { type: "history" } },
    on: { PAUSE: "paused" },
  };
  const states = {
    track: { initial: "playing", states: { playing, paused: { on: { RESUME: "playing.last" } } } },
    meter: {
      on: {
        ADD: { actions: [{ type: "note", params: "before" }, count, { type: "note", params: "after" }] },
        TWICE: { actions: [count, raise({ type: "ADD" })] },
        SET: { actions: assign(({ event }) => ({ count: event["count"] as unknown })) },
      },
    },
  };
  const config = {
    context: ({ input }: { input: number }) => ({ count: input }),
    initial: "on",
    states: { on: { type: "parallel", states, on: { END: "off" } }, off: { type: "final" } },
    output: ({ context }: { context: unknown }) => context,
  };
  const note = ({ context, event }: { context: object; event: object }, when: string): unknown =>
    noted(JSON.stringify([when, context, event]));
  return createMachine(config as never, { actions: { note } } as never);
}

function viewOf(snapshot: AnyMachineSnapshot | undefined): unknown {
  return snapshot && [snapshot.status, snapshot.value, snapshot.context, snapshot.output];
}

export async function steps(attempt: Attempt): Promise<void> {
  const { random } = attempt;
  const notes = new Set<string>();
  const modelNotes = new Set<string>();
  const slowNote = async (note: string): Promise<void> => {
    await attempt.pause(random.below(40));
    if (random.chance(0.2)) throw new Error("try again");
    notes.add(note);
  };
  const actors = openActors(attempt, playerMachine(slowNote), { effects: { note: { delayMs: 50, maxDelayMs: 50 } } });
  const model = createActor(
    playerMachine((note) => modelNotes.add(note)),
    { input: 5 },
  ).start();
  startWorker(attempt, actors);
  await Promise.all([actors.start("a", { input: 5 }), actors.start("ab", { input: 0 })]);
  const watched = attempt.beside(collect(actors.watch("a"), (snapshot: AnyMachineSnapshot) => snapshot));
  const taken: string[] = [];
  const send = async (type: string): Promise<void> => {
    const sent = actors.send("a", { type }, { strict: true, once: `step${taken.length}` });
    if (!model.getSnapshot().can({ type })) return attempt.expectCode(`a strict ${type}`, sent, "EVENT_IGNORED");
    model.send({ type });
    taken.push(type);
    const wanted = viewOf(model.getSnapshot());
    return attempt.expect(`the step ${type} of ${taken.join()}`, viewOf(await sent), wanted);
  };
  // The events of one object keep their order, also if their caller does not wait.
  for (let round = 0; round < 3; round += 1) await Promise.all([0, 1, 2].map(() => send(random.pick(eventTypes))));
  attempt.expect("a second start", viewOf(await actors.start("a", { input: 0 })), viewOf(model.getSnapshot()));
  await send("ADD");
  const at = random.below(taken.length);
  const repeated = await actors.send("a", { type: taken[at] ?? "" }, { once: `step${at}` });
  attempt.expect("a repeated event", viewOf(repeated), viewOf(model.getSnapshot()));
  await send("END");
  const counts = (await watched).map(({ context }) => context.count as number);
  attempt.expect(
    "the order of a watch",
    counts,
    counts.toSorted((a, b) => a - b),
  );
  attempt.expect("the end of a watch", viewOf((await watched).at(-1)), viewOf(model.getSnapshot()));
  await attempt.expectCode("an event after the end", actors.send("a", { type: "ADD" }), "ACTOR_FINISHED");
  await attempt.eventually("the named actions", () => [...notes], [...modelNotes]);
  attempt.expect("the history", (await collect(actors.history("a"), ({ event }) => event.type)).slice(1), taken);
  const lists = [{ status: "done" as const }, { state: "on.track.playing" }, { state: "on.track.paused" }];
  const listed = await Promise.all(lists.map((selector) => collect(actors.list(selector), ({ id }) => id)));
  attempt.expect("the lists", listed, [["a"], ["ab"], []]);
}

/** Only a finished actor expires. Its idempotency keys outlast an expiry, but not a deletion. */
export async function lifetimes(attempt: Attempt): Promise<void> {
  const actors = openActors(attempt, playerMachine(), { keepMs: 500 });
  const use = async (id: string): Promise<unknown> => {
    await actors.start(id, { input: 0 });
    return (await actors.send(id, { type: "SET", count: 1 }, { once: "set" })).context.count;
  };
  await Promise.all(["a", "ab", "c"].map((id) => use(id)));
  await actors.send("ab", { type: "SET", count: 2 });
  await Promise.all([actors.delete("a"), actors.send("c", { type: "END" })]);
  await attempt.expectCode("an event for a deleted actor", actors.send("a", { type: "END" }), "NO_SUCH_ACTOR");
  await attempt.eventually("a finished actor", async () => viewOf(await actors.get("c")), undefined);
  const counts = await Promise.all(["a", "ab", "c"].map((id) => use(id)));
  attempt.expect("a key after a deletion, in a living actor, and after an expiry", counts, [1, 2, 0]);
  attempt.expect("the drops", await collect(actors.drops(), ({ actor, name }) => [actor, name]), [["c", "SET"]]);
}

/** A migration applies once to each actor and to its pending actions, and old code leaves the result alone. */
export async function migration(attempt: Attempt): Promise<void> {
  const notes = new Set<string>();
  const old = openActors(attempt, playerMachine());
  const next = openActors(
    attempt,
    playerMachine((note) => notes.add(note)),
    {
      version: 3,
      migrate: ({ value, context }, from) => ({
        value,
        context: { count: 100 * (context as { count: number }).count + from },
      }),
    },
  );
  const ids = ["busy", "idle"];
  await Promise.all(ids.map((id) => old.start(id, { input: 1 })));
  await old.send("busy", { type: "ADD" });
  const counts = (): Promise<unknown[]> => Promise.all(ids.map(async (id) => (await next.get(id))?.context.count));
  attempt.expect("the actors as new code reads them", await counts(), [201, 101]);
  if (attempt.random.chance(0.5)) await next.send("busy", { type: "NEXT" });
  startWorker(attempt, next);
  const [failure] = (await next.migrateAll()).failed;
  if (failure !== undefined) throw failure.error;
  for (const id of ids) await attempt.expectCode("old code", old.send(id, { type: "ADD" }), "ACTOR_MISMATCH");
  await attempt.eventually("the contexts of pending actions", () => [...notes].join().match(/\d+/g), ["101", "201"]);
  attempt.expect("the migrated actors", await counts(), [201, 101]);
}

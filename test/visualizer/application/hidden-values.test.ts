// @module-tag users-xstate
/** What the option `context` hides leaves the process by no other path. Source: docs/guides/INSPECTOR.md. */
import fc from "fast-check";
import { expect, it, onTestFinished, vi } from "vitest";
import { assign, createActor, createMachine, fromCallback, fromPromise, spawnChild } from "xstate";
import { type ActorOptions, InspectedActors } from "#api/inspection/inspected-actors";
import { Applications } from "#visualizer/application/applications";
import { StatelyStream } from "#visualizer/application/stately";
import { recordingLines } from "#visualizer/history/recording";
import { Charts } from "#visualizer/server/charts";
import { Hub } from "#visualizer/server/hub";
import { LiveState } from "#visualizer/server/live-state";
import { VirtualClock } from "#test/support/virtual-clock";

const secret = "marked-secret";

const tasks = {
  resolves: fromPromise(async () => ({ secret })),
  rejects: fromPromise(() => Promise.reject(new Error(`no ${secret}`))),
  // oxlint-disable-next-line typescript/prefer-promise-reject-errors -- A user's promise may reject with anything.
  rejectsWithValue: fromPromise(() => Promise.reject({ secret })),
  reports: fromCallback(({ sendBack }) => sendBack({ type: "told", secret })),
};

interface Child {
  readonly logic: keyof typeof tasks | readonly Child[];
  readonly start: "invoke" | "spawn" | "spawnWithId";
  readonly isHandled: boolean;
}

const { children } = fc.letrec<{ children: Child[]; child: Child }>((tie) => ({
  children: fc.array(tie("child"), { minLength: 1, maxLength: 3 }),
  child: fc.record({
    logic: fc.oneof(
      { maxDepth: 2 },
      fc.constantFrom(...(Object.keys(tasks) as (keyof typeof tasks)[])),
      tie("children"),
    ),
    start: fc.constantFrom("invoke", "spawn", "spawnWithId"),
    isHandled: fc.boolean(),
  }),
}));

function machineOf(own: readonly Child[]) {
  const logicOf = ({ logic }: Child) => (typeof logic === "string" ? tasks[logic] : machineOf(logic));
  const keep = { actions: assign({ last: ({ event }) => event }) };
  const input = { secret };
  return createMachine({
    context: ({ input: given }) => ({ shown: "visible", given, secret }),
    initial: "running",
    output: input,
    entry: own
      .filter(({ start }) => start !== "invoke")
      .map((one, at) =>
        spawnChild(logicOf(one), {
          input,
          ...(one.start === "spawnWithId" && { id: ({ context }) => `${context.secret}-${at}` }),
        }),
      ),
    states: {
      running: {
        invoke: own
          .filter(({ start }) => start === "invoke")
          .map((one) => ({ src: logicOf(one), input, onDone: keep, ...(one.isHandled && { onError: keep }) })),
        after: { 50: "ended" },
        on: { "*": keep, crash: { actions: assign(({ context }) => JSON.parse(context.secret)) } },
      },
      ended: { type: "final" },
    },
  } as never);
}

/** Returns the frames of the application, the recording, and the events for Stately's inspector. */
async function everythingSent(own: readonly Child[], options: ActorOptions): Promise<string> {
  const [clock, live, sent] = [new VirtualClock(), new LiveState(), [] as unknown[]];
  const hub = new Hub({ live, clock, commands: new Map(), values: false });
  const charts = new Charts({ machines: {}, recorded: null, clock, changed: () => undefined });
  const stately = new StatelyStream(charts.machines);
  hub.listen((entries) => sent.push(entries.map((entry) => stately.convert(entry))));
  const link = new Applications(hub, charts, clock).connect(() => undefined);
  const actors = new InspectedActors({
    isReady: () => true,
    sendFrame: (frame, machine) => (sent.push(frame), link.take(frame, machine)),
  });
  const actor = createActor(machineOf(own));
  actor.subscribe({ error: () => undefined });
  const stop = actors.follow(actor, options);
  actor.start().send({ type: "login", secret });
  await vi.advanceTimersByTimeAsync(own.length === 1 ? 10 : 100);
  actor.send({ type: "crash" });
  stop();
  actors.flush();
  actors.close();
  charts.close();
  vi.clearAllTimers();
  return JSON.stringify([sent, [...recordingLines({} as never, charts.definitions, live)]]);
}

it("a marked secret is in no frame and no recording, on drawn machines with promises and children", async () => {
  vi.useFakeTimers();
  vi.spyOn(console, "warn").mockImplementation(() => undefined);
  onTestFinished(() => void vi.useRealTimers());
  expect(await everythingSent([{ logic: "resolves", start: "invoke", isHandled: true }], {})).toContain(secret);
  await fc.assert(
    fc.asyncProperty(children, async (own) => {
      const sent = await everythingSent(own, { context: (all) => ({ shown: (all as { shown: string }).shown }) });
      expect(sent).toContain("visible");
      expect(new RegExp(`.{0,120}${secret.slice(0, 8)}`).exec(sent)?.[0]).toBeUndefined();
    }),
    { numRuns: 40 },
  );
});

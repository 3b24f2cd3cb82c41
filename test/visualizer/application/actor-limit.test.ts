/** Finished actors give way to running ones. Source: docs/reference/INSPECTOR_PAGE.md, "Limits". */
import { expect, it, onTestFinished } from "vitest";
import { createActor, createMachine, enqueueActions, setup } from "xstate";
import { InspectedActors } from "#api/inspection/inspected-actors";
import { maxActors } from "#visualizer/application/actor-limit";
import type { Unlisted } from "#visualizer/history/stream";

const job = createMachine({
  id: "job",
  initial: "busy",
  states: { busy: { on: { end: "done" } }, done: { type: "final" } },
});
const pool = setup({ actors: { job } }).createMachine({
  id: "pool",
  on: {
    add: {
      actions: enqueueActions(({ enqueue, event }) =>
        event["ids"].forEach((id: string) => enqueue.spawnChild("job", { id })),
      ),
    },
  },
});

it("reports as many actors as the limit allows, counts the others, and lists one when another finishes", () => {
  const listed = new Set<string>();
  let unlisted: Unlisted | undefined;
  const inspected = new InspectedActors({
    isReady: () => true,
    sendFrame: (frame) => {
      if (frame.type !== "records") return;
      unlisted = frame.unlisted ?? unlisted;
      for (const { actor, kind } of frame.records) listed[kind === "stopped" ? "delete" : "add"](actor);
    },
  });
  onTestFinished(() => inspected.close());
  const actor = createActor(pool).start();
  inspected.follow(actor, {});
  const after = (step: () => void) => {
    step();
    inspected.flush();
    return { size: listed.size, hasLast: listed.has("pool/last"), unlisted };
  };
  const ids = Array.from({ length: maxActors - 1 }, (_, n) => `j${n}`);
  expect([
    after(() => actor.send({ type: "add", ids })),
    after(() => actor.send({ type: "add", ids: ["last"] })),
    after(() => actor.getSnapshot().children["j7"].send({ type: "end" })),
  ]).toEqual([
    { size: maxActors, hasLast: false, unlisted: undefined },
    { size: maxActors, hasLast: false, unlisted: { running: 1, finished: 0 } },
    { size: maxActors, hasLast: true, unlisted: { running: 0, finished: 1 } },
  ]);
});

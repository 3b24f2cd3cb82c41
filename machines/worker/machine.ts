/** A worker of durable actors, from its start to its stop. It runs in the application (actors/worker/worker.ts). */
import { setup } from "quorate-xstate";

export type WorkerEvent =
  /** It has a session, which owns its claims on effects. */
  | { readonly type: "opened" }
  /** This attempt to open a session has failed, and the next one may succeed. */
  | { readonly type: "failed" }
  | { readonly type: "sessionLost" }
  /** All jobs that it had begun have ended. */
  | { readonly type: "drained" }
  | { readonly type: "stop" };

/** The host carries out these effects. Without a host, they do nothing. */
export const workerEffects = {
  openSession: () => {},
  takeJobs: () => {},
  takeNoEffects: () => {},
  awaitJobs: () => {},
  abortEffects: () => {},
};

export const workerMachine = setup({
  types: { events: {} as WorkerEvent },
  delays: { retryPause: 500, grace: 5000 },
  actions: workerEffects,
}).createMachine({
  id: "worker",
  initial: "opening",
  states: {
    opening: {
      entry: ["openSession"],
      on: { opened: { target: "working" }, failed: { target: "pausing" }, stop: { target: "stopped" } },
    },
    pausing: { after: { retryPause: { target: "opening" } }, on: { stop: { target: "stopped" } } },
    working: {
      entry: ["takeJobs"],
      exit: ["takeNoEffects"],
      on: { sessionLost: { target: "opening", actions: ["abortEffects"] }, stop: { target: "draining" } },
    },
    draining: {
      description: "lets its effects end, so that no other worker repeats them",
      entry: ["awaitJobs"],
      exit: ["abortEffects"],
      after: { grace: { target: "stopped" } },
      on: { drained: { target: "stopped" }, sessionLost: { target: "stopped" } },
    },
    stopped: { type: "final" },
  },
});

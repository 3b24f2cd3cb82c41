/** What the leader of the root ensemble reports to the chart of a move. */
import { defineModel } from "quorate/coverage";
import { moveMachine } from "#machines/move/machine";

export const moveModel = defineModel(moveMachine, {
  name: "move",
  events: {
    surveyed: {
      due: { stage: "due" },
      blocked: { stage: "blocked" },
      proposed: { stage: "proposed" },
      joint: { stage: "joint" },
      done: { stage: "done" },
      leaderless: { stage: "leaderless" },
    },
  },
});

/** What the host of a handoff reports to its chart. */
import { defineModel } from "quorate/coverage";
import { handoffMachine } from "#machines/handoff/machine";

export const handoffModel = defineModel(handoffMachine, {
  name: "handoff",
  events: {
    compared: { equal: { total: 0 }, different: { total: 3 } },
    acknowledged: { batch: { checked: 2, sent: 1, pauseMs: 5 } },
  },
  abstract: ({ total, checked, failures }) => ({ total, checked, failures: Math.min(failures, 2) }),
});

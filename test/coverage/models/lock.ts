/** What a leader answers to a claim for a lock, and what its owner and its session do. */
import { defineModel } from "quorate/coverage";
import { lockMachine } from "#machines/lock/machine";

export const lockModel = defineModel(lockMachine, {
  name: "lock",
  events: { granted: { now: { token: [1, 7] } }, revoked: { now: { graceMs: 3000 } } },
  // How long it pauses is seen from the first failures.
  abstract: ({ token, failures }) => ({ isGranted: token !== null, failures: Math.min(failures, 2) }),
});

/** What a leader and the client say to a session. */
import { defineModel } from "quorate/coverage";
import { sessionMachine } from "#machines/session/machine";

export const sessionModel = defineModel(sessionMachine, {
  name: "session",
  events: { renewed: { long: { leftMs: 9800 }, short: { leftMs: 500 } }, revoked: { now: { graceMs: 3000 } } },
});

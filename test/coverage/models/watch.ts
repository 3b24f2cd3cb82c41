/** What the renewals and the catch-ups of a watch find. */
import { defineModel } from "quorate/coverage";
import { watchMachine } from "#machines/watch/machine";

export const watchModel = defineModel(watchMachine, {
  name: "watch",
  events: {
    confirmed: { listed: { mustList: false }, unlisted: { mustList: true } },
    replayed: { sameLeader: { mayLackOldWrites: false }, newLeader: { mayLackOldWrites: true } },
  },
});

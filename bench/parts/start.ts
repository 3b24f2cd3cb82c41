/** Measures the time from the start of three members to the first acknowledged put. */
import { fill } from "../keys.ts";
import { counted, durableSystems, type Part, required } from "../part.ts";

export const start: Part = {
  name: "start",
  systems: durableSystems,
  otherSystems: ["jetstream"],
  rounds: ({ starts }) => starts,
  methods: () => ({
    start: `The time runs from spawning all three members to the first acknowledged put. Quorate's \`nats-server\` is already up.`,
  }),
  async measure(turn) {
    const running = await turn.start();
    const cluster = required(running.cluster);
    turn.record("start", "empty, ms", running.firstPutMs);
    await fill(running.store, turn.sizes.dataKeys);
    // Quorate opens its store differently after a clean stop.
    for (const signal of turn.system.name === "quorate" ? (["SIGKILL", "SIGTERM"] as const) : (["SIGKILL"] as const)) {
      await cluster.settled();
      await Promise.all(cluster.members.map((member) => member.end(signal)));
      turn.record("start", `${counted(turn.sizes.dataKeys, "key")}, after ${signal}, ms`, await cluster.startAgain());
    }
  },
};

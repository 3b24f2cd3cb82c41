/** Measures the steps of durable actors, and orders with three effects. */
import type { Part } from "../../part.ts";
import type { Answer } from "./process.ts";
import { startRemote } from "./remote.ts";

const callers = 64;
/** An order takes far longer than a put, so each period of load lasts this multiple of `--seconds`. */
const periods = 2;

const rateOf = ({ calls, ms }: Answer): number => (1000 * calls) / ms;

export const actors: Part = {
  name: "actors",
  systems: ["quorate"],
  methods: ({ ms }) => ({
    actors: `One process has ${callers} callers, and another is the worker, which runs the actors' promises and timers. Each caller has an actor of its own, and a _step_ is one \`send\` to that actor.
      An _order_ is a new actor that invokes three promises in sequence. The caller creates it with \`start\`, and waits with \`waitFor\` until it has finished. The promises resolve at once.
      Each rate is measured for ${(periods * ms) / 1000} s, after a warm-up that lasts until the rate has stopped rising. The commits, reads, watches and CPU times are the totals of the callers' process and the worker.`,
  }),
  async measure(turn) {
    const running = await turn.startQuorate();
    for (const [type, unit] of [
      ["steps", "step"],
      ["orders", "order"],
    ] as const) {
      const [caller, worker] = await Promise.all([
        startRemote(turn.checkout, running, type, "caller"),
        startRemote(turn.checkout, running, type, "worker"),
      ]);
      const run = async (): Promise<[Answer, Answer]> => [
        await caller.ask({ type, callers, ms: periods * turn.sizes.ms }),
        await worker.ask({ type: "count" }),
      ];
      await worker.ask({ type: "work" });
      if (type === "steps") await caller.ask({ type: "start", input: type, count: callers });
      await turn.warmUpWith(async () => rateOf((await run())[0]), periods * turn.sizes.ms);
      const [called, worked] = await run();
      const perCall = (field: Exclude<keyof Answer, "chargedAt">): number =>
        (called[field] + worked[field]) / called.calls;
      turn.record("actors", `${type} per second`, rateOf(called));
      turn.record("actors", `commits per ${unit}`, perCall("commits"));
      turn.record("actors", `reads per ${unit}`, perCall("reads"));
      if (type === "orders") turn.record("actors", "watches per order", perCall("watches"));
      turn.record("actors", `clients' CPU per ${unit}, ms`, perCall("cpuMs"));
      await Promise.all([caller.stop(), worker.stop()]);
    }
  },
};

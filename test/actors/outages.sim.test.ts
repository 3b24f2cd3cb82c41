/** A family whose worker has outages across its deadlines behaves as in `createActor` (see comparison.ts). */
import { expect, it } from "vitest";
import { type AnyStateMachine, assign, cancel, forwardTo, raise, sendParent, spawnChild } from "xstate";
import { sized } from "#test/support/short-run";
import { useTestCluster } from "#test/support/test-cluster";
import { compareWithXstate, type Subject } from "./comparison.ts";
import { numbers } from "./generated-machine.ts";
import { day, ensemble, machineOf } from "./support.ts";

const cluster = useTestCluster(ensemble);
const firstSeed = Number(process.env["QUORATE_SEED"] ?? 0);
const seeds = Array.from({ length: sized(2, 30) }, (_, index) => firstSeed + index);
const days = 48;
const root = "m";

/** Returns the names of a family's members. A child's name is that of its parent with one more digit. */
function namesOf(seed: number): string[] {
  const below = numbers(seed);
  return [root, "m0", "m1", "m00", ...["m2", "m01", "m10"].filter(() => below(2) === 0)];
}

/**
 * Each day has a deadline of one member, at noon. An `ASK` travels down to a member, whose answer travels up and cancels
 * a deadline of each member on its way. The root logs the answers and all deadlines, in their order.
 */
function familyOf(seed: number): AnyStateMachine {
  const [below, names] = [numbers(seed), namesOf(seed)];
  const owners = Array.from({ length: days }, () => (below(2) === 0 ? root : names[below(names.length)]));
  const member = (name: string): AnyStateMachine => {
    const children = names.filter((other) => other.slice(0, -1) === name);
    const invoked = children.filter(() => below(3) === 0);
    const timers = owners.flatMap((owner, n) =>
      owner === name ? [raise({ type: "NEWS", due: n }, { id: String(n), delay: (n + 0.5) * day })] : [],
    );
    const tell =
      name === root
        ? assign({ log: ({ context, event }) => [...context["log"], { ...event, type: "NEWS" }] })
        : sendParent(({ event }) => ({ ...event, type: "NEWS" }));
    const pass = { actions: [cancel(({ event }) => String(event["cancels"])), tell] };
    const forwards = children.map((child) => ({
      guard: ({ event }: { event: { to: string } }) => event.to.startsWith(child),
      actions: forwardTo(child),
    }));
    const config = {
      context: { log: [], comments: 0 },
      entry: [...timers, ...children.flatMap((id) => (invoked.includes(id) ? [] : [spawnChild(id, { id })]))],
      invoke: invoked.map((id) => ({ id, src: id })),
      on: {
        ASK: [...forwards, pass],
        NEWS: pass,
        COMMENT: { actions: assign({ comments: ({ context }) => context["comments"] + 1 }) },
      },
    };
    return machineOf(config, { actors: Object.fromEntries(children.map((child) => [child, member(child)])) });
  };
  return member(root);
}

const made = { outages: 0, lateEvents: 0 };

it.each(seeds)("the family of seed %i", async (seed) => {
  const names = namesOf(seed);
  let today = 0;
  const subject: Subject = {
    machineIn: () => familyOf(seed),
    eventFor: (_, below) => ({ type: "ASK", to: names[below(names.length)], cancels: today + below(3) }),
    lateEventFor: () => ({ type: "COMMENT" }),
    resultFor: (token) => token,
    jumpMs: (below) => {
      const jump = 1 + below(3);
      today += jump;
      return jump * day;
    },
  };
  const run = await compareWithXstate(cluster(), subject, seed);
  made.outages += run.outages;
  made.lateEvents += run.lateEvents;
});

it("timers have fallen due behind messages, both with and without a later event", () => {
  expect(made.lateEvents).toBeGreaterThan(0);
  expect(made.outages).toBeGreaterThan(made.lateEvents);
});

// @module-tag slow
/** "Return to a date that has passed" in docs/guides/ACTORS.md. */
import { expect, it } from "vitest";
import { assign, forwardTo, fromPromise, raise, sendParent } from "xstate";
import { at } from "#api/actors";
import { useTestCluster } from "#test/support/test-cluster";
import { day, ensemble, machineOf, operatorOf, started, until, untilIdle } from "../support.ts";

const cluster = useTestCluster(ensemble);
const mail = fromPromise(async () => undefined);
const mailer = machineOf(
  { invoke: { src: "mail", onDone: { actions: sendParent({ type: "SENT" }) } } },
  { actors: { mail } },
);
const mailing = { invoke: { src: "mail", onDone: "waiting" } };
type Args = { context: { n: number } };
const rounds = 12;

function loopOf(reminding: object, waiting: object = { after: { past: "reminding" } }) {
  const states = { waiting, reminding, approved: {} };
  const delays = { past: at(() => 0), next: at(({ context }: Args) => context.n * day) };
  const config = { context: { n: 0 }, initial: "waiting", on: { APPROVE: ".approved" }, states };
  return machineOf(config, { actors: { mail, mailer }, delays });
}

it.each([
  ["a promise", loopOf(mailing)],
  ["a child", loopOf({ invoke: { src: "mailer" }, on: { SENT: "waiting" } })],
  ["a timer without a delay", loopOf({ after: { 0: "waiting" } })],
  ["a flag that it resets", loopOf({ ...mailing, entry: assign({ n: 1 }), exit: assign({ n: 0 }) })],
  ["raise", loopOf(mailing, { entry: raise({ type: "RING" }, { delay: "past" }), on: { RING: "reminding" } })],
])("a loop through %s is reported once, goes on without a pause, and takes events", async (_, machine) => {
  const one = await started(cluster(), machine);
  const stop = one.work();
  await until(() => one.errors.length > 0);
  const { steps } = await operatorOf(one).read();
  await until(async () => {
    const record = await operatorOf(one).read();
    expect(record.jobs.filter(({ kind, due }) => kind === "timer" && due > record.at + 1)).toEqual([]);
    return record.steps > steps + 10;
  }).then(stop);
  expect(one.errors).toMatchObject([{ code: "CONFIG", message: expect.stringMatching(/10 times .* 1970-01-01/) }]);
  expect((await one.actors.send("a", { type: "APPROVE" })).value).toBe("approved");
  expect(await operatorOf(one).read()).not.toHaveProperty("loops");
});

it("a batch job whose progress is outside of its context comes to its end", async () => {
  let left = 40;
  const onDone = [
    { guard: ({ event }: { event: { output: number } }) => event.output > 0, target: "waiting" },
    "approved",
  ];
  const job = loopOf({ invoke: { src: "mail", onDone } });
  const one = await started(cluster(), job.provide({ actors: { mail: fromPromise(async () => (left -= 1)) } }));
  await one.actors.waitFor("a", ({ value }) => value === "approved").then(one.work());
  expect(one.errors).toHaveLength(1);
});

it("an endless loop takes an event while a worker runs it", async () => {
  const one = await started(cluster(), loopOf({ always: "waiting" }));
  one.work();
  await until(() => one.errors.length > 0);
  expect((await one.actors.send("a", { type: "APPROVE" }, { timeoutMs: 60_000 })).value).toBe("approved");
});

it.each(["past", "next"])("a loop that counts its rounds is left alone, with the date %j", async (date) => {
  const always = [{ guard: ({ context }: Args) => context.n < rounds, target: "waiting" }, "approved"];
  const counting = { entry: assign({ n: ({ context }) => context["n"] + 1 }), always };
  const one = await started(cluster(), loopOf(counting, { after: { [date]: "reminding" } }));
  await one.actors.waitFor("a", ({ value }) => value === "approved").then(one.work());
  expect([one.errors, (await operatorOf(one).read()).loops?.length]).toEqual([[], 1]);
});

it.each(["send", "a stored event", "its parent", "a timer"])(
  "a loop that waits for %s is left alone",
  async (cause) => {
    const loop = loopOf({ on: { AGAIN: "waiting" }, after: { [day]: "waiting" } });
    const parent = machineOf(
      { invoke: { id: "loop", src: "loop" }, on: { AGAIN: { actions: forwardTo("loop") } } },
      { actors: { loop } },
    );
    const one = await started(cluster(), cause === "its parent" ? parent : loop);
    one.work();
    for (let round = 0; round < rounds; round += 1) {
      await untilIdle(one);
      await cluster().advance(10);
      if (cause === "a timer") await cluster().advance(day);
      else if (cause === "a stored event") await operatorOf(one).post({ type: "AGAIN" });
      else await one.actors.send("a", { type: "AGAIN" });
    }
    expect(one.errors).toEqual([]);
  },
);

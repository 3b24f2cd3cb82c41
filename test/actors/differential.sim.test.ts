/** A durable actor is XState: generated machines behave as in `createActor` (see comparison.ts). */
import { expect, it } from "vitest";
import { sized } from "#test/support/short-run";
import { useTestCluster } from "#test/support/test-cluster";
import { compareWithXstate, type Subject } from "./comparison.ts";
import { generateMachine } from "./generated-machine.ts";
import { ensemble } from "./support.ts";

const cluster = useTestCluster(ensemble);
const firstSeed = Number(process.env["QUORATE_SEED"] ?? 0);
/** All seeds of a run share a cluster, whose time can move by 99 years. */
const seeds = Array.from({ length: sized(12, 60) }, (_, index) => firstSeed + index);

const eventFor: Subject["eventFor"] = ({ children }, below) => {
  const types = ["E0", "E1", "E2", ...Object.keys(children).flatMap((id) => (id.includes(".") ? [] : `PING ${id}`))];
  return { type: types[below(types.length)] ?? "" };
};

/** A reply that XState has taken is applied or listed: neither both, nor none. */
const withDropped: NonNullable<Subject["withDropped"]> = ({ context }, drops) => {
  const late = drops.flatMap(({ name, value }) => (name === "REPLY" ? (value as { n: number }).n : []));
  return { ...context, replies: late.reduce((sum, n) => sum + n, context.replies) };
};

const made = { events: 0, overtaking: 0, times: 0, promises: 0, actions: 0, replies: 0, ended: 0 };

it.each(seeds)("the machine of seed %i", async (seed) => {
  const subject: Subject = {
    machineIn: (world) => generateMachine(seed, world),
    eventFor,
    resultFor: (token) => token,
    commuting: "REPLY",
    withDropped,
  };
  const run = await compareWithXstate(cluster(), subject, seed);
  for (const kind of ["events", "overtaking", "times", "promises", "actions"] as const) made[kind] += run[kind];
  made.replies += Number(run.snapshots.at(-1)?.context.replies > 0);
  made.ended += Number(run.snapshots.at(-1)?.status !== "active");
});

it("the seeds have made every kind of move", () => {
  if (process.env["QUORATE_PRINT"] !== undefined) console.log(made);
  expect(Object.entries(made).filter(([, count]) => count === 0)).toEqual([]);
});

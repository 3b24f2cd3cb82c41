/** Promises and callbacks displace nothing that the inspector keeps of machines. Source: docs/guides/INSPECTOR.md. */
import { expect, it } from "vitest";
import { Departures } from "#visualizer/application/departures";
import { taskChart } from "#visualizer/application/task-chart";
import { Retention } from "#visualizer/history/retention";
import type { LogEntry } from "#visualizer/history/stream";
import { isMilestone } from "#visualizer/history/milestones";
import { InspectedState } from "#visualizer/history/world";
import { thin } from "#visualizer/server/hub";

let serial = 0;

function entryOf(machine: string, name: string): LogEntry {
  const kind = machine === taskChart.id ? "snapshot" : "step";
  const empty = { before: [], after: [], event: "", data: {}, transitions: [], effects: [], cause: "", context: {} };
  const record = {
    ...empty,
    node: "app",
    boot: "b",
    n: (serial += 1),
    at: 0,
    actor: `${machine}:${name}`,
    machine,
    kind,
  };
  return { what: "record", serial, time: 0, record };
}

const stepsIn = (entries) => entries.filter(({ record }) => record?.kind === "step").length;

function retained(tasksPerStep: number) {
  const retention = new Retention(2048);
  for (let step = 0; step < 3000; step += 1) {
    retention.push(entryOf("shop", "shop"));
    for (let n = 0; n < tasksPerStep; n += 1) retention.push(entryOf(taskChart.id, "shop/load"));
  }
  const entries = [...retention.all()].flatMap((block) => block.entries);
  return { all: entries.length, steps: stepsIn(entries), firstSteps: stepsIn(retention.tail(500).entries) };
}

it.each([0, 1, 2, 4, 12])("as many steps are kept beside %i records of tasks for each", (tasksPerStep) => {
  const { steps, firstSteps } = retained(tasksPerStep);
  expect(firstSteps).toBeGreaterThanOrEqual(500);
  expect(Math.abs(steps - 2048)).toBeLessThanOrEqual(512);
});

it("the history stays bounded, however many tasks there are", () => {
  expect(retained(100).all).toBeLessThanOrEqual(200_000 + 512);
});

it("an open page gets each step of a burst, however many tasks are in it", () => {
  const burst = Array.from({ length: 900 }, (_, n) => entryOf(n % 3 === 0 ? "shop" : taskChart.id, "shop"));
  expect(stepsIn(thin(burst))).toBe(300);
});

it.each(["snapshot", "stopped"])("a task's record of the kind %s displaces no move of a machine", (kind) => {
  const entry = entryOf(taskChart.id, "shop/load");
  expect(isMilestone({ ...entry, record: { ...entry.record, kind, before: ["active"], after: ["done"] } })).toBe(false);
});

it("the machines of an application that has gone are kept before its tasks", () => {
  const [world, departures] = [new InspectedState(), new Departures()];
  for (let n = 0; n < 100; n += 1) world.take(entryOf(taskChart.id, `pool/${n}`));
  world.take(entryOf("checkout", "checkout"));
  departures.take({ what: "node", serial, time: 0, node: { node: "app", boot: "b", state: "gone" } }, world.actors);
  expect(departures.beside(new Map()).map(({ actor }) => actor)).toContain("checkout:checkout");
});

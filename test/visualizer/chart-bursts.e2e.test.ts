/** An open page shows the steps of many new machines, however large their charts are. */
import { once } from "node:events";
import { expect, it, onTestFinished, vi } from "vitest";
import { WebSocket } from "ws";
import { createActor, createMachine, spawnChild } from "xstate";
import { inspectActor } from "#api/inspector";

it.each([
  ["gets their charts in one frame", 10],
  ["catches up without a further step, if the charts have filled its socket", 1_000_000],
])("a page %s", async (_, length) => {
  const description = "x".repeat(length);
  const children = Array.from({ length: 20 }, (__, n) => createMachine({ id: `m${n}`, description }));
  const actor = createActor(
    createMachine({ on: { burst: { actions: children.map((child) => spawnChild(child, { id: child.id })) } } }),
  );
  const inspection = await inspectActor(actor.start(), { port: 0 });
  onTestFinished(() => inspection.stop());
  const { host, origin } = new URL(inspection.url);
  const [cookie] = (await fetch(inspection.url, { redirect: "manual" })).headers.get("set-cookie").split(";");
  const page = new WebSocket(`ws://${host}/stream`, { headers: { cookie, origin } });
  onTestFinished(() => page.terminate());
  const frames = [];
  page.on("message", (data: Buffer) => frames.push(JSON.parse(data.toString())));
  await once(page, "message");
  actor.send({ type: "burst" });
  const events = () => frames.flatMap(({ entries = [] }) => entries).map(({ record }) => record?.event);
  await vi.waitFor(() => expect(events()).toContain("burst"), { timeout: 600_000 });
  expect(frames.filter(({ machines }) => machines?.some(({ name }) => name === "m0")).length).toBe(1);
});

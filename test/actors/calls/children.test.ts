// @module-tag keyspace
/** `get` with the option `child`. */
import { expect, it } from "vitest";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { ensemble, type Loose, machineOf, started } from "../support.ts";

const cluster = useTestCluster(ensemble);
const device = machineOf({ initial: "flashing", states: { flashing: {} } });
const wave = machineOf(
  { context: ({ input }: Loose) => ({ input }), invoke: { id: "device", src: "device" } },
  { actors: { device } },
);
const invoke = { id: "canary", src: "wave", input: ({ event }: Loose) => event.round };
const rollout = machineOf(
  { initial: "running", states: { running: { invoke, on: { PAUSE: "paused" } }, paused: { on: { GO: "running" } } } },
  { actors: { wave } },
);

it("reads the latest child with an id, also a further descendant and one that has ended", async () => {
  const { actors, work } = await started(cluster(), rollout);
  expect(await actors.get("a", { child: "canary" })).toBeUndefined();
  work();
  // The keys of children are sorted as texts, so their numbers must pass 10.
  for (let round = 1; round <= 4; round += 1) {
    await actors.send("a", { type: "PAUSE" });
    await actors.send("a", { type: "GO", round });
  }
  await cluster().idle();
  expect(await actors.get("a", { child: "canary" })).toMatchObject({ status: "active", context: { input: 4 } });
  expect((await actors.get("a", { child: ["canary", "device"] }))?.matches("flashing")).toBe(true);
  const { children } = (await actors.get("a"))!;
  expect(() => children["canary"].getSnapshot()).toThrow('get(id, { child: "canary" })');
  await actors.send("a", { type: "PAUSE" });
  await cluster().idle();
  expect(await actors.get("a", { child: "canary" })).toMatchObject({ status: "stopped", context: { input: 4 } });
  const absent = [actors.get("a", { child: "device" }), actors.get("b", { child: "canary" })];
  expect(await Promise.all(absent)).toEqual([undefined, undefined]);
  for (const child of [1, null, [1]])
    expect(await codeOf(actors.get("a", { child: child as never }))).toBe("INVALID_ARGUMENT");
});

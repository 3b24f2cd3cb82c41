/** Calls that share a signal add one listener to it, because Node.js warns of a leak at the eleventh. */
import { getEventListeners } from "node:events";
import { expect, it, vi } from "vitest";
import { createMachine } from "xstate";
import { durable } from "#api/actors";
import { codeOf, patience, storeOf, useTestCluster } from "#test/support/test-cluster";

const cluster = useTestCluster("main");
const names = Array.from({ length: 12 }, (_, at) => `k${at}`);

it("async functions of modify share a listener, which cancels them all", async () => {
  const [store, stop] = [await storeOf(cluster(), "main"), new AbortController()];
  const change = vi.fn(() => new Promise(() => undefined));
  const codes = names.map((key) => codeOf(store.modify(key, change, { signal: stop.signal })));
  await vi.waitUntil(() => change.mock.calls.length === names.length, patience);
  expect(getEventListeners(stop.signal, "abort")).toHaveLength(1);
  stop.abort();
  expect(await Promise.all(codes)).toEqual(names.map(() => "CANCELLED"));
});

it("workers, and calls that queue for one actor, share a listener", async () => {
  const [store, stop] = [await storeOf(cluster(), "main"), new AbortController()];
  const { signal } = stop;
  const listen = vi.spyOn(signal, "addEventListener");
  const bells = durable(createMachine({ id: "bell", on: { RING: {} } }), { store });
  const workers = names.map(() => bells.work({ signal }));
  await bells.start("door", { signal });
  await Promise.all(names.map(() => bells.send("door", { type: "RING" }, { signal })));
  stop.abort();
  await Promise.all(workers);
  expect(listen).toHaveBeenCalledOnce();
});

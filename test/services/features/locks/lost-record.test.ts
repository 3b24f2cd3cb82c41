/** GUARANTEES L3 and L5: a holder whose lock has no record any more is told so. */
import { expect, it } from "vitest";
import type { EnsembleClient, Term } from "#services/types/public-types";
import { TestCluster } from "../../node/cluster.ts";
import { clientOf, codeOf } from "./clients.ts";

/** Grants locks, and then restarts the only node on a snapshot of its disk from before the grants. */
async function withoutRecords(count = 1): Promise<{ cluster: TestCluster; store: EnsembleClient; terms: Term[] }> {
  const cluster = new TestCluster(["n1"]);
  const restart = async (between: () => unknown): Promise<void> => {
    cluster.kill("n1");
    between();
    cluster.start();
    await cluster.serving();
  };
  cluster.start();
  await cluster.serving();
  let restore = (): void => undefined;
  await restart(() => (restore = cluster.snapshot("n1")));
  const { store } = clientOf(cluster, "holder");
  const campaigns = Array.from({ length: count }, (_, at) => store.election(`job ${at}`).campaign({ value: "a" }));
  const terms = await cluster.result(Promise.all(campaigns));
  await restart(restore);
  return { cluster, store, terms };
}

it("a new leader of the same epoch, which lacks the grants, ends each of them", async () => {
  const { cluster, terms } = await withoutRecords(5);
  await cluster.until(() => terms.every((term) => term.signal.aborted), 5000);
  expect(terms.map(({ isHeld, signal }) => [isHeld, signal.reason.code])).toEqual(Array(5).fill([false, "LOCK_LOST"]));
});

it.each<[string, (store: EnsembleClient, guard: Term) => Promise<unknown>]>([
  ["put", (store, guard) => store.put("k", 1, { guard })],
  ["delete", (store, guard) => store.delete("k", { guard })],
  ["modify", (store, guard) => store.modify("k", () => 1, { guard })],
  ["commit", (store, guard) => store.atomic().put("k", 1).commit({ guard })],
  ["announce", (_, term) => term.announce("b")],
])("a LOCK_LOST of %s ends the lock at once", async (_, call) => {
  const { cluster, store, terms } = await withoutRecords();
  cluster.loses = (__, { messages }) => messages.some((one) => one.type === "request" && one.op === "renew");
  const [term] = terms as [Term];
  await cluster.result(store.get("k"));
  expect(term.isHeld).toBe(true);
  expect(await codeOf(cluster, call(store, term))).toBe("LOCK_LOST");
  expect([term.isHeld, term.signal.aborted]).toEqual([false, true]);
});

it("a lock that has its record outlasts a change of leader", async () => {
  const cluster = new TestCluster(["n1", "n2", "n3"]);
  cluster.start();
  const lock = await cluster.result(clientOf(cluster, "holder").store.acquire("job"));
  cluster.kill((await cluster.serving()).name);
  await cluster.clock.advance(15_000);
  expect(lock.isHeld).toBe(true);
});

/** A snapshot whose first attempt fails after its timeout. */
import { expect, it } from "vitest";
import { QuorateError } from "#common/errors";
import { internalsOf } from "#services/cluster/client-internals";
import { readSnapshot } from "#services/features/watches/client/snapshot";
import { clientOf, codeOf, ended, serving } from "../../locks/clients.ts";

it.each([
  [0, "UNAVAILABLE", 1],
  [1, "UNAVAILABLE", 2],
  [2, "ok", 3],
])("with %i late restarts and two slow failures ends %s after %i attempts", async (lateRestarts, code, count) => {
  const cluster = await serving();
  const { client, store } = clientOf(cluster, "reader");
  await ended(cluster, store.put("k", 1));
  const { ports } = internalsOf(client);
  let [attempts, spentMs] = [0, 0];
  const clock = Object.assign(Object.create(ports.clock), { now: () => ports.clock.now() + spentMs });
  const page = () => {
    if (attempts > 2) return;
    spentMs += 5000;
    throw new QuorateError("UNAVAILABLE", "the attempt fails");
  };
  const begin = () => ((attempts += 1), { page, change: () => undefined });
  const reading = readSnapshot("demo", { ...ports, clock }, { timeoutMs: 5000, lateRestarts }, begin);
  expect([await codeOf(cluster, reading), attempts]).toEqual([code, count]);
});

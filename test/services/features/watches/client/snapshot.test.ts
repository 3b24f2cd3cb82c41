/** When a snapshot starts over, and when it gives up. */
import { expect, it } from "vitest";
import { QuorateError } from "#common/errors";
import { internalsOf } from "#services/cluster/client-internals";
import { readSnapshot } from "#services/features/watches/client/snapshot";
import { clientOf, codeOf, ended, serving, watched } from "../../locks/clients.ts";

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

it("ends as soon as its client closes, also while it waits for a change", async () => {
  const cluster = await serving();
  const [{ client }, writer] = [clientOf(cluster, "reader"), clientOf(cluster, "writer")];
  let [writing, isWritten, isListed] = [undefined as Promise<unknown> | undefined, false, false];
  // The listing gets no answer until a write is done, whose change is lost.
  cluster.loses = (_, { messages }) =>
    messages.some((one) => {
      if (one.type !== "request" || one.op !== "list") return one.type === "change";
      writing ??= writer.store.put("k", 1).then(() => (isWritten = true));
      return !isWritten;
    });
  const sink = { page: () => void (isListed = true), change: () => undefined };
  const reading = watched(readSnapshot("demo", internalsOf(client).ports, { timeoutMs: 60_000 }, () => sink));
  await cluster.until(() => isListed);
  await cluster.clock.advance(200);
  expect(reading.isOver()).toBe(false);
  await ended(cluster, client.close());
  await cluster.clock.advance(200);
  expect([reading.isOver(), await codeOf(cluster, reading.call)]).toEqual([true, "CLOSED"]);
});

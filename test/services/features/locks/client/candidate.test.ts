// @module-tag slow
// @module-tag keyspace
/** The sessions of `election.run`, over whole nodes in virtual time. Source: docs/guides/LOCKS.md, "Elections". */
import { once } from "node:events";
import { expect, it } from "vitest";
import type { Term } from "#services/types/public-types";
import { clientOf, codeOf, ended, serving, watched } from "../clients.ts";

async function begin(seed = 0) {
  const cluster = await serving();
  const [candidate, other] = [
    clientOf(cluster, "candidate", undefined, seed),
    clientOf(cluster, "other", undefined, seed),
  ];
  const terms: Term[] = [];
  const work = async (term: Term): Promise<void> => {
    terms.push(term);
    await once(term.signal, "abort");
  };
  const setCutOff = (isCutOff: boolean): void => {
    cluster.loses = (channel, { sender }) =>
      isCutOff && (sender === "candidate" || (channel.kind === "reply" && channel.id === candidate.bus.address));
  };
  return { cluster, store: candidate.store, other: other.store, terms, work, setCutOff };
}

const seeds = Array.from({ length: Number(process.env["QUORATE_SEEDS"] ?? 1) }, (_, seed) => seed);
const cases = [3000, 60_000].flatMap((ttlMs) => seeds.map((seed): [number, number] => [ttlMs, seed]));

it.each(cases)(
  "with ttlMs %i and seed %i, a term outlasts a partition by that time, and run goes on",
  async (ttlMs, seed) => {
    const { cluster, store, other, terms, work, setCutOff } = await begin(seed);
    const stop = new AbortController();
    const running = watched(store.election("main").run(work, { ttlMs, signal: stop.signal }));
    for (const term of [1, 2]) {
      await cluster.until(() => terms.length === term);
      setCutOff(true);
      const successor = watched(other.election("main").campaign());
      await cluster.clock.advance(0.98 * ttlMs - 1500);
      expect([terms.at(-1)?.isHeld, successor.isOver()]).toEqual([true, false]);
      await cluster.clock.advance(0.04 * ttlMs + 3500);
      expect([terms.at(-1)?.isHeld, successor.isOver()]).toEqual([false, true]);
      await cluster.clock.advance(15_000);
      setCutOff(false);
      await ended(cluster, (await successor.call).release());
    }
    await cluster.until(() => terms.length === 3);
    expect(running.isOver()).toBe(false);
    stop.abort();
    await ended(cluster, running.call);
  },
);

it("run ends its own session, and leaves the client's other locks alone", async () => {
  const { cluster, store, terms, work } = await begin();
  const lock = await ended(cluster, store.acquire("job"));
  const stop = new AbortController();
  const running = store.election("main").run({ ttlMs: 10_000, signal: stop.signal }, work);
  await cluster.until(() => terms.length === 1);
  stop.abort();
  await ended(cluster, running);
  await cluster.clock.advance(2000);
  const renewed = new Set<string>();
  cluster.loses = (_, { messages }) => {
    for (const message of messages) if (message.type === "request" && message.op === "renew") renewed.add(message.key);
    return false;
  };
  await cluster.clock.advance(3000);
  expect([renewed.size, lock.isHeld]).toEqual([1, true]);
});

it("run ends with the caller's session, and names the option that outlasts it", async () => {
  const { cluster, store, terms, work, setCutOff } = await begin();
  const session = await ended(cluster, store.session({ ttlMs: 3000 }));
  const running = store.election("main").run(work, { session });
  await cluster.until(() => terms.length === 1);
  setCutOff(true);
  await expect(ended(cluster, running)).rejects.toMatchObject({
    code: "LOCK_LOST",
    message: expect.stringContaining("ttlMs"),
  });
});

it("run refuses a ttlMs that no session can have, or beside a session", async () => {
  const { cluster, store, work } = await begin();
  const session = await ended(cluster, store.session());
  const refused = [
    ...[2999, 86_400_001, 2998.5, NaN, "5000", null].map((ttlMs) => ({ ttlMs })),
    { ttlMs: 5000, session },
  ];
  for (const options of refused)
    expect(await codeOf(cluster, store.election("main").run(work, options as never))).toBe("INVALID_ARGUMENT");
});

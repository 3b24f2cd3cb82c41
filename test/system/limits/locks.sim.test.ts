/** The rows "Locks and counters" of docs/reference/LIMITS.md. */
import { assert } from "vitest";
import { lockKey, lockPermits, toJsonBytes, writeRenewal } from "#protocol/operations/lock";
import { encodeValue } from "#services/rpc/values/values";
import { describeLong } from "#test/support/long";
import { isFull } from "#test/support/short-run";
import { oneNode, times } from "./one-node.ts";
import { limit } from "./rows.ts";

const ttlMs = 86_400_000;
const renewal = (session: string) =>
  ({ op: "renew", key: lockKey("session", session), value: writeRenewal({ ttlMs, knownGrants: [] }) }) as const;

limit("name of a lock", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const kinds: [more: number, (name: string) => Promise<unknown>][] = [
    [0, (name) => store.semaphore(name, 1).acquire()],
    [1, (name) => store.election(name).campaign()],
    [2, (name) => store.counter(name).add()],
    [5, (name) => store.acquire(name)],
  ];
  for (const [more, call] of kinds) {
    await at(() => end(call("n".repeat(figure() + more))));
    await past(() => end(call("n".repeat(figure() + more + 1))), figure() + more);
  }
});

limit("holders of one shared lock", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const session = await end(store.session({ ttlMs }));
  const shared = () => store.acquire("shared", { mode: "shared", session });
  const permit = () => store.semaphore("pool", 2 ** 31 - 2).acquire({ weight: 1_000_000, session });
  for (const acquire of isFull ? [shared, permit] : [shared]) {
    await at(end(Promise.all(times(figure(), acquire))));
    await past(end(acquire()));
  }
});

limit("permits of a semaphore", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  await at(() => end(store.semaphore("a", figure()).acquire({ weight: figure() })));
  await at(() => end(store.semaphore("b", 1).resize(figure())));
  await past(() => end(store.semaphore("c", figure() + 1).acquire()));
  await past(() => end(store.semaphore("d", 1).resize(figure() + 1)));
});

describeLong(() => {
  limit("waiting claims", async ({ figure, at, past }) => {
    const { store, end, flood } = await oneNode();
    const session = await end(store.session({ ttlMs }));
    await end(store.acquire("busy", { session }));
    await flood(1, () => renewal("s"));
    const claim = {
      do: "acquire",
      session: "s",
      ttlMs,
      permits: lockPermits,
      weight: 1,
      waits: true,
      ticket: 0,
      value: "",
    };
    const key = lockKey("lock", "busy");
    await at(flood(figure(), (n) => ({ op: "lock", key, value: toJsonBytes({ ...claim, id: `c${n}` }) })));
    await past(end(store.acquire("busy", { session })));
  });
});

describeLong(() => {
  limit("sessions of one user", async ({ figure, at, past }) => {
    const { store, end, flood } = await oneNode();
    await flood(figure() - 1, (n) => renewal(`s${n}`));
    await at(end(store.session()));
    await past(end(store.session({ timeoutMs: 500 })));
  });
});

limit("`ttlMs` of a session", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const use = async (ttlMs: number) => store.acquire(`l${ttlMs}`, { session: await store.session({ ttlMs }) });
  for (const bound of [figure(0), figure(1)]) await at(end(use(bound)));
  await past(end(use(figure(0) - 1)), figure(0));
  await past(end(use(figure(1) + 1)), figure(1));
});

limit("encoded value of a candidate", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const value = "v".repeat(2 * figure() - encodeValue("v".repeat(figure()), Infinity).length);
  const term = end(store.election("a").campaign({ value }));
  await at(term);
  await past(end((await term).announce(`${value}v`)));
  await past(end(store.election("b").campaign({ value: `${value}v` })));
});

limit("counter", async ({ at, past }) => {
  const { store, end } = await oneNode();
  for (const sign of [1, -1]) {
    await at(end(store.counter(`c${sign}`).add(sign * Number.MAX_SAFE_INTEGER)));
    await past(end(store.counter(`c${sign}`).add(sign)), "safe integers");
  }
});

limit("`once` key", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  await at(end(store.counter("c").add(1, { once: "o".repeat(figure()) })));
  await past(end(store.counter("c").add(1, { once: "o".repeat(figure() + 1) })));
});

limit("`once` keys of a counter in 24 hours", async ({ figure, at, past }) => {
  const fixed = await oneNode({ ensembles: ["demo"] });
  // Each of these characters takes six bytes in the record. An addition of 0 keeps the size of its other fields.
  const add = ({ store, end }: typeof fixed, n: number, bytes: number) => {
    const once = String(n).padStart(4, "0") + "\u0001".repeat(Math.floor(bytes / 6)) + "o".repeat(bytes % 6);
    return end(store.counter("c").add(0, { once, timeoutMs: 500 }));
  };
  const free = (): number => {
    const read = fixed.node.storage.read("demo", lockKey("counter", "c"));
    return figure() - (read.kind === "found" ? (read.object.value?.length ?? 0) : 0);
  };
  let [count, before] = [0, 0];
  while (free() > 1400) {
    before = free();
    await add(fixed, (count += 1), 1200);
  }
  const room = free() - (before - free() - 1200);
  await past(add(fixed, 0, room + 1), `${figure()} bytes; ask again later$`);
  await at(add(fixed, 0, room));
  assert.equal(free(), 0);
  const formed = await oneNode();
  for (let n = 0; n < count + 10; n += 1) await at(add(formed, n, 1200));
});

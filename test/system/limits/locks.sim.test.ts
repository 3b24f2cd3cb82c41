/** The rows "Locks and counters" of docs/reference/LIMITS.md. */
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

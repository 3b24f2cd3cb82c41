/** Drills for the calls on locks, semaphores and counters. */
import type { CallOptions, Lock, Session } from "#services/types/public-types";
import type { Attempt } from "./attempt.ts";

/** With a timeout, a release resolves only when the leader has confirmed it. */
const confirmed = ({ stage }: Attempt): CallOptions => ({ timeoutMs: stage.withinMs });

/** Opens a session that outlasts every fault, so that a leaked grant is never freed by its expiry. */
export function lastingSession({ client }: Attempt): Promise<Session> {
  return client.ensemble.session({ ttlMs: 3_600_000 });
}

/** Every way to end a grant or a wait frees the lock, and the ended grant guards no kind of write. */
export async function grants(attempt: Attempt): Promise<void> {
  const { prefix: name, random } = attempt;
  const store = attempt.client.ensemble;
  const [session, other] = await Promise.all([lastingSession(attempt), lastingSession(attempt)]);
  const failure = new Error("the work fails");
  const thrown = await store.lock(name, { session }, () => Promise.reject(failure)).catch((error: unknown) => error);
  if (thrown !== failure) throw thrown;
  attempt.step = "a lock whose work has thrown";
  const firstToken = await store.lock(name, { session: other }, async (lock) => lock.fencingToken);
  const [guard] = (await Promise.all([name, `${name}second`].map((one) => store.acquire(one, { session })))) as [Lock];
  attempt.expect("the token rises", guard.fencingToken > firstToken, true);
  const entry = await store.put(name, "guarded", { guard });
  const rival = { session: random.pick([session, other]), mode: random.pick(["shared", "exclusive"] as const) };
  attempt.expect("ifAvailable", await store.acquire(name, { ...rival, ifAvailable: true }), undefined);
  await attempt.expectCode("a wait that times out", store.acquire(name, { ...rival, timeoutMs: 300 }), "TIMEOUT");
  const cancel = new AbortController();
  attempt.client.clock.setTimer(() => cancel.abort(), random.below(30));
  await attempt.expectCode("a cancelled wait", store.acquire(name, { ...rival, signal: cancel.signal }), "CANCELLED");
  await guard.release(confirmed(attempt));
  attempt.expect("an ended grant", [guard.isHeld, guard.signal.aborted], [false, true]);
  await store.acquire(name, { session: other });
  const writes = [
    store.put(name, "late", { guard }),
    store.create(`${name}new`, "late", { guard }),
    store.update(name, entry.version, "late", { guard }),
    store.modify(name, () => "late", { guard }),
    store.delete(name, { guard }),
    store.atomic().delete(name).commit({ guard }),
    store.transaction((tx) => tx.put(name, "late"), { guard }),
  ];
  await Promise.all(writes.map((write, at) => attempt.expectCode(`late write ${at}`, write, "LOCK_LOST")));
  attempt.expect("the guarded key", await store.get(name), entry);
  const isCalm = attempt.sameCalm();
  await session.end();
  const second = await store.acquire(`${name}second`, { session: other, ifAvailable: true });
  // If a fault loses the end of a session, its locks last until it expires.
  if (isCalm()) attempt.expect("the lock of an ended session is free", second?.isHeld, true);
}

interface Claim {
  readonly weight: number;
  lock?: Lock | undefined;
}

/** Waiters of a semaphore or a shared lock get their permits as soon as they fit, and in order while nothing fails (L10). */
export async function queue(attempt: Attempt): Promise<void> {
  const { prefix: name, random } = attempt;
  const store = attempt.client.ensemble;
  const session = await lastingSession(attempt);
  const semaphore = random.chance(0.6) ? store.semaphore(name, 3) : undefined;
  let permits = semaphore === undefined ? 100 : 3;
  const claims = new Set<Claim>();
  const held = (): Claim[] => [...claims].filter(({ lock }) => lock !== undefined);
  const isCalm = attempt.sameCalm();
  const check = async (): Promise<void> => {
    await attempt.eventually("a waiter is served", () => held().length > 0 || claims.size === 0, true);
    await attempt.pause(60);
    const taken = held().reduce((sum, { weight }) => sum + weight, 0);
    attempt.expect(`${taken} of ${permits} permits are held`, taken <= permits, true);
    let left = permits;
    const due = [...claims].map(({ weight }) => (left -= weight) >= 0);
    const granted = (): boolean[] => (isCalm() ? [...claims].map(({ lock }) => lock !== undefined) : due);
    await attempt.eventually(`the holders among ${[...claims].map(({ weight }) => weight).join()}`, granted, due);
  };
  for (let left = 5; left > 0; left -= 1) {
    const claim: Claim = { weight: semaphore === undefined ? random.pick([1, 1, permits]) : random.between(1, 3) };
    const { weight } = claim;
    const asked =
      semaphore?.acquire({ session, weight }) ??
      store.acquire(name, { session, mode: weight === 1 ? "shared" : "exclusive" });
    claims.add(claim);
    void attempt.beside(asked.then((lock) => (claim.lock = lock)));
    await check();
  }
  if (semaphore !== undefined && random.chance(0.5)) await semaphore.resize((permits = 5)).then(check);
  while (claims.size > 0) {
    const claim = random.pick(held());
    if (claims.size === 1 && semaphore !== undefined)
      attempt.expect("the free permits", await semaphore.available(), permits - claim.weight);
    claims.delete(claim);
    await claim.lock?.release(confirmed(attempt));
    await check();
  }
}

/** An idempotency key belongs to one counter, and counts once also in concurrent calls. */
export async function counters(attempt: Attempt): Promise<void> {
  const { prefix, random, client } = attempt;
  for (const name of ["a", "b"]) {
    const counter = client.ensemble.counter(prefix + name);
    attempt.expect("a new counter", await counter.get(), 0);
    const amounts = [random.between(1, 3), -random.between(1, 3), 0];
    const addAll = (): Promise<number>[] => amounts.map((amount, at) => counter.add(amount, { once: `key${at}` }));
    await Promise.all([...addAll(), ...addAll(), counter.add()]);
    await Promise.all(addAll());
    attempt.expect(
      "the total",
      await counter.get(),
      amounts.reduce((sum, amount) => sum + amount, 1),
    );
  }
}

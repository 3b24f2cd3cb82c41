/** A leader's answers to requests about locks, with writes that end as the test says. Rules of docs/reference/GUARANTEES.md. */
import { describe, expect, it } from "vitest";
import type { ClientRequest } from "#protocol/messages";
import {
  encodeGuarded,
  fromJsonBytes,
  lockKey,
  lockPermits,
  receiptsStart,
  revokedGraceMs,
  sessionAgesKey,
  toJsonBytes,
  withClaimants,
  writeRenewal,
} from "#protocol/operations/lock";
import { defaultSettings } from "#protocol/settings";
import { internalGet, type Operation } from "#services/consensus/leader/operation";
import { type Result, unavailable } from "#services/consensus/leader/results";
import { isPlainCounterCall, LockOperations } from "#services/features/locks/lock-operations";
import { FakeStorage, objectOf } from "#test/services/runtime/fakes";
import { VirtualClock } from "#test/support/virtual-clock";

const [lock, semaphore, counter] = [lockKey("lock", "job"), lockKey("semaphore", "pool"), lockKey("counter", "n")];
const done: Result = { code: "ok", value: null, version: "", message: "" };
/** The time at which the leader began is left out of a renewal's result. */
const answerOf = ({ code, value }: Result): unknown =>
  code === "ok" ? { ...(fromJsonBytes(value) as object), sinceMs: undefined } : code;
const claimOf = (id: string) => ({
  do: "acquire",
  session: id,
  id,
  ttlMs: 3000,
  permits: lockPermits,
  weight: lockPermits,
  waits: true,
  ticket: 0,
  value: "",
});

/** Each claim has a session of the same name. */
class Leader {
  readonly clock = new VirtualClock();
  readonly notified: string[] = [];
  readonly storage: FakeStorage;
  readonly operations: LockOperations;
  readonly #epoch: number;
  caller: Pick<Operation, "user" | "writable"> = { user: "ann" };
  hasQuorum = true;
  maxBytes = 10_000;
  writes = 0;

  constructor(epoch = 5, storage = new FakeStorage()) {
    [this.#epoch, this.storage] = [epoch, storage];
    this.operations = new LockOperations({
      clock: this.clock,
      ensembleId: "demo",
      wallMs: () => this.clock.wall(),
      settings: () => ({ ...defaultSettings, maxValueBytes: 10 }),
      maxReplyBytes: () => this.maxBytes,
      entriesOf: () => [],
      read: (key) => storage.read("demo", key),
      readKeys: (_start, _end, _limit, use) => use([...storage.objects.keys()]),
      leader: {
        epoch,
        repairKey: () => undefined,
        respondConfirmed: (operation, result) => operation.respond(result),
        submit: (request, respond) =>
          respond(this.hasQuorum ? this.#run({ ...request, id: 0 }) : unavailable("no quorum")),
      },
    });
  }

  operationOf(parts: Partial<ClientRequest>, respond: Operation["respond"] = () => undefined): Operation {
    const request = { ...internalGet, id: 1, ensemble: "demo", ...parts };
    return { ...this.caller, request, deadline: Infinity, respond, sendGrant: ({ id }) => this.notified.push(id) };
  }

  #run(request: Partial<ClientRequest> & { key: string }): Result {
    const { key } = request;
    const present = this.storage.objects.get(key)?.value ?? null;
    const { result, value, written } =
      request.op === "put"
        ? { result: done, value: request.value, written: undefined }
        : this.operations.decide(this.operationOf(request), present, { epoch: this.#epoch, seq: this.writes + 1 });
    if (value !== undefined) this.storage.objects.set(key, { ...objectOf(key, this.#epoch, ++this.writes), value });
    written?.(this.hasQuorum);
    return result;
  }

  command = (command: object, key = lock) => answerOf(this.#run({ op: "lock", key, value: toJsonBytes(command) }));
  holders = (key = lock, version = "") => answerOf(this.#run({ op: "holders", key, version }));
  release = (id: string, key = lock) => this.command({ do: "release", session: id, id }, key);
  announce = (id: string, value: string) => this.command({ do: "announce", session: id, id, value });
  renewHeld = (id: string) => this.renew(id, { holds: { lock, id } });
  take = (id: string, weight: number, permits: number, rest = {}) =>
    this.acquire(id, { weight, permits, ...rest }, semaphore);

  renew(session: string, rest = {}, key = lockKey("session", session)): unknown {
    let answer: unknown;
    const value = writeRenewal({ ttlMs: 3000, knownGrants: [], host: "box", ...rest });
    this.operations.renew(this.operationOf({ key, value }, (result) => (answer = answerOf(result))));
    return answer;
  }

  acquire(id: string, rest = {}, key = lock): unknown {
    this.renew(id);
    const answer = this.command({ ...claimOf(id), ...rest }, key);
    return (answer as { state?: string }).state ?? answer;
  }

  /** Prepares a guarded write. @returns the check of the moment at which it gets its ballot. */
  guard(id: string, bytes = 10): () => string {
    let guarded: Operation | Result;
    const value = encodeGuarded({ op: "put", version: "", lock, id }, new Uint8Array(bytes));
    this.operations.guard(this.operationOf({ value }), (one) => (guarded = one));
    return () => ("code" in guarded ? guarded : guarded.precondition?.())?.code ?? "allowed";
  }
}

/** The claim `a` holds the lock, and `b` waits. */
function contended(): Leader {
  const leader = new Leader();
  expect([leader.acquire("a"), leader.acquire("b")]).toEqual(["granted", "waiting"]);
  return leader;
}

describe("a guarded write", () => {
  it("needs its lock at the moment at which it gets its ballot", async () => {
    const leader = contended();
    const [a, b] = [leader.guard("a"), leader.guard("b")];
    expect([a(), b(), leader.guard("a", 11)()]).toEqual(["allowed", "LOCK_LOST", "INVALID_ARGUMENT"]);
    leader.release("a");
    expect([a(), b()]).toEqual(["LOCK_LOST", "allowed"]);
    leader.renew("b", { ttlMs: 0 });
    expect(b()).toBe("LOCK_LOST");
  });

  it("waits while the holders are in doubt, until the leader has read them again", async () => {
    const leader = contended();
    const [a, b] = [leader.guard("a"), leader.guard("b")];
    leader.hasQuorum = false;
    leader.release("a");
    expect([a(), b(), leader.notified]).toEqual(["UNAVAILABLE", "UNAVAILABLE", []]);
    leader.hasQuorum = true;
    await leader.clock.settle();
    expect([a(), b(), leader.notified, leader.holders()]).toMatchObject([
      "LOCK_LOST",
      "allowed",
      ["b"],
      { waiting: 0 },
    ]);
  });

  it("makes a new leader read the lock, like a conditional renewal", () => {
    const next = new Leader(6, contended().storage);
    next.hasQuorum = false;
    expect([next.guard("a")(), next.renewHeld("a")]).toEqual(["UNAVAILABLE", "UNAVAILABLE"]);
    next.hasQuorum = true;
    expect([next.guard("a")(), next.renewHeld("a"), next.renewHeld("b")]).toEqual([
      "allowed",
      { granted: [], isHeld: true },
      "LOCK_LOST",
    ]);
  });
});

describe("a claim", () => {
  it("is of no use to another user", () => {
    const leader = contended();
    leader.caller = { user: "bob" };
    expect(
      new Set([leader.guard("a")(), leader.renewHeld("a"), leader.release("a"), leader.announce("a", "")]),
    ).toEqual(new Set(["FORBIDDEN"]));
  });

  it("that waits behind one whose session is closed gets the free permits before the next timer step", async () => {
    const leader = new Leader();
    expect([leader.take("a", 1, 2), leader.take("b", 2, 2), leader.take("c", 1, 2)]).toEqual([
      "granted",
      "waiting",
      "waiting",
    ]);
    leader.renew("b", { ttlMs: 0 });
    await leader.clock.settle();
    expect(leader.notified).toEqual(["c"]);
  });

  it("is not released through another session, and does not come back after its release", () => {
    const leader = contended();
    leader.command({ do: "release", session: "b", id: "a" });
    leader.release("b");
    expect([leader.guard("a")(), leader.acquire("b"), leader.announce("b", "")]).toEqual([
      "allowed",
      "released",
      { state: "lost" },
    ]);
  });

  it("can still be released after the right to its lock is lost", () => {
    const leader = contended();
    leader.caller = { user: "ann", writable: () => ["other"] };
    expect([leader.renewHeld("a"), leader.release("c")]).toEqual(["FORBIDDEN", "FORBIDDEN"]);
    expect(leader.command({ do: "release", session: "c", id: "a" })).toBe("FORBIDDEN");
    expect(leader.renew("b")).toEqual({ granted: [], writable: ["other"] });
    expect([leader.release("a"), leader.release("b"), leader.notified]).toEqual([
      { state: "released" },
      { state: "released" },
      [],
    ]);
  });

  it("is not renewed for long after the right to its lock is lost, nor at all without any right (L13)", async () => {
    const leader = contended();
    leader.caller = { user: "ann", writable: () => ["other"] };
    const renew = () => leader.renew("b", { ttlMs: 4 * revokedGraceMs });
    expect(renew()).toEqual({ granted: [], writable: ["other"] });
    await leader.clock.advance(2 * revokedGraceMs);
    expect(renew()).toBe("FORBIDDEN");
    leader.caller = { user: "ann", writable: () => [] };
    expect(leader.renew("new")).toBe("FORBIDDEN");
  });

  it("from before a recovery guards nothing, and keeps others out until it asks again", async () => {
    const next = new Leader(5 + 2 ** 20, contended().storage);
    expect([next.guard("a")(), next.renewHeld("a"), next.announce("a", "")]).toEqual([
      "LOCK_LOST",
      "LOCK_LOST",
      { state: "lost" },
    ]);
    expect([next.renew("a"), next.acquire("b"), next.acquire("a")]).toEqual(["LOCK_LOST", "waiting", "unknownSession"]);
    await next.clock.advance(100);
    expect([next.notified, next.renewHeld("b")]).toMatchObject([["b"], { isHeld: true }]);
  });

  it("is refused if the record has no room for it", () => {
    const leader = new Leader();
    leader.maxBytes = 2 * 140 + 3;
    expect(["a", "b", "c"].map((id) => leader.acquire(id, { weight: 1 }))).toEqual([
      "granted",
      "granted",
      "INVALID_ARGUMENT",
    ]);
    expect([leader.announce("a", "1234"), leader.announce("a", "123"), leader.acquire("d")]).toMatchObject([
      "INVALID_ARGUMENT",
      { state: "granted" },
      "waiting",
    ]);
    expect(leader.holders()).toMatchObject({ holders: [{ value: "123" }, { value: "" }] });
  });

  it("waits for one lock only, and only if it wants to", () => {
    const leader = contended();
    expect([leader.take("b", 1, 1), leader.acquire("c", { waits: false }), leader.holders()]).toMatchObject([
      "INVALID_ARGUMENT",
      "taken",
      { waiting: 1 },
    ]);
  });
});

describe("the end of a session", () => {
  it("passes its lock on at once", async () => {
    const leader = contended();
    leader.renew("a", { ttlMs: 0 });
    await leader.clock.settle();
    expect([leader.notified, leader.renew("b")]).toEqual([["b"], { granted: [{ id: "b", token: [5, 2] }] }]);
  });

  it.each(["a read", "the timer"])("is stored by %s, so that no later leader revives the holder", async (cause) => {
    const leader = new Leader();
    for (const id of "ab") leader.acquire(id, { weight: 1 });
    leader.renew("a", { ttlMs: 0 });
    await (cause === "a read" ? leader.holders() : leader.clock.advance(100));
    const next = new Leader(6, leader.storage);
    expect([next.guard("a")(), next.guard("b")(), next.writes]).toEqual(["LOCK_LOST", "allowed", 0]);
  });

  it("comes on time after a handover", async () => {
    const [leader, unused] = [contended(), new Leader()];
    await leader.clock.advance(2000);
    for (const { operations } of [leader, unused]) operations.handOver();
    expect([unused.storage.objects.has(sessionAgesKey), leader.renewHeld("b")]).toEqual([false, "UNAVAILABLE"]);
    new Leader(6, leader.storage).operations.handOver();
    const next = new Leader(7, leader.storage);
    const check = next.guard("a");
    await next.clock.advance(900);
    expect(check()).toBe("allowed");
    await next.clock.advance(100);
    next.operations.close();
    expect([check(), next.clock.armed]).toEqual(["LOCK_LOST", 0]);
  });
});

describe("a semaphore", () => {
  it("grants as many waiters as a resize makes room for", async () => {
    const leader = new Leader();
    for (const id of "abcd") leader.take(id, 1, 1);
    leader.command({ do: "resize", permits: 3 }, semaphore);
    await leader.clock.settle();
    expect([leader.notified, leader.take("d", 1, 1), leader.take("e", 1, 1)]).toEqual([
      ["b", "c"],
      "waiting",
      "INVALID_ARGUMENT",
    ]);
  });

  it("turns away the waiters that no longer fit", () => {
    const leader = new Leader();
    for (const [id, weight] of Object.entries({ a: 3, b: 3, c: 2 })) leader.take(id, weight, 3);
    leader.command({ do: "resize", permits: 2 }, semaphore);
    expect([leader.renew("b"), leader.renew("c"), leader.take("c", 2, 3)]).toEqual([
      { granted: [], oversized: ["b"] },
      { granted: [] },
      "waiting",
    ]);
    leader.release("a", semaphore);
    expect([leader.notified, leader.take("b", 3, 3), leader.holders(semaphore)]).toMatchObject([
      ["c"],
      "INVALID_ARGUMENT",
      { waiting: 0 },
    ]);
    leader.release("c", semaphore);
    expect(leader.holders(semaphore)).toMatchObject({ permits: 2, isResized: true, holders: [] });
  });

  it("takes another size once all its holders are gone", () => {
    const leader = new Leader();
    for (const id of "ab") leader.take(id, 1, 2);
    leader.renew("a", { ttlMs: 0 });
    expect(leader.take("c", 1, 5)).toBe("INVALID_ARGUMENT");
    leader.renew("b", { ttlMs: 0 });
    expect(leader.take("c", 1, 5)).toBe("granted");
  });
});

it("names holders and waiters on request, and reports the stored locks", () => {
  const leader = contended();
  const [who, grantedAtMs] = [{ host: "box", user: "ann", weight: lockPermits }, leader.clock.wall()];
  const holders = [{ ...who, session: "a", grantedAtMs }];
  expect(leader.holders(lock, withClaimants)).toHaveProperty("claimants", {
    holders,
    waiters: [{ ...who, session: "b" }],
  });
  leader.maxBytes = JSON.stringify(holders[0]).length + 1;
  expect(leader.holders(lock, withClaimants)).toHaveProperty("claimants", { holders, waiters: [] });
  expect(leader.holders()).not.toHaveProperty("claimants");
  expect(leader.operations.report()).toMatchObject({
    sessions: 2,
    locks: [{ name: "job", holders: ["a"], queue: ["b"], details: [{ host: "box", grantedAtMs }] }],
  });
  expect(new Leader(6, leader.storage).operations.report()).toMatchObject({ held: 1 });
});

const add = { do: "add", by: 1, once: "" };
const receipt = { do: "receipt", count: 1, atMs: new VirtualClock().wall() };

it("writes nothing for a command that does not fit its key", () => {
  const leader = new Leader();
  const answers = [
    ...[add, receipt, { do: "resize", permits: 2 }, { do: "sweep" }].map((command) => leader.command(command)),
    ...[counter, semaphore, "entry", lockKey("session", "a")].map((key) => leader.acquire("a", {}, key)),
    leader.acquire("a", { permits: 2, weight: 1 }),
    leader.holders("entry"),
    leader.renew("a", {}, lock),
    leader.renew(""),
    leader.renew("a", { ttlMs: 1 }),
  ];
  expect([new Set(answers), leader.writes]).toEqual([new Set(["INVALID_ARGUMENT"]), 0]);
});

it("restores a receipt once, and only for a user who may write all counters", () => {
  const leader = new Leader();
  for (const count of [1, 2]) leader.command({ ...receipt, count }, `${receiptsStart}x`);
  leader.caller = { writable: () => ["n"] };
  expect([leader.command(receipt, `${receiptsStart}y`), leader.writes]).toEqual(["FORBIDDEN", 1]);
});

it("treats only an addition without an id as one that needs no space and may share a chain", () => {
  const leader = new Leader();
  const calls = [add, { ...add, once: "x" }, { ...add, saved: [] }].map((one) =>
    leader.operationOf({ op: "lock", key: counter, value: toJsonBytes(one) }),
  );
  const reads = [counter, lock].map((key) => leader.operationOf({ op: "holders", key }));
  expect([...calls, ...reads].map(isPlainCounterCall)).toEqual([true, false, false, true, false]);
  const record = toJsonBytes({ count: 1, once: [] });
  const decide = (at: number, present: Uint8Array | null) =>
    leader.operations.decide(calls[at]!, present, { epoch: 5, seq: 1 });
  expect([decide(0, null).space, decide(0, record).space, decide(1, record).space]).toEqual([
    "grows",
    "rewrites",
    "grows",
  ]);
  leader.maxBytes = record.length;
  expect([decide(0, record).result.code, decide(1, record).result.code]).toEqual(["ok", "UNAVAILABLE"]);
});

it("forgets a free lock, and after a recovery keeps a new holder's session beside a void grant", () => {
  const leader = new Leader();
  leader.acquire("a", { weight: 1 });
  const next = new Leader(5 + 2 ** 20, leader.storage);
  next.acquire("b", { weight: 1 });
  const last = new Leader(6 + 2 ** 20, leader.storage);
  expect([last.renewHeld("a"), last.renewHeld("b")]).toMatchObject(["LOCK_LOST", { isHeld: true }]);
  last.acquire("c");
  for (const id of "abc") last.release(id);
  expect([last.guard("b")(), last.operations.report()]).toMatchObject(["LOCK_LOST", { held: 0, locks: [] }]);
});

it("reports at most 50 locks, and counts all", () => {
  const leader = new Leader();
  for (let n = 0; n < 52; n += 1) leader.acquire(`c${n}`, {}, lockKey("lock", `job${n}`));
  expect(leader.operations.report()).toMatchObject({ held: 52, locks: { length: 50 } });
});

it("grants no lock to a session that was never opened, or that was renewed after its end (L1)", () => {
  const leader = new Leader();
  expect(leader.command(claimOf("unknown"))).toEqual({ state: "unknownSession" });
  leader.renew("ended");
  leader.renew("ended", { ttlMs: 0 });
  expect(leader.acquire("ended")).toBe("unknownSession");
  expect(leader.acquire("live")).toBe("granted");
});

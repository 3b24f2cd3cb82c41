/** The public calls check their arguments before they send anything, and end as their leader's answers say. */
import { expect, it } from "vitest";
import { LockAccess, lockCalls, type LockCalls } from "#services/features/locks/client/calls";
import type { Lock } from "#services/types/public-types";
import { outcomeOf, scriptedLeader } from "./scripted-leader.ts";

const granted = { state: "granted", token: [5, 1] };
const work = async () => "worked";

async function calling() {
  const leader = scriptedLeader();
  const access = new LockAccess(leader.ports);
  await access.get();
  const grant = () => leader.answer("renew").then(() => leader.answer("acquire", granted));
  return { leader, access, grant, store: lockCalls("demo", access) };
}

const unknown = { timeout: 5 } as never;

it.each<(store: LockCalls) => unknown>([
  (store) => store.acquire("job", unknown),
  (store) => store.acquire("job", { mode: "other" as never }),
  (store) => store.acquire("job", { session: {} as never }),
  (store) => store.session(unknown),
  (store) => store.election(""),
  (store) => store.election("e").campaign(unknown),
  (store) => store.election("e").run(async () => undefined, unknown),
  (store) => store.election("e").observe(unknown)[Symbol.asyncIterator]().next(),
  (store) => store.semaphore("", 1),
  (store) => store.semaphore("s", 2 ** 31 - 1),
  (store) => store.semaphore("s", 2).acquire(unknown),
  (store) => store.semaphore("s", 2).acquire({ weight: 1.5 }),
  (store) => store.semaphore("s", 2).resize(0),
  (store) => store.counter(""),
  (store) => store.counter("c").add(1, unknown),
  (store) => store.counter("c").add(0.5),
  (store) => store.counter("c").add(1, { once: "x".repeat(257) }),
])("refuses %s", async (call) => {
  const { leader, store } = await calling();
  const outcome = outcomeOf(Promise.resolve(store).then(call));
  await leader.clock.settle();
  expect([outcome(), leader.unanswered()]).toEqual(["INVALID_ARGUMENT", []]);
});

it("takes the longest id and session", async () => {
  const { leader, store } = await calling();
  void store.counter("c").add(1, { once: "x".repeat(256) });
  void store.session({ ttlMs: 86_400_000 });
  await leader.clock.settle();
  expect(leader.unanswered()).toEqual(["add", "renew"]);
});

it.each([
  [0, "worked"],
  [10_000, "LOCK_LOST"],
])("work during which the machine sleeps for %i ms ends after its release, with %s", async (ms, expected) => {
  const { leader, store, grant } = await calling();
  const outcome = outcomeOf(store.lock("job", () => ((leader.clock.sleptMs = ms), work())));
  await grant();
  expect(outcome()).toBe("pending");
  await leader.answer("release");
  expect(outcome()).toBe(expected);
});

it("starts over with a new session if a grant arrives after the old one has run out", async () => {
  const { leader, store, grant } = await calling();
  const outcome = outcomeOf(store.acquire("job"));
  await leader.answer("renew");
  leader.clock.sleptMs = 10_000;
  const { session } = await leader.answer("acquire", granted);
  expect(outcome()).toBe("pending");
  expect(await grant()).not.toMatchObject({ session });
  expect(outcome()).toMatchObject({ isHeld: true });
});

it("hands out a late grant only after its session has caught up", async () => {
  const { leader, store, access } = await calling();
  const outcome = outcomeOf(store.acquire("job"));
  await leader.answer("renew");
  const { session, id } = await leader.answer("acquire", { state: "waiting", ticket: 1 });
  await leader.clock.advance(2000);
  access.receive({ ensemble: "demo", session, id, epoch: 5, seq: 1 } as never);
  await leader.clock.settle();
  expect(outcome()).toBe("pending");
  await leader.answer("renew");
  expect(outcome()).toMatchObject({ fencingToken: (5n << 32n) + 1n });
});

it("passes a grant to the listener of its session, until that stops listening", async () => {
  const { access } = await calling();
  const heard: string[] = [];
  const [stop] = ["s", "t"].map((session) => access.onGrant(session, () => heard.push(session)));
  const grant = { ensemble: "demo", session: "s", id: "c", epoch: 5, seq: 1 } as never;
  access.receive(grant);
  stop!();
  access.receive(grant);
  expect(heard).toEqual(["s"]);
});

it.each([
  [{}, undefined],
  [{ timeoutMs: 100 }, "TIMEOUT"],
])("an unconfirmed release with %j ends with %s", async (options, expected) => {
  const { leader, store, grant } = await calling();
  const outcome = outcomeOf(store.acquire("job").then((lock: Lock) => lock.release(options)));
  await grant();
  await leader.clock.advance(5000);
  expect(outcome()).toBe(expected);
});

it.each([
  [0, 0, 3],
  [3, 2, 1],
  [3, 5, 0],
  [4, 1, "INVALID_ARGUMENT"],
])(
  "a semaphore of 3 that the leader knows with %i permits and %i taken has %s available",
  async (permits, weight, expected) => {
    const { leader, store } = await calling();
    const outcome = outcomeOf(store.semaphore("s", 3).available());
    await leader.answer("holders", { permits, holders: [{ weight }] });
    expect(outcome()).toBe(expected);
  },
);

it.each([
  [{}, "TIMEOUT", "pending"],
  [{}, "FORBIDDEN", "FORBIDDEN"],
  [{ timeoutMs: 100 }, "TIMEOUT", "TIMEOUT"],
] as const)("an observer with %j whose first read fails with %s is %s", async (options, code, expected) => {
  const { leader, store } = await calling();
  const outcome = outcomeOf(store.election("e").observe(options)[Symbol.asyncIterator]().next());
  await leader.answer("holders", code);
  expect([outcome(), leader.unanswered()]).toEqual([expected, []]);
});

it.each(["before", "during"])(
  "a call whose own session runs out %s it fails, and sends no further claim",
  async (when) => {
    const { leader, store } = await calling();
    const [session] = await Promise.all([store.session(), leader.answer("renew")]);
    if (when === "before") leader.clock.sleptMs = 10_000;
    const failure = outcomeOf(store.acquire("job", { session }).catch(String));
    await leader.clock.settle();
    leader.clock.sleptMs = 10_000;
    if (when === "during") await leader.answer("acquire", granted);
    expect([failure(), leader.unanswered()]).toEqual([
      expect.stringContaining(when === "during" ? "job was not acquired" : "has ended"),
      ["end"],
    ]);
  },
);

it("a resize waits until an earlier claim is queued, and changes nothing if it is refused", async () => {
  const { leader, store } = await calling();
  const semaphore = store.semaphore("s", 1);
  void semaphore.acquire();
  const resizing = outcomeOf(semaphore.resize(2));
  void semaphore.acquire();
  await leader.answer("renew");
  expect(leader.unanswered()).toEqual(["acquire"]);
  await leader.answer("acquire", { state: "waiting", ticket: 1 });
  await leader.answer("resize", "FORBIDDEN");
  expect([resizing(), await leader.answer("acquire", granted)]).toMatchObject(["FORBIDDEN", { permits: 1 }]);
});

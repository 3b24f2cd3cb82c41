/** A lock for another process is never reported as valid for longer than its leader keeps it. */
import { expect, it } from "vitest";
import { countedLeaseMs, defaultSettings } from "#protocol/settings";
import { DetachedLocks } from "#services/features/locks/client/detached-locks";
import { outcomeOf, scriptedLeader } from "./scripted-leader.ts";

const token = [5, 1] as const;
const grant = { name: "job", ttlMs: 3000, session: "s", id: "c", mark: "mark", token };
const [granted, waiting] = [
  { state: "granted", token },
  { state: "waiting", ticket: 7 },
];
const counted = (ms: number) => Math.floor(countedLeaseMs(ms, defaultSettings.clockDrift));

function detached() {
  const leader = scriptedLeader();
  const listeners = new Set<() => void>();
  const onGrant = (_: string, listener: () => void) => {
    listeners.add(listener);
    return () => listeners.delete(listener);
  };
  const locks = new DetachedLocks("demo", { ...leader.ports, locks: { host: "", onGrant } });
  const round = (answer: Parameters<typeof leader.answer>[1]) =>
    leader.answer("renew").then(() => leader.answer("acquire", answer));
  return { leader, listeners, locks, round };
}

it("renews each second while it waits, wakes at its grant, and counts from the last renewal", async () => {
  const { leader, listeners, locks, round } = detached();
  const outcome = outcomeOf(locks.acquire(grant, { waitMs: 9000 }));
  await round({ state: "unknownSession" });
  await round(waiting);
  await leader.clock.advance(1000);
  expect(await round(waiting)).toMatchObject({ ticket: 7, waits: true });
  await leader.clock.advance(200);
  for (const listener of listeners) listener();
  await leader.clock.advance(1000);
  await round(granted);
  expect([outcome(), listeners.size]).toEqual([{ token, validForMs: counted(4200) }, 0]);
});

it("renews once more after a slow grant", async () => {
  const { leader, locks, round } = detached();
  const outcome = outcomeOf(locks.acquire(grant, {}));
  for (const ms of [1001, 1001]) {
    await leader.clock.advance(ms);
    expect(await round(granted)).toMatchObject({ waits: false });
  }
  expect(outcome()).toEqual({ token, validForMs: counted(4001) });
});

it.each([
  [{ state: "taken" }, "TIMEOUT"],
  [waiting, "TIMEOUT"],
  [waiting, "CANCELLED"],
  ["FORBIDDEN", "FORBIDDEN"],
] as const)("withdraws after %j, before it fails with %s", async (answer, code) => {
  const { leader, locks } = detached();
  const controller = new AbortController();
  const outcome = outcomeOf(locks.acquire(grant, { signal: controller.signal }));
  await leader.answer("renew", "LOCK_LOST");
  if (code === "CANCELLED") controller.abort();
  await leader.answer("acquire", answer);
  expect(outcome()).toBe("pending");
  await leader.answer("release");
  expect([outcome(), leader.unanswered()]).toEqual([code, ["end"]]);
});

it.each([
  [{ isHeld: true }, counted(3000)],
  ["LOCK_LOST", "LOCK_LOST"],
  ["FORBIDDEN", "LOCK_LOST"],
  ["INVALID_ARGUMENT", "INVALID_ARGUMENT"],
] as const)("a renewal that is answered with %j gives %s", async (answer, expected) => {
  const { leader, locks } = detached();
  const outcome = outcomeOf(locks.renew(grant, {}));
  expect([await leader.answer("renew", answer), outcome()]).toMatchObject([{ holds: { id: "c" } }, expected]);
});

/** The leader's side of sessions, on a clock whose timers come late. Rules L3 and L8 of docs/reference/GUARANTEES.md. */
import { expect, it } from "vitest";
import { LockSessions, type LockSession } from "#services/features/locks/lock-sessions";
import { ManualClock } from "#test/support/manual-clock";

const notify = () => undefined;

function made() {
  const clock = new ManualClock(0, 0);
  const lost: LockSession[] = [];
  const sessions = new LockSessions({ clock, sinceMs: 0, clockDrift: 0.01 }, notify, (session) => lost.push(session));
  const renew = (ttlMs: number) => sessions.renew("s", { ttlMs, knownGrants: [] }, notify, "any");
  return { clock, sessions, lost, renew };
}

it("a session that is renewed while a timer is late has its full time (L3, L8)", () => {
  const { clock, sessions, renew } = made();
  clock.pass(280);
  renew(3000);
  const renewedAt = clock.now();
  clock.fireAfter(10);
  while (clock.now() + 100 < renewedAt + 3000) clock.fireAfter(100);
  expect(sessions.isAlive("s", 3000)).toBe(true);
  clock.fireAfter(100);
  clock.fireAfter(100);
  expect(sessions.isAlive("s", 3000)).toBe(false);
});

it("time passes for sessions of a leader whose timers are always late, and hardly while it stands still", () => {
  const { clock, sessions, lost, renew } = made();
  renew(3000);
  clock.fireAfter(60_000);
  expect(sessions.isAlive("s", 3000)).toBe(true);
  for (let n = 0; n < 10; n += 1) clock.fireAfter(400);
  expect([sessions.isAlive("s", 3000), lost.length]).toEqual([false, 1]);
});

it("a renewal that comes after the end of its session does not bring it back", () => {
  const { clock, sessions, lost, renew } = made();
  for (let n = 0; n < 50; n += 1) clock.fireAfter(100);
  renew(3000);
  renew(0);
  clock.fireAfter(100);
  renew(3000);
  expect([sessions.isAlive("s", 3000), lost.length]).toEqual([false, 1]);
});

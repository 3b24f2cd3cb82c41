/** The leader's side of sessions, on a clock whose timers come late. Rules L3 and L8 of docs/LOCKS.md. */
import { expect, it } from "vitest";
import type { Clock } from "#machines/protocol/ports";
import { LockSessions, type LockSession } from "#services/kv/lock-sessions";

/** One timer, which fires when the test says so. */
class LateClock implements Clock {
  ms = 0;
  #due: (() => void) | null = null;
  now = () => this.ms;
  wall = () => this.ms;
  setTimer = (callback: () => void) => void (this.#due = callback);
  clearTimer = () => void (this.#due = null);
  defer = (callback: () => void) => callback();

  /** The timer fires after so long. */
  step(ms: number): void {
    this.ms += ms;
    const due = this.#due;
    this.#due = null;
    due?.();
  }
}

const tell = () => undefined;

function made() {
  const clock = new LateClock();
  const lost: LockSession[] = [];
  const sessions = new LockSessions({ clock, sinceMs: 0, clockDrift: 0.01 }, tell, (session) => lost.push(session));
  const renew = (ttlMs: number) => sessions.renew("s", { ttlMs, knownGrants: [] }, tell, "any");
  return { clock, sessions, lost, renew };
}

it("a session that is renewed while a timer is late has its full time (L3, L8)", () => {
  const { clock, sessions, renew } = made();
  clock.ms += 280;
  renew(3000);
  const renewedAt = clock.ms;
  clock.step(10);
  while (clock.ms + 100 < renewedAt + 3000) clock.step(100);
  expect(sessions.isAlive("s", 3000)).toBe(true);
  clock.step(100);
  clock.step(100);
  expect(sessions.isAlive("s", 3000)).toBe(false);
});

it("time passes for sessions of a leader whose timers are always late, and hardly while it stands still", () => {
  const { clock, sessions, lost, renew } = made();
  renew(3000);
  clock.step(60_000);
  expect(sessions.isAlive("s", 3000)).toBe(true);
  for (let n = 0; n < 10; n += 1) clock.step(400);
  expect([sessions.isAlive("s", 3000), lost.length]).toEqual([false, 1]);
});

it("a renewal that comes after the end of its session does not bring it back", () => {
  const { clock, sessions, lost, renew } = made();
  for (let n = 0; n < 50; n += 1) clock.step(100);
  renew(3000);
  renew(0);
  clock.step(100);
  renew(3000);
  expect([sessions.isAlive("s", 3000), lost.length]).toEqual([false, 1]);
});

/** The leader's side of sessions, on a clock whose timers come late. Rules L3 and L8 of docs/reference/GUARANTEES.md. */
import { expect, it } from "vitest";
import { type LockSession, LockSessions, ownerOf, type SessionTime } from "#services/features/locks/lock-sessions";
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

function tableWith(time: Partial<SessionTime> = {}) {
  const clock = new ManualClock(5000, 0);
  const sessions = new LockSessions({ clock, sinceMs: 5000, clockDrift: 0, ...time }, notify, notify);
  const renew = (ttlMs: number, user = "ann", knownGrants: string[] = []) =>
    sessions.renew("s", { ttlMs, knownGrants }, notify, user);
  const msWhile = (holds: () => boolean) => {
    const sinceMs = clock.now();
    while (holds() && clock.now() < sinceMs + 60_000) clock.fireAfter(100);
    return clock.now() - sinceMs;
  };
  return { clock, sessions, renew, msWhile };
}

const ann = ownerOf("ann");

it.each<[Partial<SessionTime>, number]>([
  [{}, 3000],
  [{ sinceMs: 4000 }, 2000],
  [{ ages: { silentMs: 500, listed: [] } }, 2500],
  [{ ages: { silentMs: 9000, listed: [["s", ann, 3000, 1000]] } }, 2000],
  [{ ages: { silentMs: 0, listed: [["s", ann, 3000, 2000]] } }, 1000],
])("a leader with %j gives an earlier session %i ms, and then forgets it", (time, ms) => {
  const { sessions, msWhile } = tableWith(time);
  expect(msWhile(() => sessions.isAlive("s", 3000, ann))).toBe(ms);
  expect([msWhile(() => !sessions.isAlive("s", 3000, ann)), sessions.ages().listed]).toEqual([60_000, []]);
});

it("a larger clock drift makes sessions last longer", () => {
  const { sessions, msWhile } = tableWith({ clockDrift: 0.2 });
  expect(msWhile(() => sessions.isAlive("s", 3000))).toBeGreaterThan(3500);
});

it("a user cannot end the session of another", () => {
  const { sessions, renew } = tableWith();
  renew(3000);
  renew(0, "bob");
  expect([ann, ownerOf("bob"), undefined].map((owner) => sessions.isAlive("s", 3000, owner))).toEqual([
    true,
    false,
    true,
  ]);
});

it("a handover has each session once, with its age, and a closed one as expired", () => {
  const { clock, sessions, renew } = tableWith({
    ages: {
      silentMs: 40,
      listed: [
        ["s", ann, 3000, 900],
        ["t", ann, 3000, 900],
      ],
    },
  });
  clock.fireAfter(100);
  renew(4000);
  for (const ttlMs of [5000, 0]) renew(ttlMs, "bob");
  clock.pass(50);
  expect(sessions.ages()).toEqual({
    silentMs: 190,
    listed: [
      ["s", ann, 4000, 50],
      ["t", ann, 3000, 1050],
      ["s", ownerOf("bob"), 5000, 5150],
    ],
  });
  sessions.close();
  expect([sessions.size, clock.armed]).toEqual([0, 0]);
});

it.each([
  [3000, 10_000],
  [20_000, 20_000],
])("a closed session of %i ms is remembered for %i ms", (ttlMs, ms) => {
  const { sessions, renew, msWhile } = tableWith();
  renew(ttlMs);
  renew(0);
  expect([msWhile(() => sessions.ages().listed.length > 0), sessions.isAlive("s", ttlMs), sessions.mayReturn]).toEqual([
    ms,
    false,
    false,
  ]);
});

it("a grant is repeated until its client confirms or releases it", () => {
  const { sessions, renew } = tableWith();
  renew(3000);
  for (const id of "xyz") sessions.get("s")?.granted.set(id, [5, 1]);
  sessions.closeClaim("s", "x", ann);
  expect(renew(3000, "ann", ["y"])).toEqual({ granted: [{ id: "z", token: [5, 1] }] });
});

it("the last 10,000 releases of a session are remembered, and those of its owner from before its first renewal", () => {
  const { sessions, renew } = tableWith();
  sessions.closeClaim("s", "early", ann);
  sessions.closeClaim("s", "foreign", ownerOf("bob"));
  renew(3000);
  for (let n = 0; n <= 10_000; n += 1) sessions.closeClaim("s", `c${n}`, ann);
  expect(["early", "foreign", "c0", "c1"].filter((id) => sessions.isClosed(sessions.get("s")!, id))).toEqual([
    "early",
    "c1",
  ]);
});

it("a closed session is over while another user has one of the same name", () => {
  const { sessions, renew } = tableWith();
  renew(3000, "bob");
  for (const ttlMs of [3000, 0]) renew(ttlMs);
  expect([sessions.isAlive("s", 3000, ann), sessions.get("s", ann)]).toEqual([false, undefined]);
});

it.each([
  [3000, 8000],
  [8000, 3000],
])("a session of %i ms that is renewed for %i ms has the new lifetime (L3)", (firstMs, ms) => {
  const { sessions, renew, msWhile } = tableWith();
  renew(firstMs);
  renew(ms);
  expect(msWhile(() => sessions.get("s") !== undefined)).toBe(ms);
});

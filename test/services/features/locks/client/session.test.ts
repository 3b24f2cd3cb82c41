/** A session ends on its client before the leader may give its locks to others. Rules L3 and L8 of docs/reference/GUARANTEES.md. */
import { expect, it } from "vitest";
import { countedLeaseMs, defaultSettings } from "#protocol/settings";
import { OpenSession, Sessions } from "#services/features/locks/client/session";
import { outcomeOf, scriptedLeader } from "./scripted-leader.ts";

const validMs = countedLeaseMs(3000, defaultSettings.clockDrift);

async function opened(grantEpoch?: number) {
  const leader = scriptedLeader();
  const session = new OpenSession("demo", 3000, leader.ports);
  const heard: string[] = [];
  const renew = async (answer: Parameters<typeof leader.answer>[1] = {}, delayMs = 0) => {
    outcomeOf(session.renew());
    await leader.clock.advance(delayMs);
    return leader.answer("renew", answer);
  };
  const claim = (name: string) =>
    session.add(name, {
      name,
      granted: (token) => heard.push(`granted ${token.join(".")}`),
      grantEpoch: () => grantEpoch,
      isHeld: () => false,
      leaderChanged: () => heard.push("ask again"),
      revoked: ({ code }, graceMs) => heard.push(`${name} ${code} ${graceMs}`),
      sessionEnded: () => heard.push("ended"),
      releaseOlder: async (epoch) => heard.push(`release before ${epoch}`),
    });
  await renew();
  claim("job");
  return { leader, clock: leader.clock, session, heard, renew, claim };
}

it("counts its lifetime from the sending of a renewal, less the drift", async () => {
  const { clock, session, heard, renew } = await opened();
  await clock.advance(500);
  await renew({}, 2000);
  await clock.advance(validMs - 2001);
  expect([session.isAlive, heard]).toEqual([true, []]);
  await clock.advance(2);
  expect([session.isAlive, session.signal.aborted, heard]).toEqual([false, true, ["ended"]]);
});

it("counts from the sending of a renewal also before its timer has run (L3)", async () => {
  const { clock, session, renew } = await opened();
  await renew({}, 2000);
  clock.sleptMs = validMs - 2001;
  expect(session.isAlive).toBe(true);
  clock.sleptMs += 2;
  expect(session.isAlive).toBe(false);
});

it("shares a recent renewal, and ignores the response to one that was overtaken", async () => {
  const { leader, clock, session } = await opened();
  for (const ms of [0, 100, 900]) {
    await clock.advance(ms);
    outcomeOf(session.renew());
  }
  expect(leader.unanswered()).toEqual(["renew", "renew"]);
  leader.reverse();
  for (const kind of leader.unanswered()) await leader.answer(kind);
  await clock.advance(validMs - 1);
  expect(session.isAlive).toBe(true);
});

it.each(["before", "during"])("is not revived if the machine has slept %s a renewal", async (when) => {
  const { leader, clock, session } = await opened();
  await clock.advance(2000);
  if (when === "during") outcomeOf(session.renew());
  clock.sleptMs = 1000;
  expect(session.isAlive).toBe(false);
  await (when === "during" ? leader.answer("renew") : session.renew().catch(() => undefined));
  expect([session.isAlive, session.isOver, leader.unanswered()]).toEqual([false, true, ["end"]]);
});

it("does not open with a first response that has used half of the lifetime", async () => {
  const leader = scriptedLeader();
  const session = new OpenSession("demo", 3000, leader.ports);
  const opening = outcomeOf(session.open({}));
  await leader.clock.advance(1500);
  await leader.answer("renew");
  expect([opening(), session.isAlive]).toEqual(["pending", false]);
  await leader.answer("renew");
  expect([opening(), session.isAlive]).toEqual([undefined, true]);
});

it("opens with a late response only if the same leader has been slow before", async () => {
  const leader = scriptedLeader();
  const session = new OpenSession("demo", 3000, leader.ports);
  outcomeOf(session.open({}));
  const alive = [];
  for (const epoch of [5, 6, 7, 7]) {
    leader.epoch = epoch;
    await leader.clock.advance(1500);
    await leader.answer("renew");
    alive.push(session.isAlive);
  }
  expect(alive).toEqual([false, false, false, true]);
});

it("passes on a grant, and confirms it until the leader has heard that", async () => {
  const { heard, renew } = await opened();
  await renew({ granted: [{ id: "job", token: [5, 2] }] });
  expect([heard, await renew("TIMEOUT"), await renew(), await renew()]).toMatchObject([
    ["granted 5.2"],
    { heard: ["job"] },
    { heard: ["job"] },
    { heard: [] },
  ]);
});

it("makes its claims ask again after a change of leader or a resize", async () => {
  const { leader, session, heard, renew } = await opened();
  leader.epoch = 6;
  for (const answer of [{}, {}, { oversized: ["job"] }]) await renew(answer);
  session.remove("job");
  await renew({ oversized: ["job"] });
  expect(heard).toEqual(["ask again", "ask again"]);
});

it("gives up only the claims that existed when the leader listed the rights without them", async () => {
  const { leader, session, heard, claim } = await opened();
  claim("allowed");
  outcomeOf(session.renew());
  claim("later");
  await leader.answer("renew", { writable: ["allowed"] });
  expect([heard, session.isAlive]).toEqual([["job FORBIDDEN 3000"], true]);
});

it.each([
  ["was deleted", 5, { ensembleId: "other" }],
  ["was recovered", 5 + 2 ** 20, {}],
  ["was recovered", 5, "LOCK_LOST"],
] as const)("ends if its ensemble %s (%#)", async (why, epoch, answer) => {
  const { leader, session, heard, renew } = await opened();
  leader.epoch = epoch;
  await renew(answer);
  expect([session.isOver, heard, session.signal.reason.message]).toEqual([
    true,
    ["ended"],
    expect.stringContaining(why),
  ]);
});

it.each([
  ["waits", undefined, 2, false],
  ["was granted after the restore", 2 ** 28, 2, false],
  ["was granted before the restore", 5, 2, true],
  ["waits, and a recovery came before the restore", undefined, 5 + 2 ** 20, true],
])("a restore raises the epoch, and the session's claim %s", async (_, grantEpoch, membersEpoch, isOver) => {
  const { leader, session, renew } = await opened(grantEpoch);
  leader.epoch = 2 ** 28;
  await renew({ membersEpoch });
  expect(session.isOver).toBe(isOver);
});

it("after a refusal, signals at once, and ends at the leader after the grace period", async () => {
  const { leader, clock, session, heard, renew } = await opened();
  await renew("FORBIDDEN");
  expect([session.isAlive, session.refusal?.code, heard, leader.unanswered()]).toEqual([
    false,
    "FORBIDDEN",
    ["job FORBIDDEN 3000"],
    [],
  ]);
  await clock.advance(3000);
  expect([session.isOver, leader.unanswered()]).toEqual([true, ["end"]]);
});

it("ends once, and then releases the grants of earlier leaders", async () => {
  const { leader, session, heard } = await opened();
  const ending = outcomeOf(session[Symbol.asyncDispose]());
  await session.end();
  await leader.clock.settle();
  expect([ending(), leader.unanswered()]).toEqual(["pending", ["end"]]);
  await leader.answer("end");
  expect([ending(), heard]).toEqual([undefined, ["ended", "release before 5"]]);
});

it.each([
  [1500, []],
  [1501, [{}]],
  [1501, ["TIMEOUT", "TIMEOUT"]],
] as const)("catches up after %i ms with the answers %j", async (ms, answers) => {
  const { leader, clock, session } = await opened();
  await clock.advance(ms);
  const catching = outcomeOf(session.catchUp());
  for (const answer of answers) await leader.answer("renew", answer);
  await clock.settle();
  expect([catching(), leader.unanswered()]).toEqual([undefined, []]);
});

it("is shared and renewed until it ends, and then leaves no timer", async () => {
  const leader = scriptedLeader();
  const sessions = new Sessions(leader.ports);
  const slot = { ensemble: "demo", ttlMs: 3000 };
  const first = sessions.shared(slot);
  await leader.answer("renew");
  await leader.clock.advance(1000);
  await leader.answer("renew");
  expect(sessions.shared(slot)).toBe(first);
  sessions.endSlot(slot);
  await leader.answer("end");
  await leader.clock.advance(1000);
  expect(leader.clock.armed).toBe(0);
  expect(sessions.shared(slot)).not.toBe(first);
});

it("ends with its client, also if it was still opening", async () => {
  const leader = scriptedLeader();
  const sessions = new Sessions(leader.ports);
  const open = () => outcomeOf(sessions.open("demo", 3000, {}));
  const [, , late] = [open(), open(), open()];
  for (const kind of ["renew", "renew"]) await leader.answer(kind);
  const [closing, refused] = [outcomeOf(sessions.close()), open()];
  await leader.answer("renew");
  expect([closing(), late(), refused()]).toEqual(["pending", "pending", "CLOSED"]);
  for (const kind of leader.unanswered()) await leader.answer(kind);
  expect([closing(), late(), leader.clock.armed]).toEqual([undefined, "CLOSED", 0]);
});

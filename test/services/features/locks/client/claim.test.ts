/** One attempt to hold a lock, against a leader whose answers come late or fail. */
import { expect, it } from "vitest";
import { lockKey } from "#protocol/operations/lock";
import { ClientClaim } from "#services/features/locks/client/claim";
import { OpenSession } from "#services/features/locks/client/session";
import { outcomeOf, scriptedLeader } from "./scripted-leader.ts";

const granted = { state: "granted", token: [5, 1] };

async function claiming() {
  const leader = scriptedLeader();
  const session = new OpenSession("demo", 60_000, leader.ports);
  const renew = (answer = {}) => Promise.all([session.renew(), leader.answer("renew", answer)]);
  await renew();
  const claim = new ClientClaim(
    session,
    { key: lockKey("lock", "job"), permits: 1, weight: 1, waits: true, value: "" },
    leader.ports,
  );
  return { leader, session, claim, renew, outcome: outcomeOf(claim.waitWhile("claiming")) };
}

it.each([
  [granted, "held"],
  [{ state: "taken" }, "refused"],
  [{ state: "released" }, "refused"],
  ["INVALID_ARGUMENT", "INVALID_ARGUMENT"],
  [{ state: "waiting", ticket: 7 }, "pending"],
] as const)("is placed by the answer %j, and is then %s", async (answer, expected) => {
  const { leader, claim, outcome } = await claiming();
  const placed = outcomeOf(claim.placed());
  await leader.clock.settle();
  expect(placed()).toBe("pending");
  await leader.answer("acquire", answer);
  expect([placed(), outcome(), claim.isHeld]).toEqual([undefined, expected, expected === "held"]);
});

it.each([
  [5, []],
  [4, ["acquire"]],
])("relies on the queue of epoch %i only if its session knows no later one", async (epoch, requests) => {
  const { leader } = await claiming();
  leader.epoch = epoch;
  await leader.answer("acquire", { state: "waiting", ticket: 7 });
  await leader.clock.advance(1000);
  expect(leader.unanswered()).toEqual(requests);
});

it.each([{}, "TIMEOUT"] as const)(
  "shows its ticket to a new leader, after a renewal that ends with %j",
  async (answer) => {
    const { leader, renew } = await claiming();
    await leader.answer("acquire", { state: "waiting", ticket: 7 });
    leader.epoch = 6;
    await renew();
    await leader.answer("acquire", { state: "unknownSession" });
    await leader.answer("renew", answer);
    await leader.clock.advance(1000);
    expect(await leader.answer("acquire", granted)).toMatchObject({ ticket: 7 });
  },
);

it("signals before it releases, and repeats the release until it is confirmed", async () => {
  const { leader, claim, renew } = await claiming();
  await leader.answer("acquire", granted);
  const release = outcomeOf(claim.release());
  await renew({ writable: [] });
  expect([claim.isHeld, claim.signal.aborted, claim.isReleasedByHolder]).toEqual([false, true, true]);
  await leader.answer("release", "TIMEOUT");
  await leader.clock.advance(1000);
  expect(release()).toBe("pending");
  await leader.answer("release", { state: "released" });
  expect([release(), claim.isReleasedByHolder]).toEqual(["released", true]);
});

it("stops waiting for a release that is forbidden", async () => {
  const { leader, claim } = await claiming();
  await leader.answer("acquire", granted);
  const release = outcomeOf(claim.release());
  await leader.answer("release", "FORBIDDEN");
  expect([release(), leader.unanswered()]).toEqual(["released", []]);
});

it("withdraws if it is forbidden, because an earlier request may have been granted", async () => {
  const { leader, claim } = await claiming();
  await leader.answer("acquire", "FORBIDDEN");
  expect([claim.refusal?.code, claim.signal.reason.code, claim.isReleasedByHolder, leader.unanswered()]).toEqual([
    "FORBIDDEN",
    "LOCK_LOST",
    false,
    ["release"],
  ]);
});

it.each([
  [5, []],
  [6, ["release"]],
])("is lost with its session, and sends to the leader of epoch %i: %j", async (epoch, requests) => {
  const { leader, claim, session } = await claiming();
  await leader.answer("acquire", granted);
  leader.epoch = epoch;
  const ending = outcomeOf(session.end());
  await leader.answer("end");
  expect([claim.state, claim.signal.aborted, leader.unanswered(), ending() === "pending"]).toEqual([
    "lost",
    true,
    requests,
    epoch === 6,
  ]);
});

it("announces nothing once the leader or its own clock says that the lock is lost", async () => {
  const { leader, claim } = await claiming();
  await leader.answer("acquire", granted);
  const first = outcomeOf(claim.announce("", {}));
  leader.clock.sleptMs = 60_000;
  const second = outcomeOf(claim.announce("", {}));
  await leader.answer("announce", { state: "lost" });
  expect([first(), second(), claim.isHeld]).toEqual(["LOCK_LOST", "LOCK_LOST", false]);
});

/** The reaper alone, with members that answer as the test says. PROTOCOL R10, R23. */
import { expect, it, vi } from "vitest";
import { reapFloorKey } from "#protocol/consensus/reap-floor";
import { Reaper, type Tombstone } from "#services/consensus/leader/reaper";
import { objectOf } from "#test/services/runtime/fakes";
import { electorateOf, epoch, leaderParts, nack } from "./rounds.ts";

/** Starts with a check of the tombstone of `k`, which has the seq 5 of this epoch. A tick takes 1 ms. */
async function asking() {
  const parts = leaderParts();
  const { objects, rounds, clock } = parts;
  const state = { electorate: electorateOf("abc"), isBusy: false, pinned: new Set<string>(), req: 0, keys: [""] };
  const raiseFloor = vi.fn((done: () => void) => done());
  const sendReap = vi.fn((_to: string, _: readonly Tombstone[]) => undefined);
  objects.write(objectOf("k", epoch, 5, null));
  objects.write(objectOf(reapFloorKey, epoch, 10, `${epoch}.9`));
  const reaper = new Reaper({
    ...parts,
    raiseFloor,
    sendReap,
    electorate: () => state.electorate,
    isBusy: () => state.isBusy,
    pinnedKeys: () => state.pinned,
    tickMs: () => 1,
    reaped: () => undefined,
    sendCheck: (_, req, tombstones) => Object.assign(state, { req, keys: tombstones.map(({ key }) => key) }),
  });
  const confirm = (reapFloor = 9, keys = state.keys, peers = "bc") => {
    for (const peer of peers) rounds.reply(peer, state.req, epoch, { kind: "holding", keys, reapFloor });
  };
  const ticksToNextCheck = async () => {
    const [req, sinceMs] = [state.req, clock.now()];
    while (state.req === req && clock.now() < sinceMs + 500) await clock.advance(1);
    return clock.now() - sinceMs;
  };
  reaper.start();
  await ticksToNextCheck();
  const isKept = () => objects.leaf("k").kind === "found";
  return { ...parts, state, reaper, raiseFloor, sendReap, confirm, ticksToNextCheck, isKept };
}

it("removes a tombstone of this epoch only when every floor covers it", async () => {
  const { confirm, isKept, ticksToNextCheck, raiseFloor, sendReap } = await asking();
  confirm(4);
  expect([isKept(), sendReap.mock.calls]).toEqual([true, []]);
  await ticksToNextCheck();
  confirm(5);
  expect([isKept(), raiseFloor.mock.calls.length, sendReap.mock.calls.map(([to]) => to)]).toEqual([
    false,
    2,
    ["b", "c"],
  ]);
});

it.each([
  ["its key is busy", { isBusy: true }],
  ["a feature has pinned it", { pinned: new Set("k") }],
  ["a member has joined", { electorate: electorateOf("abcd") }],
])("keeps a confirmed tombstone for a later check if %s", async (_, change) => {
  const { state, confirm, isKept, ticksToNextCheck } = await asking();
  const before = { ...state };
  Object.assign(state, change);
  confirm();
  expect(isKept()).toBe(true);
  Object.assign(state, before);
  await ticksToNextCheck();
  confirm();
  expect(isKept()).toBe(false);
});

it.each(["value", null])("keeps what was written during the check: %s", async (text) => {
  const { objects, confirm, isKept } = await asking();
  objects.write(objectOf("k", epoch, 6, text));
  confirm();
  expect(isKept()).toBe(true);
});

it("rests while a tombstone is pinned, and takes it up with the next deletion", async () => {
  const { state, clock, reaper, objects, confirm, ticksToNextCheck, raiseFloor } = await asking();
  state.pinned.add("k");
  confirm();
  await clock.advance(100);
  expect([clock.armed, state.req]).toEqual([0, 1]);
  state.pinned.clear();
  objects.write(objectOf("next", epoch, 11, null));
  reaper.deleted("next");
  expect([await ticksToNextCheck(), state.keys.toSorted(), raiseFloor.mock.calls.length]).toEqual([
    5,
    ["k", "next"],
    2,
  ]);
});

it("doubles its pause while a member refuses, names it after five rounds, and writes no further floor", async () => {
  const { state, rounds, reaper, confirm, ticksToNextCheck, raiseFloor } = await asking();
  const seen: string[] = [];
  for (let round = 0; round < 8; round += 1) {
    rounds.reply("c", state.req, epoch, nack);
    seen.push(`${reaper.blockers.join()}${await ticksToNextCheck()}`);
  }
  confirm();
  expect([seen.join(" "), reaper.blockers, raiseFloor.mock.calls.length]).toEqual(["1 2 4 8 c16 c32 c64 c64", [], 1]);
});

it("asks again, ever more rarely, for a tombstone that a member lacks", async () => {
  const { confirm, ticksToNextCheck, reaper, clock } = await asking();
  for (const ticks of [64, 128, 256]) {
    confirm(9, []);
    expect(await ticksToNextCheck()).toBe(ticks + 1);
  }
  confirm(9, []);
  await clock.advance(20);
  reaper.stop();
  expect(clock.armed).toBe(0);
});

it("removes nothing once it is stopped, as by a leader that drains", async () => {
  const { reaper, confirm, isKept } = await asking();
  reaper.stop();
  confirm();
  expect(isKept()).toBe(true);
});

it.each(["stop", "change of members"])("asks nobody after a %s during the write of the floor", async (cause) => {
  const { reaper, state, clock, confirm, raiseFloor } = await asking();
  raiseFloor.mockImplementation((done) => {
    if (cause === "stop") reaper.stop();
    else Object.assign(state, { electorate: null });
    done();
  });
  confirm(4);
  await clock.advance(50);
  expect([state.req, raiseFloor.mock.calls.length, clock.armed]).toEqual([1, 2, cause === "stop" ? 0 : 1]);
});

/** A leader tells a follower of each put that it has missed. PROTOCOL R28. */
import { expect, it } from "vitest";
import type { ReplyBody } from "#protocol/messages";
import { Followers, maxBacklogBytes } from "#services/consensus/progress/followers";
import { objectOf } from "#test/services/runtime/fakes";
import { VirtualClock } from "#test/support/virtual-clock";

/** Starts with the unanswered put 1 for `b`. */
function leading() {
  const clock = new VirtualClock();
  const backlog = { bytes: 0 };
  const state = { nextReq: 1, checkReq: 0, members: ["a", "b"], silent: [] as string[] };
  const named: number[] = [];
  const followers = new Followers({
    clock,
    epoch: 6,
    backlogs: new Map([["b", backlog]]),
    peekReq: () => state.nextReq,
    members: () => state.members,
    silentNodes: () => state.silent,
    sendCheck: (_, req, missedReq) => {
      state.checkReq = req;
      named.push(missedReq);
    },
  });
  const put = () => followers.admit("b", state.nextReq++, objectOf("key", 6, 1, "value"));
  const nextChecks = () => clock.advance(500).then(() => named.splice(0));
  const answer = (body: ReplyBody, epoch = 6) => followers.reply("b", state.checkReq, epoch, body);
  put();
  return { clock, backlog, state, followers, put, nextChecks, answer };
}

it("sends no check for a stored put, and then rests", async () => {
  const { followers, nextChecks, clock } = leading();
  expect(followers.lags()).toMatchObject([{ peer: "b", writes: 1, bytes: 8 }]);
  followers.reply("b", 1, 6, { kind: "stored", seq: 1 });
  expect([await nextChecks(), followers.lags(), clock.armed]).toEqual([[], [], 0]);
});

it("names a refused put until the follower has copied it", async () => {
  const { followers, nextChecks, answer } = leading();
  followers.reply("b", 1, 6, { kind: "nack", reason: "storage" });
  expect(await nextChecks()).toEqual([1]);
  answer({ kind: "ok", copiedReq: 1 });
  answer({ kind: "ok", copiedReq: 9 }, 5);
  answer({ kind: "nack", reason: "state" });
  expect(await nextChecks()).toEqual([1]);
  expect([followers.offer("b"), followers.lags()]).toMatchObject([2, [{ ms: 1000, overdueMs: 0 }]]);
  answer({ kind: "ok", copiedReq: 2 });
  expect(await nextChecks()).toEqual([]);
});

it.each<[ReplyBody, number]>([
  [{ kind: "ok", copiedReq: 1 }, 6],
  [{ kind: "nack", reason: "offline" }, 0],
])("takes only the puts for lost that %j has overtaken", async (body, epoch) => {
  const { nextChecks, answer, put } = leading();
  expect(await nextChecks()).toEqual([0]);
  put();
  answer(body, epoch);
  expect(await nextChecks()).toEqual([1]);
});

it("checks a silent node only until a check has covered its last put", async () => {
  const { state, nextChecks, put } = leading();
  state.silent = ["b"];
  put();
  expect([await nextChecks(), await nextChecks(), await nextChecks()]).toEqual([[0], [0], []]);
  state.silent = [];
  expect(await nextChecks()).toEqual([0]);
});

it("counts a put for a full backlog as missed, and skips it", async () => {
  const { backlog, put, nextChecks } = leading();
  backlog.bytes = maxBacklogBytes;
  expect([put(), await nextChecks()]).toEqual([false, [2]]);
});

it("frees the node's backlog when the member leaves or the leader stops", async () => {
  const [left, stopped] = [leading(), leading()];
  left.state.members = ["a"];
  await left.nextChecks();
  stopped.followers.stop();
  for (const { backlog, followers, clock } of [left, stopped])
    expect([backlog.bytes, followers.lags(), clock.armed]).toEqual([0, [], 0]);
});

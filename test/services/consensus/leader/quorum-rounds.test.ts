/** What counts as a vote, and when a round ends. PROTOCOL R1, R6, R7, R13, P14. */
import { expect, it } from "vitest";
import type { RoundTask } from "#services/consensus/leader/quorum-rounds";
import { electorateOf, epoch, leaderParts, nack, ok } from "./rounds.ts";

function started(members: string, task: Partial<RoundTask> = {}) {
  const parts = leaderParts();
  const sent: string[] = [];
  const ends: string[] = [];
  const req = parts.rounds.start({
    electorate: electorateOf(members),
    countsSelf: true,
    deadline: parts.clock.now() + 1000,
    retries: false,
    send: (to) => sent.push(to),
    isVote: ({ kind }) => kind === "ok",
    ended: (end) => ends.push(end),
    ...task,
  });
  const reply = (peers: string, body = ok, of = epoch) =>
    peers.split("").map((from) => parts.rounds.reply(from, req, of, body));
  return { ...parts, req, sent, ends, reply };
}

it("counts each member once, and neither strangers nor other epochs", () => {
  const voters: string[] = [];
  const { reply, ends, sent, higherEpochs } = started("abcde", { onReply: (from) => voters.push(from) });
  reply("bbxa");
  reply("b", nack);
  reply("c", ok, epoch - 1);
  reply("d", ok, epoch + 1);
  expect([sent.join(""), ends, higherEpochs]).toEqual(["bcde", [], [epoch + 1]]);
  expect(reply("ce")).toEqual([true, false]);
  expect([ends, voters]).toEqual([["quorum"], ["b", "c"]]);
});

it("takes the leader's vote for a write only from its disk", () => {
  const { reply, ends, rounds, req } = started("abc", { countsSelf: false });
  reply("ab");
  expect(ends).toEqual([]);
  rounds.voteSelf(req);
  rounds.voteSelf(req);
  expect(ends).toEqual(["quorum"]);
  expect([started("a").ends, started("a", { countsSelf: false }).ends]).toEqual([["quorum"], []]);
});

it("lets one reply decide only if it is of this epoch", () => {
  const { reply, ends } = started("abcde", { decides: () => true });
  reply("b", ok, epoch - 1);
  reply("c", ok, epoch + 1);
  expect(ends).toEqual([]);
  reply("d");
  expect(ends).toEqual(["quorum"]);
});

it("without retries, fails when no quorum is possible, or at the timeout", async () => {
  const [refused, silent] = [started("abc"), started("abc")];
  refused.reply("b", nack);
  await silent.clock.advance(99);
  expect([refused.ends, silent.ends]).toEqual([[], []]);
  refused.reply("c", nack);
  await silent.clock.advance(1);
  expect([refused.ends, silent.ends, silent.clock.armed]).toEqual([["failed"], ["failed"], 0]);
});

it("with retries, asks those again who have not voted, and adds up the attempts", async () => {
  const { reply, ends, sent, clock } = started("abcde", { retries: true });
  reply("b");
  reply("cde", nack);
  await clock.advance(10);
  expect(sent.splice(0).join("")).toBe("bcdecde");
  reply("c", nack);
  await clock.advance(99);
  expect(sent).toEqual([]);
  await clock.advance(1);
  reply("c");
  expect([sent.join(""), ends]).toEqual(["cde", ["quorum"]]);
});

it("with retries, fails at its deadline", async () => {
  const { ends, clock } = started("abc", { retries: true });
  await clock.advance(999);
  expect(ends).toEqual([]);
  await clock.advance(1);
  expect(ends).toEqual(["failed"]);
});

it.each([
  ["bc", "d"],
  ["de", "b"],
])("after a change of views, needs beside %s also %s", (first, last) => {
  const { reply, ends, sent, rounds } = started("abc");
  rounds.changeViews([["a", "d", "e"]]);
  reply(first);
  expect([sent.join(""), ends]).toEqual(["bcde", []]);
  reply(last);
  expect(ends).toEqual(["quorum"]);
});

it("keeps its views if the task asks for that", () => {
  const { reply, ends, rounds } = started("abc", { ignoresViewChanges: true });
  rounds.changeViews([["d"]]);
  reply("b");
  expect(ends).toEqual(["quorum"]);
});

it.each([
  [27, []],
  [28, ["failed"]],
])("has room for 30 members: %i join three", (length, expected) => {
  const { ends, rounds } = started("abc");
  rounds.changeViews([Array.from({ length }, (_, n) => `n${n}`)]);
  expect(ends).toEqual(expected);
});

it("sends a withheld request once when it may, and reports who never got it", () => {
  const allowed = new Set("b");
  const skipped: string[] = [];
  const { reply, sent, rounds } = started("abcde", {
    maySend: (to) => allowed.has(to),
    skip: (to) => skipped.push(to),
  });
  allowed.add("c");
  rounds.sendWithheld();
  rounds.sendWithheld();
  reply("bc");
  expect([sent.join(""), skipped.join("")]).toEqual(["bc", "de"]);
});

it("counts no vote after a stop or a cancellation", () => {
  const [stopped, cancelled] = [started("abc"), started("abc")];
  stopped.rounds.stop();
  cancelled.rounds.cancel(cancelled.req);
  for (const { reply } of [stopped, cancelled]) reply("bc");
  expect([stopped.ends, cancelled.ends, stopped.clock.armed]).toEqual([["stopped"], ["failed"], 0]);
});

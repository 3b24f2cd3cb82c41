/** Only a check that began after a read has arrived confirms that read. PROTOCOL R19. */
import { expect, it } from "vitest";
import { EpochChecks } from "#services/consensus/leader/epoch-checks";
import { electorateOf, epoch, leaderParts, nack, ok } from "./rounds.ts";

async function withTwoReads() {
  const parts = leaderParts();
  const said: string[] = [];
  const asked: string[] = [];
  const electorate = electorateOf("abc");
  const checks = new EpochChecks({
    ...parts,
    electorate: () => electorate,
    send: (to) => void asked.push(to),
    failed: () => said.push("no quorum"),
  });
  const read = (name: string, arrival?: number) => checks.request((end) => said.push(`${name} ${end}`), arrival);
  read("first");
  read("second");
  await parts.clock.settle();
  return { ...parts, checks, said, asked, read };
}

it("shares a check among the reads of one turn, and makes a later read wait for the next", async () => {
  const { rounds, clock, said, read } = await withTwoReads();
  read("late");
  await clock.settle();
  expect(rounds.size).toBe(1);
  for (const peer of "bc") rounds.reply(peer, 1, epoch, ok);
  expect(said.splice(0)).toEqual(["first quorum", "second quorum"]);
  rounds.reply("b", 2, epoch, ok);
  expect([said, rounds.size]).toEqual([["late quorum"], 0]);
});

it("confirms the frames that had arrived when it began, before or after their evaluation, and no later one", async () => {
  const { rounds, checks, said, read } = await withTwoReads();
  rounds.reply("b", 1, epoch, ok);
  said.length = 0;
  expect([checks.expect(7), checks.expect(8)]).toEqual([true, false]);
  read("during", 7);
  read("later frame", 8);
  rounds.reply("b", 2, epoch, ok);
  read("after", 7);
  expect(said.splice(0)).toEqual(["during quorum", "after quorum"]);
  rounds.reply("b", 3, epoch, ok);
  expect([said, checks.isIdle]).toEqual([["later frame quorum"], true]);
});

it("asks only the last quorum, and the others after a refusal or 4 ms of silence", async () => {
  const { rounds, clock, checks, asked } = await withTwoReads();
  rounds.reply("c", 1, epoch, ok);
  checks.expect(1);
  expect(asked.splice(0)).toEqual(["b", "c", "c"]);
  rounds.reply("c", 2, epoch, nack);
  rounds.reply("b", 2, epoch, ok);
  checks.expect(2);
  expect(asked.splice(0)).toEqual(["b", "b"]);
  await clock.advance(4);
  expect(asked).toEqual(["c"]);
});

it("fails its reads and tells the leader if the members refuse", async () => {
  const { rounds, said } = await withTwoReads();
  for (const peer of "bc") rounds.reply(peer, 1, epoch, nack);
  expect(said).toEqual(["first failed", "second failed", "no quorum"]);
});

it("ends running, waiting and later reads with the leadership", async () => {
  const { rounds, checks, said, read } = await withTwoReads();
  read("waiting");
  checks.stop();
  rounds.stop();
  read("later");
  expect(said).toEqual(["waiting stopped", "first stopped", "second stopped", "later stopped"]);
});

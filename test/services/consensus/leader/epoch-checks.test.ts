/** Only a check that began after a read has arrived confirms that read. PROTOCOL R19. */
import { expect, it } from "vitest";
import { EpochChecks } from "#services/consensus/leader/epoch-checks";
import { electorateOf, epoch, leaderParts, nack, ok } from "./rounds.ts";

async function withTwoReads() {
  const parts = leaderParts();
  const said: string[] = [];
  const checks = new EpochChecks({
    ...parts,
    electorate: () => electorateOf("abc"),
    send: () => undefined,
    failed: () => said.push("no quorum"),
  });
  const read = (name: string) => checks.request((end) => said.push(`${name} ${end}`));
  read("first");
  read("second");
  await parts.clock.settle();
  return { ...parts, checks, said, read };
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

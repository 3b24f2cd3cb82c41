/** A node runs few elections at a time, and fewer when they are slow. Decision 0018. */
import { expect, it } from "vitest";
import { type Candidate, ElectionQueue } from "#services/consensus/election-queue";
import { VirtualClock } from "#test/support/virtual-clock";

function queued(length: number) {
  const clock = new VirtualClock();
  const queue = new ElectionQueue(clock, { below: (limit: number) => limit - 1 } as never);
  const peers = Array.from({ length }, (): Candidate => ({ isUrgent: () => false }));
  const running: Candidate[] = [];
  for (const peer of peers)
    queue.add(peer, () => {
      running.push(peer);
      for (const state of ["prepare", "prelead", "leading"]) queue.moved(peer, state, false);
    });
  return { clock, queue, peers, running };
}

it("lowers its limit after slow elections, and raises it after quick ones", async () => {
  const { clock, queue, running } = queued(80);
  const counts: number[] = [];
  for (const ms of [300, 301, 1, 1, 1, 1, 1]) {
    await clock.advance(ms);
    expect(clock.armed).toBe(running.length);
    counts.push(running.length);
    for (const peer of running.splice(0)) queue.moved(peer, "leading", true);
  }
  expect(counts).toEqual([8, 8, 4, 5, 7, 8, 8]);
});

it("forgets a candidate that has found a leader", () => {
  const { queue, peers } = queued(17);
  expect(["election", "following"].map((state) => (queue.moved(peers[16]!, state, false), queue.isCrowded))).toEqual([
    true,
    false,
  ]);
});

it("spreads the probes while many peers look for a leader", () => {
  const { queue, peers } = queued(3);
  for (const [at, peer] of peers.entries()) queue.moved(peer, at === 0 ? "exchange" : "probe", false);
  expect(queue.probeDelayMs(8)).toBe(19);
  queue.moved(peers[0]!, "following", false);
  expect(queue.probeDelayMs(8)).toBe(8);
});

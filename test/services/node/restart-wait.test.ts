/** The wait of a clean stop for the leases that its node has granted. Source: PROTOCOL R11. */
import { expect, it } from "vitest";
import { initialFact, noPromise } from "#protocol/consensus/fact";
import { outlastLeases } from "#services/node/restart-wait";
import { VirtualClock } from "#test/support/virtual-clock";
import { FakeStorage } from "../runtime/fakes.ts";

it("lasts as long as the longest lease of all peers", async () => {
  const clock = new VirtualClock();
  const storage = new FakeStorage();
  const record = { promised: noPromise, fact: initialFact(["a"]), trusted: true };
  for (const restartWaitMs of [300, 900, 600]) storage.records.set(`e${restartWaitMs}/a`, { ...record, restartWaitMs });
  const beganMs = clock.now();
  const ended = outlastLeases(storage, clock).then((hasOutlasted) => [hasOutlasted, clock.now() - beganMs]);
  await clock.advance(2000);
  expect(await ended).toEqual([true, 900]);
});

/** The measured queues of full links. Source: PROTOCOL R30. */
import { expect, it } from "vitest";
import { LinkDelays } from "#services/runtime/link/link-delays";
import { VirtualClock } from "#test/support/virtual-clock";
import { FakeBus } from "../fakes.ts";

it("extends the timeouts for a node whose marks arrive late, until that node falls silent", async () => {
  const clock = new VirtualClock();
  const link = new LinkDelays(new FakeBus(), clock);
  const mark = { type: "linkMark", sentAtMs: 0, queuedMs: 0, frameMs: 0 } as const;
  link.receive("queued", mark);
  link.receive("punctual", mark);
  await clock.advance(600);
  link.receive("queued", { ...mark, sentAtMs: 100 });
  link.receive("punctual", { ...mark, sentAtMs: 600 });
  expect(link.extensionMs("queued")).toBeCloseTo(500, -2);
  expect(link.extensionMs("punctual")).toBe(0);
  await clock.advance(1200);
  expect(link.extensionMs("queued")).toBe(0);
});

import { expect, it } from "vitest";
import { RequestLoad } from "#services/ring/handoff/request-load";
import { Throttle } from "#services/ring/handoff/throttle";
import { OneNode } from "./one-node.ts";

it.each([
  { perSecond: 2, pauseMs: 50, batchSize: 128 },
  { perSecond: 20, pauseMs: 410, batchSize: 32 },
  { perSecond: 100, pauseMs: 2010, batchSize: 32 },
  { perSecond: 1000, pauseMs: 4000, batchSize: 32 },
])(
  "pauses $pauseMs ms after 1,000 entries at $perSecond requests a second",
  async ({ perSecond, pauseMs, batchSize }) => {
    const { clock } = await OneNode.start();
    const load = new RequestLoad(clock);
    const throttle = new Throttle({ clock, load: () => load.perSecond, fixedRate: () => 0 });
    for (let n = 0; n < 8 * perSecond; n += 1) {
      await clock.advance(1000 / perSecond);
      load.count();
    }
    expect([Math.floor(throttle.book(1000) / 10 + 0.5) * 10, throttle.batchSize]).toEqual([pauseMs, batchSize]);
    await clock.advance(1000);
    expect(throttle.book(1000)).toBe(0);
  },
);

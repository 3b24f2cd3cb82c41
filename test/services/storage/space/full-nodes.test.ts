/** A node knows which others are full. Source: docs/internals/STORAGE.md "Free space". */
import { describe, expect, it, vi } from "vitest";
import { FullNodes, majorityOf } from "#services/storage/space/full-nodes";
import { VirtualClock } from "#test/support/virtual-clock";
import { gauge } from "./gauge.ts";

describe("the full nodes", () => {
  it("include this one, which announces that while it lasts, and its end once", async () => {
    const [{ space, clock, measure }, announce] = [gauge(9000), vi.fn()];
    const nodes = new FullNodes({ self: "n1", clock, space, announce });
    const seen = () => (space.tick(), [nodes.mayHaveAny, nodes.has("n1"), nodes.has("n2")]);
    expect([seen(), await measure(0), seen()]).toEqual([[false, false, false], true, [true, true, false]]);
    await measure(9000).then(seen);
    expect(announce.mock.calls.flat()).toEqual([true, true, false]);
  });

  it("include others for five seconds, and refuse a write only if too few have room", async () => {
    const clock = new VirtualClock();
    const nodes = new FullNodes({ self: "n1", clock, space: undefined, announce: () => undefined });
    for (const name of ["n2", "n3", "n4"]) nodes.receive(name, true);
    nodes.receive("n4", false);
    await clock.advance(5000);
    expect([nodes.mayHaveAny, nodes.shortage(["n1", "n2", "n4"], 2), nodes.shortage(["n1"], 2)]).toEqual([
      true,
      null,
      null,
    ]);
    expect(nodes.shortage(["n3", "n1", "n2"], 2)).toMatch(/^the disks of n2, n3 are full/);
    expect(nodes.shortage(["n2", "n2"], 1)).toMatch(/^the disk of n2 is full/);
    await clock.advance(1);
    expect([nodes.has("n2"), nodes.mayHaveAny, majorityOf([1, 2, 3]), majorityOf([1, 2, 3, 4])]).toEqual([
      false,
      false,
      2,
      3,
    ]);
  });
});

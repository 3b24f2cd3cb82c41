/** RING_DESIGN.md, "A request": a client prefers the coordinator with the fewest open requests. */
import { expect, it } from "vitest";
import { startRing } from "../ring-cluster.ts";

it.each([1, 4])(
  "a slow node delays few puts of %i callers, and is used again when it has recovered",
  async (callers) => {
    const cluster = await startRing(["n1", "n2", "n3"]);
    const ring = cluster.client().ring("b");
    await cluster.result(ring.put("first", 0));
    let delayMs = 100;
    let coordinated = 0;
    cluster.meddle = (from, _, { messages }) => {
      if (from !== "n3") return [0];
      coordinated += messages.filter(({ type }) => type === "ringResponse").length;
      return [delayMs];
    };
    const putAll = async (): Promise<void> => {
      for (let n = 0; n < 30; n += 1)
        await Promise.all(Array.from({ length: callers }, (_, caller) => ring.put(`k${caller}`, n)));
    };
    await cluster.result(putAll());
    expect(coordinated).toBeLessThanOrEqual(2 * callers);

    delayMs = 0;
    coordinated = 0;
    await cluster.clock.advance(5000);
    await cluster.result(putAll());
    expect(coordinated).toBe(10 * callers);
  },
);

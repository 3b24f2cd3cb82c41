// @module-tag repeats
/** Whatever happens to the cluster, each pane and each chart says what is true, or that it does not know. */
import fc from "fast-check";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import type { Batch } from "#protocol/ports";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { type Act, anyAct, Scene } from "./cluster/scene.ts";
import { expectTruth, SimulatedPage } from "./simulated-page.ts";

describe.skipIf(findChromium() === undefined)("every pane", () => {
  let browser: TestBrowser;
  beforeAll(async () => void (browser = await launchChromium()));
  afterAll(() => browser.close());

  it("tells the truth under drawn faults, heals, outages of NATS, reloads and a log that rolls over", async () => {
    const play = async (seed: number, acts: readonly Act[]): Promise<void> => {
      const shown = await SimulatedPage.open(browser.context, new Scene(seed));
      const stories = async () => (await shown.see("view=why")).stories;
      try {
        for (const act of acts) {
          await expectTruth(shown, ["view=why"]);
          const earlier = await stories();
          await shown.act(act, () => expectTruth(shown));
          await expectTruth(shown);
          if (["roll", "reload", "blind"].includes(act[0])) await expect.poll(stories).toEqual(earlier);
        }
      } finally {
        await shown.close();
      }
    };
    await fc.assert(fc.asyncProperty(fc.nat(), fc.array(anyAct, { minLength: 4, maxLength: 4 }), play), {
      numRuns: 3,
      endOnFailure: true,
      examples: [[1, [["cut", "leader"], ["heal"], ["outage"], ["roll"], ["reload"]]]],
    });
  });

  /** Leaves the records of some actors out of the trace. */
  const without =
    (prefix: string) =>
    (batch: Batch): Batch => ({
      ...batch,
      messages: batch.messages.map((message) =>
        message.type === "trace"
          ? { ...message, records: message.records.filter(({ actor }) => !actor.startsWith(prefix)) }
          : message,
      ),
    });

  it.each([
    ["leaders:", "view=why", /^(NATS|election)/],
    ["manager:", "view=chart&machine=manager", /^none runs/],
  ])("is caught in a lie if a plant drops the records of %s", async (prefix, place, lie) => {
    const shown = await SimulatedPage.open(browser.context, new Scene(1, 3, without(prefix)));
    onTestFinished(() => shown.close());
    await shown.act(["outage"]);
    await shown.unwatched();
    const settledLies = async () => (await shown.liesAt(place)).filter((one) => !/not known yet/i.test(one));
    await expect.poll(settledLies).toContainEqual(expect.stringMatching(lie));
  });
});

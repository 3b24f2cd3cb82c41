/** Source: docs/internals/SIMULATOR.md, "Laws of availability". */
import { expect, test } from "vitest";
import { hardWorlds } from "./hard-worlds.mjs";
import { brokenLaws } from "./laws.mjs";
import * as sources from "./sources.ts";
import { drawWorld } from "./worlds.mjs";

test.each(Object.entries(hardWorlds))("the laws hold when %s", async (_, world) => {
  expect(await brokenLaws(sources, world)).toEqual([]);
});

test.each([
  ["puts, on fsyncs of 2 s", 742_101_820],
  ["puts, on fsyncs of 300 ms", 210_508_585],
  ["puts, over round trips of 80 ms", 488_766_344],
  ["puts, after three elections", 210_508_502],
  ...[218_281_508, 488_766_274, 488_766_343, 768_749_010].map((seed) => [`open gets, in world ${seed}`, seed]),
])("the laws hold when a new leader completes a commit before it serves %s", async (_, seed) => {
  expect(await brokenLaws(sources, drawWorld(seed))).toEqual([]);
});

test.each([345_790_090, 210_508_504])("the laws hold when a watch reads old values (%i)", async (seed) => {
  expect(await brokenLaws(sources, drawWorld(seed))).toEqual([]);
});

test("the laws hold when each request of a short watch waits for a distant leader's epoch check", async () => {
  expect(await brokenLaws(sources, drawWorld(277_964_253))).toEqual([]);
});

test("the laws hold when quiet clients still name a witness that died long ago", async () => {
  expect(await brokenLaws(sources, drawWorld(813_964_812))).toEqual([]);
});

// The tests below are the rows of that section's table of known breaches.

async function observe(seed: number) {
  const [messages, elections] = [[], []];
  const log = ({ message }) => messages.push(message);
  const broken = await brokenLaws(sources, drawWorld(seed), log, (count) => elections.push(count));
  return { broken, log: messages.join("\n"), elections };
}

// Whether the votes split in this world depends on every message before them.
test("a hung disk's late reply can delay only a failover, and the log names the cause", async () => {
  const { broken, log } = await observe(395_251_573);
  expect(broken.filter((law) => !law.startsWith("failover: "))).toEqual([]);
  expect(log).toContain("extends its timeouts after a late reply");
});

test("a failover on fsyncs of 2 s takes at most four elections, and no call is late", async () => {
  const { broken, elections } = await observe(986_350_828);
  expect(broken).toEqual([]);
  expect(elections.at(-1)).toBeLessThanOrEqual(4);
});

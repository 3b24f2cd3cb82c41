/** The parts of `npm run bench` that need no process: its command line, plan, statistics and writer. */
import { expect, it } from "vitest";
import { median, percentile } from "#cli/bench/load";
import { readOptions } from "../../bench/options.ts";
import { required } from "../../bench/part.ts";
import { parts } from "../../bench/parts/all.ts";
import { inTurns, systemsOf } from "../../bench/plan.ts";
import { residentIn } from "../../bench/processes.ts";
import { canSync } from "../../bench/systems/jetstream.ts";
import { firstPutAfter, Writer } from "../../bench/writer.ts";
import { newKeys, randomKeys } from "../../bench/keys.ts";

function optionsOf(...args: string[]) {
  const options = readOptions(args);
  if (options === null) throw new Error("help");
  return options;
}

it("runs three rounds by default, and writes pages only on request", () => {
  expect(optionsOf()).toMatchObject({ sizes: { rounds: 3, trials: 3, starts: 3 }, page: null, readme: null });
  expect(optionsOf("--write", "--page", "own.md")).toMatchObject({ page: "own.md", readme: "README.md" });
  expect(readOptions(["--help"])).toBeNull();
});

it("accepts the options of the earlier releases", () => {
  const line = `--parts throughput,sizes,quiet,warm-up,failover,stop,start,memory,scale --systems quorate,limit,round-trip
    --seconds 5 --rounds 2 --concurrency 256 --operations update --bytes 9 --quiet 1 --trials 7 --block 5 --starts 4
    --data-keys 8 --keys 6 --memory-systems etcd --nodes 5 --ensembles 16 --rest 3 --out a --page b --pictures c`;
  expect(optionsOf(...line.split(/\s+/)).sizes).toMatchObject({ trials: 7, block: 5, starts: 4, dataKeys: 8 });
});

it.each([
  [["--parts", "speed"], "--parts takes some of"],
  [["--systems", "etcd,consul"], "not consul"],
  [["--trials", "0"], "--trials takes a number"],
  [["--trials", "1.5"], "--trials takes a whole number"],
  [["--seconds", ""], "--seconds takes a number"],
  [["--keys", "10,many"], "--keys takes a number"],
  [["--memory-systems", "limit"], "--memory-systems takes some of"],
  [["--against-parts", "actors"], "needs --against"],
  [["--faster"], "--faster"],
])("refuses %j", (args, message) => {
  expect(() => readOptions(args)).toThrow(message);
});

it("takes turns, in the other order each time", () => {
  expect(inTurns(["a", "b"], 3).map(({ system, round }) => system + round)).toEqual([
    "a0",
    "b0",
    "b1",
    "a1",
    "a2",
    "b2",
  ]);
});

it.each([
  ["locks", "--rounds 1", "quorate,etcd,redis"],
  ["throughput", "--systems limit,redis", "limit"],
  ["memory", "--systems quorate,etcd --memory-systems etcd,jetstream", "etcd"],
  ["actors", "--against other", "quorate,against"],
  ["ring", "--against other --against-parts actors", "quorate"],
])("the part %s with %s measures %s", (name, line, expected) => {
  const part = required(parts.find((one) => one.name === name));
  expect(systemsOf(part, optionsOf(...line.split(" "))).join()).toBe(expected);
});

it("lets JetStream sync from version 2.10 on", () => {
  expect(["", "2.9.25", "2.10.0", "3.0.0"].map(canSync)).toEqual([false, false, true, true]);
});

it("knows medians and percentiles", () => {
  expect([median([3, 1, 2]), median([1, 2, 3, 10]), median([])]).toEqual([2, 2.5, Number.NaN]);
  const hundred = Array.from({ length: 100 }, (_, n) => n);
  expect([percentile(hundred, 0.99), percentile([5, 1], 0.99)]).toEqual([99, 5]);
});

it("reads what Linux says of a process's memory", () => {
  const rollup = "5581-7ffe ---p 00000000 00:00 0 [rollup]\nRss:   102400 kB\nPss: 1 kB\nAnonymous:   61440 kB\n";
  expect(residentIn(rollup)).toEqual({ total: 100, own: 60 });
  expect(residentIn("")).toEqual({ total: 0, own: 0 });
});

it("gives new keys that never repeat, in no order", () => {
  const keys = Array.from({ length: 50_000 }, newKeys());
  expect(new Set(keys).size).toBe(keys.length);
  const rising = keys.filter((key, n) => key > (keys[n - 1] ?? "")).length;
  expect(rising / keys.length).toBeCloseTo(0.5, 1);
});

it("draws random keys out of all", () => {
  const drawn = new Set(Array.from({ length: 2000 }, randomKeys(100)));
  expect(drawn).toEqual(new Set(Array.from({ length: 100 }, (_, n) => `k${n}`)));
});

it("writes on while earlier writes hang, and sees the gap and its end", async () => {
  let isDown = false;
  const held: (() => void)[] = [];
  const writer = new Writer(() => (isDown ? new Promise<void>((done) => held.push(done)) : Promise.resolve()), 1);
  await writer.more(3);
  const downMs = performance.now();
  isDown = true;
  const first = writer.firstAfter(downMs);
  await expect.poll(() => held.length).toBeGreaterThan(5);
  isDown = false;
  const answeredMs = await first;
  expect(answeredMs).toBeGreaterThan(downMs);
  expect(writer.longestGapMs(downMs)).toBeGreaterThan(0);
  for (const done of held) done();
  await writer.stop();
  expect(writer.writes.failed).toBe(0);
});

it("goes on after failures until a put is answered", async () => {
  let failures = 0;
  const ms = await firstPutAfter(performance.now(), async () => {
    failures += 1;
    if (failures < 3) throw new Error("not yet");
  });
  expect(failures).toBeGreaterThanOrEqual(3);
  expect(ms).toBeGreaterThan(0);
});

/** The tables, pages and pictures that `npm run bench` makes of its results. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { readOptions } from "../../bench/options.ts";
import { required } from "../../bench/part.ts";
import { defaultParts } from "../../bench/parts/all.ts";
import { blocksOf, fillPage } from "../../bench/report/page.ts";
import { drawTable } from "../../bench/report/pictures.ts";
import { describeSetup, printout } from "../../bench/report/tables.ts";
import type { PartResult, TurnResult } from "../../bench/results.ts";

const row = "put, 64 callers, per second";
const read = (path: string): string => readFileSync(new URL(`../../${path}`, import.meta.url), "utf8");
const block = (name: string): string => `before\n<!-- bench: ${name} -->\nstale\n<!-- /bench -->\nafter\n`;

function turnsOf(system: string, values: number[], fields: Partial<TurnResult> = {}): TurnResult[] {
  return values.map((value, round) => {
    const figures = [{ table: "throughput", row, value }];
    return { system, round, figures, failedOperations: 0, seconds: 1, failure: null, ...fields };
  });
}

function runOf(...turns: TurnResult[][]): PartResult {
  return {
    part: "throughput",
    at: "2026-01-01T00:00:00.000Z",
    commit: "abc1234",
    loadAverage: 0,
    hardware: "2 cores",
    versions: ["etcd 3.5.0"],
    syncMs: 0.2,
    rounds: 3,
    ms: 2000,
    methods: { throughput: "The method." },
    titles: { quorate: "Quorate", against: "Checkout def5678", etcd: "etcd" },
    turns: turns.flat(),
  };
}

const own = turnsOf("quorate", [1000, 9004, 2000]);
const run = runOf(own, turnsOf("against", [500, 9004, 4000]), turnsOf("etcd", [500, 500, 500]));

it("prints medians, ranges, and the ratio to the other checkout within each round", () => {
  expect(printout(run)).toContain(`| ${row} | 2,000 (1,000–9,000) | 4,000 (500–9,000) | 500 | 1 (0.5–2) |`);
});

it.each(["throughput", "headline"])("fills the block %s, without the other checkout", (name) => {
  const filled = fillPage(block(name), [run]);
  expect(filled).toContain(`| | Quorate | etcd |\n|---|---:|---:|\n| ${row} | 2,000 (1,000–9,000) | 500 |`);
  expect(filled).toMatch(/^before\n[^]+\nafter\n$/);
  expect(filled).not.toContain("stale");
  expect(fillPage(filled, [run])).toBe(filled);
});

it("shows only the last run of a part", () => {
  expect(fillPage(block("throughput"), [run, runOf(turnsOf("quorate", [7]))])).toContain(`| ${row} | 7 |\n`);
});

it("publishes no incomplete part, unless only the other checkout has failed", () => {
  const withFailed = (system: string): string =>
    fillPage(block("throughput"), [run, runOf(own, turnsOf(system, [1], { failure: "it crashed" }))]);
  expect(withFailed("etcd")).toContain("Not measured.");
  expect(withFailed("against")).toContain("| 2,000 (1,000–9,000) |");
});

it("one part leaves the README's table, which needs several", () => {
  expect(fillPage(read("README.md"), [run])).toBe(read("README.md"));
});

it("a table that is repeated alone states its own setup, and the others keep theirs", () => {
  const page = read("docs/reference/PERFORMANCE.md");
  const own = /<!-- bench: throughput -->[^]*?<!-- \/bench -->/;
  const filled = fillPage(page, [run]);
  expect(filled.replace(own, "")).toBe(page.replace(own, ""));
  expect(own.exec(filled)?.[0]).toMatch(/2,000 \(1,000–9,000\)[^]+share 2 cores\.[^]+etcd 3\.5\.0/);
});

it("states failed operations below the table", () => {
  const failing = runOf(own, turnsOf("etcd", [1, 1], { failedOperations: 2 }));
  expect(fillPage(block("throughput"), [failing])).toContain("etcd: 4 operations of this part failed.");
});

it("names the parts whose setup differs", () => {
  const shared = "Each rate is measured for 2 s. All servers and clients share 2 cores.";
  expect(describeSetup([run, { ...run, part: "locks" }])).toBe(`Median and range of 3 rounds.\n${shared}`);
  expect(describeSetup([run, { ...run, part: "locks", rounds: 1 }])).toBe(
    `- \`throughput\`: Median and range of 3 rounds.\n- \`locks\`: One round.\n\n${shared}`,
  );
});

it("draws bars in proportion to the medians, and links the picture", () => {
  const svg = drawTable(runOf(turnsOf("quorate", [100]), turnsOf("etcd", [50])), "throughput");
  expect([...svg.matchAll(/<rect x=.*? width="(\d+)"/g)].map(([, width]) => width)).toEqual(["180", "90"]);
  expect(fillPage(block("throughput"), [run], "pictures")).toContain("](pictures/bench.svg)");
});

it("the manual has one block for each table of a default run", () => {
  const sizes = required(readOptions([])?.sizes);
  const tables = defaultParts.flatMap((part) => Object.keys(part.methods(sizes)));
  expect(blocksOf(read("docs/reference/PERFORMANCE.md")).toSorted()).toEqual(["run", ...tables].toSorted());
  expect(blocksOf(read("README.md"))).toEqual(["headline"]);
});

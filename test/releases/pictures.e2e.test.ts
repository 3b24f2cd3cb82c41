/** `draw --check` accepts the pictures of the last release. Source: docs/operations/UPGRADING.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { isCurrentPicture, withChartHash } from "#api/inspection/stored-picture";
import { chartDefinition } from "#visualizer/chart/definition";
import { previousRelease } from "./commits.mjs";
import { fixtures, installed, offline } from "./fixtures.ts";

const source = join(fixtures, "drawn.mjs");
const pictures = join(fixtures, "files", previousRelease, "pictures");

function check(out: string, flags: readonly string[], before = "", after = ""): ReturnType<typeof offline> {
  const file = join(installed().dir, "drawn.mjs");
  writeFileSync(file, readFileSync(source, "utf8").replaceAll(before, after));
  return offline("draw", file, "--out", out, "--check", ...flags);
}

describe.each([[[]], [["--overview"]], [["--format", "mermaid"]]])("draw --check %j", (flags) => {
  it("accepts a picture of the last release until a state or an event changes", async () => {
    expect(await check(pictures, flags)).toMatchObject({ code: 0, err: expect.stringContaining("is up to date") });
    const changes = [
      ["broken", "dead"],
      ['onDone: "off"', 'onDone: "broken"'],
    ];
    if (flags[0] !== "--overview") changes.push(["poll:", "ask:"], ["turn <on>", "start"]);
    for (const change of changes)
      expect(await check(pictures, flags, ...change)).toMatchObject({
        code: 1,
        err: expect.stringContaining("out of date"),
      });
  });

  it("notices a changed action in a picture of this version", async () => {
    const { dir } = installed();
    await offline("draw", source, "--out", dir, ...flags);
    expect([(await check(dir, flags)).code, (await check(dir, flags, "light", "glow")).code]).toEqual([0, 1]);
  });
});

it("the hash of a chart stays the same, and makes the picture of another renderer current", async () => {
  const chart = chartDefinition((await import(source)).oven);
  const [stored, fresh] = [withChartHash("<svg>old</svg>\n", chart), withChartHash("<svg>new</svg>\n", chart)];
  expect(stored.trim()).toMatchInlineSnapshot(`"<svg>old<!-- chart 04696a802d3bf78a --></svg>"`);
  expect(isCurrentPicture(stored, fresh, chart)).toBe(true);
  expect(isCurrentPicture(stored, fresh, { ...chart, description: "other" })).toBe(false);
  for (const damaged of [stored.replace("old", "edited"), stored.slice(0, 8), ""])
    expect(isCurrentPicture(damaged, fresh, chart)).toBe(false);
});

it("refuses another picture without a hash, although it has the same names, and draws it again", async () => {
  const { dir } = installed();
  const flags = ["--format", "mermaid"];
  const stored = readFileSync(join(pictures, "oven.mmd"), "utf8");
  writeFileSync(join(dir, "oven.mmd"), stored.replace(/%% chart.*\n/, "").replace("light", "glow"));
  expect(await check(dir, flags)).toMatchObject({
    code: 1,
    err: expect.stringContaining("is out of date: draw again without --check"),
  });
  await offline("draw", source, "--out", dir, ...flags);
  expect((await check(dir, flags)).code).toBe(0);
});

const limited = (params: string): string => `import { createMachine } from "xstate";
  export const till = createMachine({ id: "till", on: { pay: { guard: { type: "isBelow", params: ${params} }, actions: "book" } } });`;

const released = `stateDiagram-v2
  state "till" as machine
  machine --> machine : pay [isBelow] / book
%% chart 5a8bfae53211b58f
`;

it("a picture lacks the params of guards, because they can depend on the environment", async () => {
  const { dir } = installed();
  const draw = async (params: string, ...flags: string[]): Promise<number | null> => {
    // The command runs in this process, which imports a path only once.
    const file = join(installed().dir, "till.mjs");
    writeFileSync(file, limited(params));
    return (await offline("draw", file, "--out", dir, "--format", "mermaid", ...flags)).code;
  };
  writeFileSync(join(dir, "till.mmd"), released);
  expect(await draw("{ cents: 5 }", "--check")).toBe(0);
  await draw("{ cents: 5 }");
  expect(readFileSync(join(dir, "till.mmd"), "utf8")).toBe(released);
  expect(await draw("{ cents: 6 }", "--check")).toBe(0);
});

/** `draw --check` accepts the pictures of each release. Source: docs/operations/OLD_FORMATS.md. */
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import { drawMachine } from "#api/inspection/draw-machine";
import { judgePicture, withChartHash } from "#api/inspection/stored-picture";
import { chartDefinition } from "#visualizer/chart/definition";
import { releasesSince } from "./commits.mjs";
import { fixtures, installed, offline } from "./fixtures.ts";

const source = join(fixtures, "drawn.mjs");

function check(out: string, flags: readonly string[], before = "", after = ""): ReturnType<typeof offline> {
  const file = join(installed().dir, "drawn.mjs");
  writeFileSync(file, readFileSync(source, "utf8").replaceAll(before, after));
  return offline("draw", file, "--out", out, "--check", ...flags);
}

describe.each([[[]], [["--overview"]], [["--format", "mermaid"]]])("draw --check %j", (flags) => {
  it.each(releasesSince("f145fb24"))("accepts a picture of %s until a state or an event changes", async (release) => {
    const out = join(fixtures, "files", release, "pictures");
    const err = expect.stringContaining(release === "f145fb24" ? "only their names were compared" : out);
    expect(await check(out, flags)).toMatchObject({ code: 0, err });
    const changes = [
      ["broken", "dead"],
      ['onDone: "off"', 'onDone: "broken"'],
    ];
    if (flags[0] !== "--overview") changes.push(["poll:", "ask:"], ["turn <on>", "start"]);
    for (const change of changes)
      expect(await check(out, flags, ...change)).toMatchObject({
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
  expect(judgePicture(stored, fresh, chart)).toBe("current");
  expect(judgePicture(stored, fresh, { ...chart, description: "other" })).toBe("outdated");
  for (const damaged of [stored.replace("old", "edited"), stored.slice(0, 8), ""])
    expect(judgePicture(damaged, fresh, chart)).toBe("outdated");
});

it("accepts an overview without a hash, which lacks the arrow from any state", async () => {
  const config = { initial: "running", states: { running: {}, halted: {} } };
  const machine = createMachine({ ...config, on: { halt: ".halted" } });
  const stored = (await drawMachine(createMachine(config), { overview: true })).replace(/<!-- chart \w+ -->/, "");
  const fresh = await drawMachine(machine, { overview: true });
  expect(fresh).toContain("any state");
  expect(judgePicture(stored, fresh, chartDefinition(machine))).toBe("sameNames");
});

const limited = (params: string): string => `import { createMachine } from "xstate";
  export const till = createMachine({ id: "till", on: { pay: { guard: { type: "isBelow", params: ${params} }, actions: "book" } } });`;

const released = `stateDiagram-v2
  state "till" as machine
  machine --> machine : pay [isBelow] / book
%% chart 5a8bfae53211b58f
`;

it("a picture lacks the params of guards, as in 0.7.0, because they can depend on the environment", async () => {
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

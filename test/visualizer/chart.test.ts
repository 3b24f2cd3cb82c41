// @module-tag slow
// @module-tag users-xstate
/** Charts as data and as pictures. */
import { setImmediate } from "node:timers/promises";
import { createMachine } from "xstate";
import { describe, expect, it } from "vitest";
import { catalogue } from "#machines/catalogue";
import { peerMachine } from "#machines/peer/machine";
import { chartDefinition, definitionHash } from "#visualizer/chart/definition";
import { cleanRoute, countCrossings, findFaults, roundedPath } from "#visualizer/chart/geometry";
import { layoutChart } from "#visualizer/chart/layout";
import type { Drawing, Point, Rectangle } from "#visualizer/chart/drawing";
import { gridLayout } from "#visualizer/chart/grid-layout";
import { layoutLimitMs, LayoutThread } from "#visualizer/chart/layout-thread";
import { overviewOf, wholeView } from "#visualizer/chart/parts";
import { chartSvg } from "#visualizer/chart/svg";
import { drawingOf } from "#visualizer/chart/drawings";
import { VirtualClock } from "#test/support/virtual-clock";
import { doorMachine } from "./fixture-machine.ts";

const door = chartDefinition(doorMachine);
const peer = chartDefinition(peerMachine);

function transition(id: string) {
  return door.transitions.find((each) => each.id === id);
}

describe("chartDefinition", () => {
  it("lists every state with its place, type, tags, actions and description", () => {
    expect(door.children).toEqual(["closed", "open", "jammed", "scrapped"]);
    expect(door.states.find(({ path }) => path === "closed")).toEqual({
      path: "closed",
      label: "closed",
      parent: "",
      type: "atomic",
      initial: true,
      children: [],
      tags: ["safe"],
      entry: ["lock"],
      exit: [],
      invokes: [],
      description: "Nobody passes",
    });
    expect(door.states.find(({ path }) => path === "open")).toMatchObject({
      type: "parallel",
      children: ["open.light", "open.bell"],
      exit: ["bang"],
    });
  });

  it("labels delays, eventless transitions, guards and open branches", () => {
    expect(transition("open|xstate.after.closeDelay.door.open|0")).toMatchObject({ label: "after closeDelay" });
    expect(transition("open|xstate.after.500.door.open|0")).toMatchObject({ label: "after 500 ms", targets: [] });
    expect(transition("jammed||0")).toMatchObject({ label: "always", guard: "isLoose", targets: ["closed"] });
    expect(transition("closed|open|0")).toMatchObject({ guard: "isAllowed", targets: ["open"] });
    expect(transition("closed|open|1")).toMatchObject({ guard: "else", targets: [], actions: ["refuse"] });
    expect(transition("closed|close|0")).toMatchObject({ ignored: true });
  });

  it("takes a transition's kind from its meta or its direction, never from its name", () => {
    expect(transition("|alarm|0")?.kind).toBe("fault");
    expect(transition("jammed|reset|0")?.kind).toBe("go");
    expect(transition("open|xstate.after.closeDelay.door.open|0")?.kind).toBe("back");
    expect(transition("closed|open|0")?.kind).toBe("go");
  });

  it("is plain data with a hash that changes with it", () => {
    expect(JSON.parse(JSON.stringify(door))).toEqual(door);
    expect(definitionHash(door)).toBe(definitionHash(chartDefinition(doorMachine)));
    expect(definitionHash(door)).not.toBe(definitionHash({ ...door, children: ["closed"] }));
  });

  it("reads the real peer: eleven states and stopped, every transition under an id of its own", () => {
    expect([...peer.children].sort()).toEqual(
      "election exchange following leading pending prefollow prelead prepare probe repair setup stopped".split(" "),
    );
    expect(new Set(peer.transitions.map(({ id }) => id)).size).toBe(peer.transitions.length);
  });
});

/** What holds for every drawing. */
function expectSound(drawing: Drawing): void {
  expect(findFaults(drawing)).toEqual([]);
  const boxOf = (path: string) =>
    drawing.boxes.find((box) => box.path === path) ?? drawing.chips.find(({ id }) => id === path);
  const depthIn = (box: Rectangle, { x, y }: Point): number =>
    Math.min(x - box.x, y - box.y, box.x + box.width - x, box.y + box.height - y);
  for (const { path, x, y, width, height } of drawing.boxes) {
    const parent = boxOf(path.split(".").slice(0, -1).join(".")) ?? { ...drawing, x: 0, y: 0 };
    expect(
      Math.min(depthIn(parent, { x, y }), depthIn(parent, { x: x + width, y: y + height })),
      `${path} in its parent`,
    ).toBeGreaterThan(0);
  }
  for (const { id, source, target, points } of drawing.edges) {
    expect(Math.abs(depthIn(boxOf(source)!, points[0]!)), `start of ${id}`).toBeLessThan(1.5);
    expect(Math.abs(depthIn(boxOf(target)!, points.at(-1)!)), `end of ${id}`).toBeLessThan(1.5);
  }
}

describe("a drawing", () => {
  const regions = createMachine({ type: "parallel", states: { a: {}, b: { initial: "c", states: { c: {} } } } });

  it.each(Object.entries({ ...catalogue, doorMachine, regions, empty: createMachine({}) }))(
    "of %s has each state in its parent, each transition, and nothing covered",
    async (_, machine) => {
      const definition = chartDefinition(machine);
      const drawing = await drawingOf(definition);
      expectSound(drawing);
      expectSound(await drawingOf(definition, overviewOf(definition, true)));
      expect(drawing.boxes.map(({ path }) => path)).toEqual(definition.states.map(({ path }) => path));
      const texts = [...drawing.boxes, ...drawing.chips, ...drawing.edges.map(({ label }) => label)];
      const shown = new Set(texts.flatMap(({ lines }) => lines.flatMap(({ transitions }) => transitions)));
      expect(definition.transitions.filter(({ id }) => !shown.has(id))).toEqual([]);
      expect(countCrossings(drawing.edges)).toBeLessThanOrEqual(15);
    },
  );

  it("moves the arrows of a collapsed state's children to its border", async () => {
    const edgeOf = ({ edges }: Drawing) =>
      edges.find(({ transitions }) => transitions.includes("probe.asking|quorumMet|3"))?.id;
    expect(edgeOf(await drawingOf(peer))).toBe("probe.asking->election");
    expect(edgeOf(await drawingOf(peer, overviewOf(peer, true)))).toBe("probe->election");
  });

  it("with event names only continues a tall chart in a second column, but only if it then fits", async () => {
    const states = Array.from({ length: 13 }, (_, n) => [`s${n}`, { on: { [`NEXT_${n}`]: `s${(n + 1) % 13}` } }]);
    const ring = chartDefinition(createMachine({ initial: "s0", states: Object.fromEntries(states) }));
    const within = (width: number, height: number) =>
      layoutChart(ring, { ...wholeView, hasLabels: false, hasEventNames: true, room: { width, height } });
    const drawing = await within(1000, 740);
    expectSound(drawing);
    expect(drawing.height).toBeLessThan(740);
    const straight = await within(2000, 2000);
    expect(straight.height).toBeGreaterThan(740);
    expect(await within(300, 300)).toEqual(straight);
  });

  it("keeps a chain straight that would not fit in rows either", async () => {
    const states = Array.from({ length: 20 }, (_, n) => [`s${n}`, { on: { NEXT: `s${Math.min(19, n + 1)}` } }]);
    const chain = chartDefinition(createMachine({ initial: "s0", states: Object.fromEntries(states) }));
    for (const [side, isStraight] of [
      [2000, false],
      [300, true],
    ] as const) {
      const view = { ...wholeView, hasLabels: false, hasEventNames: true, room: { width: side, height: side } };
      const { drawing } = gridLayout(chain, view);
      expectSound(drawing);
      expect(new Set(drawing.boxes.map(({ x }) => x)).size === 1).toBe(isStraight);
      expect(await layoutChart(chain, view)).toEqual(drawing);
    }
  });

  it("folds a long chain into rows at once, and ends long names in an ellipsis", () => {
    const name = (n: number): string => `page${Math.max(0, Math.min(n, 99))}${"x".repeat(100)}`;
    const states = Array.from(
      { length: 100 },
      (_, n) => [name(n), { on: { next: name(n + 1), back: name(n - 1) } }] as const,
    );
    const { drawing, isFinal } = gridLayout(
      chartDefinition(createMachine({ initial: name(0), states: Object.fromEntries(states) })),
      wholeView,
    );
    expectSound(drawing);
    expect(isFinal).toBe(true);
    expect(new Set(drawing.boxes.map(({ x }) => x)).size).toBeGreaterThan(1);
    expect(drawing.boxes[0]).toMatchObject({
      label: expect.stringMatching(/^page0x+…$/),
      title: expect.stringContaining(name(0)),
    });
  });

  it("is given up at the time limit, and the next one is made", async () => {
    const clock = new VirtualClock();
    const thread = new LayoutThread(clock);
    const names = Array.from({ length: 60 }, (_, n) => `s${n}`);
    const on = Object.fromEntries(names.map((name) => [name, name]));
    const dense = createMachine({ initial: "s0", states: Object.fromEntries(names.map((name) => [name, { on }])) });
    const late = thread.layout(chartDefinition(dense), wholeView);
    await setImmediate();
    await clock.advance(layoutLimitMs);
    expect(await late).toBeNull();
    expect(await thread.layout(chartDefinition(regions), wholeView)).toMatchObject({ boxes: { length: 3 } });
    thread.close();
  });
});

describe("geometry", () => {
  it("finds overlapping boxes and edges that run through one", async () => {
    const drawing = await layoutChart(door);
    const [first, ...rest] = drawing.boxes;
    const moved = { ...first!, x: rest[0]!.x + 3, y: rest[0]!.y + 3 };
    expect(findFaults({ ...drawing, boxes: [moved, ...rest] }).join("\n")).toContain(`closed overlaps open`);
    const box = drawing.boxes.find(({ path }) => path === "jammed")!;
    const edge = {
      ...drawing.edges[0]!,
      points: [
        { x: box.x - 20, y: box.y + 9 },
        { x: box.x + box.width + 20, y: box.y + 9 },
      ],
    };
    expect(findFaults({ ...drawing, edges: [edge] }).join("\n")).toContain("runs through jammed");
  });

  it("drops repeated and collinear points before corners are rounded", () => {
    const points = cleanRoute([
      { x: 0, y: 0 },
      { x: 0, y: 0 },
      { x: 0, y: 10 },
      { x: 0, y: 40 },
      { x: 30, y: 40 },
    ]);
    expect(points).toEqual([
      { x: 0, y: 0 },
      { x: 0, y: 40 },
      { x: 30, y: 40 },
    ]);
    expect(roundedPath(points)).toBe("M0 0L0 32Q0 40 8 40L30 40");
  });
});

describe("chartSvg", () => {
  it("shows tokens and the last transition, and escapes what machines call themselves", async () => {
    const hostile = chartDefinition(
      createMachine({ id: "<script>", initial: "a", states: { a: { description: "<b>&" } } }),
    );
    expect(chartSvg(await layoutChart(hostile))).not.toMatch(/<script>|<b>/);
    const svg = chartSvg(await drawingOf(peer), {
      tokens: { n1: ["leading.tree.ready"] },
      last: ["prelead|quorumMet|0"],
    });
    expect(svg).toMatch(/class="go last" data-edge="prelead-&#62;leading"/);
    expect(svg).toContain(">n1<");
  });
});

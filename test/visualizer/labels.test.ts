/** A picture shows what the machine does, in the user's own words. Source: docs/reference/INSPECTOR_PAGE.md, "Read a chart". */
import { describe, expect, it } from "vitest";
import { assign, createMachine, raise, spawnChild } from "xstate";
import { drawWithLinks } from "#api/inspection/draw-machine";
import { childLinks } from "#cli/charts/child-links";
import { catalogue } from "#machines/catalogue";
import { isChartList } from "#visualizer/application/application-frames";
import { releasedCharts } from "#visualizer/released-charts/releases";
import { type ChartDefinition, chartDefinition } from "#visualizer/chart/definition";
import type { ChartView } from "#visualizer/chart/drawing";
import { layoutChart } from "#visualizer/chart/layout";
import { chartMermaid } from "#visualizer/chart/mermaid";
import { type ChartPart, overviewOf, partsOf, wholeView } from "#visualizer/chart/parts";
import { usualWaysOf } from "#visualizer/chart/usual-ways";
import { eventName } from "#visualizer/chart/wording";

const dialog = chartDefinition(
  createMachine({
    id: "dialog",
    initial: "editing",
    entry: "openUI",
    exit: "closeUI",
    invoke: { src: "keyboard" },
    on: { CLOSE: ".closed" },
    states: {
      editing: {
        description: "Types",
        entry: ["renderUI", raise({ type: "FOCUS" })],
        exit: "saveDraft",
        after: { 50: { actions: "blink" } },
        on: { SEND: { target: "busy", actions: ["chargeCard", assign({ tries: 1 })] } },
      },
      busy: {
        initial: { target: "uploading", actions: "begin" },
        invoke: { src: "upload", onError: "editing" },
        on: { RESET_PASSWORD: "editing", CLOSE: { guard: "isLate" } },
        states: { uploading: { on: { CLOSE: {} } } },
      },
      closed: {},
    },
  }),
);

/** Returns the text of each box, chip and arrow by its id. */
function textsOf(view: ChartView, chart = dialog): Record<string, string> {
  const within = ({ id, shape, edges, children }: ChartPart): (readonly [string, string])[] => [
    ...[{ id, label: shape }, ...edges].map((one) => {
      const words = one.label?.lines.flatMap(({ spans }) => spans.map(({ text }) => text)) ?? [];
      return [one.id, words.join(" ").replaceAll(/ +/g, " ")] as const;
    }),
    ...children.flatMap(within),
  ];
  return Object.fromEntries(within(partsOf(chart, view)));
}

describe("a drawing", () => {
  it("has every action, actor and blocking transition, by its own name", () => {
    expect(textsOf(wholeView)).toMatchObject({
      "#root": "the machine entry / openUI exit / closeUI invoke / keyboard",
      editing: "Types entry / renderUI, raise(FOCUS) exit / saveDraft ↻ after 50 ms / blink",
      "editing->busy": "SEND / chargeCard, assign(tries)",
      busy: "entry / begin (initial) invoke / upload × CLOSE [isLate] (ignored)",
      "busy.uploading": "× CLOSE (ignored)",
    });
  });

  it("keeps blocking transitions in every view that names events", () => {
    expect(textsOf({ collapsed: [1], hasLabels: false, hasEventNames: true, hasTokens: false })).toMatchObject({
      "*->closed": "CLOSE",
      busy: "× CLOSE [isLate] (ignored) × CLOSE in uploading (ignored)",
    });
  });

  it("numbers alternatives, cuts a long guard, and names the actor that has failed", () => {
    const long = "is very late and ".repeat(30);
    const GO = [{ guard: "isEarly", target: "b" }, { guard: long, target: "c" }, { target: "d" }];
    const chart = chartDefinition(createMachine({ initial: "a", states: { a: { on: { GO } }, b: {}, c: {}, d: {} } }));
    expect(textsOf(wholeView, chart)).toMatchObject({
      "a->b": "GO [1: isEarly]",
      "a->c": expect.stringMatching(/^GO \[2: .{71}…\]$/),
      "a->d": "GO [3: else]",
    });
    expect(textsOf({ ...wholeView, hasTokens: true }, chart)["a->d"]).toBe("GO [3: else]");
    expect(partsOf(chart, wholeView).edges[1]?.title).toContain(long);
    expect(chartMermaid(chart)).toMatch(/a --> d : GO \[3.+ else\]/);
    expect(textsOf(wholeView)["busy->editing"]).toContain("upload failed");
  });

  it("writes a long delay in its largest whole unit, and keeps the milliseconds in the tooltip", () => {
    const after = { 259_200_000: "b", 86_400_000: "c", 90_000: "d", 90_001: "e", 2000: "f" };
    const states = { a: { after }, b: {}, c: {}, d: {}, e: {}, f: {} };
    const chart = chartDefinition(createMachine({ id: "m", initial: "a", states }));
    expect(textsOf(wholeView, chart)).toMatchObject({
      "a->b": "after 3 days",
      "a->c": "after 24 h",
      "a->d": "after 90 s",
      "a->e": "after 90001 ms",
      "a->f": "after 2000 ms",
    });
    expect(partsOf(chart, wholeView).edges.map(({ title }) => title)).toContain("after 259200000 ms: a → b");
    expect(eventName(chart, "xstate.after.259200000.m.a")).toBe("after 3 days");
  });

  it.each(["svg", "mermaid"] as const)("names the actor of each outcome, also in tooltips, as %s", async (format) => {
    const machine = createMachine({
      initial: "a",
      invoke: { src: "poll", onDone: { actions: "note" }, onError: ".b" },
      states: { a: { invoke: { src: "book", onDone: {}, onError: "b" } }, b: {} },
    });
    const outcomes = (await drawWithLinks(machine, { format }, new Map())).match(/(\w+ )?\b(done|error|failed)\b/g);
    expect([...new Set(outcomes)].sort()).toEqual(["book done", "book failed", "poll done", "poll failed"]);
  });

  it("draws one arrow for an event that leads from many states to one", async () => {
    const on = { CANCEL: "end" };
    const states = { a: { on }, b: { on }, c: { on }, d: { on }, e: { on: { STOP: "end" } }, end: {} };
    const machine = createMachine({ initial: "a", states });
    expect(textsOf(wholeView, chartDefinition(machine))).toMatchObject({
      "#a->end": "from a, b, c, d",
      "a->end": "CANCEL",
    });
    const svg = await drawWithLinks(machine, {}, new Map());
    expect([svg.match(/class="edge"/g)?.length, svg.match(/data-edge=/g)?.length]).toEqual([2, 5]);
    const mermaid = chartMermaid(chartDefinition(machine));
    expect([mermaid.match(/^ *[$\w]+ --> /gm)?.length, mermaid.includes('"from a, b, c, d"')]).toEqual([2, true]);
  });

  it.each(["peer", "exchange", "manager"] as const)("has words on each arrow of the %s's overview", (name) => {
    const definition = chartDefinition(catalogue[name]);
    const { edges } = partsOf(definition, overviewOf(definition, true));
    expect(Object.fromEntries(edges.map(({ id, words }) => [id, words]))).toEqual(usualWaysOf(definition));
  });

  it("names a shared arrow in the box of each of its states", () => {
    const on = { CLOSE: "menu" };
    const states = { menu: {}, a: { on }, b: { on }, c: { on }, d: { on }, e: {} };
    const { children } = partsOf(chartDefinition(createMachine({ initial: "menu", states })), wholeView);
    const named = children.filter(
      ({ shape }) => shape?.lines[0]?.spans.map(({ text }) => text).join("") === "CLOSE → menu",
    );
    expect(named.map(({ id }) => id)).toEqual(["a", "b", "c", "d"]);
  });

  it.each(["b", "#second"])("draws the default target %s of a history state", (target) => {
    const states = { a: {}, b: { id: "second" }, last: { type: "history", target } } as const;
    const definition = chartDefinition(createMachine({ initial: "p", states: { p: { initial: "a", states } } }));
    expect(textsOf(wholeView, definition)).toMatchObject({ "p.last->p.b": "default" });
    expect(chartMermaid(definition)).toContain("p_last --> p_b : default");
  });

  it("links a state to the picture of its child machine", async () => {
    const child = createMachine({ id: "child" });
    const machine = createMachine({
      initial: "a",
      states: { a: { invoke: { src: child } }, b: { entry: spawnChild(child) }, c: {} },
    });
    const svg = await drawWithLinks(machine, {}, childLinks(machine, new Map([["my child.svg", child]])));
    expect(svg.match(/(?<=<a href="my%20child.svg"><g[^>]*data-state=")\w/g)).toEqual(["a", "b"]);
    const mermaid = await drawWithLinks(
      machine,
      { format: "mermaid" },
      childLinks(machine, new Map([["it's.mmd", child]])),
    );
    expect(mermaid.match(/\w(?= : .*<a href='it%27s.mmd'>)/g)).toEqual(["a", "b"]);
  });

  it("draws no arrow as a fault that has an ordinary event", () => {
    expect(partsOf(dialog, wholeView).edges.find(({ id }) => id === "busy->editing")?.kind).toBe("back");
  });

  it("has only the fields of a released chart, because the inspector of 0.10.0 refuses others", async () => {
    const fieldsOf = (chart: ChartDefinition): Set<string>[] =>
      [[chart], chart.states, chart.transitions].map((parts) => new Set(parts.flatMap((one) => Object.keys(one))));
    const [released] = await releasedCharts();
    expect(fieldsOf(dialog)).toEqual(fieldsOf(released!.machines[0]!.definition));
  });

  it("is accepted with the further fields of a later release, but not without one of its own", () => {
    const later = { ...dialog, more: 1, states: dialog.states.map((state) => ({ ...state, more: 1 })) };
    expect(isChartList([{ name: "dialog", definition: later, more: 1 }])).toBe(true);
    expect(isChartList([{ name: "dialog", definition: { ...later, id: undefined } }])).toBe(false);
  });

  it("says else only after a guarded branch", () => {
    const { transitions } = chartDefinition(createMachine({ on: { GO: [{}, { guard: "isOpen" }, {}] } }));
    expect(transitions.map(({ guard }) => guard)).toEqual(["", "isOpen", "else"]);
  });
});

describe("Mermaid text", () => {
  it("has every action, actor and blocking transition", () => {
    expect(chartMermaid(dialog).split(/\n */)).toEqual(
      expect.arrayContaining([
        "machine : entry / openUI<br>exit / closeUI<br>invoke / keyboard",
        "editing : entry / renderUI, raise(FOCUS)<br>exit / saveDraft",
        "note right of busy : entry / begin (initial)<br>invoke / upload",
        "editing --> busy : SEND / chargeCard, assign(tries)",
        "busy_uploading --> busy_uploading : CLOSE (ignored)",
      ]),
    );
  });

  it("has nothing that Mermaid reads as a direction, even across lines", () => {
    const machine = createMachine({
      initial: "idle",
      states: {
        idle: { on: { SET_DIRECTION: "btnDown" } },
        btnDown: { on: { "direction\u00a0LR": { target: "tbDirection", actions: "setDirection" } } },
        lrs: { on: { GO: "idle" } },
        tbDirection: { type: "final" },
      },
    });
    expect(chartMermaid(chartDefinition(machine))).not.toMatch(/direction\s+(tb|bt|lr|rl)/i);
  });
});

it("the picture of a coverage report does not depend on tags", async () => {
  const drawn = (tags: string[]) =>
    layoutChart(chartDefinition(createMachine({ initial: "a", states: { a: { tags } } })));
  expect((await drawn(["busy"])).boxes[0].lines).toEqual((await drawn([])).boxes[0].lines);
});

it("a state shows its tags in the details, and not in the overview", () => {
  const states = { a: { tags: ["busy", "dirty"] }, last: { type: "history", history: "deep" } } as const;
  const definition = chartDefinition(createMachine({ initial: "a", states }));
  const textsIn = (view: ChartView) =>
    partsOf(definition, view).children.flatMap(({ shape }) => shape!.lines.map(({ spans }) => spans[0].text));
  expect([textsIn(wholeView), textsIn({ ...wholeView, hasLabels: false })]).toEqual([["#busy #dirty"], []]);
});

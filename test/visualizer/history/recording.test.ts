/** Recordings. It checks: "a failing recording of the simulator opens". */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { createMachine } from "xstate";
import type { TraceRecord } from "#protocol/trace";
import { planOf } from "#simulation/plan";
import { simulate } from "#simulation/run";
import { chartDefinition, type ChartDefinition } from "#visualizer/chart/definition";
import { gridLayout } from "#visualizer/chart/grid-layout";
import { wholeView } from "#visualizer/chart/parts";
import { StreamHistory } from "#visualizer/history/history";
import { LiveState } from "#visualizer/server/live-state";
import { withOpening } from "#visualizer/server/initial-html";
import { readRecording, recordingLines } from "#visualizer/history/recording";
import { type StreamEntry, type HelloFrame, streamVersion } from "#visualizer/history/stream";
import { Script } from "../entries.ts";

let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "quorate-recording-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

function file(name: string, lines: readonly unknown[]): string {
  const path = join(directory, name);
  writeFileSync(path, lines.map((line) => `${typeof line === "string" ? line : JSON.stringify(line)}\n`).join(""));
  return path;
}

function entriesOf(live: LiveState): StreamEntry[] {
  return [...live.retention.all()].flatMap(({ entries }) => entries);
}

const hello: HelloFrame = {
  type: "hello",
  version: streamVersion,
  cluster: "demo",
  mode: "live",
  controls: true,
  commands: ["kv.get"],
  values: false,
  counts: "",
};

describe("a recording that the page saved", () => {
  it("plays back the same: entries, the world at each of them, marks", async () => {
    const live = new LiveState();
    const script = new Script();
    for (let i = 0; i < 1300; i += 1) {
      const move = script.move(`n${1 + (i % 3)}`, `s${i}`, i % 400 === 0 ? "leading" : `s${i + 1}`, { context: { i } });
      live.replay(move.record, i);
    }
    live.note("command", "n1 was killed", 5000);
    const path = file("page.ndjson", [...recordingLines(hello, { type: "definitions", machines: [] }, live)]);
    const played = await readRecording(path);
    expect(played.cluster).toBe("demo");
    expect(played.definitions).toEqual({ type: "definitions", machines: [] });
    expect(entriesOf(played.live)).toEqual(entriesOf(live));
    expect(played.live.marks).toEqual(live.marks);
    for (const serial of [5, 700, 1303]) {
      const at = ({ retention }: LiveState) => {
        const { base, entries } = retention.around(serial)!;
        return new StreamHistory(base, entries).worldAt(serial).data();
      };
      expect(at(played.live)).toEqual(at(live));
    }
  });

  it("begins with the world before what was forgotten", async () => {
    const live = new LiveState(512);
    const script = new Script();
    live.replay(script.move("n9", "a", "b").record, 0);
    for (let i = 0; i < 1500; i += 1) live.replay(script.move("n1", `s${i}`, `s${i + 1}`).record, i);
    const path = file("page.ndjson", [...recordingLines(hello, { type: "definitions", machines: [] }, live)]);
    const played = await readRecording(path);
    expect(played.live.retention.first).toBeGreaterThan(1);
    expect(played.live.retention.world.data()).toEqual(live.retention.world.data());
    expect(played.live.retention.world.actors.get("peer:demo/n9")?.at).toEqual(["b"]);
  });
});

describe("a recording of the simulator", () => {
  it("opens with its violation beside the event of that moment, although wall clocks disagree", async () => {
    const jumpMs = 60_000;
    const { recording } = await simulate({
      seed: "inspector",
      minutes: 0.05,
      record: true,
      schedule: {
        ...planOf({ seed: "inspector", minutes: 0.05, nemesis: [] }),
        faults: [{ id: 1, kind: "wallJump", atMs: 1600, forMs: 0, nodes: ["n5"], amount: jumpMs }],
      },
    });
    expect(recording.length).toBeGreaterThan(500);
    const starts = new Map<string, number>();
    const elapsed = recording.map(({ node, at }) => {
      if (!starts.has(node)) starts.set(node, at);
      return (at - (starts.get(node) ?? at)) % jumpMs;
    });
    const path = file("seed-7.ndjson", recording);
    const violations = [{ judge: "linearizability", what: "a stale read", atMs: 2500 }];
    writeFileSync(join(directory, "seed-7.json"), JSON.stringify({ violations }));
    const { live, definitions } = await readRecording(path);
    expect(definitions).toBeNull();
    const entries = entriesOf(live);
    const at = entries.findIndex((entry) => entry.what === "note");
    expect(entries[at]).toMatchObject({ kind: "violation", text: "linearizability: a stale read" });
    expect(live.marks.filter(({ kind }) => kind === "violation")).toHaveLength(1);
    const indexOf = (entry: StreamEntry | undefined): number =>
      entry?.what === "record" ? recording.findIndex((one) => isSame(one, entry.record)) : -1;
    const before = indexOf(entries.slice(0, at).findLast(({ what }) => what === "record"));
    const after = indexOf(entries.slice(at).find(({ what }) => what === "record"));
    const middle = (times: readonly number[]): number => times.toSorted((a, b) => a - b)[times.length >> 1] ?? 0;
    expect(middle(elapsed.slice(Math.max(0, before - 10), before + 1))).toBeLessThan(2600);
    expect(middle(elapsed.slice(after, after + 11))).toBeGreaterThan(2400);
    expect(
      entries
        .filter(({ what }) => what === "record")
        .every(({ time }, index, all) => index === 0 || time >= (all[index - 1]?.time ?? 0)),
    ).toBe(true);
  });
});

function isSame(a: TraceRecord, b: TraceRecord): boolean {
  return a.node === b.node && a.boot === b.boot && a.n === b.n;
}

describe("what is no recording", () => {
  it.each([
    ["an empty file", [], "empty"],
    ["text", ["hello there"], "line 1"],
    ["other JSON", [{ some: "thing" }], "neither a trace record nor a frame"],
    ["another version", [{ ...hello, version: 1 }], "of version 1"],
  ])("%s is refused with what is wrong", async (_, lines, message) => {
    await expect(readRecording(file("x.ndjson", lines))).rejects.toMatchObject({
      code: "CONFIG",
      message: expect.stringContaining(message),
    });
  });

  it("a file that is not there is refused by its name", async () => {
    await expect(readRecording(join(directory, "none.ndjson"))).rejects.toMatchObject({
      code: "CONFIG",
      message: expect.stringContaining("none.ndjson"),
    });
  });
});

describe("a hostile recording", () => {
  const markup = '"><meta http-equiv="refresh" content="0;url=//example.org">';
  const sound = chartDefinition(createMachine({ initial: "a", states: { a: { on: { go: "b" } }, b: {} } }));
  const hostile = { ...sound, transitions: sound.transitions.map((each) => ({ ...each, kind: markup })) };

  it("puts no markup into the first response", () => {
    const view = { ...wholeView, hasTokens: true };
    const html = withOpening("<!-- preview --><!-- opening -->", {
      hello,
      definitions: { type: "definitions", machines: [] },
      world: { nodes: [], actors: [] },
      layout: { machine: "peer", view, drawing: gridLayout(hostile as ChartDefinition, view).drawing },
    });
    expect(html).toContain("data-edge");
    expect(html).not.toContain("<meta");
  });

  it("is refused when a chart is malformed", async () => {
    const read = (machines: unknown) => readRecording(file("bad.ndjson", [hello, { type: "definitions", machines }]));
    await read([{ name: "peer", definition: sound }]);
    for (const machines of [null, [null], [{ name: "peer", definition: {} }], [{ name: "peer", definition: hostile }]])
      await expect(read(machines)).rejects.toMatchObject({ code: "CONFIG" });
  });
});

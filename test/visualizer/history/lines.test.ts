/** Live, linked and recorded views show the same. Source: docs/reference/INSPECTOR_PAGE.md, "Look into the past". */
import { Readable } from "node:stream";
import fc from "fast-check";
import { expect, it } from "vitest";
import { createMachine } from "xstate";
import { ActorNames } from "#visualizer/application/actor-names";
import { chartDefinition } from "#visualizer/chart/definition";
import { changedRoute, paneParams, readRoute, routeHash, views } from "#visualizer/history/address";
import { parseFilter } from "#visualizer/history/filter";
import { LineText } from "#visualizer/history/line-text";
import { inOrderOfTime, matcherOf, newestLines } from "#visualizer/history/lines";
import { readRecording, recordingLines } from "#visualizer/history/recording";
import { type HelloFrame, type LineQuery, streamVersion } from "#visualizer/history/stream";
import { LiveState } from "#visualizer/server/live-state";
import { search } from "#visualizer/server/search";
import { Script } from "../entries.ts";

const hello = { type: "hello", version: streamVersion, cluster: "test" } as HelloFrame;
const read = (text: string) => readRecording("file", () => Readable.from([text]));
const recordingOf = (live: LiveState) =>
  [...recordingLines(hello, { type: "definitions", machines: [] }, live)].join("");
const find = (live: LiveState, query: LineQuery, after = 0) =>
  search({ type: "search", id: 1, query, after }, { live, charts: [], isProgram: false, pause: async () => true });

function busyCluster(count: number) {
  const script = new Script();
  script.note("n1 was killed");
  script.message("n2", "request", { from: "c1", to: "n2", req: 1, op: "put", key: "alice" });
  for (let n = 0; n < count; n += 1)
    if (n % 50 === 0) script.move(`n${1 + (n % 3)}`, "following", "probe", { event: "leaderGone" });
    else script.record(`n${1 + (n % 3)}`, { event: "commit", data: { n } });
  const live = new LiveState();
  for (const entry of script.entries) live.restore(entry);
  return { live, entries: script.entries };
}

it("drawn filters give the same rows live, through a link and in the recording", async () => {
  const { live, entries } = busyCluster(6000);
  const recorded = (await read(recordingOf(live))).live;
  const word = fc.constantFrom("killed", '"was killed"', "alice", "node:n2", "to:probe", "commit", "17", "→");
  const filters = fc.array(fc.tuple(fc.constantFrom("", "-"), word), { maxLength: 2 });
  const lists = fc.constantFrom("moves", "steps", "messages", "heartbeats");
  await fc.assert(
    fc.asyncProperty(filters, lists, fc.nat(6000), async (words, kind, openedAt) => {
      const query = { filter: words.map((one) => one.join("")).join(" "), lists: kind };
      const matches = matcherOf(query, new LineText([]));
      const linked = (await find(live, query)).entries;
      expect(linked).toEqual(newestLines(query, { entries: entries.filter((one) => matches(one)), older: 0 }).entries);
      expect((await find(recorded, query)).entries).toEqual(linked);
      const seen = { entries: entries.slice(0, openedAt).filter((one) => matches(one)), older: 0 };
      expect(newestLines(query, seen, (await find(live, query, openedAt)).entries).entries).toEqual(linked);
    }),
    { numRuns: 8, examples: [[[["", "killed"]], "moves", 0]] },
  );
});

it("the steps inside states displace no move, and the answer says that it is cut", async () => {
  const { live } = busyCluster(6000);
  const moves = await find(live, { filter: "", lists: "moves" });
  const steps = await find(live, { filter: "", lists: "steps" });
  const serials = new Set(steps.entries.map(({ serial }) => serial));
  // A write counts among the steps, so that a busy client displaces no election either.
  expect(moves.entries.filter(({ serial }) => !serials.has(serial))).toMatchObject([{ record: { event: "request" } }]);
  expect([moves.entries.length, moves.older > 0, steps.entries.length, steps.older > 0]).toEqual([
    122,
    false,
    5121,
    true,
  ]);
});

it("a filter matches what a line shows, and a minus hides it", () => {
  const script = new Script();
  const definition = chartDefinition(createMachine({ on: { PAY: { guard: "hasFunds" } } }));
  const lines = new LineText([{ name: "shop", definition }], new ActorNames(["shop:shop", "todo:shop/x:6"]));
  const step = (event: string, data = {}) =>
    script.record("app", { actor: "shop:shop", machine: "shop", event, data, before: [], after: [] });
  const shown = [
    [step("PAY"), ["refused", "hasFunds", '"refused by"']],
    [step("GO", { "@status": "error", "@error": "boom" }), ["failed"]],
    [step("xstate.error.actor.x:6"), ['"todo#6 failed"']],
    [script.note("n1 was killed"), ["killed", '"was killed"']],
  ] as const;
  for (const [entry, words] of shown)
    for (const word of words)
      expect(
        [word, `-${word}`].map((text) => parseFilter(text, lines)(entry)),
        `the filter ${word}`,
      ).toEqual([true, false]);
});

it("a voter's promise stands before the election that it has caused, whichever has arrived first", () => {
  const script = new Script();
  const [led, promised] = [
    script.move("n1", "prelead", "leading"),
    script.move("n2", "probe", "prefollow", { at: 990 }),
  ];
  expect(inOrderOfTime(script.entries)).toEqual([promised, led]);
});

it("a recording may be cut off in its last line, but must begin like one", async () => {
  const text = recordingOf(busyCluster(600).live);
  const { live } = await read(text.slice(0, -100));
  expect((await find(live, { filter: "-probe -alice", lists: "moves" })).entries).toMatchObject([
    { text: "n1 was killed" },
    { text: "the file is cut off in line 4" },
  ]);
  await expect(read(`${text.slice(0, -100)}\n${text}`)).rejects.toThrow("line 4 cannot be read: it is not JSON");
  await expect(read('{"type":"x"}\n')).rejects.toMatchObject({ code: "CONFIG" });
});

it("drawn views survive their link", () => {
  const text = fc.oneof(fc.constantFrom("c", "e", "p", "a/b?c#d&e=%"), fc.string({ unit: "grapheme", minLength: 1 }));
  const optional = fc.option(text);
  const params = fc.dictionary(fc.constantFrom(...paneParams), text);
  const route = fc.record({
    ...{ cluster: text, group: optional, node: optional, view: fc.constantFrom(...views) },
    ...{ machine: optional, at: optional, filter: text, test: optional, params },
  });
  fc.assert(fc.property(route, (one) => void expect(readRoute(routeHash(one))).toEqual(one)));
});

it("the step of one durable actor does not open in the next, and the list keeps its filter", () => {
  const from = readRoute("#/c/demo/e/shop/p/order-1?view=actors&machine=order&status=error&step=3");
  expect(routeHash(changedRoute(from, { node: "order-2" }))).toMatch(
    /order-2\?view=actors&machine=order&status=error$/,
  );
  expect(routeHash(changedRoute(from, { machine: "cart", node: null }))).toMatch(/machine=cart$/);
});

/** What the panes make of entries: arrows, causes, stories, filters. Source 3, 4, 5, 7. */
import { beforeEach, describe, expect, it } from "vitest";
import { peerMachine } from "#machines/peer/machine";
import { chartDefinition } from "#visualizer/chart/definition";
import { reasonFor } from "#visualizer/cluster/transition-reasons";
import { Causes } from "#visualizer/cluster/causes";
import { parseFilter } from "#visualizer/history/filter";
import { causalOrder, sequenceOf, countSkipped } from "#visualizer/cluster/sequence";
import { viewsOf, viewsText } from "#visualizer/history/active-state";
import type { LogEntry } from "#visualizer/history/stream";
import { Script } from "./entries.ts";

let script: Script;
beforeEach(() => {
  script = new Script();
});

describe("causes", () => {
  it("leads from a step to the step that sent its message, by ids and not by the order of arrival", () => {
    const answered = script.record("n2", { event: "prepare", cause: "n1:7", data: { from: "n1", req: 7 } });
    const asked = script.move("n1", "election", "prepare", { data: { sent: [["n2", 7, "prepare"]] } });
    const causes = new Causes(script.entries);
    expect(causes.causeOf(answered)).toEqual({ entry: asked, how: "message" });
    expect(causes.effectsOf(asked)).toEqual([answered]);
  });

  it("is not led astray by a node that started anew and numbers its messages anew", () => {
    const first = script.move("n1", "election", "prepare", { data: { sent: [["n2", 7, "prepare"]] } });
    const answer = script.record("n2", { event: "prepare", cause: "n1:7", data: { from: "n1", req: 7 } });
    for (let i = 0; i < 9; i += 1) script.record("n2");
    const second = script.move("n1", "election", "prepare", { boot: "n1-2", data: { sent: [["n2", 7, "prepare"]] } });
    const other = script.record("n2", { event: "prepare", cause: "n1:7", data: { from: "n1", req: 7 } });
    const causes = new Causes(script.entries);
    expect(causes.causeOf(answer)?.entry).toBe(first);
    expect(causes.causeOf(other)?.entry).toBe(second);
    expect(causes.effectsOf(first)).toEqual([answer]);
    expect(causalOrder(script.entries)).toEqual(script.entries);
  });

  it("leads from a step that the machine took by itself to the one before it", () => {
    script.record("n1", { event: "other" });
    const reply = script.record("n1", { event: "reply", cause: "n2:7" });
    const met = script.move("n1", "prepare", "prelead", { event: "quorumMet", cause: "n2:7" });
    expect(new Causes(script.entries).causeOf(met)).toEqual({ entry: reply, how: "step" });
  });
});

describe("the sequence", () => {
  it("puts what was sent above what it caused, within a node in the order of its numbers", () => {
    const received = script.record("n2", { event: "prepare", cause: "n1:7", data: { from: "n1", req: 7 } });
    const before = script.record("n1");
    const sent = script.move("n1", "election", "prepare", { data: { sent: [["n2", 7, "prepare"]] } });
    expect(causalOrder(script.entries)).toEqual([before, sent, received]);
  });

  it.each([
    ["the sender's later request", { data: { sent: [["n2", 7, "prepare"]] } }, 0],
    ["a reply in another ensemble", { actor: "peer:root/n1", data: { sent: [["n2", 7, "probed"]] } }, 0],
    ["a reply of much later", { data: { sent: [["n2", 7, "probed"]] } }, 16_000],
  ])("does not hold a node's rows back for %s with the same id", (_, namesake, laterMs) => {
    script.record("n2", { event: "reply", cause: "n1:7", data: { from: "n1", req: 7, body: "probed" } });
    script.message("n2", "put", { from: "n1", to: "n2", req: 90, key: "a" });
    script.message("n1", "reply", { from: "n2", to: "n1", req: 90, body: "stored" });
    const last = script.record("n1", namesake);
    const entries = script.entries.with(-1, { ...last, time: last.time + laterMs });
    expect(causalOrder(entries)).toEqual(entries);
  });

  it.each(["before", "after"])(
    "keeps its order if a repetition is heard of %s the receipt of the first message",
    (when) => {
      const sent = [["n2", 7, "exchange"]];
      const receive = () =>
        script.record("n2", { event: "exchange", cause: "n1:7", data: { from: "n1", sent: [["n1", 7, "nack"]] } });
      script.record("n1", { data: { sent } });
      for (let count = 0; count < 3; count += 1) script.record("n1");
      if (when === "after") receive();
      script.record("n1", { event: "reply", cause: "n2:7", data: { from: "n2", body: "nack" } });
      script.record("n1", { data: { sent } });
      if (when === "before") receive();
      const note = script.note("n3 was killed");
      const put = script.message("n2", "put", { from: "n1", to: "n2", req: 90, key: "a" });
      const stored = script.message("n1", "reply", { from: "n2", to: "n1", req: 90, body: "stored" });
      const order = causalOrder(script.entries);
      expect(order.slice(-3)).toEqual([note, put, stored]);
      expect(order.slice(4, 7).map((entry) => (entry as LogEntry).record.event)).toEqual(["exchange", "reply", "e"]);
    },
  );

  it("puts the writes of a transaction below its request, although they have other keys", () => {
    const put = script.message("n2", "put", { from: "n1", to: "n2", req: 90, key: "commits" });
    const request = script.message("n1", "request", { from: "c1", to: "n1", req: 1, op: "commit", key: "a" });
    const stored = script.message("n1", "reply", { from: "n2", to: "n1", req: 90, body: "stored" });
    expect(causalOrder(script.entries)).toEqual([request, put, stored]);
  });

  it("draws a message once, as an arrow to where it arrived, and one that did not as unseen", () => {
    script.move("n1", "election", "prepare", {
      data: {
        sent: [
          ["n2", 7, "prepare"],
          ["n3", 7, "prepare"],
        ],
      },
    });
    script.record("n2", { event: "prepare", cause: "n1:7", data: { from: "n1", req: 7, epoch: 4 } });
    const { lanes, rows } = sequenceOf(script.entries);
    expect(lanes).toEqual(["n1", "n2", "n3"]);
    const arrows = rows.filter(({ kind }) => kind === "message");
    expect(arrows.map(({ from, to, label, isUnseen }) => [from, to, label, isUnseen])).toEqual([
      ["n1", "n3", "prepare", true],
      ["n1", "n2", "prepare (epoch 4)", false],
    ]);
  });

  it("tells heartbeats from commits that move their receiver", () => {
    script.record("n2", { event: "commit", cause: "n1:8", data: { from: "n1", req: 8 } });
    script.move("n3", "probe", "following", { event: "commit", cause: "n1:8", data: { from: "n1", req: 8 } });
    const rows = sequenceOf(script.entries).rows.filter(({ kind }) => kind === "message");
    expect(rows.map(({ to, isHeartbeat }) => [to, isHeartbeat])).toEqual([
      ["n2", true],
      ["n3", false],
    ]);
  });

  it("shows a put: request, replication, acknowledgements, answer, although followers were heard first", () => {
    script.message("n2", "put", { from: "n1", to: "n2", req: 90, key: "alice" });
    script.message("n3", "put", { from: "n1", to: "n3", req: 90, key: "alice" });
    script.message("n1", "request", { from: "c1", to: "n1", req: 1, op: "put", key: "alice" });
    script.message("n1", "reply", { from: "n2", to: "n1", req: 90, body: "stored" });
    script.message("n1", "response", { from: "n1", to: "c1", req: 1, op: "put", code: "ok" });
    script.message("n1", "reply", { from: "n3", to: "n1", req: 90, body: "stored" });
    const { lanes, rows } = sequenceOf(script.entries);
    expect(lanes).toEqual(["n1", "n2", "n3", "c1"]);
    expect(rows.map(({ from, to, label }) => `${from}>${to} ${label}`)).toEqual([
      "c1>n1 put alice",
      "n1>n2 put alice",
      "n1>n3 put alice",
      "n2>n1 stored",
      "n1>c1 ok (put)",
      "n3>n1 stored",
    ]);
  });

  it("gives a node one lane, also where its manager asks as a client does", () => {
    script.message("n1", "request", { from: "n2", to: "n1", req: 1, op: "get", key: "cluster", ensemble: "root" });
    script.message("n1", "response", { from: "n1", to: "n2", req: 1, op: "get", ensemble: "root", code: "ok" });
    script.message("n2", "put", { from: "n1", to: "n2", req: 9, key: "a" });
    script.message("n1", "request", { from: "c9", to: "n1", req: 2, op: "get", key: "a" });
    const { lanes, rows } = sequenceOf(script.entries);
    expect(lanes).toEqual(["n1", "n2", "c9"]);
    expect(rows.map(({ label, isHeartbeat }) => [label, isHeartbeat])).toEqual([
      ["get cluster", true],
      ["ok (get)", true],
      ["put a", false],
      ["get a", false],
    ]);
  });

  it("knows that a message arrived when it was answered, though no chart took it", () => {
    script.record("n1", { actor: "exchange:demo/n1", machine: "exchange", data: { sent: [["n2", 7, "tree"]] } });
    const asked = () => sequenceOf(script.entries).rows.find(({ label }) => label === "tree");
    expect(asked()?.isUnseen).toBe(true);
    script.record("n1", {
      actor: "exchange:demo/n1",
      machine: "exchange",
      event: "reply",
      data: { from: "n2", req: 7, body: "pages" },
    });
    expect(asked()?.isUnseen).toBe(false);
  });

  it("gives each of two requests on one key its own round", () => {
    script.message("n1", "request", { from: "c1", to: "n1", req: 1, op: "put", key: "a" });
    script.message("n1", "request", { from: "c2", to: "n1", req: 5, op: "put", key: "a" });
    const first = script.message("n2", "put", { from: "n1", to: "n2", req: 90, key: "a" });
    script.message("n1", "reply", { from: "n2", to: "n1", req: 90, body: "stored" });
    script.message("n1", "response", { from: "n1", to: "c1", req: 1, code: "ok" });
    const second = script.message("n2", "put", { from: "n1", to: "n2", req: 91, key: "a" });
    script.message("n1", "reply", { from: "n2", to: "n1", req: 91, body: "stored" });
    const causes = new Causes(script.entries);
    expect(causes.causeOf(first)?.entry.record.data["from"]).toBe("c1");
    expect(causes.causeOf(second)?.entry.record.data["from"]).toBe("c2");
  });

  it("says how many messages were not told of", () => {
    script.message("n1", "put", { from: "n2", to: "n1", req: 1, key: "a", untold: 17 });
    expect(countSkipped(script.entries)).toBe(17);
  });
});

it("has plain words for every transition between the peer's top-level states", () => {
  const top = (path: string): string => path.split(".")[0]!;
  const moves = chartDefinition(peerMachine).transitions.filter(({ source, targets }) =>
    targets.some((target) => top(target) !== top(source)),
  );
  expect(moves).not.toEqual([]);
  expect(moves.filter(({ source, label, guard }) => reasonFor(top(source), label, guard) === undefined)).toEqual([]);
});

describe("filters", () => {
  it.each([
    ["event:commit to:probe", true],
    ["ensemble:demo node:n1 from:following", true],
    ["ensemble:other", false],
    ["from:inContact", true],
    ["from:leader.inContact", true],
    ["from:leader", false],
    ["-event:commit", false],
    ["-node:n2 epoch:4", true],
    ["followerTimeout", false],
    ["request:n2:7", true],
    ["stepdown", true],
  ])("%s", (text, expected) => {
    const entry = script.move("n1", "following.leader.inContact", "probe.asking", {
      event: "commit",
      cause: "n2:7",
      effects: ["stepDown"],
      context: { epoch: 4 },
    });
    expect(parseFilter(text)(entry)).toBe(expected);
  });
});

it("members come from the newest fact, both views while they are joint", () => {
  const of = (epoch: number, seq: number, ...views: string[][]) => ({ epoch: 9, fact: { epoch, seq }, views });
  const joint = [of(2, 7, ["n1"]), of(3, 1, ["n1", "n2", "n4"], ["n1", "n2", "n3"]), of(3, 0, ["n1"])];
  expect(viewsText(viewsOf(joint))).toBe("n1, n2, n3 → n1, n2, n4");
  expect(viewsText(viewsOf([of(1, 1, ["n1", "n2"])]))).toBe("n1, n2");
  expect(viewsOf([{ nodes: 3 }])).toEqual([]);
  expect(viewsOf([])).toEqual([]);
});

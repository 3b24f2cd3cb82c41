/** Which episodes a history has, and the order of their steps. Source: docs/reference/INSPECTOR_PAGE.md, "Episodes". */
import { describe, expect, it } from "vitest";
import { sequenceOf, causalOrder } from "#visualizer/cluster/sequence";
import { scenesOf } from "#visualizer/episodes/scenes";
import { storedEpisode } from "#visualizer/episodes/stored-episode";
import { Script } from "../entries.ts";

const sentencesOf = (script: Script): string[] => script.episodes.map(({ sentence }) => sentence);
const ofExchange = { actor: "exchange:demo/n2", machine: "exchange" };

function elect(script: Script, ensemble = "demo"): void {
  const part = {
    actor: `peer:${ensemble}/n2`,
    context: { epoch: 2, leader: "n1", views: [["n1", "n2", "n3"]] },
  };
  script.move("n2", "following", "following", part);
  script.move("n2", "following", "prepare", part);
  script.move("n2", "prepare", "leading", part);
}

describe("the list of episodes", () => {
  it("says that the leader was cut off while that is in force", () => {
    const script = new Script();
    script.faults({ cuts: [["n1", "n4"]] });
    elect(script);
    expect(sentencesOf(script)[0]).toMatch(/^n1 was cut off, and n2/);
  });

  it.each([
    ["n1 was killed", "was killed"],
    ["n1 was cut off", "stopped answering"],
    ["failed: n1 was killed", "stopped answering"],
    ["n10 was killed", "stopped answering"],
  ])("after the note '%s', says that the leader %s", (note, fate) => {
    const script = new Script();
    script.note(note);
    elect(script);
    expect(sentencesOf(script)).toEqual([`n1 ${fate}, and n2 was elected to lead demo after a search of 1 ms.`]);
  });

  it.each([
    [0, "complete", []],
    [1200, "complete", ["n2 compared its data, and copied 1,200 keys of demo from n1 in 1 ms."]],
    [1, "failed", ["n2 compared its data, and copied 1 key of demo from n1 before the exchange broke off."]],
  ])("tells an exchange of %i keys that is %s only if it has copied something", (pulled, end, sentences) => {
    const script = new Script();
    script.move("n2", "choosing", end, { ...ofExchange, context: { peers: ["n1#2"] } });
    script.move("n2", end, end, { ...ofExchange, kind: "stopped", context: { pulled } });
    expect(sentencesOf(script)).toEqual(sentences);
  });

  it.each([
    ["put", 3, 2, /2 replies in 1 ms\.$/],
    ["get", 3, 3, /2 replies in 1 ms\.$/],
    ["put", 3, 3, /took 3 replies, because not all of them counted/],
    ["put", 4, 3, /asked 4 vnodes, and needed that quorum among both the old and the new owners/],
  ])("explains the quorum of a %s that has asked %i vnodes and got %i replies", (op, asked, replied, sentence) => {
    const script = new Script();
    const vnodes = (length: number) => Array.from({ length }, (_, partition) => ({ partition }));
    const context = { op, n: 3, required: 2, remaining: 0, preferenceList: vnodes(asked), replies: vnodes(replied) };
    script.move("n1", "stop", "stop", { machine: "request", kind: "stopped", context });
    expect(sentencesOf(script)[0]).toMatch(sentence);
  });

  it("does not call an abandoned change of members done", () => {
    const script = new Script();
    script.move("n1", "leading.views.stable", "leading.views.proposed");
    expect(sentencesOf(script)).toEqual([]);
    script.move("n1", "leading.views.proposed", "leading.views.stable");
    expect(sentencesOf(script)).toEqual(["The leader n1 gave up changing the members of demo after 1 ms."]);
  });

  it("has only the chosen ensemble's election of a thousand at once", () => {
    const script = new Script();
    for (let n = 0; n < 1000; n += 1) elect(script, `e${n}`);
    expect(
      script
        .heard()
        .chronicle.episodes.worthListing("e7")
        .map(({ title }) => title),
    ).toEqual(["n2 was elected to lead e7"]);
  });

  it.each(["request", "exchange"])("keeps an election through a flood of the chart %s", (machine) => {
    const script = new Script();
    elect(script);
    for (let n = 0; n < 5000; n += 1)
      script.move("n1", "waiting", "stop", { actor: `${machine}:n1`, machine, kind: "stopped" });
    expect(script.episodes.filter(({ kind }) => kind === "election")).toHaveLength(1);
  });
});

it("a durable actor's replay has its innermost states, and no dropped input", () => {
  const step = { step: 1, atMs: 0, event: "go", state: "" };
  const episode = storedEpisode("o1", [
    { ...step, paths: ["new"] },
    { ...step, paths: [], dropReason: 0 },
    { ...step, paths: ["paid", "paid.packing"] },
  ]);
  expect(scenesOf(episode!).map(({ actors }) => actors[0]?.at)).toEqual([["new"], ["paid.packing"]]);
});

describe("a cause that reaches the inspector late stands before its effect", () => {
  it.each([true, false])("the question of an exchange, if its receipt is traced: %s", (isTraced) => {
    const script = new Script();
    if (isTraced)
      script.record("n1", { event: "exchange", cause: "n2:7", data: { from: "n2", sent: [["n2", 7, "exchanging"]] } });
    script.move("n2", "prefollow", "following", { effects: ["startExchange"] });
    const data = { from: "n1", req: 7, body: "exchanging", sent: [["n1", 7, "exchange"]] };
    script.record("n2", { ...ofExchange, event: "reply", cause: "n1:7", data });
    expect(sequenceOf(script.entries).rows.map(({ label }) => label)).toEqual([
      "prefollow → following",
      "exchange",
      "exchanging",
    ]);
  });

  it.each([
    ["a vote", { event: "quorumMet", cause: "n2:7" }, { data: { sent: [["n1", 7, "promise"]] } }],
    ["a handover", { event: "handover", data: { from: "n2" } }, { effects: ["handOver"] }],
    [
      "a fetch",
      {
        machine: "messages",
        actor: "messages:n1",
        event: "fetch",
        cause: "n2:7",
        data: { ensemble: "demo", to: "n1#2" },
      },
      { ...ofExchange, data: { sent: [["n1#2", 7, "fetch"]] } },
    ],
  ])("%s", (_, effect, cause) => {
    const script = new Script();
    script.record("n1", effect);
    script.record("n2", cause);
    expect(causalOrder(script.entries).map(({ serial }) => serial)).toEqual([2, 1]);
  });
});

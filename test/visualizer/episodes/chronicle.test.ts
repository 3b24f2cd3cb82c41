/** The server keeps each election once, with its cause. Source: docs/reference/INSPECTOR_PAGE.md, "The first screen". */
import { Readable } from "node:stream";
import { beforeEach, describe, expect, it } from "vitest";
import type { LeaderChange } from "#protocol/consensus/leader-change";
import { explainElection } from "#visualizer/cluster/election-explanation";
import { readRecording, recordingLines } from "#visualizer/history/recording";
import { type HelloFrame, streamVersion } from "#visualizer/history/stream";
import type { LiveState } from "#visualizer/server/live-state";
import { Script } from "../entries.ts";

let script: Script;
beforeEach(() => {
  script = new Script();
});

const views = [["n1", "n2", "n3"]];
const now = (): number => 1000 + script.entries.length;

function follow(node: string, leader = "n1"): void {
  script.move(node, "following", "following", { context: { epoch: 4, leader, views } });
}

function elect(node = "n2", epoch = 5): void {
  const context = { epoch, views };
  script.move(node, "following", "probe", { event: "leaderGone", context });
  script.move(node, "probe", "election", { context });
  script.move(node, "election", "prepare", { context });
  script.move(node, "prepare", "prelead", { data: { replies: ["n3"] }, context });
  script.move(node, "prelead", "leading", { context });
}

/** Reports a change that a node has noticed just now. */
function report(seenBy: string, part: Partial<LeaderChange> = {}): void {
  const change = {
    ensemble: "demo",
    leader: "n2",
    epoch: 5,
    previous: "n1",
    seenBy,
    lostAtMs: now(),
    electedAtMs: now(),
  };
  script.report(seenBy, "leaders", {
    changes: [{ ...change, kind: "silence", cause: "the leader was silent", ...part }],
  });
}

function storyOf({ chronicle }: LiveState = script.heard()): string[] {
  const [election] = chronicle.view({ ensemble: "demo", have: [] }).elections;
  return explainElection(election!, chronicle.episodes.get(election!.episode), () => undefined).map(({ text }) => text);
}

describe("the story of an election", () => {
  it("begins with the fault, has the peers' account, and then links each step of the winner", () => {
    follow("n2");
    script.note("n1 was killed");
    elect();
    script.gone("n1");
    const { elections, last } = script.told;
    const lines = explainElection(elections[0]!, script.episodes[0], () => undefined);
    expect(lines.map(({ part, serial }) => `${part} ${serial}`).join()).toBe(
      "end 2,end undefined,way 3,way 4,way 5,way 6,lead 7",
    );
    expect(lines.slice(0, 3).map(({ text }) => text)).toEqual([
      "n1 was killed, by the controls of this page.",
      expect.stringContaining("n1, which led, fell silent"),
      expect.stringContaining("nobody is there to answer for the leader"),
    ]);
    expect(last).toEqual({ election: expect.objectContaining({ leader: "n2", previous: "n1" }) });
  });

  it("stays the same when the log has rolled over, also in a recording", async () => {
    follow("n2");
    script.note("n1 was killed");
    elect();
    const story = storyOf();
    for (let n = 0; n < 10_000; n += 1)
      script.move("n3", `s${n}`, `s${n + 1}`, { actor: "lease:demo/n3", machine: "lease" });
    const live = script.heard(512);
    const hello = { type: "hello", version: streamVersion, cluster: "test" } as HelloFrame;
    const text = [...recordingLines(hello, { type: "definitions", machines: [] }, live)].join("");
    const recorded = await readRecording("file", () => Readable.from([text]));
    expect([live.retention.first > 5000, storyOf(live), storyOf(recorded.live)]).toEqual([true, story, story]);
  });

  it("takes the peer's report over its step, and has no step from before a hole in the trace", () => {
    follow("n2");
    script.move("n2", "following", "probe", { context: { epoch: 4 } });
    script.lapse();
    script.move("n2", "probe", "leading", { context: { epoch: 5 } });
    expect(storyOf()[0]).toBe("No node has told the cause.");
    report("n2", { kind: "connection", cause: "n2 had lost its connection to NATS", lostAtMs: now() - 22_000 });
    expect(storyOf()).toEqual([
      "The leadership of n1 ended: n2 had lost its connection to NATS. n2 led 22.0 s after that was noticed.",
      "The inspector has not seen its first steps.",
      expect.stringContaining("n2: probe → leading"),
    ]);
    expect(script.episodes.map(({ sentence }) => sentence)).toEqual([
      "n1 was out of reach without NATS, and n2 was elected to lead demo.",
    ]);
  });

  it("tells a step down by the reason that the old leader's step has", () => {
    script.move("n1", "leading", "probe", { event: "stepDown", data: { reason: "its disk is full" } });
    follow("n2");
    elect();
    expect(storyOf().slice(0, 2)).toEqual([
      expect.stringContaining("The leadership of n1 ended: its disk is full."),
      "n1: leading → probe, as it was asked to step down.",
    ]);
  });

  it("gets a voter's steps whether they arrive before or after the winner's", () => {
    const vote = (node: string): void => {
      script.move(node, "following", "prefollow", { context: { epoch: 5 } });
      script.move(node, "prefollow", "following", { context: { epoch: 5 } });
    };
    vote("n3");
    elect();
    vote("n4");
    expect(script.episodes.map(({ kind, steps }) => [kind, steps.length])).toEqual([["election", 9]]);
  });

  it("ignores whatever else a trace has in the place of changes", () => {
    for (const changes of [null, 7, [null, { ensemble: "demo" }, "text"]]) script.report("n2", "leaders", { changes });
    expect(script.told.elections).toEqual([]);
  });
});

describe("the fault that has ended a leadership", () => {
  it("is the loss of messages, and not a healed pause, another ensemble's step down or a refused command", () => {
    follow("n2");
    script.faults({ paused: ["n1", "n3"] });
    const restarted = "n1 was restarted";
    for (const text of ["n1 was paused", "n1 was resumed", restarted, `failed: ${restarted}`]) script.note(text);
    script.note("n1 was told to step down as leader of root");
    script.faults({ dropPercent: 100 });
    report("n2");
    expect(storyOf()[0]).toBe("These faults were in force: 100 of 100 messages are lost.");
  });

  it.each([
    [["n2", "n3", "n9"], "These faults were in force: n2 and n3 are dead."],
    [["n3", "n9"], "The leadership of n1 ended: no quorum."],
  ])("is the death of %j only if they were the leader's majority", (dead, expected) => {
    follow("n2");
    script.faults({ dead });
    report("n1", { kind: "quorum", cause: "no quorum" });
    expect(storyOf()[0]).toBe(expected);
  });

  it("is found although the member that tells of it was paused until all was healed", () => {
    follow("n2");
    const heardAtMs = now();
    script.faults({ paused: ["n2", "n3"] });
    script.note("n1 was killed");
    script.faults({});
    report("n2", { heardAtMs });
    expect(storyOf()[0]).toBe("These faults were in force: n2 and n3 are paused.");
  });
});

describe("the last change", () => {
  it("is the loss of a follower, until a later election", () => {
    follow("n3");
    report("n2");
    script.gone("n3");
    expect(script.told.last.loss).toMatchObject({ node: "n3", isRemoved: false });
    script.note("");
    report("n2", { epoch: 6, previous: "n2" });
    expect(script.told.last).toEqual({ election: expect.objectContaining({ epoch: 6 }) });
  });

  it.each(["before", "after"])("says that a node has left if a manager reports that %s its silence", (when) => {
    script.move("n5", "enabled", "leaving", { actor: "manager:n5", machine: "manager" });
    if (when === "after") script.gone("n5");
    script.report("n1", "members", { lines: [], removed: ["n5"] });
    if (when === "before") script.gone("n5");
    expect(script.told.last.loss).toMatchObject({ node: "n5", isRemoved: true, episode: 1 });
    expect(script.episodes.map(({ title }) => title)).toEqual(["n5 left the cluster"]);
  });

  it("is an election that no page has seen, and not a node whose silence is noticed after it", () => {
    follow("n5");
    script.lapse();
    report("n2");
    script.gone("n5");
    expect(script.told.last).toEqual({ election: expect.objectContaining({ epoch: 5 }) });
  });

  it("is that of the chosen moment", () => {
    follow("n2");
    elect();
    const { serial } = script.gone("n3");
    elect("n1", 6);
    const { last } = script.heard().chronicle.view({ ensemble: "demo", have: [], upTo: serial });
    expect(last).toMatchObject({ election: { epoch: 5 }, loss: { node: "n3" } });
  });
});

it("tells of a repair, although an empty exchange has followed it", () => {
  const part = { actor: "exchange:demo/n3", machine: "exchange" };
  const runs = [200, 0].map((userKeys) => script.move("n3", "asking", "complete", { ...part, context: { userKeys } }));
  expect(script.told).toMatchObject({ repair: runs[0], runs: [{ lastStep: runs[1] }] });
});

it("says that the list of episodes is cut, and sends none that a page has", () => {
  for (let epoch = 1; epoch <= 31; epoch += 1) elect("n2", epoch);
  const { chronicle } = script.heard();
  const have = chronicle.episodes.all.map(({ id, revision }) => `${id}.${revision}`);
  const { listed, isCut, episodes } = chronicle.view({ ensemble: "demo", have });
  expect([listed.length, isCut, episodes.every(Number.isInteger)]).toEqual([30, true, true]);
});

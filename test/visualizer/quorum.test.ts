/** What the page says of faults, votes and puts. Source: docs/reference/INSPECTOR_PAGE.md. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { catalogue } from "#machines/catalogue";
import { chartDefinition } from "#visualizer/chart/definition";
import { overviewOf, partsOf } from "#visualizer/chart/parts";
import { areConnected, faultless, withCut } from "#visualizer/cluster/faults";
import { scenesOf } from "#visualizer/episodes/scenes";
import { tallyAfter, tallyOf } from "#visualizer/episodes/tally";
import { Script } from "./entries.ts";

const nodes = ["n1", "n2", "n3", "n4", "n5"];

const put = { ensemble: "demo", key: "k", code: "ok", message: "no room", tookMs: 2 };

it("a further cut never connects two nodes", () => {
  fc.assert(
    fc.property(fc.array(fc.subarray(nodes)), (additions) => {
      let before = faultless;
      for (const added of additions) {
        const after = { ...before, cuts: withCut(before.cuts, [...before.cuts.flat(), ...added]) };
        const healed = nodes.filter((a) => nodes.some((b) => areConnected(after, a, b) && !areConnected(before, a, b)));
        expect(healed).toEqual([]);
        expect(after.cuts.flat()).toEqual(expect.arrayContaining(added));
        before = after;
      }
    }),
  );
});

it("a put counts each vote once, in the leader's order, and has its quorum at the response", () => {
  fc.assert(
    fc.property(fc.shuffledSubarray(nodes, { minLength: 3 }), fc.subarray(nodes), (voters, repeated) => {
      const script = new Script();
      const trace = (event: string, data: object, node = "n1") =>
        script.message(node, event, { followed: "k", req: 7, ...data });
      trace("request", {}, "n2");
      trace("response", { code: "redirect" }, "n2");
      trace("request", {});
      trace("replicate", { views: [nodes] });
      for (const [at, from] of voters.entries()) {
        trace("reply", { from: "n5", followed: "another" });
        for (let count = repeated.includes(from) ? 2 : 1; count > 0; count -= 1)
          trace(from === "n1" ? "fsync" : "reply", { from });
        if (at === 2) trace("response", { code: "ok" });
      }
      script.note("", { put });
      const [episode] = script.episodes;
      const scenes = scenesOf(episode!);
      expect(episode?.sentence).toContain("3 of 5");
      expect(scenes).toHaveLength(4 + voters.length);
      expect(scenes.at(-1)?.tally?.voters).toEqual(voters);
      expect(scenes[scenes.findIndex(({ tally }) => tally?.isMet) + 1]?.caption?.heading).toBe("n1 responds");
    }),
  );
});

it.each([
  [["n3#2"], "in one round trip, witnessed by n3", ["n1", "n3"], ["n1", "n3"]],
  [[], "without a witness", ["n1"], undefined],
])("a get is told by its last attempt, whose witnesses are %j", (witnesses, how, asked, voters) => {
  const script = new Script();
  // The client has its response before the inspector has the trace.
  script.note("", { put: { ...put, op: "get" } });
  for (const [node, req, named] of [["n1", 8, witnesses] as const, ["n2", 7, ["n1"]] as const]) {
    script.message(node, "witnesses", { followed: "k", req, witnesses: named, views: [nodes.slice(0, 3)] });
    script.message(node, "request", { followed: "k", req });
    script.message(node, "response", { followed: "k", req, code: "absent" });
  }
  const [episode] = script.episodes;
  const scenes = scenesOf(episode!);
  expect(episode?.sentence).toBe(`A get from demo took 2 ms, ${how}.`);
  expect(scenes[1]?.messages.flatMap(({ to }) => to)).toEqual(asked);
  expect(scenes.at(-1)?.tally?.voters).toEqual(voters);
});

it.each([
  [{ paused: ["n1"], cuts: [["n2"]] }, "n1 is paused and n2 is cut off, so no node has a majority"],
  [{ cuts: [["n1", "n2"]] }, "no room"],
  [{ paused: ["n1"] }, "no room"],
])("a failed put blames the faults %j only if they leave no majority", (faults, reason) => {
  const script = new Script();
  script.faults({});
  for (const node of nodes) script.live(node);
  script.report("n1", "members", { lines: ["demo n1 n2 n3"] });
  script.faults(faults);
  script.note("", { put: { ...put, code: "UNAVAILABLE" } });
  const [episode] = script.episodes;
  expect(episode?.sentence).toBe(`A put to demo failed: ${reason}.`);
});

it("a quorum of joint views needs a majority of each", () => {
  const views = [nodes.slice(2), nodes.slice(0, 3)];
  expect(tallyOf(views, ["n3", "n4"], "")).toMatchObject({ voters: ["n3"], isMet: false });
  expect(tallyOf(views, ["n2", "n3", "n4"], "")).toMatchObject({ isMet: true });
});

it("an election counts only the votes of one round for one candidate", () => {
  const script = new Script();
  const vote = (node: string, candidate: string, req: number) =>
    script.record(node, {
      event: "prepare",
      data: { sent: [[candidate, req, "promise"]] },
      context: { views: [nodes] },
    });
  const tally = tallyAfter([vote("n2", "n1", 6), vote("n3", "n5", 7), vote("n4", "n1", 7)]);
  expect(tally).toMatchObject({ voters: ["n1", "n4"], of: 5, isMet: false });
});

it.each([
  ["following", "n2 stopped answering, and n1 was elected to"],
  ["leading", "n1 lost its majority, and was elected again to"],
])("a winner that was %s, with a fact that names itself, has not stopped answering", (state, sentence) => {
  const script = new Script();
  const context = { epoch: 2, candidate: "n2", leader: "n2", fact: { epoch: 1, leader: "n1" } };
  script.move("n1", "probe", state, { context });
  script.note("n2 was paused");
  script.note("all faults were healed");
  script.move("n1", state, "probe", { context });
  script.move("n1", "probe", "leading", { context: { epoch: 3 } });
  expect(script.episodes[0]?.sentence).toContain(sentence);
});

it.each([
  ["peer", ["repair", "exchange"]],
  ["exchange", []],
  ["manager", []],
])("an arrow leads to each state in the overview of %s, but for %j", (name, left) => {
  const definition = chartDefinition(catalogue[name]!);
  const targets = partsOf(definition, overviewOf(definition, true)).edges.map(({ target }) => target);
  const others = definition.states.filter(({ parent, initial }) => parent === "" && !initial).map(({ path }) => path);
  expect(others.filter((path) => !targets.includes(path))).toEqual(left);
});

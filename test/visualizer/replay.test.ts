/** What a replay shows together, and how long it takes. Source: docs/reference/INSPECTOR_PAGE.md, "The player". */
import fc from "fast-check";
import { expect, it } from "vitest";
import type { Episode } from "#visualizer/episodes/episode";
import { scenesOf } from "#visualizer/episodes/scenes";
import { timingOf } from "#visualizer/episodes/timing";
import { Script } from "./entries.ts";

const members = fc.integer({ min: 3, max: 7 }).map((count) => Array.from({ length: count }, (_, at) => `n${at + 1}`));

/** In each failed round, the drawn nodes stand in vain. Then n2 wins. Each step answers a message, which takes longest. */
function electionOf(nodes: readonly string[], failedRounds: readonly (readonly string[])[]): Episode {
  const script = new Script();
  const move = (movers: readonly string[], before: string, after: string): void => {
    const data = { from: "n1", sent: [["n1", 1, "ok"]] };
    for (const node of movers)
      script.move(node, before, after, { transitions: [`${before}|${after}|0`], data, context: { epoch: 2 } });
  };
  const voters = nodes.slice(2);
  move(nodes.slice(1), "following", "probe");
  for (const candidates of failedRounds) {
    move(candidates, "probe", "election");
    move(candidates, "election", "prepare");
    move(candidates, "prepare", "probe");
  }
  move(nodes.slice(1), "probe", "election");
  move(["n2"], "election", "prepare");
  move(voters, "election", "prefollow");
  move(["n2"], "prepare", "prelead");
  move(voters, "prefollow", "following");
  move(["n2"], "prelead", "leading");
  return script.episodes[0]!;
}

const elections = members.chain((nodes) =>
  fc.array(fc.shuffledSubarray(nodes.slice(1)), { maxLength: 20 }).map((rounds) => electionOf(nodes, rounds)),
);

function expectLength(episode: Episode, maxMs: number): void {
  const { staysMs } = timingOf(episode.kind, scenesOf(episode));
  expect(staysMs[0]).toBeLessThan(1000);
  expect(staysMs.reduce((sum, ms) => sum + ms)).toBeLessThanOrEqual(maxMs);
}

it("an election takes at most 25 seconds, shows each step in one scene, and tells the winning round in full", () => {
  fc.assert(
    fc.property(elections, (episode) => {
      expectLength(episode, 25_000);
      const scenes = scenesOf(episode);
      expect(scenes.flatMap(({ steps }) => steps)).toEqual(episode.steps.toSorted((a, b) => a.serial - b.serial));
      expect(scenes.slice(-5).map(({ step, caption }) => caption ?? step?.record.after[0])).toEqual([
        "prepare",
        "prefollow",
        "prelead",
        "following",
        "leading",
      ]);
      for (const [at, { actors }] of scenes.entries())
        for (const { record } of scenes[at]!.steps) {
          const last = scenes[at]!.steps.findLast((one) => one.record.node === record.node);
          expect(actors.find(({ node }) => node === record.node)?.at).toEqual(last?.record.after);
        }
    }),
  );
});

it("simultaneous steps play together, and any number of repeated rounds is one line", () => {
  fc.assert(
    fc.property(members, fc.integer({ min: 2, max: 20 }), (nodes, rounds) => {
      const standing = nodes.slice(1);
      const scenes = scenesOf(electionOf(nodes, Array(rounds).fill(standing)));
      expect(scenes).toHaveLength(11);
      expect(scenes[1]?.steps.map(({ record }) => record.node)).toEqual(standing);
      expect(scenes[5]?.caption?.heading).toContain(`repeat ${standing.length * (3 * rounds - 2)} steps`);
    }),
  );
});

it("a put takes at most 10 seconds", () => {
  fc.assert(
    fc.property(members, (nodes) => {
      const script = new Script();
      const trace = (event: string, data: object) => script.message("n1", event, { followed: "k", req: 7, ...data });
      trace("request", {});
      trace("replicate", { views: [nodes] });
      for (const from of nodes) trace(from === "n1" ? "fsync" : "reply", { from });
      trace("response", { code: "ok" });
      const put = { ensemble: "demo", key: "k", code: "ok", message: "", tookMs: 2 };
      script.note("", { put });
      expectLength(script.episodes[0]!, 10_000);
    }),
  );
});

it("an exchange of any size takes at most 25 seconds, and its folded rounds count", () => {
  fc.assert(
    fc.property(fc.integer({ min: 1, max: 200 }), (batches) => {
      const script = new Script();
      let pulled = 0;
      const move = (before: string, event: string, after: string, kind: "step" | "stopped" = "step") =>
        script.move("n2", before, after, {
          ...{ actor: "exchange:demo/n2", machine: "exchange", kind, event },
          ...{ transitions: [`${before}|${event}|0`], context: { pulled, peers: ["n1"] } },
        });
      move("choosing", "chosen", "comparing.reading");
      for (let batch = 0; batch < batches; batch += 1) {
        move("comparing.reading", "pagesRead", "pulling");
        pulled += 10;
        move("pulling", "stored", "comparing.reading");
      }
      move("comparing.reading", "done", "complete");
      move("complete", "", "complete", "stopped");
      const [episode] = script.episodes;
      expectLength(episode!, 25_000);
      expect(scenesOf(episode!).at(-1)).toMatchObject({ compared: batches, fetched: 10 * batches });
    }),
  );
});

/** The card "Health" is red only if calls fail. Source: docs/reference/INSPECTOR_PAGE.md, "The first screen". */
import { expect, it } from "vitest";
import { healthCommands } from "#cli/inspect/health-command";
import { healthCommand } from "#visualizer/history/stream";
import { form, three } from "../../services/ring/simulated-ring.ts";

const ask = ({ run, api }) => run(() => healthCommands(api)[healthCommand].run({}));

it.each([0, 50, 150])("reports no outage that has ended, if asked %i ms after the leader's crash", async (ms) => {
  const formed = await form();
  const leader = formed.cluster.leader("root");
  formed.cluster.crash(leader);
  await formed.pass(ms);
  expect(await ask(formed)).toMatchObject({
    impact: { tone: "weak", headline: `Working without ${leader}` },
    problems: [{ kind: "node-down", node: leader }],
  });
});

it("reports an outage that lasts", async () => {
  const formed = await form();
  const leader = formed.cluster.leader("root");
  formed.cluster.crash(leader);
  formed.cluster.crash(three.find((name) => name !== leader));
  expect((await ask(formed)).impact).toEqual({ tone: "bad", headline: "No leader for root" });
});

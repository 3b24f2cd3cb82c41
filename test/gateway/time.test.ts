/** What a gateway promises about time, and what it does when its cluster is replaced. Time is virtual. */
import { expect, it } from "vitest";
import { Discovery } from "#gateway/discovery";
import { Dispatcher } from "#gateway/dispatcher";
import { seededRandom, TestCluster } from "#test/services/node/cluster";
import { ManualClock } from "#test/support/manual-clock";
import { ApiSubjects } from "#transport/api-subjects";
import { type Ask, askDirectly, bodyOf } from "./support.ts";

async function formed(node: string, beside?: TestCluster): Promise<TestCluster> {
  const shared = beside && { network: beside.network, clock: beside.clock, seed: 99 };
  const cluster = new TestCluster([node], { first: [node], ...shared });
  cluster.start();
  await cluster.serving("root");
  await cluster.serving();
  return cluster;
}

async function begin() {
  const cluster = await formed("n1");
  const serving: boolean[] = [];
  let clients = 0;
  const gateway = new Dispatcher({
    connect: async () => cluster.client(`gateway${(clients += 1)}`),
    clock: cluster.clock,
    random: seededRandom(1),
    log: { write: () => undefined },
    onServing: (isServing) => void serving.push(isServing),
  });
  const ask: Ask = (call, fields) => cluster.result(askDirectly(gateway, "demo")(call, fields));
  return { cluster, gateway, ask, serving };
}

it("a gateway serves nobody while two clusters answer, and then the one that is left", async () => {
  const { cluster, gateway, ask, serving } = await begin();
  await ask("put", { key: "k", value: 1 });
  cluster.kill("n1");
  await formed("m1", cluster);
  cluster.start();
  await cluster.serving();
  for (let probe = 0; probe < 2; probe += 1) await cluster.result(gateway.problems());
  await cluster.clock.advance(8000);
  expect([serving, await gateway.problems()]).toEqual([[false], [expect.stringContaining("two clusters")]]);
  expect((await ask("get", { key: "k" })).error.code).toBe("SPLIT_CLUSTER");
  cluster.kill("n1");
  await cluster.until(() => gateway.isServing);
  expect([serving, await ask("get", { key: "k" })]).toEqual([[false, true], { entry: null }]);
});

it("acquire ends within waitMs plus timeoutMs when the leader falls silent", async () => {
  const { cluster, ask } = await begin();
  await ask("acquire", { name: "job", ttlMs: 60_000 });
  const startMs = cluster.clock.now();
  cluster.loses = () => cluster.clock.now() > startMs + 500;
  expect(await ask("acquire", { name: "job", ttlMs: 3000, waitMs: 2000, timeoutMs: 700 })).toHaveProperty("error");
  expect(cluster.clock.now() - startMs).toBeLessThan(2750);
});

it("the validity of a lock includes the wait in a gateway that has stopped", async () => {
  const { cluster, gateway } = await begin();
  const body = bodyOf("demo", { name: "job", ttlMs: 3000, waitMs: 60_000 });
  const { validForMs } = JSON.parse((await cluster.result(gateway.answer("any", "acquire", body, 4096, 50_000))).body);
  expect(validForMs).toBeGreaterThan(51_000);
  expect(validForMs).toBeLessThan(53_000);
});

it("a TTL does not grow when it is written back, and counts down in the changes", async () => {
  const { cluster, ask } = await begin();
  const { cursor } = await ask("changes", { prefix: "" });
  await ask("put", { key: "k", value: 1, ttlMs: 600_000 });
  for (let count = 0; count < 5; count += 1) await ask("update", (await ask("get", { key: "k" })).entry);
  await cluster.clock.advance(5000);
  const { events } = await ask("changes", { prefix: "", cursor });
  for (const { entry } of [events[0], await ask("get", { key: "k" })]) expect(entry.ttlMs).toBeCloseTo(595_000, -3);
});

it("the processing time of discovery fits a signed 64-bit integer", () => {
  const discovery = new Discovery("id", "demo", new ApiSubjects("demo"), new ManualClock(0, 0));
  discovery.record("get", { body: "{}" }, 1e14);
  const [, digits = "none"] = /"processing_time":(\d+),/.exec(discovery.answer("STATS")?.body ?? "") ?? [];
  expect(BigInt(digits)).toBeLessThan(2n ** 63n);
});

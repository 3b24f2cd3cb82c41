/** What the calls of a kind store besides its actors. */
import { expect, it } from "vitest";
import { useTestCluster } from "#test/support/test-cluster";
import { ensemble, machineOf, started, until } from "../support.ts";

const cluster = useTestCluster(ensemble);

it("the first start stores the chart, also without a worker", async () => {
  const { store, name } = await started(cluster(), machineOf({ initial: "idle", states: { idle: {} } }));
  expect(await until(() => store.get(`actors/${name}/chart`))).toHaveProperty("value");
});

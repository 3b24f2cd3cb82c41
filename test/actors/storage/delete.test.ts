/** The command line and the inspector report a missing actor by the result of `deleteActor`. */
import { expect, it } from "vitest";
import { deleteActor } from "#actors/storage/operations";
import { useTestCluster } from "#test/support/test-cluster";
import { ensemble, machineOf, operatorOf, started } from "../support.ts";

const cluster = useTestCluster(ensemble);

it("says whether the actor has existed", async () => {
  const { records, call } = operatorOf(await started(cluster(), machineOf({})));
  expect([await deleteActor(records, "a", call()), await deleteActor(records, "a", call())]).toEqual([true, false]);
});

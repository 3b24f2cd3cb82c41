/** The scrub is repeated: docs/internals/STORAGE.md, "A start". */
import { expect, it } from "vitest";
import { scrubIntervalMs, scrubRetryMs } from "#services/storage/scrubs";
import { VirtualClock } from "#test/support/virtual-clock";
import { spoilText, StoreRig } from "./rigs.ts";

it("finds rot that comes after the first scrub, reports a failure, and knows its age", async () => {
  const clock = new VirtualClock();
  const rig = await StoreRig.with({ cold: "never read" }, { clock });
  let failures = 1;
  rig.database = { recheck: () => (failures-- > 0 ? Promise.reject(new Error("EMFILE")) : Promise.resolve(undefined)) };
  await rig.restart("close");
  const pass = (ms: number) => clock.advance(ms).then(() => rig.idle());
  await pass(1000);
  spoilText(rig.memory, "never read");
  await pass(scrubIntervalMs);
  expect([rig.eventTypes, rig.store.scrubAgeMs()]).toEqual([["scrubFailed"], scrubIntervalMs]);
  await pass(scrubRetryMs);
  expect([rig.told, rig.store.scrubAgeMs()]).toEqual([["damaged a"], 0]);
});

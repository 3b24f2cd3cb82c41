/** What docs/reference/ACTOR_RULES.md promises to report, where the runtime cannot know what is right. */
import { expect, it, onTestFinished, vi } from "vitest";
import { fromPromise } from "xstate";
import { durable } from "#api/actors";
import type { Session } from "#services/types/public-types";
import { useTestCluster } from "#test/support/test-cluster";
import { deferred, ensemble, gauge, machineOf, paying, processOf, started } from "./support.ts";

const cluster = useTestCluster(ensemble);

it("an effect that keeps costing its worker the session is reported", async () => {
  let current: Session | undefined;
  const machine = paying(() => current?.end().then(() => deferred().promise));
  const { store, name, client } = await started(cluster(), machine);
  const session: typeof store.session = async (options) => {
    const real = await store.session(options);
    current = real;
    return real;
  };
  const reported = deferred<unknown>();
  const actors = durable(machine, { store: { ...store, session }, name, onError: (error) => reported.resolve(error) });
  const working = actors.work({ signal: new AbortController().signal });
  onTestFinished(() => client.close().then(() => working));
  expect(await reported.promise).toMatchObject({ code: "EFFECT_STUCK", message: expect.stringContaining("blocks") });
  expect(await gauge(actors, "failing")).toBe(1);
});

it("durable warns of inline logic in a child, and its mismatch names bundling", async () => {
  const warn = vi.spyOn(process, "emitWarning").mockReturnValue();
  const inline = machineOf({ invoke: { src: fromPromise(async () => 1) } });
  await processOf(cluster(), machineOf({ invoke: { src: paying(() => 1) } }));
  expect(warn.mock.calls).toEqual([]);
  await processOf(cluster(), paying(inline));
  expect(warn.mock.calls).toEqual([[expect.stringContaining('inline logic of "m"'), "QuorateWarning"]]);
  const { name } = await started(cluster(), inline);
  const other = await processOf(cluster(), machineOf({ invoke: { src: fromPromise(async () => 2) } }), { name });
  await expect(other.actors.get("a")).rejects.toThrow(/bundling.*same build/);
});

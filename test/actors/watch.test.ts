/** The call `watch` and the option `strict` of docs/guides/ACTORS.md. */
import { expect, it } from "vitest";
import { assign } from "xstate";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { all, ensemble, machineOf, started, until } from "./support.ts";

const cluster = useTestCluster(ensemble);
const add = assign({ n: ({ context }) => (context["n"] as number) + 1 });
const on = {
  ADD: { actions: [add, "note"] },
  KNOWN: {},
  END: { guard: ({ context }: { context: { n: number } }) => context.n > 0, target: "over" },
};
const counter = machineOf(
  { context: { n: 0 }, initial: "open", states: { open: { on }, over: { type: "final" } } },
  { actions: { note: () => 1 } },
);

it("a slow reader gets snapshots in order, none twice, and the last one of an actor that has expired", async () => {
  const one = await started(cluster(), counter, { keepMs: 0 });
  one.work();
  const seen: number[] = [];
  for await (const { context, status } of one.actors.watch("a")) {
    if (seen.push(status === "done" ? Infinity : (context as { n: number }).n) > 1) continue;
    for (let n = 0; n < 20; n += 1) await one.actors.send("a", { type: "ADD" });
    await one.actors.send("a", { type: "END" });
    await until(async () => (await one.keys()).length === 0);
  }
  expect(seen).toEqual([...new Set([0, ...seen, Infinity])].sort((a, b) => a - b));
});

it.each(["abort", "delete"])("a watch ends at its %s, and needs an actor", async (how) => {
  const [{ actors }, stop] = [await started(cluster(), counter), new AbortController()];
  const snapshots = actors.watch("a", { signal: stop.signal })[Symbol.asyncIterator]();
  await snapshots.next();
  const next = snapshots.next();
  if (how === "abort") stop.abort();
  else await actors.delete("a");
  expect([(await next).done, await codeOf(all(actors.watch("b")))]).toEqual([true, "NO_SUCH_ACTOR"]);
});

it("strict stores neither an ignored event nor its receipt", async () => {
  const { actors } = await started(cluster(), counter);
  const codes: string[] = [];
  for (const type of ["OTHER", "END", "KNOWN", "ADD", "END"])
    codes.push(await codeOf(actors.send("a", { type }, { strict: true, once: type })));
  expect(codes).toEqual(["EVENT_IGNORED", "EVENT_IGNORED", "ok", "ok", "ok"]);
  expect((await all(actors.history("a"))).map(({ event }) => event.type)).toEqual([
    "xstate.init",
    "KNOWN",
    "ADD",
    "END",
  ]);
});

it("waitFor takes no promise for a condition that is met", async () => {
  const { actors } = await started(cluster(), counter);
  for (const condition of [async () => false, () => Promise.reject(new Error("no"))])
    expect(await codeOf(actors.waitFor("a", condition as never))).toBe("INVALID_ARGUMENT");
});

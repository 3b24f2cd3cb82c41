/** docs/reference/FINDINGS.md, `reset-region`: the finding names the regions that XState resets, and no others. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { createActor, createMachine } from "xstate";
import { mistakesOf } from "#coverage/check/mistakes/mistakes";

const names = ["a", "b", "c"];

/** The event `next` turns each region on, and the state or region at `source` handles `go`. */
function machineWith(source: string, go: object, regions: Record<string, object> = {}) {
  const on = (path: string) => (path === source ? { go } : {});
  const regionOf = (name: string) => ({
    initial: "off",
    on: on(name),
    states: { off: { on: { next: "on" } }, on: { on: on(`${name}.on`) } },
  });
  const states = { ...Object.fromEntries(names.map((name) => [name, regionOf(name)])), ...regions };
  return createMachine({ id: "m", type: "parallel", on: on(""), states });
}

const findings = (machine: ReturnType<typeof machineWith>): string[] =>
  mistakesOf(machine).map(({ isAdvisory, message }) => `${isAdvisory ? "listed" : "possible"} ${message}`);

it("names exactly the regions without a target that a real actor resets", () => {
  const sources = fc.constantFrom("", ...names.flatMap((name) => [name, `${name}.on`]));
  const end = fc.constantFrom("", ".on", ".off");
  fc.assert(
    fc.property(sources, fc.subarray(names), end, fc.boolean(), (source, targeted, state, reenter) => {
      fc.pre(source !== "" || !reenter);
      const machine = machineWith(source, { target: targeted.map((name) => `#m.${name}${state}`), reenter });
      const actor = createActor(machine).start();
      for (const type of ["next", "go"]) actor.send({ type });
      const reset = names.filter((name) => !targeted.includes(name) && actor.getSnapshot().matches({ [name]: "off" }));
      expect(names.filter((name) => findings(machine).join().includes(`"${name}"`))).toEqual(reset);
    }),
    { numRuns: 300 },
  );
});

const jump = { target: "#m.b.off" };
const remembering = { initial: "last", states: { last: { type: "history", target: "x" }, x: {}, y: {} } };

it.each([
  ["a jump past a third region", "a.on", jump, {}, /^possible .*resets "a", "c":/],
  ["a third region with one state", "a.on", jump, { c: {} }, /^listed .*resets "a":/],
  ["a third region that remembers its state", "a.on", jump, { c: remembering }, /^listed .*resets "a":/],
  ["a transition of the parallel state", "", jump, {}, /^listed .*resets "a", "c":/],
  ["a restart of the parallel state", "", { ...jump, reenter: true }, {}, /^$/],
  ["a jump to the history of all regions", "a.on", { target: "#m.all" }, { all: { history: "deep" } }, /^$/],
])("judges %s", (_, source, go, regions, verdict) => {
  expect(findings(machineWith(source, go, regions)).join()).toMatch(verdict);
});

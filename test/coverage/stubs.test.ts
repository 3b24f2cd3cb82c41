/** docs/reference/GENERATED_TESTS.md, "Stubbed guards": only a guard that reads the outside is stubbed, and the report shows the result apart. */
import { createHash } from "node:crypto";
import { existsSync } from "node:fs";
import { createMachine, not, stateIn } from "xstate";
import { expect, it } from "vitest";
import { findModel } from "#coverage/infer/infer-model";
import { planWithSearch } from "#coverage/check/plan-tests";
import { report } from "#coverage/report/report";
import { toText } from "#coverage/report/text-report";

type Args = { context: { n: number; child?: { getSnapshot(): boolean } } };
const limits = { most: 3 };
const isAbove = (n: number): boolean => n > limits.most;
const rules = { isNegative: (n: number) => n < 0 };
const isDebugging = (): boolean => process.env["NO_SUCH_VARIABLE"] === "1";
const store = ((state) => ({ getState: () => state }))({ isReady: false });
class Service {
  isUp = false;
  check(): boolean {
    return this.isUp;
  }
}
const service = new Service();
// oxlint-disable-next-line prefer-const -- the test needs a variable that nothing changes
let highest = 3;
const getHighest = (): number => highest;
const allowed = [1, 2];
/** The search gets this as the text of the machine's file. */
const source = "let highest = 3; const allowed = [1, 2]; function other() { const allowed = []; allowed.push(3); }";

function reportFor(guard: unknown): string {
  const states = { a: { on: { go: { guard, target: "b" }, stay: {} } }, b: { on: { back: "a" } } };
  const { model, routes } = findModel(createMachine({ context: { n: 0 }, initial: "a", states } as never), {
    effort: 0.02,
    source,
  });
  return toText(report(planWithSearch(model, { routes })));
}

it.each<[string, unknown]>([
  ["a pure helper", ({ context }: Args) => isAbove(context.n)],
  ["a pure method", ({ context }: Args) => rules.isNegative(context.n)],
  ["the class of a field", ({ context }: Args) => context.child instanceof Service],
  ["a field that is missing", ({ context }: never) => context["user"]["isAdmin"]],
  ["a hash", ({ context }: Args) => createHash("sha1").update(`${context.n}`).digest("hex") === ""],
  ["a variable that nothing changes", ({ context }: Args) => context.n > getHighest()],
  ["a constant with the name of another function's variable", ({ context }: Args) => allowed.includes(context.n)],
  ["Math through globalThis", ({ context }: Args) => globalThis.Math.abs(context.n) > 0],
  ["the state", not(stateIn("a"))],
])("does not stub a guard that reads %s", (_, guard) => {
  expect(reportFor(guard)).toMatch(/transitions .* 1 of 3\n/);
});

it.each<[string, unknown]>([
  ["the environment through a helper", () => isDebugging()],
  ["a store", () => store.getState().isReady],
  ["a service", () => service.check()],
  ["the disk", ({ context }: Args) => existsSync(`no such file ${context.n}`)],
  ["a child", ({ context }: Args) => context.child?.getSnapshot()],
])("stubs a guard that reads %s", (_, guard) => {
  expect(reportFor(guard)).toMatch(/3 of 3, 2 only through stubs\n.*only through a stubbed guard:\n +state b\n/s);
});

/** docs/reference/GENERATED_TESTS.md, "What a test asserts": the names of constants, and the prose in `meta`. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { emit } from "#coverage/suite/emit";
import { differences, edited, fileOf, machineOf, planOf, write } from "./chart-source.ts";
import { failures } from "./failures.ts";

const help = `{ initial: "shut", states: {
  shut: { meta: { purpose: "The panel is not shown." }, on: { open: "help" } },
  help: { meta: { page: "/help", style: "flex items-center gap-2 p-4", hints: ["Press a key to go on"] } },
} }`;

it.each([
  ["is not shown", "is hidden from the user", 0],
  ["Press a key", "Click a button", 0],
  ["/help", "/", 1],
  ["gap-2", "gap-3", 1],
])("after %s in meta becomes %s, %i tests fail", (before, after, count) => {
  expect(failures(write(help), machineOf(edited(help, [before, after])))).toHaveLength(count);
});

it("a strict file asserts the prose too", () => {
  const from = { path: "./m.mjs", name: "machine", isModel: false };
  expect(emit(planOf(machineOf(help)), { runner: "node:test", from, strict: true })).toContain("is not shown");
});

/** Each value is the parameter of two transitions. */
function chartOf(values: readonly object[]): string {
  const on = values.flatMap((params, at) =>
    ["ask", "retry"].map((event) => [`${event}${"X".repeat(at)}`, { actions: { type: "reply", params } }]),
  );
  return JSON.stringify({ initial: "a", states: { a: { on: Object.fromEntries(on) } } });
}
const constantsOf = (text: string): string[] => text.match(/(?<=^const )reply\w*/gm) ?? [];
const message = "a text that is long enough to make its value a constant";

it("a constant is named after what sets it apart", () => {
  const values = ["NOT_FOUND", "busy"].map((code) => ({ code, from: "server", message }));
  expect(constantsOf(fileOf(planOf(machineOf(chartOf(values)))))).toEqual(["replyBusy", "replyNotFound"]);
});

it("no constant is only numbered, and the file is current", async () => {
  const value = fc.record({
    code: fc.constantFrom("busy", "BUSY", "a b", 7),
    rows: fc.nat(20).map((length) => Array.from({ length }, (_, at) => `${message}, ${at}`)),
    message: fc.constant(message),
  });
  await fc.assert(
    fc.asyncProperty(fc.array(value, { minLength: 1, maxLength: 4 }), async (values) => {
      const text = write(chartOf(values));
      expect(text).not.toMatch(/^const (reply|rows)\d/m);
      expect(await differences(text, chartOf(values))).toEqual([]);
    }),
    { numRuns: 15 },
  );
});

/** The lines at which states, transitions and mistakes are reported. Source: docs/guides/INSPECTOR.md, "Try a file". */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { createMachine } from "xstate";
import { locateError } from "#coverage/project/error-location";
import { locateMachine } from "#coverage/project/locate";

const root = mkdtempSync(join(tmpdir(), "quorate-locate-"));
afterAll(() => rmSync(root, { recursive: true }));

function write(name: string, text: string): string {
  writeFileSync(join(root, name), text);
  return join(root, name);
}

it("follows enums, imports, spreads and helpers to each state and transition", () => {
  const files = [
    write(
      "shop.ts",
      `import { Step, paying as pay } from "@/parts";
      export const other = createMachine({ initial: "cart", states: { cart: { on: { LEAVE: {} } } } });
      export const shop = setup({ types: {} as { context: Shop<number> } }).createMachine({
        initial: Step.First,
        states: {
          [Step.First]: {
            on: {
              PAY: [
                { guard: "isEmpty" },
                "paying",
              ],
            },
            after: { 1_000: "paying" },
          },
          paying: pay,
        },
      } satisfies Config);`,
    ),
    write(
      "parts.ts",
      `export enum Step { First = "cart" }
      const leaving = (target: string) => ({
        CANCEL: target,
      });
      export const paying = {
        on: { ...leaving("cart") },
        invoke: [{ src: "log" }, { src: "charge",
          onError: "cart" }],
      } as const;`,
    ),
  ];
  const machine = createMachine({
    initial: "cart",
    states: {
      cart: { on: { PAY: [{ guard: "isEmpty" }, { target: "paying" }] }, after: { 1000: "paying" } },
      paying: { on: { CANCEL: "cart" }, invoke: [{ src: "log" }, { src: "charge", onError: "cart" }] },
    },
  });
  const { states, transitions } = locateMachine(machine, files, root);
  expect(Object.fromEntries(states)).toEqual({ "": "shop.ts:3", cart: "shop.ts:6", paying: "shop.ts:15" });
  expect([...transitions.values()]).toEqual(["shop.ts:9", "shop.ts:10", "shop.ts:13", "parts.ts:3", "parts.ts:8"]);
});

it("finds nothing in a file with unknown syntax, and ends on declarations that refer to themselves", () => {
  const files = [
    write("broken.ts", "createMachine({ states: { a: {} } ;"),
    write("cyclic.js", "const a = { ...a }, b = [...b], c = () => c(); createMachine({ ...a, on: c(), invoke: b });"),
  ];
  expect(locateMachine(createMachine({ initial: "a", states: { a: {} } }), files, root).states.size).toBe(0);
});

it.each<[string, object, object?]>([
  ["a sibling that exists only elsewhere", { on: { GO: "inner" } }],
  ["a misspelt child", { initial: "c", states: { c: {} }, after: { 5: [{ target: [".d"] }] } }],
  ["a child of a state without any", { always: "b.x" }],
  ["an unknown id", { invoke: { src: "load", onDone: { target: "#nowhere" } } }],
  ["a wrong path below an id", { on: { GO: "#m.inner" } }],
  ["a state with an id of its own", { id: "own", on: { GO: "inner" } }],
  ["a missing initial state", { states: { c: {} } }],
  ["the `cond` of XState 4", { on: { GO: { cond: "isOpen" } } }],
  ["a target of the root without its dot", {}, { on: { GO: "a" } }],
  ["a misspelt target of the root", {}, { on: { GO: ".inner" } }],
])("reports %s at its own line", (_, b, more) => {
  const a = { initial: "inner", on: { GO: "a" }, states: { inner: { on: { GO: "inner", UP: "#m.a.inner" } } } };
  const file = write(
    "wrong.ts",
    `export default createMachine({ id: "m", initial: "a", states: {
      a: ${JSON.stringify(a)},
      b: ${JSON.stringify(b)} },
      ...${JSON.stringify(more ?? {})} });`,
  );
  let thrown: unknown;
  try {
    createMachine({ id: "m", initial: "a", states: { a, b }, ...more });
  } catch (error) {
    thrown = error;
  }
  expect(locateError(thrown, [file], root)).toBe(`wrong.ts:${more === undefined ? 3 : 4}`);
});

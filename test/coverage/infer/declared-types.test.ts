/** The types that a TypeScript machine declares shape its payloads. */
import { assign, createMachine } from "xstate";
import { expect, it } from "vitest";
import { findModelIn } from "#coverage/infer/infer-model";
import { declaredAt, declaredTypes } from "#coverage/infer/declared-types";
import type { SourceFile } from "#coverage/infer/source-file";

const files: Readonly<Record<string, SourceFile>> = {
  "./index": { text: 'export * from "./index"; export * from "./user";', open: (name) => files[name] },
  "./user": {
    text: `export enum Role { Guest = "guest", Owner = "owner" }
      interface Named { name: string }
      export interface User extends Named { age: number; role: Role; boss?: User }`,
  },
};
const fileOf = (types: string): SourceFile => ({
  text: `import type { User as Person } from "./index";
    type Loop = Loop | number;
    type Events = ({ type: "SET" } & { value: ${types} }) | { type: "RESET" };
    const load = fromPromise<Person[]>(async () => []);
    export const machine = setup({ types: { events: {} as Events }, actors: { load } }).createMachine({});
    export const View = () => <p>{1}</p>;`,
  open: (name) => files[name],
});

it.each([
  ["number | null", "value", { kind: "number" }],
  ['"a" | "b"', "value", { kind: "text", values: ["a", "b"] }],
  ["Person", "value.boss.boss.name", { kind: "text" }],
  ['Person["role"]', "value", { kind: "text", values: ["guest", "owner"] }],
  ["readonly Partial<Person>[]", "value.0.age", { kind: "number" }],
  ['Omit<Person, "age">', "value.age", undefined],
  ["Loop", "value", { kind: "number" }],
  ["z.infer<typeof schema>", "value", undefined],
])("reads %s", (type, path, expected) => {
  expect(declaredAt(declaredTypes(fileOf(type)).get("SET"), path)).toEqual(expected);
});

it("reads the result of a promise actor", () => {
  expect(declaredAt(declaredTypes(fileOf("1")).get("xstate.done load"), "output.*.age")).toEqual({ kind: "number" });
});

it("finds no types in a file that it cannot parse", () => {
  expect(declaredTypes({ text: "types: {{" }).size).toBe(0);
});

it("gives a payload the required fields that the machine only stores", () => {
  const machine = createMachine({
    context: { user: null as unknown },
    on: { SET: { actions: assign({ user: ({ event }) => event["value"] as unknown }) } },
  });
  const { model } = findModelIn(fileOf("Person"), machine);
  expect(model.events?.["SET"]?.["default"]).toEqual({
    value: { name: "Ann", age: expect.any(Number), role: "guest" },
  });
});

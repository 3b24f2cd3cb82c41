/** `quorate actors check --samples` tells the changes that break stored actors from the others, without a cluster. */
import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";

const root = join(import.meta.dirname, "../../..");
const directory = mkdtempSync(join(tmpdir(), "quorate-samples-"));
const { bin } = JSON.parse(readFileSync(join(root, "package.json"), "utf8")) as { bin: { quorate: string } };
const samples = (): string => readFileSync(join(directory, "order.samples"), "utf8");
const source = `import { fromPromise, setup } from "xstate";
export const parcel = setup({}).createMachine({
  id: "parcel", context: { grams: 1 }, initial: "packing",
  states: { packing: { on: { SHIP: "underWay" } }, underWay: { on: { DELIVER: "there" } }, there: { type: "final" } },
});
export const order = setup({ actors: { charge: fromPromise(async () => {}), parcel } }).createMachine({
  id: "order", context: ({ input }) => ({ price: input.price }), initial: "held",
  states: {
    held: { on: { PAY: "charging" }, after: { 60000: "over" } },
    charging: { invoke: { src: "charge", onDone: "shipping", onError: "held" } },
    shipping: { invoke: { src: "parcel", onDone: "over", onError: "over" } },
    over: { type: "final" },
  },
});
`;

function check(text: string, ...flags: string[]) {
  writeFileSync(join(directory, "order.mjs"), text);
  const args = [join(root, bin.quorate), "actors", "check", "order.mjs", "--samples", "order.samples", ...flags];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: directory, encoding: "utf8" });
  return { status, text: stdout + stderr };
}

beforeAll(() => {
  mkdirSync(join(directory, "node_modules"));
  symlinkSync(root, join(directory, "node_modules/quorate"), "junction");
  symlinkSync(join(root, "node_modules/xstate"), join(directory, "node_modules/xstate"), "junction");
  check(source, "--update");
});
afterAll(() => rmSync(directory, { recursive: true }));

it.each([
  ["held", "reserved", '"held"'],
  ["price: input.price", "price: input.price, fee: 150", '"fee"'],
  ["underWay", "sent", '"underWay"'],
  ["grams: 1", "grams: 1, insured: false", '"insured"'],
])("fails if %s becomes %s, and an update changes nothing", (from, to, named) => {
  const before = samples();
  expect(check(source.replaceAll(from, to), "--update")).toEqual({ status: 1, text: expect.stringContaining(named) });
  expect(samples()).toBe(before);
});

it("passes for a new transition, and adds no sample twice", () => {
  const before = samples();
  expect(check(source.replace('PAY: "charging"', '$&, CANCEL: "over"'), "--update").status).toBe(0);
  expect(samples()).toBe(before);
});

it("keeps the old samples beside those of a migration, which then cannot be dropped", () => {
  const before = samples();
  const next = `${source.replaceAll("held", "reserved")} export const version = 2;`;
  const migrate = `export const migrate = ({ value, context }) => ({ value: value === "held" ? "reserved" : value, context });`;
  expect(check(next + migrate, "--update").status).toBe(0);
  expect([samples().startsWith(before), samples()]).toEqual([
    true,
    expect.stringContaining("version 2; state reserved"),
  ]);
  expect([check(next).status, check(source).status]).toEqual([1, 1]);
});

it.each(["ticket.mjs", "ticket.model.mjs"])(
  "takes the input from the model in %s, and the version from the machine's file",
  (file) => {
    const model = `import { defineModel } from "quorate/coverage";
export const model = defineModel(ticket, { input: { customer: { name: "Ann" } } });`;
    const run = (fields: string, more: string, ...flags: string[]) => {
      const machine = `import { createMachine } from "xstate";
const made = (input) => ({ ...input, ${fields} });
export const ticket = createMachine({ id: "ticket", context: ({ input }) => made(input), on: { PING: {} } });
${more}`;
      writeFileSync(join(directory, file), `import { ticket } from "./ticket.mjs";\n${model}`);
      writeFileSync(join(directory, "ticket.mjs"), file === "ticket.mjs" ? machine + model : machine);
      const args = [join(root, bin.quorate), "actors", "check", file, "--samples", `${file}.samples`, ...flags];
      const { status, stdout } = spawnSync(process.execPath, args, { cwd: directory, encoding: "utf8" });
      return [status, stdout];
    };
    const migration = `export const version = 2;
export const migrate = ({ value, context }) => ({ value, context: { ...context, greeting: context.customer.name } });`;
    expect([run("", "", "--update"), run('greeting: ""', ""), run('greeting: ""', migration)]).toEqual([
      [0, ""],
      [1, expect.stringContaining('"greeting"')],
      [0, expect.stringContaining("can continue")],
    ]);
  },
);

it("does not pass without samples", () => {
  expect(check(source, "--samples", "missing")).toEqual({ status: 2, text: expect.stringContaining("--update") });
});

it("names a line that is no sample", () => {
  writeFileSync(join(directory, "order.samples"), `<<<<<<< HEAD\n${samples()}`);
  expect(check(source)).toEqual({ status: 1, text: expect.stringContaining("line 1 of") });
});

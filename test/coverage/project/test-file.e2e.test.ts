/** docs/operations/UPGRADING.md, "Generated tests of earlier releases". */
import { expect, it } from "vitest";
import { withChecksum } from "#coverage/suite/meaning";
import { edited } from "../chart-source.ts";
import { useProject } from "../project.ts";

const { write, read, node, quorate, generate } = useProject();
const ends = (code: number, text = "") => ({ code, text: expect.stringContaining(text) });

/** Writes a machine and its tests, and returns the name of the test file. */
async function written(id: string, extension = "js"): Promise<string> {
  write(
    `${id}.${extension}`,
    `import { createMachine, raise, sendTo } from "xstate";
    export const machine = createMachine({ id: "${id}", on: {
      press: { actions: raise({ type: "ring" }, { delay: 100, id: "bell" }) },
      ring: { actions: sendTo(({ system }) => system.get("porter"), { type: "come" }) } } });`,
  );
  expect(await generate(`${id}.${extension}`, ...(extension === "ts" ? ["--runner", "vitest"] : []))).toEqual(ends(0));
  return `${id}.coverage.test.${extension}`;
}

/** Runs the command that a failed `--check` names. */
async function follow({ text }: { text: string }): ReturnType<typeof quorate> {
  const [, command = ""] = /`quorate (coverage .*)`/.exec(text) ?? [];
  return quorate(...command.split(" "));
}

const withoutFingerprints = (text: string): string => text.replace(/^\/\/ Fingerprints.*\n/m, "");

it("a file with the options of 0.9.0 compiles, passes --check and is kept", async () => {
  const file = await written("typed", "ts");
  const options = "exactDelivery: true, systemActors: true, blockSideEffects";
  const released = withChecksum(edited(read(file), ["blockSideEffects", options]));
  write(file, released);
  const flags = "--noEmit --strict --skipLibCheck --module preserve --types node".split(" ");
  expect(await node("node_modules/typescript/bin/tsc", ...flags, file)).toEqual({ code: 0, text: "" });
  expect(await generate("typed.ts", "--runner", "vitest", "--check")).toEqual(ends(0));
  expect(await generate("typed.ts", "--runner", "vitest")).toEqual(ends(0, "is up to date"));
  expect(read(file)).toBe(released);
});

it("a file without fingerprints fails --check with the command that writes it again", async () => {
  const file = await written("plain");
  const current = read(file);
  write(file, withChecksum(withoutFingerprints(current)));
  const checked = await generate("plain.js", "--check");
  expect(checked).toEqual(ends(1, "is of an earlier release"));
  expect(checked.text).not.toContain("--force");
  expect(await follow(checked)).toEqual(ends(0, "wrote"));
  expect(read(file)).toBe(current);
});

it.each([
  ["summed", (text: string) => withChecksum(text)],
  ["unsummed", (text: string) => text.replace("Written", "@ts-nocheck: written").replace(/^\/\/ Checksum.*\n/m, "")],
])("only --force erases a test that was added to an earlier file (%s)", async (id, aged) => {
  const file = await written(id);
  const own = `${aged(withoutFingerprints(read(file)))}it("is mine", () => startChart(model).send("press", {}));\n`;
  write(file, own);
  expect(await generate(`${id}.js`)).toEqual(ends(2, "move your own tests"));
  const checked = await generate(`${id}.js`, "--check");
  expect(checked).toEqual(ends(1, "move your own tests"));
  expect(read(file)).toBe(own);
  expect(await follow(checked)).toEqual(ends(0, "wrote"));
  expect(await generate(`${id}.js`, "--check")).toEqual(ends(0));
});

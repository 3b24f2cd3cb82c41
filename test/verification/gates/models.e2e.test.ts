/** The exit codes of the command that searches the models. Source: docs/internals/RELIABILITY.md, "Model checking". */
import { spawnSync } from "node:child_process";
import { expect, it } from "vitest";
import { root } from "../../../scripts/gate/commands.mjs";

const node = (args: string[]) => spawnSync(process.execPath, args, { cwd: root, encoding: "utf8" });

it.each([
  ["--epochs 1 --max-states 1000", 0, "none violates a rule"],
  ["chain --without replay", 1, "VIOLATED"],
  ["--epoch", 2, "--epoch"],
])("the command of the models ends %j with %i", (args, code, text) => {
  const { status, stdout, stderr } = node(["test/verification/models/run.mjs", ...args.split(" ")]);
  expect([status, stdout + stderr]).toEqual([code, expect.stringContaining(text)]);
});

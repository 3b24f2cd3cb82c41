/** The built declarations take only the inputs, names and functions that fit the machine. */
import { spawnSync } from "node:child_process";
import { join } from "node:path";
import { expect, it } from "vitest";

it("tsc refuses the wrong functions of index-types.ts, and no other", () => {
  const tsc = join(import.meta.dirname, "../../node_modules/typescript/bin/tsc");
  const flags = "--ignoreConfig --strict --noEmit --skipLibCheck --module nodenext --target esnext".split(" ");
  const program = join(import.meta.dirname, "index-types.ts");
  const { status, stdout } = spawnSync(process.execPath, [tsc, ...flags, program], { encoding: "utf8" });
  expect([status, stdout]).toEqual([0, ""]);
});

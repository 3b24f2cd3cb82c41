/** The built package keeps every public name of every release, and their typed programs compile. */
import { execFile } from "node:child_process";
import { cpSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { fixtures, installed, offline, root } from "./fixtures.ts";

const { compare, listedNames } = await import(join(import.meta.dirname, "public-api/names.mjs"));

it("has exactly the entries, exports, types, commands and flags of the committed list", async () => {
  const { gone, unlisted } = await compare(
    installed(),
    listedNames(),
    async (args: string[]) => (await offline(...args)).out,
  );
  expect(gone, "programs may use these names: restore them").toEqual([]);
  expect(unlisted, 'these names are new: run "npm run api:update"').toEqual([]);
});

it("compiles a typed program of each release", async () => {
  const { dir } = installed();
  cpSync(join(fixtures, "programs"), dir, { recursive: true });
  const tsc = join(root, "node_modules/typescript/bin/tsc");
  const result = await new Promise((resolve) => {
    execFile(process.execPath, [tsc, "-p", "."], { cwd: dir }, (error, errors) =>
      resolve({ code: error?.code ?? 0, errors }),
    );
  });
  expect(result).toEqual({ code: 0, errors: "" });
});

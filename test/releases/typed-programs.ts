/** Compiles the programs of test/fixtures/releases/programs/ against a build. */
import { spawnSync } from "node:child_process";
import { cpSync, readdirSync, readFileSync, symlinkSync } from "node:fs";
import { join } from "node:path";
import { fixtures, root, scratch } from "./fixtures.ts";
import { installInto } from "./public-api/project.mjs";

const folder = join(fixtures, "programs");
export const programs = readdirSync(folder).sort();

/** Returns each error as `FILE: TEXT OF THE LINE`, or as the compiler prints it if it is in no program. */
export function typeErrorsOf(names: readonly string[], checkout: string): string[] {
  const { dir } = installInto(scratch(), checkout);
  symlinkSync(join(root, "node_modules/vitest"), join(dir, "node_modules/vitest"), "junction");
  for (const name of names) cpSync(join(folder, name), join(dir, name));
  const args = [join(root, "node_modules/typescript/bin/tsc"), "-p", ".", "--pretty", "false"];
  const { status, stdout, stderr } = spawnSync(process.execPath, args, { cwd: dir, encoding: "utf8" });
  if (status !== 0 && stdout === "") throw new Error(`the compiler has failed: ${stderr}`);
  return (stdout.match(/^\S.*/gm) ?? []).map((error) => {
    const [, name = "", line] = /^(.*?)\((\d+),/.exec(error) ?? [];
    if (!names.includes(name)) return error;
    return `${name}: ${readFileSync(join(folder, name), "utf8").split("\n")[Number(line) - 1]}`;
  });
}

/**
 * The lines that no longer compile. `Ring` has had more members than `RingClient` since 0.6.0, and making them optional
 * or adding them to `RingClient` would break more programs. docs/operations/UPGRADING.md has the remedy.
 */
export const typeDifferences = [
  "153b2fae-types.ts: carts = named<RingClient<number>>();",
  '153b2fae-types.ts: vi.spyOn(client, "ring").mockReturnValue(named<RingClient>());',
];

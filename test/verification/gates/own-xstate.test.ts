/** docs/reference/GENERATED_TESTS.md, "Versions of XState": `xstate` may be any version 5, so the package takes only types from it. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { projectFilesIn } from "#test/support/project-files";
import { productFolders } from "../../../scripts/manifest.mjs";

const root = join(import.meta.dirname, "../../..");

it("the sources run XState from the alias quorate-xstate", () => {
  const files = productFolders.flatMap(projectFilesIn);
  const importsValue = (file: string): boolean =>
    /^import (?!type )[^;]*"xstate["/]/m.test(readFileSync(join(root, file), "utf8"));
  expect(files.filter((file) => /\.tsx?$/.test(file) && importsValue(file))).toEqual([]);
});

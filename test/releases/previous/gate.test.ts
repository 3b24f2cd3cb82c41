/** The gate of the previous release's tests selects the right files, and excuses only what is listed. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { differences } from "./differences.mjs";
import { complaintsAbout } from "./judge.mjs";
import { publicTestsIn } from "./selection.mjs";

const known = { file: "a.test.ts", test: "prints" };
const failed = { ...known, state: "failed" };

it("accepts a listed failure, and ignores the entries of files that have not run", () => {
  expect(complaintsAbout([failed], [known, { file: "b.test.ts", test: "other" }])).toEqual([]);
});

it.each([
  ["another failure in that file", [failed, { ...failed, test: "prints more" }]],
  ["the same name in another file", [failed, { ...failed, file: "b.test.ts" }]],
  ["a skipped test", [failed, { ...failed, test: "stores", state: "skipped" }]],
  ["a listed test that passes", [{ ...known, state: "passed" }]],
  ["an empty run", []],
])("refuses %s", (_, results) => {
  expect(complaintsAbout(results, [known])).toHaveLength(1);
});

it("each difference has an accepted kind and a reason", () => {
  const kinds = ["wrong result", "wording", "internal"];
  expect(differences.filter(({ kind, reason }) => !kinds.includes(kind) || !reason)).toEqual([]);
});

it("selects tests of entries and commands, and none of internal parts", () => {
  const selected = publicTestsIn(join(import.meta.dirname, "../../.."));
  for (const name of ["actors/steps", "cli/up.e2e", "docs/getting-started.e2e"])
    expect(selected).toContain(`test/${name}.test.ts`);
  for (const name of ["transport/codec", "services/consensus/reap-floor", "gates/docs"])
    expect(selected).not.toContain(`test/${name}.test.ts`);
});

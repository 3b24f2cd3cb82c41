/** The typed programs are valid for their own releases, and notice a release that has broken them. */
import { expect, it } from "vitest";
import { buildOf } from "../../releases/builds.mjs";
import { releases } from "../../releases/commits.mjs";
import { typeErrorsOf } from "../../releases/typed-programs.ts";

it.each(releases.slice(-2))("%s compiles its own programs", (release) => {
  expect(typeErrorsOf([`${release}.ts`, `${release}-types.ts`], buildOf(release).dir)).toEqual([]);
});

it("580f914e fails the program of 153b2fae", () => {
  expect(typeErrorsOf(["153b2fae-types.ts"], buildOf("580f914e").dir)).toContain(
    "153b2fae-types.ts: client = named<QuorateClient>();",
  );
});

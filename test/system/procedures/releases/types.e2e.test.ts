/** The typed programs are valid for their own releases, and notice a release that has broken them. */
import { expect, it } from "vitest";
import { buildOf } from "../../../releases/builds.mjs";
import { releases } from "../../../releases/commits.mjs";
import { programs, typeErrorsOf } from "../../../releases/typed-programs.ts";

const withPrograms = releases.filter((release) => programs.includes(`${release}-types.ts`));

it.each(withPrograms.slice(-2))("%s compiles its own programs", (release) => {
  const own = programs.filter((name) => name.startsWith(release));
  expect(typeErrorsOf(own, buildOf(release).dir)).toEqual([]);
});

it("580f914e fails the program of 153b2fae", () => {
  expect(typeErrorsOf(["153b2fae-types.ts"], buildOf("580f914e").dir)).toContain(
    "153b2fae-types.ts: client = named<QuorateClient>();",
  );
});

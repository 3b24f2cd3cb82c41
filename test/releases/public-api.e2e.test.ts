/** The public names of the built package. */
import { join } from "node:path";
import { expect, it } from "vitest";
import { installed, offline } from "./fixtures.ts";

const { listedNames, namesOf } = await import(join(import.meta.dirname, "public-api/names.mjs"));
const { withTypes } = await import(join(import.meta.dirname, "public-api/types.mjs"));

it("has exactly the entries, exports, types, commands and flags of the committed list", async () => {
  const names = await namesOf(installed(), async (args: string[]) => (await offline(...args)).out);
  expect(names, 'run "npm run api:update", and give each break a row in the changelog').toEqual(listedNames());
});

it("takes undefined for each optional option under exactOptionalPropertyTypes, except for a guard and a token", () => {
  type Input = { path: string; takesUndefined: boolean };
  const inputs: Input[] = withTypes(installed(), (types: { optionalInputs(): Input[] }) => types.optionalInputs());
  expect(inputs).toContainEqual({ path: "value quorate connect (0) .servers", takesUndefined: true });
  // An undefined guard is a lock that was not granted, so that write should not compile. An undefined token would revoke all holders.
  const strict = inputs.filter(({ takesUndefined }) => !takesUndefined).map(({ path }) => path);
  expect(strict).toEqual(inputs.map(({ path }) => path).filter((path) => / \.(guard|fencingToken)$/.test(path)));
});

it("exports every type that a public type mentions", () => {
  expect(withTypes(installed(), (types: { unexported(): string[] }) => types.unexported())).toEqual([]);
});

it("adds no name of XState, which would break a file with `export *` from both packages", () => {
  const own = installed();
  const both = { ...own, entries: [...own.entries, "xstate"] };
  const roots = (withTypes(both, (types: { roots: string[] }) => types.roots) as string[]).map((one) => one.split(" "));
  const taken = new Set(roots.filter(([, entry]) => entry === "xstate").map(([, , name]) => name));
  const shared = roots.filter(([, entry, name]) => entry !== "xstate" && taken.has(name)).map(([, , name]) => name);
  expect(new Set(shared)).toEqual(new Set(["Snapshot"]));
});

// @module-tag slow
// @module-tag oldest-xstate
/** Runs test/generated on the oldest XState too. Those files cannot have the tag, because the command writes them. */
import { readdirSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { catalogue } from "#machines/catalogue";
import { models } from "#test/coverage/models";

const folder = join(import.meta.dirname, "../generated");
const files = readdirSync(folder).filter((name) => name.endsWith(".test.ts"));

it("every chart of the catalogue has a model and generated tests", () => {
  expect(Object.keys(models).toSorted()).toEqual(Object.keys(catalogue).toSorted());
  for (const [name, model] of Object.entries(models)) expect(model.machine).toBe(catalogue[name]);
  expect(files.toSorted()).toEqual(
    Object.keys(catalogue)
      .map((name) => `${name}.coverage.test.ts`)
      .toSorted(),
  );
});

for (const name of files) await import(/* @vite-ignore */ join(folder, name));

/** The ways of a `put` and of a `prepare` on docs/internals/ARCHITECTURE.md name code that exists. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const root = join(import.meta.dirname, "../../..");
const page = readFileSync(join(root, "docs/internals/ARCHITECTURE.md"), "utf8");

it("every function on the way of a put exists", () => {
  const steps = [...page.matchAll(/^\| \w* ?\| `([\w/-]+\.ts)` `(#?\w+)` \|/gm)];
  expect(steps.length).toBeGreaterThan(12);
  const missing = steps.filter(([, file = "", name = ""]) => {
    const source = readFileSync(join(root, file), "utf8");
    return !new RegExp(`^(?:export function |  (?:async )?)${name}(?:<[^>]*>)?\\(`, "m").test(source);
  });
  expect(missing.map(([row]) => row)).toEqual([]);
  expect(steps.filter(([, file = ""]) => !file.startsWith("services/consensus/"))).toEqual([]);
});

it("every declaration on the way of a prepare exists", () => {
  const steps = [...page.matchAll(/^\| `n\d` \| `([\w/-]+\.ts)` `(#?\w+)` \|/gm)];
  expect(steps.length).toBeGreaterThan(10);
  const missing = steps.filter(([, file = "", name = ""]) => {
    const declaration = new RegExp(`^(?:(?:export )?(?:function|const) | +)${name}(?:\\(| =|:)`, "m");
    return !declaration.test(readFileSync(join(root, file), "utf8"));
  });
  expect(missing.map(([row]) => row)).toEqual([]);
});

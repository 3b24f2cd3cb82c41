/** The way of one `put` on docs/internals/ARCHITECTURE.md names functions that exist, all of them in the consensus core. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const root = join(import.meta.dirname, "../../..");

it("every function on the way of a put exists", () => {
  const page = readFileSync(join(root, "docs/internals/ARCHITECTURE.md"), "utf8");
  const steps = [...page.matchAll(/^\| \w* ?\| `([\w/-]+\.ts)` `(#?\w+)` \|/gm)];
  expect(steps.length).toBeGreaterThan(12);
  const missing = steps.filter(([, file = "", name = ""]) => {
    const source = readFileSync(join(root, file), "utf8");
    return !new RegExp(`^(?:export function |  (?:async )?)${name}(?:<[^>]*>)?\\(`, "m").test(source);
  });
  expect(missing.map(([row]) => row)).toEqual([]);
  expect(steps.filter(([, file = ""]) => !file.startsWith("services/consensus/"))).toEqual([]);
});

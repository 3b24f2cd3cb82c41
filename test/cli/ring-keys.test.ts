/** The lines of `quorate ring keys` in docs/reference/CLI.md. */
import { expect, it } from "vitest";
import { showKey } from "#cli/commands/ring";
import { atom } from "#protocol/ring/ring-key";

it("no two keys are printed alike", () => {
  const keys = ["x", "x\ny", String.raw`"x\ny"`, "x  (atom)", '"x', "x "].flatMap((text) => [text, atom(text)]);
  const lines = keys.map(showKey);
  expect(new Set(lines).size).toBe(keys.length);
  expect(lines.slice(0, 3)).toEqual(["x", "x  (atom)", String.raw`"x\ny"`]);
});

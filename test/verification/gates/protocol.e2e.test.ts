/** docs/internals/PROTOCOL.md has every rule that the code cites, and no other. */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { sourceFolders } from "../../../scripts/manifest.mjs";

const root = join(import.meta.dirname, "../../..");
const layers = [...sourceFolders, "test"];

/** `R12-R14` and `P1-P3` name a whole range. */
function numbersIn(line: string): string[] {
  const ranges = [...line.matchAll(/\b([RP])(\d{1,2})-\1?(\d{1,2})\b/g)].flatMap(([, letter = "", from, to]) =>
    Array.from({ length: Number(to) - Number(from) + 1 }, (_, index) => `${letter}${Number(from) + index}`),
  );
  return [...ranges, ...[...line.matchAll(/\b[RP]\d{1,2}\b/g)].map(([number]) => number)];
}

it("every cited rule and fault is on the page, and every one on the page is cited", () => {
  const page = readFileSync(join(root, "docs/internals/PROTOCOL.md"), "utf8");
  const listed = [...page.matchAll(/^\| ([RP]\d+) \|/gm)].map(([, number = ""]) => number);
  const lines = execFileSync(
    "git",
    ["grep", "-hE", "PROTOCOL [RP][0-9]", "--", ...layers, ":!test/verification/gates"],
    {
      cwd: root,
    },
  )
    .toString()
    .split("\n")
    .flatMap((line) => [...line.matchAll(/PROTOCOL ([RP]\d[\dRP ,-]*)/g)].map(([, cited = ""]) => cited));
  const cited = new Set(lines.flatMap(numbersIn));
  expect([...cited].filter((number) => !listed.includes(number))).toEqual([]);
  expect(listed.filter((number) => !cited.has(number))).toEqual([]);
});

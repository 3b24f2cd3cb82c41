/** The table fits the manual and the sources. After adapting a row, run `npm run test:mutants -- --rules RULE`. */
import { readFileSync } from "node:fs";
import { expect, it } from "vitest";
import { editedSources } from "../../planted/plant.ts";
import { testFile } from "../../../support/tiers.ts";
import { breaks } from "./table.ts";

const pages = ["docs/internals/PROTOCOL.md", "docs/reference/GUARANTEES.md", "docs/internals/ACTORS.md"];

it("has a break for each rule of the protocol, the locks, the watches and the actors", () => {
  const rules = pages.flatMap((page) => readFileSync(page, "utf8").match(/(?<=^\| |^- \*\*)[RLWA]\d+\b/gm) ?? []);
  expect([...new Set(breaks.map(({ rule }) => rule))]).toEqual(rules);
});

it.each(breaks)("the break of $rule has one place in the source, and a file of npm test: $what", ({ edit, test }) => {
  const [file] = edit;
  expect(editedSources([edit]).get(file)).not.toBe(readFileSync(file, "utf8"));
  expect(testFile(test).step).toBe("quick");
});

it("does not count a long file of the plain tier", () => {
  expect(testFile("test/actors/steps.test.ts").step).toBe("slow");
});

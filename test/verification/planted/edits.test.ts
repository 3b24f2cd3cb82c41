/** Each plant still fits the sources. After a rewording, adapt its edit, and run its test with `-t`. */
import { expect, it } from "vitest";
import { split } from "./merge.ts";
import { editedSources } from "./plant.ts";
import { plants, workloadPlants } from "./plants.ts";

it.each([...plants, ...workloadPlants])("each edit of $name has one place, and parses: $what", ({ edits }) => {
  for (const text of editedSources(edits).values()) expect(split(text).join("")).toBe(text);
});

it.each(["no such text", "export"])("refuses an edit of %j, which does not have one place", (before) => {
  expect(() => editedSources([["common/errors.ts", before, ""]])).toThrow("needs this text once in common/errors.ts");
});

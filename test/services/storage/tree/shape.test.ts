/** Each page of a tree has a number. */
import { expect, it } from "vitest";
import { pageNumber } from "#services/storage/tree/shape";
import { times } from "../trace.ts";

it("numbers the pages of all levels without a gap", () => {
  const numbers = times(5, (level) => [pageNumber(level, 0), pageNumber(level, 16 ** level - 1)]);
  expect(numbers.join(" ")).toBe("0,0 1,16 17,272 273,4368 4369,69904");
});

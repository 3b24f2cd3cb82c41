/** A build lays out each chart that the committed drawings lack, which takes a newcomer many seconds. */
import { readFileSync } from "node:fs";
import { gunzipSync } from "node:zlib";
import { expect, it } from "vitest";
import { builtViews, drawingKey } from "#visualizer/chart/drawings";

it("are those of the current charts; if not, run npm run docs:pictures", () => {
  const file = readFileSync(new URL("../../../visualizer/drawings.json.gz", import.meta.url));
  const committed = Object.keys(JSON.parse(gunzipSync(file).toString()) as object);
  expect(new Set(committed)).toEqual(new Set(builtViews().map((one) => drawingKey(...one))));
});

/** Which relatives the forecast for a promise leaves out. */
import { expect, it } from "vitest";
import { FanOuts } from "#actors/family/fan-outs";
import { childOf, recordWith } from "../made-records.ts";

it("passes the children of a fan-out with their descendants, and neither a single child nor the parent", () => {
  const record = recordWith([], { children: [childOf(1), childOf(2), childOf(3, { src: "single" })] });
  const fanOuts = new FanOuts({ address: "a", record });
  const addresses = ["a", "a/L.1", "a/L.2", "a/L.2/1", "a/L.3"];
  expect(addresses.filter((address) => fanOuts.has(address))).toEqual(["a/L.1", "a/L.2", "a/L.2/1"]);
});

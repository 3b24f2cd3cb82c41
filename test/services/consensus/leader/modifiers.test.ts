/** The payload of a modification is taken only if it is whole. */
import { expect, it } from "vitest";
import { decodeModification, encodeModification } from "#services/consensus/leader/modifiers";

it("refuses a payload that is cut short, or that has no valid name", () => {
  const modification = { name: "add", argument: Uint8Array.of(1, 2), initial: new Uint8Array() };
  const bytes = encodeModification(modification);
  const broken = [bytes.with(1, 0), ...Array.from(bytes, (_, length) => bytes.slice(0, length))];
  expect([bytes, ...broken].map(decodeModification)).toEqual([modification, ...broken.map(() => null)]);
});

/** The overlay holds the writes that are not yet durable. */
import { expect, it } from "vitest";
import { Overlay } from "#services/storage/objects/overlay";
import { makeBatch, makeObject } from "#test/support/suites/storage-parts";

const object = makeObject("k", "value", 3, 4);

it("shows the newest pending write of a key until its commit is durable", () => {
  const [overlay, other] = [new Overlay(), makeObject("other", "1")];
  const objects: [string, typeof object][] = [object, other].map((one) => ["a", one]);
  const first = overlay.add(makeBatch({ objects, removed: [["a", "k"]] }));
  const second = overlay.add(makeBatch({ removed: [["a", "k"]] }));
  const seen = () => [overlay.get("a", "k"), overlay.get("a", "other")];
  expect([...seen(), overlay.get("b", "k")]).toEqual([null, other, undefined]);
  overlay.markDurable(second);
  overlay.markDurable(second);
  expect(seen()).toEqual([object, other]);
  overlay.markDurable(first);
  expect(seen()).toEqual([undefined, undefined]);
});

/** What other nodes hear of a directory's starts. Source: docs/internals/decisions/0016-identity.md. */
import { expect, it } from "vitest";
import { NodeRecord } from "#services/cluster/identity/node-record";

it("a start is told to others once it is durable: else a disk that fails turns its own directory into an old copy", () => {
  const record = new NodeRecord("11111111", () => undefined);
  const first = record.grow("b1");
  expect(record.starts).toEqual([]);
  first.onDurable();
  expect(record.starts).toEqual([{ boot: "b1", age: 1 }]);
  // The disk takes this one never.
  record.grow("b1");
  expect(record.starts).toEqual([{ boot: "b1", age: 1 }]);
});

it("the mark of a clean stop ends with the next start, which may grant leases and crash (R11)", () => {
  const record = new NodeRecord("11111111", () => undefined);
  record.grow("b1");
  record.saveOutlastedLeases("b1");
  expect(record.hasOutlastedLeases).toBe(true);
  record.grow("b2");
  expect(record.hasOutlastedLeases).toBe(false);
});

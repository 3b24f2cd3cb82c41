import { describe, expect, it } from "vitest";
import { clientOps, isWriteOp, operations } from "#protocol/operations/operations";

describe("the table of operations", () => {
  it("keeps the wire codes that released nodes and clients use", () => {
    const released =
      "get put create update delete safeDelete pingQuorum checkQuorum modify countQuorum settle lock holders list watch renew guarded touch";
    expect(clientOps.slice(0, 18)).toEqual(released.split(" "));
  });

  it("demands the right to write for every write but keepHistory, whose leader asks for it only for a change", () => {
    expect(clientOps.filter((op) => isWriteOp(op) && operations[op].access !== "write")).toEqual(["keepHistory"]);
  });
});

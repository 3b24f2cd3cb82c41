/** The memory that a node's process may use, for the warning `memory-filling` of docs/operations/MONITORING.md. */
import { totalmem } from "node:os";
import { expect, it, vi } from "vitest";
import { memoryLimitOf } from "#api/wiring/memory-limit";

it.each([0, 2 ** 63 - 4096, 2 ** 64])("is the machine's memory if the system reports the limit %d", (bytes) => {
  vi.spyOn(process, "constrainedMemory").mockReturnValue(bytes);
  expect(memoryLimitOf({ now: () => 0 })()).toBe(totalmem());
});

it("is a container's limit, and follows its changes without measuring at each call", () => {
  let nowMs = 0;
  const constrained = vi.spyOn(process, "constrainedMemory").mockReturnValue(2 ** 20);
  const limit = memoryLimitOf({ now: () => nowMs });
  expect(limit()).toBe(2 ** 20);
  constrained.mockReturnValue(2 ** 21);
  expect(limit()).toBe(2 ** 20);
  nowMs += 10_000;
  expect(limit()).toBe(2 ** 21);
});

/** The memory that a node's process may use, for the warning `memory-filling` of docs/operations/MONITORING.md. */
import { totalmem } from "node:os";
import { expect, it, vi } from "vitest";
import { anonymousBytes, memoryLimitOf } from "#api/wiring/memory-limit";

it.each([0, 2 ** 63 - 4096, 2 ** 64])("is the machine's memory if the system reports the limit %d", (bytes) => {
  vi.spyOn(process, "constrainedMemory").mockReturnValue(bytes);
  expect(memoryLimitOf({ now: () => 0 }, () => "")()).toBe(totalmem());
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

it.each([
  ["0::/pod/node", "/sys/fs/cgroup/pod/memory.max"],
  ["5:cpu:/\n4:memory:/pod/node", "/sys/fs/cgroup/memory/pod/memory.limit_in_bytes"],
])("is the limit of a parent of the cgroup %j", (cgroups, file) => {
  vi.spyOn(process, "constrainedMemory").mockReturnValue(2 ** 30);
  const files = { "/proc/self/cgroup": cgroups, [file]: "1000000\n" };
  expect(memoryLimitOf({ now: () => 0 }, (path) => files[path] ?? "max\n")()).toBe(1_000_000);
});

it("is compared with the anonymous memory, without mapped files", () => {
  expect(anonymousBytes(() => "VmRSS:\t 900 kB\nRssAnon:\t 100 kB\nVmSwap:\t 20 kB\n")).toBe(120 * 1024);
});

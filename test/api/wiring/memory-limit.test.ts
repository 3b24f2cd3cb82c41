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

const [reserved, allowed, unlimited] = [2 ** 20, 2 ** 24, 2 ** 63 - 4096];
const [soft, hard] = ["memory.soft_limit_in_bytes", "memory.limit_in_bytes"];

it.each<[string, Record<string, number | string>, number]>([
  ["in a container", { [soft]: reserved, [hard]: allowed }, allowed],
  ["without a limit", { [soft]: reserved, [hard]: unlimited }, totalmem()],
  ["that equals the limit", { [soft]: reserved, [hard]: reserved }, reserved],
  ["below a limited parent", { [`task/node/${soft}`]: reserved, [`task/${hard}`]: allowed }, allowed],
  [
    "below a hidden parent",
    { [soft]: reserved, "memory.stat": `rss 1\nhierarchical_memory_limit ${allowed}` },
    allowed,
  ],
])("ignores a reservation of cgroup v1 %s", (_, files, expected) => {
  vi.spyOn(process, "constrainedMemory").mockReturnValue(reserved);
  const all: typeof files = { ...files, "/proc/self/cgroup": "4:memory:/task/node\n0::/" };
  const read = (path: string) => `${all[path.replace("/sys/fs/cgroup/memory/", "")] ?? ""}\n`;
  expect(memoryLimitOf({ now: () => 0 }, read)()).toBe(expected);
});

it.each([
  ["memory.min", allowed],
  ["memory.low", allowed],
  ["memory.high", reserved],
])("with a low %s of cgroup v2 is %d", (name, expected) => {
  vi.spyOn(process, "constrainedMemory").mockReturnValue(allowed);
  const files = { "/proc/self/cgroup": "0::/pod/node", [`/sys/fs/cgroup/pod/${name}`]: `${reserved}\n` };
  expect(memoryLimitOf({ now: () => 0 }, (path) => files[path] ?? "max\n")()).toBe(expected);
});

it("is compared with the anonymous memory, without mapped files", () => {
  expect(anonymousBytes(() => "VmRSS:\t 900 kB\nRssAnon:\t 100 kB\nVmSwap:\t 20 kB\n")).toBe(120 * 1024);
});

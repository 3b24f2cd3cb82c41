/** The gauge of a node's memory in a real process. */
import { afterEach, expect, it, vi } from "vitest";
import { wireMemory } from "#api/wiring/memory-wiring";
import { makeSettings } from "#machines/protocol/settings";

afterEach(() => void vi.restoreAllMocks());

it.each([
  [1000 * 2 ** 30, [expect.stringContaining("is 1024000 MiB, but the machine or its cgroup allows only 512 MiB")]],
  [513 * 2 ** 20, []],
  [0, []],
])("warns if the system would kill the process before the limit %d refuses a key", (memoryLimitBytes, expected) => {
  vi.spyOn(process, "constrainedMemory").mockReturnValue(512 * 2 ** 20);
  const lines: string[] = [];
  wireMemory(makeSettings({ memoryLimitBytes }), { write: (_, text) => void lines.push(text) }).stop();
  expect(lines).toEqual(expected);
});

/** The gauge of a node's memory in a real process. */
import { afterEach, expect, it, onTestFinished, vi } from "vitest";
import { wireMemory } from "#api/wiring/memory-wiring";
import { ownProcess } from "#api/wiring/own-process";
import { makeSettings } from "#protocol/settings";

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

it.each([
  ["24.16.0", 256, [expect.stringContaining("Give it 512 MiB or more")]],
  ["24.16.0", 512, []],
  ["20.20.2", 256, []],
])("warns if Node.js %s can outgrow a limit of %d MiB", (node, limit, expected) => {
  const before = { ...ownProcess };
  onTestFinished(() => void Object.assign(ownProcess, before));
  ownProcess.isDedicated = true;
  const versions = { ...process.versions, node };
  vi.spyOn(process, "versions", "get").mockReturnValue(versions);
  const lines: string[] = [];
  wireMemory(makeSettings({ memoryLimitBytes: limit * 2 ** 20 }), { write: (_, text) => void lines.push(text) }).stop();
  expect(lines).toEqual(expected);
});

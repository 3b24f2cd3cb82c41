/** A thread stores its signal and then notifies. If it is descheduled between the two, that wakes the next call early. */
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { Compiler } from "#coverage/project/loader/compiler";

it.each([1, 3])("a call waits for its own reply after %i early wake-ups", (count) => {
  const compiler = new Compiler([]);
  const wait = vi.spyOn(Atomics, "wait");
  onTestFinished(() => (wait.mockRestore(), compiler.close()));
  for (let n = 0; n < count; n += 1) wait.mockReturnValueOnce("ok");
  expect(compiler.resolve("../../project.ts", import.meta.dirname)).toBe(join(import.meta.dirname, "../../project.ts"));
});

/**
 * Fails a test during which XState has warned of a misuse at run time. Vitest loads XState's development build, so
 * users would see the same warning in their own tests. A test that provokes one replaces `console.warn`.
 */
import { join } from "node:path";
import { afterAll, afterEach } from "vitest";

const warnings: string[] = [];
const { warn } = console;

// An exception here would end in the error handler of the chart that runs, so the test fails afterwards.
console.warn = (...parts: unknown[]): void => {
  const text = typeof parts[0] === "string" ? parts[0] : "";
  const { stackTraceLimit } = Error;
  Error.stackTraceLimit = 60;
  const { stack = "" } = new Error(text);
  Error.stackTraceLimit = stackTraceLimit;
  if (isMisuse(text, stack)) warnings.push(stack);
  else warn(...parts);
};

/** Tests and the tools for statecharts send events to finished machines on purpose. Nodes and clients must not. */
function isMisuse(text: string, stack: string): boolean {
  if (text.startsWith("Custom actions should not call")) return true;
  const caller =
    stack
      .split("\n    at ")
      .slice(2)
      .find((frame) => !frame.includes("node_modules")) ?? "";
  const isHost = ["services", "actors", "gateway"].some((layer) =>
    caller.includes(join(import.meta.dirname, "../..", layer)),
  );
  return isHost && text.includes("was sent to stopped actor");
}

function check(): void {
  const found = warnings.splice(0);
  if (found.length > 0) throw new Error(`XState has warned ${found.length} times, first with:\n${found[0]}`);
}

afterEach(check);
afterAll(() => {
  console.warn = warn;
  check();
});

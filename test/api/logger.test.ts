/** A failure of the application's logger must reach neither the operation that logs nor the process. */
import { setImmediate } from "node:timers/promises";
import { runInNewContext } from "node:vm";
import { expect, it, onTestFinished } from "vitest";
import { logOf } from "#api/wiring/assemble-client";

const fail = () => {
  throw new Error("the log's server is down");
};

it.each([
  ["throws", fail],
  ["is async and throws", async () => fail()],
  ["rejects in another realm, as under Jest", runInNewContext("async () => { throw new Error('down'); }")],
  ["returns null", () => null],
])("ignores a logger that %s", async (_, logger) => {
  const [lines, unhandled] = [[], []];
  const note = (reason) => void unhandled.push(reason);
  process.on("unhandledRejection", note);
  onTestFinished(() => void process.off("unhandledRejection", note));
  logOf((level, message) => (lines.push([level, message]), logger())).write("info", "n1 leads demo");
  await setImmediate();
  expect({ lines, unhandled }).toEqual({ lines: [["info", "n1 leads demo"]], unhandled: [] });
});

it.each([{}, Promise.resolve()])("starts no lazy query that a logger returns, based on %o", async (base) => {
  let starts = 0;
  const start = () => (starts += 1);
  // oxlint-disable-next-line unicorn/no-thenable
  logOf(() => Object.assign(base, { then: start, catch: start })).write("info", "n1 leads demo");
  await setImmediate();
  expect(starts).toBe(0);
});

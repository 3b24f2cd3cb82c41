/** The benchmark of durable actors runs to its end, and prints a figure for each part. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { findNatsServer } from "#test/support/cluster";
import { useLongTimeouts } from "#test/support/long-timeouts";

useLongTimeouts();

it.skipIf(findNatsServer() === undefined)("bench/actors.ts --quick", async () => {
  const program = join(import.meta.dirname, "../../dist/bench/actors.js");
  const { stdout } = await promisify(execFile)(process.execPath, [program, "--quick"]);
  expect(stdout.trimEnd().split("\n")).toEqual(
    [/ratio \d/, /p99 \d+ ms/, /again after \d+ ms/, /^200 sleeping.* [\d.]+ MiB/, /^1000 sleeping/].map((line) =>
      expect.stringMatching(line),
    ),
  );
});

it.skipIf(findNatsServer() === undefined)("bench/actors.ts --quick orders race", async () => {
  const program = join(import.meta.dirname, "../../dist/bench/actors.js");
  const { stdout } = await promisify(execFile)(process.execPath, [program, "--quick", "orders", "race"]);
  expect(stdout).toMatch(/\d steps\/s.*\n.*\d orders\/s.*\n100 timers.*ratio \d.*\n50 effects.*ratio \d/);
});

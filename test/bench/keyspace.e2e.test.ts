/** The benchmark of keyspaces runs to its end, and prints a figure for each part. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { findNatsServer } from "#test/support/cluster";
import { useLongTimeouts } from "#test/support/long-timeouts";

useLongTimeouts();

it.skipIf(findNatsServer() === undefined)("bench/keyspace.ts --quick", async () => {
  const program = join(import.meta.dirname, "../../dist/bench/keyspace.js");
  const { stdout } = await promisify(execFile)(process.execPath, [program, "--quick"]);
  expect(stdout.trimEnd().split("\n")).toEqual(
    [/^put: .* pairs \d/, /^get: .* pairs \d/, /^list: 20000 keys/].map((line) => expect.stringMatching(line)),
  );
});

/** The benchmark of the gateway runs to its end, and prints a figure for each part. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";
import { findNatsServer } from "#test/support/cluster";
import { useLongTimeouts } from "#test/support/long-timeouts";

useLongTimeouts();

it.skipIf(findNatsServer() === undefined)("bench/gateway.ts --quick", async () => {
  const program = join(import.meta.dirname, "../../dist/bench/gateway.js");
  const { stdout } = await promisify(execFile)(process.execPath, [program, "--quick"]);
  for (const line of [
    /put: .* [\d.-]+ round trips more/,
    /get: .* [\d.-]+ round trips more/,
    /gateway: \d+ puts a second/,
  ])
    expect(stdout).toMatch(line);
});

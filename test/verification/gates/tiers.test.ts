/** The plain tier refuses processes and TCP ports, so a test that needs them cannot slow `npm test` unnoticed. */
import { execFileSync, spawn } from "node:child_process";
import { connect, createServer } from "node:net";
import { expect, it } from "vitest";

it.each([
  ["spawn", () => spawn(process.execPath, ["--version"])],
  ["execFileSync", () => execFileSync(process.execPath, ["--version"])],
  ["listen", () => createServer().listen(0, "127.0.0.1")],
  ["connect", () => connect({ port: 1, host: "127.0.0.1" })],
])("%s throws in the plain tier", (_, use) => {
  expect(use).toThrow("give its file the suffix .e2e.test.ts");
});

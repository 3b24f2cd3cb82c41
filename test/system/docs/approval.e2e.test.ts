/** The machine of docs/examples/approval is plain XState, so the tools take it as it is. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

it("the document passes quorate check", async () => {
  const args = ["dist/cli/main.js", "check", "docs/examples/approval/document.ts", "--strict"];
  const cwd = join(import.meta.dirname, "../../..");
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, { cwd });
  expect(stdout + stderr).toContain("0 confirmed, 0 possible");
});

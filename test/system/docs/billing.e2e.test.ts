/** The machine of docs/examples/billing is plain XState, so the tools take it as it is. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";
import { expect, it } from "vitest";

async function quorate(command: string, ...flags: string[]): Promise<string> {
  const args = ["dist/cli/main.js", command, "docs/examples/billing/subscription.ts", ...flags];
  const { stdout, stderr } = await promisify(execFile)(process.execPath, args, {
    cwd: join(import.meta.dirname, "../../.."),
  });
  return stdout + stderr;
}

it("the subscription is drawn, and passes quorate check", async () => {
  expect(await quorate("draw", "--format", "mermaid")).toMatch(/active.*-->.*collecting.*renewal/);
  expect(await quorate("check", "--strict")).toContain("0 confirmed, 0 possible");
});

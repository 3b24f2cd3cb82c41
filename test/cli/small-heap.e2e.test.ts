/** Input past a limit gets a coded refusal in a heap of 256 MiB (docs/reference/LIMITS.md). */
import { execFile } from "node:child_process";
import { writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { root, scratch } from "../releases/fixtures.ts";

/** Runs a shell command in which `quorate` has that heap and `$FILE` the content. @returns its standard error. */
function complaintOf(command: string, content: string): Promise<string> {
  const FILE = join(scratch(), "input.json");
  writeFileSync(FILE, content);
  const script = `quorate() { "$NODE" --max-old-space-size=256 "$MAIN" "$@"; }; ${command}`;
  const env = { ...process.env, FILE, NODE: process.execPath, MAIN: join(root, "dist/cli/main.js") };
  return new Promise((resolve) => execFile("sh", ["-c", script], { env }, (_error, _out, err) => resolve(err)));
}

it.each(["{},", "[[]],"])("a backup's line of 15 MiB of %s is damage", async (part) => {
  const line = `{"key":"k","value":[${part.repeat(15e6 / part.length)}0]}`;
  const backup = `{"quorate":"backup","format":1}\n${line}\n`;
  expect(await complaintOf('quorate verify "$FILE" 1>&2', backup)).toContain("is damaged");
});

it.each([
  ["a file", 'for n in $(seq 40); do cat "$FILE"; done > "$FILE.all"; quorate coverage --recording "$FILE.all"'],
  ["a pipe", 'for n in $(seq 40); do cat "$FILE"; done | quorate coverage --recording -'],
])("a recording of 400 MB in %s is refused", async (_, command) => {
  const line = `${JSON.stringify({ actor: "a", context: { note: "x".repeat(4000) } })}\n`;
  expect(await complaintOf(command, line.repeat(2500))).toContain("more than 268435456 bytes");
});

it.each([
  ["a number of 15 million digits", "7".repeat(15e6), "a number has at most 2500 characters"],
  ["millions of comments and commas", `[${"1/**/,".repeat(2e6)}x]`, "is not JSON"],
  ["millions of escapes", `["${"\\n".repeat(8e6)}", x]`, "is not JSON"],
  ["a string of millions of escapes", `"${"\\n".repeat(8e6)}"`, "too long"],
  ["millions of levels", "[".repeat(15e6), "nested deeper than 100 levels"],
])("a value with %s is refused", async (_, content, cause) => {
  expect(await complaintOf('quorate kv put e k --file "$FILE"', content)).toContain(cause);
});

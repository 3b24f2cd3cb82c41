/** A long entry of an import is encoded piece by piece (docs/reference/FORMATS.md). */
import { execFile } from "node:child_process";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";

const stage = `
import { fileEntries } from "#services/transfer/file-source";
import { StagedEntries } from "#services/transfer/staged-entries";
const options = { name: "f", warn() {} };
const staged = new StagedEntries(options, false);
try {
  for await (const entry of fileEntries(process.argv[1], undefined, options)) staged.add(entry);
  for (const [entry] of staged.batches()) console.log(entry.bytes, "bytes");
} catch (error) {
  console.log(error.message);
}
staged.close();
`;
const objects = "{},".repeat(5e6);

it.each([
  ["empty objects", `[${objects}{}]`, "5000006 bytes"],
  ["malformed JSON", `[${objects}x]`, "f, line 1: this is not JSON"],
  ["nested arrays", "[".repeat(7e6) + "]".repeat(7e6), "nested deeper than 100 levels"],
  ["too large a value", `["${"x".repeat(8e6)}",${"{},".repeat(2e6)}{}]`, "at most 8323072 bytes"],
])(
  "a heap of 256 MiB suffices for a line of %s",
  async (_, value, expected) => {
    const directory = mkdtempSync(join(tmpdir(), "quorate-heap-"));
    onTestFinished(() => rmSync(directory, { recursive: true }));
    const file = join(directory, "long.jsonl");
    writeFileSync(file, `{"key":"k","value":${value}}\n`);
    const args = ["--max-old-space-size=256", "--input-type=module", "--eval", stage, file];
    const output = await new Promise((resolve) => {
      execFile(process.execPath, args, (_error, out, err) => resolve(out + err));
    });
    expect(output).toContain(expected);
  },
  180_000,
);

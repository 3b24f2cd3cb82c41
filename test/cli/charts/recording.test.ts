/** `coverage --recording` takes several files, so its errors name the file and the place in it. */
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { readRecording } from "#cli/charts/recording";

it.each([
  ["{}", "entry 2 is no trace record"],
  ["null", "entry 2 is no trace record"],
  ['{"records":[null]}', "entry 2 is no trace record"],
  ['{"actor":', "line 2 is not JSON"],
])("a second line %s is refused", async (line, cause) => {
  const dir = mkdtempSync(join(tmpdir(), "quorate-recording-"));
  onTestFinished(() => rmSync(dir, { recursive: true }));
  const path = join(dir, "run.ndjson");
  writeFileSync(path, `{"actor":"a"}\n${line}`);
  await expect(readRecording(path)).rejects.toThrow(`${path} cannot be read as a recording: ${cause}`);
});

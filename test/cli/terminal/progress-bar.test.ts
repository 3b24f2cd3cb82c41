/** Bulk commands show their progress on terminals and in logs. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { Progress } from "#cli/terminal/progress-bar";
import { openBackup, writeBackup } from "#services/backup/file-format";

async function progressOn(isInteractive: boolean, options = {}) {
  const printed: string[] = [];
  let nowMs = 0;
  const print = (text: string) => void printed.push(text);
  const progress = new Progress({ out: print, err: print, env: {}, isInteractive }, options, () => nowMs);
  progress.begin("restoring", 8e6);
  await progress.during(async () => {
    for (nowMs = 1000; nowMs <= 4000; nowMs += 1000) progress.add(500, 2e6);
  });
  return printed;
}

it("progress is a bar on a terminal, an occasional line in a log, and absent beside JSON errors", async () => {
  const bars = await progressOn(true);
  expect(bars[1]).toBe("\r\u001b[K[########-------]  50 % restoring: 1,000 entries, 4 MB, 2.0 MB/s");
  expect(bars.at(-1)).toBe("\r\u001b[K");
  expect(await progressOn(false)).toEqual(["restoring: 1,500 entries, 6 MB, 2.0 MB/s (75 %)\n"]);
  expect(await progressOn(false, { json: true })).toEqual([]);
});

it("the restore of a small backup advances its progress with the lines", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-progress-"));
  const file = join(directory, "ring.backup");
  const stamp = { ms: 1, count: 0, writer: "c" };
  async function* ring() {
    for (let key = 0; key < 2000; key += 1) yield { ring: ["b", `k${key}`] as const, value: "AA==", stamp, n: 3 };
  }
  await writeBackup(file, "demo", ring(), { omits: [] }, true);
  let [shown, nowMs] = ["", 0];
  const print = (text: string) => void (shown = text);
  const progress = new Progress({ out: print, err: print, env: {}, isInteractive: true }, {}, () => (nowMs += 1000));
  const backup = await openBackup(file, { progress });
  const percents = [];
  for await (const line of backup.lines())
    if ("ring" in line) percents.push(Number(/(\d+) % restoring/.exec(shown)?.[1]));
  await backup.close();
  rmSync(directory, { recursive: true });
  expect(Math.abs((percents[1000] ?? 0) - 50)).toBeLessThan(5);
});

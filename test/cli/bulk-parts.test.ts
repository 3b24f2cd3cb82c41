/** The parts that bulk commands share: the external sort, and the progress display. */
import { mkdtempSync, readdirSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { expect, it } from "vitest";
import { openBackup, writeBackup } from "#services/backup/file-format";
import { removeWithProgress } from "#cli/terminal/removal-progress";
import { Progress } from "#cli/terminal/progress-bar";
import { SortedSpool } from "#services/backup/sorted-spool";
import { compareKeys } from "#protocol/operations/key-order";

it("a spool gives the last write of each key in key order, and leaves no file", () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-spool-"));
  const key = fc.string({ unit: fc.constantFrom("a", "\u0000", "\ufeff", "\uffff", "😀"), maxLength: 3 });
  const write = fc.tuple(key, fc.option(fc.oneof(fc.nat(10), fc.nat(9000))));
  fc.assert(
    fc.property(fc.array(write, { size: "medium" }), fc.nat(20_000), (sizes, bufferBytes) => {
      const writes = sizes.map(([name, size], n) => [name, size === null ? null : Buffer.alloc(size, n)] as const);
      const spool = new SortedSpool(directory, bufferBytes + 1);
      for (const [name, value] of writes) spool.set(name, value);
      const found = Array.from(spool.entries(), (entry) => [entry.key, entry.value()?.toString()]);
      const expected = [...new Map(writes)].sort(([a], [b]) => compareKeys(a, b));
      expect(found).toEqual(expected.map(([name, value]) => [name, value?.toString()]));
      expect(readdirSync(directory)).toEqual([]);
      spool.close();
    }),
  );
  rmSync(directory, { recursive: true });
  expect(() => new SortedSpool(directory, 1).set("k", null)).toThrow("set TMPDIR");
});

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

it("a removal shows the share of the replicas that have moved, then that of the ring's entries, and erases the bar at its end", async () => {
  const printed: string[] = [];
  const print = (text: string) => void printed.push(text);
  let nowMs = 0;
  const progress = new Progress({ out: print, err: print, env: {}, isInteractive: true }, {}, () => (nowMs += 1000));
  const [replicas, checks] = [
    [2, 1],
    [0, 100, 300],
  ];
  let finish = (): void => undefined;
  const removed = new Promise<void>((resolve) => (finish = resolve));
  const status = async () => {
    const held = Array.from({ length: replicas.shift() ?? 0 }, (_, at) => [`e${at}`, { peers: [{ node: "n4" }] }]);
    if (held.length > 0) return { ensembles: Object.fromEntries(held) };
    const checked = checks.shift();
    if (checked === undefined) finish();
    return { ensembles: {}, ring: { n1: { transfers: checked === undefined ? [] : [{ total: 400, checked }] } } };
  };
  await removeWithProgress({ status, admin: { remove: () => removed } } as never, "n4", {}, progress, 1);
  expect(printed.map((text) => /\d+ % .*/.exec(text)?.[0])).toEqual([
    ...[0, 50].map((percent) => `${percent} % moving the replicas off n4`),
    ...[0, 25, 75].map((percent) => `${percent} % moving the ring's data off n4`),
    undefined,
  ]);
});

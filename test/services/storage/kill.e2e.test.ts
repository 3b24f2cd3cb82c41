/** kill -9 of a real process in the middle of its commits. Source: PROTOCOL P8. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { expect, it } from "vitest";
import { openStorage } from "#services/node/open-stores";
import { shown, sound } from "#test/support/suites/storage-parts";
import { spawnSource } from "#test/support/source-child";

/** Runs the child until it has acknowledged some turns, kills it, and returns everything it printed. */
async function runAndKill(dir: string, acknowledged: number): Promise<string[]> {
  const source = resolve(import.meta.dirname, "committing-child.ts");
  const lines: string[] = [];
  const child = spawnSource(source, "commitUntilKilled", [dir], (line) => {
    if (lines.push(line) >= acknowledged) child.process.kill("SIGKILL");
  });
  expect(await child.ended).toBe("SIGKILL");
  return lines;
}

it("keeps every acknowledged turn over kill -9, and its trust", async () => {
  const dir = mkdtempSync(join(tmpdir(), "quorate-kill-"));
  const acknowledged: string[] = [];
  for (const count of [1, 40, 300]) {
    acknowledged.push(...(await runAndKill(dir, count)));
    const store = openStorage({ dir, backend: "level", cluster: "c1", node: "n1" });
    expect((await store.open()).distrusted).toEqual(new Map());
    expect(acknowledged.length).toBeGreaterThanOrEqual(count);
    for (const turn of acknowledged) {
      for (const at of [0, 1, 2]) expect(shown(store.read("demo", `${turn}-${at}`))).toBe(`=${turn}`);
    }
    const promised = store.record("demo/n1")?.promised.epoch ?? 0;
    expect(promised).toBeGreaterThanOrEqual(Number(acknowledged.at(-1)));
    // What was not acknowledged is there whole or not at all.
    const late = [0, 1, 2].map((at) => store.read("demo", `${promised}-${at}`).kind);
    expect(new Set(late).size).toBe(1);
    expect(await store.verify("demo")).toEqual(sound);
    await store.close();
  }
  rmSync(dir, { recursive: true });
});

/** V8 sizes its young generation by the machine's memory, which can be far more than a node's limit. */
import { spawnSync } from "node:child_process";
import { expect, test } from "vitest";

const built = (path) => new URL(`../../../dist/${path}.js`, import.meta.url).href;
const tunedFor = (limit) => `
    import { tuneHeap } from "${built("cli/node/heap-growth")}";
    const tick = () => tuneHeap(${limit} * 2 ** 20);`;

test.each([
  [384, 32],
  [512, 32],
  [1024, 32],
  [Infinity, 32],
])("under a limit of %d MiB, the young generation grows to %i MiB", (limit, size) => {
  const script = `
    import { getHeapSpaceStatistics } from "node:v8";
    ${tunedFor(limit)}
    const survivors = [];
    let largest = 0;
    for (let n = 0; n < 2e7; n++) {
      survivors[n % 5e5] = { n };
      if (n % 2e4 !== 0) continue;
      tick();
      const young = getHeapSpaceStatistics().find((one) => one.space_name === "new_space");
      largest = Math.max(largest, 2 * (young.space_used_size + young.space_available_size));
    }
    console.log(String(2 ** Math.round(Math.log2(largest / 2 ** 20))));`;
  // Every Node.js gets the maximum that version 24 has on a large machine. The other flags make the growth repeatable.
  const flags = [
    "--max-semi-space-size=64",
    "--predictable",
    "--no-incremental-marking",
    "--no-allocation-site-pretenuring",
  ];
  const ended = spawnSync(process.execPath, [...flags, "--input-type=module", "-e", script], { encoding: "utf8" });
  expect([ended.stdout, ended.stderr]).toEqual([`${size}\n`, ""]);
});

test.each([256, 512, 1920, 65_536])(
  "dead buffers take little of %i MiB if V8 has the flag, and no V8 prints an error",
  (limit) => {
    const script = `${tunedFor(limit)}
    tick();
    let largest = 0;
    for (let n = 0; n < 1000; n++) {
      Buffer.allocUnsafeSlow(2 ** 18);
      largest = Math.max(largest, process.memoryUsage().arrayBuffers);
    }
    console.log(String(largest / 2 ** 20));`;
    const flags = ["--predictable", "--no-incremental-marking"];
    const ended = spawnSync(process.execPath, [...flags, "--input-type=module", "-e", script], { encoding: "utf8" });
    expect([ended.status, ended.stderr]).toEqual([0, ""]);
    expect(Number(ended.stdout)).toBeLessThan(
      /^2[24]\./.test(process.versions.node) ? Math.min(40, limit / 16) : limit,
    );
  },
);

test("collections tune the heap, without a periodic timer", () => {
  const script = `
    import { getHeapSpaceStatistics } from "node:v8";
    import { tuneHeapGrowth } from "${built("cli/node/heap-growth")}";
    globalThis.setInterval = undefined;
    tuneHeapGrowth();
    const survivors = [];
    let largest = 0;
    for (let n = 0; n < 1e7; n++) {
      survivors[n % 5e5] = { n };
      if (n % 2e4 !== 0) continue;
      await new Promise(setImmediate);
      const young = getHeapSpaceStatistics().find((one) => one.space_name === "new_space");
      largest = Math.max(largest, 2 * (young.space_used_size + young.space_available_size));
    }
    console.log(String(largest <= 32 * 2 ** 20));`;
  const flags = ["--max-semi-space-size=64", "--no-allocation-site-pretenuring", "--input-type=module"];
  const ended = spawnSync(process.execPath, [...flags, "-e", script], { encoding: "utf8" });
  expect([ended.stdout, ended.stderr]).toEqual(["true\n", ""]);
});

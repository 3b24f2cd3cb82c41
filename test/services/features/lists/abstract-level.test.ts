// @module-tag slow
// @module-tag keyspace
/** The test suite of abstract-level over an ensemble: 1,300 tests of keys, ranges, limits, both directions, and batches. The short run has those of ranges. */
// @module-tag long
import { createRequire } from "node:module";
import { createHarness } from "tape";
import { expect, it } from "vitest";
import { QuorateLevel } from "#test/support/suites/quorate-level";
import { isFull, sized } from "#test/support/short-run";
import { storeOf, useTestCluster } from "#test/support/test-cluster";

const require = createRequire(import.meta.url);
const suite = require("abstract-level/test");
const cluster = useTestCluster("level");

interface Row {
  readonly type: string;
  readonly name?: string;
  readonly ok?: boolean;
  readonly test?: number;
  readonly id?: number;
}

it("passes the test suite of abstract-level", { timeout: 600_000 }, async () => {
  const store = await storeOf<Uint8Array>(cluster(), "level");
  let made = 0;
  const factory = (options?: object): QuorateLevel => {
    made += 1;
    return new QuorateLevel(store, `${made}/`, options);
  };
  const test = createHarness({ autoclose: true });
  const failed: string[] = [];
  let tests = 0;
  const names = new Map<number, string>();
  const ended = new Promise<void>((resolve, reject) => {
    test
      .createStream({ objectMode: true })
      .on("data", (row: Row) => {
        if (row.type === "test") {
          tests += 1;
          names.set(row.id ?? 0, row.name ?? "");
        }
        if (row.ok === false) failed.push(`${names.get(row.test ?? 0)}: ${row.name}`);
      })
      .on("end", resolve)
      .on("error", reject);
  });
  if (isFull) suite({ test, factory });
  else require("abstract-level/test/iterator-range-test").all(test, suite.common({ test, factory }));
  await ended;
  expect(failed).toEqual([]);
  expect(tests).toBeGreaterThan(sized(50, 1000));
});

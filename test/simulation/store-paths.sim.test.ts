/** Random seeds must reach the rare paths of the store, or they prove nothing about them. Source: docs/internals/SIMULATOR.md. */
import { expect, it, vi } from "vitest";
import * as logWalk from "#services/storage/log-walk";
import { Store } from "#services/storage/store";
import { StoredIndex } from "#services/storage/snapshot/stored-index";
import type { LogLine } from "#simulation/cluster";
import { simulate } from "#simulation/run";

const maxSeeds = 60;

it("seeds compact the log, write snapshots in slices, queue reads, and restore the index in both ways", async () => {
  const walks = vi.spyOn(logWalk, "walkLog");
  const cuts = vi.spyOn(StoredIndex.prototype, "cut");
  const delays = vi.spyOn(Store.prototype, "delaysRead");
  const missing = new Set([
    "queued read",
    "compaction",
    "slices with deltas",
    "parity has restored",
    "log has restored",
  ]);
  const onLog = ({ message }: LogLine): void => {
    for (const path of missing) if (message.includes(path)) missing.delete(path);
  };
  for (let seed = 1; seed <= maxSeeds && missing.size > 0; seed += 1) {
    // Actors write enough keys for a snapshot of several slices.
    const workloads = missing.has("slices with deltas") ? { workloads: ["keys", "actors"] as const } : {};
    const { violations } = await simulate({ seed, nodes: 3, minutes: 0.1, ...workloads, onLog });
    expect(violations, `seed ${seed}`).toEqual([]);
    if (walks.mock.calls.some(([, { files }]) => files !== undefined)) missing.delete("compaction");
    if (delays.mock.results.some(({ value }) => value === true)) missing.delete("queued read");
    for (const { type, value } of cuts.mock.results) {
      const isComplete = type === "return" && value.replacedBytes !== undefined;
      if (isComplete && (value.checkpoint?.delta.bytes ?? 0) > 0) missing.delete("slices with deltas");
    }
    vi.clearAllMocks();
  }
  expect([...missing]).toEqual([]);
});

/** Tells the log, the other nodes and Prometheus how full a node's disk and memory are. */
import { memoryAbove } from "#protocol/cluster/room";
import type { Bus } from "#protocol/ports";
import { gauge } from "../runtime/prometheus.ts";
import { publishAll } from "../runtime/publish.ts";
import { FullNodes } from "../storage/space/full-nodes.ts";
import { diskFindings } from "./disk-findings.ts";
import { memoryWarnings } from "./memory-findings.ts";
import type { NodeDeps } from "./types.ts";

export function makeFullNodes({ name: self, clock, space, memorySpace, log }: NodeDeps, bus: Bus): FullNodes {
  // The outbox would hold the message back until the pending writes are on the disk.
  const publish = (type: "diskState" | "memoryState", isFull: boolean): void =>
    void publishAll(bus, { kind: "gossip" }, [{ type, isFull }], () => undefined);
  let loggedKind: string | undefined;
  memorySpace?.listen(() => {
    const [warning] = memoryWarnings(self, memorySpace);
    if (warning?.kind !== loggedKind) log.write("warn", warning?.message ?? `the memory of ${self} has room again`);
    loggedKind = warning?.kind;
  });
  const memory = new FullNodes({
    resource: "memory",
    self,
    clock,
    space: memorySpace,
    announce: (isFull) => publish("memoryState", isFull),
  });
  let wasFull = false;
  const announce = (isFull: boolean): void => {
    const text = diskFindings(self, space).problems?.[0]?.message ?? `the disk of ${self} has room again`;
    if (isFull !== wasFull) log.write("warn", text);
    wasFull = isFull;
    publish("diskState", isFull);
  };
  return new FullNodes({ self, clock, space, announce, memory });
}

/** Whether the planner should move replicas away. */
export function isShortOfRoom({ space, memorySpace }: NodeDeps): boolean {
  return space?.isFilling === true || memoryAbove(memorySpace?.room(), "short") < 0;
}

export function storeMetrics({ memorySpace: memory, storage }: NodeDeps): string {
  const limitBytes = memory === undefined || memory.limitBytes === Infinity ? 0 : memory.limitBytes;
  const ageSeconds = Math.floor((storage.scrubAgeMs() ?? 0) / 1000);
  return [
    gauge("quorate_memory_used_bytes", "Anonymous memory of the node's process.", memory?.usedBytes ?? 0),
    gauge("quorate_memory_limit_bytes", "Memory that the process may use, or 0 if that is unknown.", limitBytes),
    gauge("quorate_memory_free_bytes", "Memory that is left for new keys.", memory?.room()?.freeBytes ?? 0),
    gauge("quorate_memory_filling", "1 if the memory is filling or full, else 0.", Number(memory?.isFilling === true)),
    gauge("quorate_memory_full", "1 if the memory has no room for new keys, else 0.", Number(memory?.isFull === true)),
    gauge("quorate_scrub_age_seconds", "Time since all data was verified, or else since the start.", ageSeconds),
  ].join("");
}

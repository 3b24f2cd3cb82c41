/** The ring's part of `quorate backup`, `restore` and `dump`. */
import { setTimeout as sleep } from "node:timers/promises";
import { QuorateError } from "#machines/protocol/errors";
import type { QuorateClient } from "#machines/protocol/public-types";
import { decodeRingKey } from "#machines/protocol/ring-key";
import { compareStamps } from "#machines/protocol/ring-stamp";
import type { RingEntry, RingPage } from "#machines/protocol/ring-transfer";
import { comparePositions, type VnodePosition } from "#machines/protocol/vnode-store";
import { RingBackupCalls } from "#services/features/ring/client/ring-backup";
import { segmentOf } from "#services/features/ring/replica/layout";
import type { RingLine } from "./backup-file.ts";
import { repeat } from "./repeat.ts";

/** A node that has not answered this many scans in a row, each within `scanTimeoutMs`, counts as down for the rest of the backup. */
const scanAttempts = 3;
const scanTimeoutMs = 2000;
const retryMs = 100;

export function ringLine({ key, value, stamp, n }: RingEntry): RingLine {
  const { bucket, key: name } = decodeRingKey(Buffer.from(key, "latin1"));
  return { ring: [bucket, name], value: value && Buffer.from(value).toString("base64"), stamp, n };
}

interface RingSource {
  readonly calls: RingBackupCalls;
  readonly timeoutMs: number;
  /** The nodes that are asked. */
  nodes: readonly string[];
  readonly down: Set<string>;
  /** The nodes whose data is missing or incomplete. */
  readonly lacking: Set<string>;
}

/**
 * Opens the ring for a backup.
 * @returns "empty" if the ring has no data, and "omitted" if it cannot be read, because the cluster does not use handoff or the user may not read it.
 */
export async function openRing(
  client: QuorateClient,
  timeoutMs: number,
  warn: (text: string) => void,
): Promise<AsyncGenerator<RingLine> | "empty" | "omitted"> {
  const calls = RingBackupCalls.of(client);
  if (calls === undefined) return "omitted";
  const { ring = {}, nodes } = await client.status({ timeoutMs });
  const all = nodes.flatMap((node) => ring[node] ?? []);
  if (all.length === 0 || all.some(({ state }) => state === "disabled")) return "omitted";
  const isEmpty = all.every(({ state, keys }) => state !== "loading" && keys === 0);
  if (isEmpty && 2 * all.length > nodes.length) return "empty";
  const source: RingSource = { calls, timeoutMs, nodes, down: new Set(), lacking: new Set() };
  try {
    return ringLines(source, await readPages(source, 0, ""), warn);
  } catch (error) {
    if (!(error instanceof QuorateError && error.code === "FORBIDDEN")) throw error;
    warn(`the ring is not in this backup: ${error.message}`);
    return "omitted";
  }
}

/** Merges the pages of all nodes, and yields the newest write of each key that has a value. */
async function* ringLines(
  source: RingSource,
  first: RingPage[],
  warn: (text: string) => void,
): AsyncGenerator<RingLine> {
  const positionOf = ({ key }: RingEntry): VnodePosition => ({ partition: segmentOf(key), key });
  for (let [range, pages] = [0, first]; ;) {
    // Beyond the end of the shortest page, a node may have a newer write.
    const ends = pages.flatMap(({ end, entries }) => (end === "more" ? entries.slice(-1).map(positionOf) : []));
    const [upTo] = ends.toSorted(comparePositions);
    const newest = new Map<string, RingEntry>();
    for (const entry of pages.flatMap(({ entries }) => entries)) {
      if (upTo !== undefined && comparePositions(positionOf(entry), upTo) > 0) continue;
      const known = newest.get(entry.key) ?? entry;
      const winner = compareStamps(entry.stamp, known.stamp) > 0 ? entry : known;
      newest.set(entry.key, { ...winner, n: Math.max(entry.n, known.n) });
    }
    for (const entry of newest.values()) if (entry.value !== null) yield ringLine(entry);
    if (upTo === undefined) range += 1;
    if (range === pages[0]?.partitions) break;
    pages = await readPages(source, range, upTo?.key ?? "");
  }
  for (const node of source.lacking)
    warn(`${node} is down or lacks data, so the backup misses writes to the ring that no other node has`);
}

/** Reads a page from every node, and all in the same ring. One node may be missing, because a write to a majority is on another one too. */
async function readPages(source: RingSource, range: number, after: string): Promise<RingPage[]> {
  const { calls, down, lacking, timeoutMs } = source;
  const pageFrom = async (node: string): Promise<RingPage[]> => {
    for (let attempt = 0; attempt < scanAttempts && !down.has(node); attempt += 1) {
      const page = await calls.scan(node, range, after, Math.min(timeoutMs, scanTimeoutMs));
      if (page !== null) return [page];
    }
    down.add(node);
    return [];
  };
  for (const deadlineMs = performance.now() + timeoutMs; ; await sleep(retryMs)) {
    const asked = source.nodes;
    const answers = await Promise.all(asked.map(pageFrom));
    const pages = answers.flat();
    const forbidden = pages.find(({ end }) => end === "FORBIDDEN");
    if (forbidden !== undefined) throw new QuorateError("FORBIDDEN", forbidden.message);
    source.nodes = pages.length === 0 ? asked : [...new Set(pages.flatMap(({ nodes }) => nodes))];
    const missing = source.nodes.filter((node) => answers[asked.indexOf(node)]?.[0]?.message !== "");
    const isReady = pages.every(({ end, ring }) => end !== "UNAVAILABLE" && ring === pages[0]?.ring);
    const isCovered = source.nodes.every((node) => asked.includes(node)) && missing.length <= 1 && pages.length > 0;
    if (isReady && isCovered) {
      for (const node of missing) lacking.add(node);
      return pages;
    }
    if (performance.now() < deadlineMs && missing.filter((node) => down.has(node)).length <= 1) continue;
    const why = missing.length > 0 ? `${missing.join(", ")} cannot give all their data` : "its nodes keep changing";
    throw new QuorateError(
      "UNAVAILABLE",
      `the ring cannot be read, because ${why}: no backup was written. Ask again, or add --no-ring`,
    );
  }
}

/** Writes an entry with its original stamp, so a repetition changes nothing. @returns false if the ring has a newer write of the key, which stays. */
export async function restoreRingLine(client: QuorateClient, line: RingLine, timeoutMs: number): Promise<boolean> {
  const calls = RingBackupCalls.of(client);
  if (calls === undefined) throw new QuorateError("CONFIG", "this client cannot restore the ring");
  const {
    ring: [bucket, key],
    stamp,
    n,
  } = line;
  const value = line.value === null ? null : Buffer.from(line.value, "base64");
  const required = Math.floor(n / 2) + 1;
  const counts = { n, required, primaries: Math.min(required, n - 1) };
  let isWritten = true;
  await repeat(async () => {
    const result = await calls.request(
      { op: value === null ? "delete" : "put", bucket, key, value, stamp, ...counts },
      timeoutMs,
    );
    const reasons = (result?.replies ?? []).flatMap(({ body }) => (body.kind === "error" ? body.reason : []));
    isWritten = !reasons.includes("stale");
    if (result?.end === "met" || !isWritten) return;
    const { end = "timeout", message = "" } = result ?? {};
    const isFinal = end === "FORBIDDEN" || end === "INVALID_ARGUMENT" || end === "N_VAL_VIOLATION";
    const why = message || reasons.join(", ") || "too few vnodes have replied";
    throw new QuorateError(
      isFinal ? end : "UNAVAILABLE",
      `writing ${JSON.stringify(line.ring)} to the ring failed: ${why}`,
    );
  }, timeoutMs).catch((error: unknown) => {
    if (!(error instanceof QuorateError) || error.code !== "UNAVAILABLE") throw error;
    const advice = "Some replicas may have it. The restore of the ring is not finished, and can be repeated";
    throw new QuorateError("UNKNOWN_OUTCOME", `${error.message}. ${advice}`, { cause: error });
  });
  return isWritten;
}

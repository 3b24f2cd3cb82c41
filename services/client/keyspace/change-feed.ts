/** Reads the changes of a keyspace one page at a time, from the feeds of its shards (watches/client/change-feed.ts). */
import { onAbort } from "#common/waits";
import type { EnsembleName } from "#protocol/identifiers";
import {
  type FeedPage,
  type FeedPorts,
  type FeedStep,
  readChanges,
} from "../../features/watches/client/change-feed.ts";
import {
  keyspaceFeedCursor as cursorOf,
  type KeyspaceFeedPlace as Place,
  keyspaceFeedPlace,
  syncedMark,
} from "../../features/watches/client/cursors.ts";
import type { LongCallOptions } from "../../rpc/timeouts/long-call.ts";
import type { Shards } from "./directory.ts";
import { explicitTagOf, shardIn } from "../../rpc/tags.ts";

/** One read takes the initial entries of this many shards, because a reply has room for little more. */
const listedAtOnce = 4;

const isSynced = (part: string): boolean => part.startsWith(syncedMark);

/** Like `readChanges`. `synced` comes when all shards are complete, and a `reset` of one starts all of them over. */
export async function readKeyspaceChanges(
  ports: FeedPorts,
  shards: Shards,
  prefix: string,
  cursor: string | undefined,
  options: LongCallOptions,
): Promise<FeedPage> {
  if (explicitTagOf(prefix) !== undefined) return readChanges(ports, shardIn(shards, prefix), prefix, cursor, options);
  const start: Place = { turn: 0, parts: shards.map(() => "") };
  const reset = (): FeedPage => ({ steps: [marker("reset", start)], cursor: cursorOf(start) });
  let place = cursor === undefined ? start : keyspaceFeedPlace(cursor);
  if (place.parts.length !== shards.length) return reset();
  const waitEndMs = ports.clock.now() + (options.waitMs ?? 0);
  // The first round asks every shard to its end. Only then may the first event cut the others' waits short.
  for (let mayWait = false; ; mayWait = place.parts.every(isSynced)) {
    const waitMs = mayWait ? Math.max(0, waitEndMs - ports.clock.now()) : 0;
    const pages = await readRound(ports, shards, prefix, place, { ...options, waitMs });
    if (pages.some((page) => page?.steps[0]?.marker === "reset")) return reset();
    const merged = merge(place, pages);
    ({ place } = merged);
    const isOver = options.signal?.aborted === true || ports.clock.now() >= waitEndMs;
    if (merged.steps.length > 0 || (isOver && place.parts.every(isSynced)))
      return { steps: merged.steps, cursor: cursorOf(place) };
  }
}

/** Returns a page for each shard, or undefined for one that was not asked or whose wait was cut short. */
async function readRound(
  ports: FeedPorts,
  shards: Shards,
  prefix: string,
  { parts }: Place,
  options: LongCallOptions & { readonly waitMs: number },
): Promise<(FeedPage | undefined)[]> {
  const stop = new AbortController();
  const removeAbortListener = onAbort(options.signal, () => stop.abort());
  let listed = 0;
  let hasEvent = false;
  const read = async (shard: EnsembleName, at: number): Promise<FeedPage | undefined> => {
    const part = parts[at] as string;
    if (!isSynced(part) && (listed += 1) > listedAtOnce) return undefined;
    const cursor = (isSynced(part) ? part.slice(1) : part) || undefined;
    try {
      const page = await readChanges(ports, shard, prefix, cursor, { ...options, signal: stop.signal });
      hasEvent ||= options.waitMs > 0 && page.steps.length > 0;
      if (hasEvent) stop.abort();
      return page;
    } catch (error) {
      if (hasEvent) return undefined;
      throw error;
    }
  };
  try {
    return await Promise.all(shards.map(read));
  } finally {
    stop.abort();
    removeAbortListener();
  }
}

function merge(first: Place, pages: readonly (FeedPage | undefined)[]): { steps: FeedStep[]; place: Place } {
  const steps: FeedStep[] = [];
  let place = first;
  for (let count = 0; count < pages.length; count += 1) {
    const at = (first.turn + count) % pages.length;
    const page = pages[at];
    const { parts } = place;
    if (page === undefined) continue;
    const wasSynced = isSynced(parts[at] as string);
    const after = (cursor: string, synced: boolean): Place => ({
      turn: (at + 1) % pages.length,
      parts: parts.with(at, (synced ? syncedMark : "") + cursor),
    });
    // A shard's `synced` is the last step of its page.
    const hasSynced = page.steps.at(-1)?.marker === "synced";
    for (const step of hasSynced ? page.steps.slice(0, -1) : page.steps)
      steps.push({ event: () => step.event(), cursor: () => cursorOf(after(step.cursor(), wasSynced)) });
    place = after(page.cursor, wasSynced || hasSynced);
    if (hasSynced && place.parts.every(isSynced)) steps.push(marker("synced", place));
  }
  return { steps, place };
}

function marker(type: "synced" | "reset", place: Place): FeedStep {
  return { marker: type, event: () => ({ type }), cursor: () => cursorOf(place) };
}

/**
 * The four formats of cursors: those of a watch and of a change feed, each for an ensemble and for a keyspace. Users
 * store cursors, so no format may change. Each has a checksum that also covers the ensemble and the selected keys.
 */
import { crc32 } from "node:zlib";
import { isShardCount, shardNames } from "#protocol/cluster/keyspace";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import { invalid } from "../../../rpc/arguments.ts";
import type { Range } from "../../lists/client/selector.ts";

/** A position in the history of one leader, which is its log of recent changes. The reader has all changes up to it. */
export interface HistoryPlace {
  readonly history: string;
  readonly position: number;
}

export interface FeedPlace extends HistoryPlace {
  /** The stored key after which the initial entries go on, or null after `synced`. */
  readonly after: string | null;
}

export interface KeyspaceFeedPlace {
  /** The shard whose events come first. It rotates, so that a busy shard cannot keep the others out of the replies. */
  readonly turn: number;
  /** The cursor of each shard, or "" before its first page. It begins with `syncedMark` after the shard's `synced`. */
  readonly parts: readonly string[];
}

export const shardSeparator = "~";
export const syncedMark = "!";

function damaged(store: "ensemble" | "keyspace", keys: "selector" | "prefix"): Error {
  return invalid(`the cursor is damaged, or belongs to another watch: use the same ${store} and the same ${keys}`);
}

export class WatchCursors {
  readonly #selectionChecksum: number;
  /** A counter that makes each cursor distinct, even while no key changes. */
  #count = 0;

  constructor(name: string, range: Range) {
    this.#selectionChecksum = crc32(JSON.stringify([name, range]));
  }

  /** Returns a new cursor. If `place` is null, a watch that resumes at this cursor begins with `reset`. */
  at(place: HistoryPlace | null): string {
    this.#count += 1;
    return this.#withChecksum(`${place?.history ?? ""}.${place?.position ?? 0}.${this.#count}`);
  }

  /** @throws QuorateError INVALID_ARGUMENT */
  placeOf(cursor: string): HistoryPlace | null {
    const [, text = "", history = "", position] = /^(([\w-]*)\.(\d{1,15})\.\d+)\.\w+$/.exec(cursor) ?? [];
    if (position === undefined || this.#withChecksum(text) !== cursor) throw damaged("ensemble", "selector");
    return history === "" ? null : { history, position: Number(position) };
  }

  #withChecksum(text: string): string {
    return `${text}.${crc32(text, this.#selectionChecksum)}`;
  }
}

/**
 * The cursor of a keyspace's watch is the number of shards, followed by their cursors, each after `shardSeparator`.
 * Before the watch knows the shards, the number is 0, and a cursor without a position follows for its checksum.
 */
export function firstKeyspaceCursor(keyspace: string, range: Range): string {
  return `0${shardSeparator}${new WatchCursors(keyspace, range).at(null)}`;
}

/** @returns the shards' cursors. @throws QuorateError INVALID_ARGUMENT */
export function splitKeyspaceCursor(cursor: string, keyspace: string, range: Range): readonly string[] {
  const [count, ...parts] = cursor.split(shardSeparator);
  const names = count === "0" ? [keyspace] : isShardCount(Number(count)) ? shardNames(keyspace, Number(count)) : [];
  if (parts.length === 0 || parts.length !== names.length) throw damaged("ensemble", "selector");
  for (const [at, name] of names.entries()) new WatchCursors(name, range).placeOf(parts[at] as string);
  return count === "0" ? [] : parts;
}

export class FeedCursors {
  readonly #selectionChecksum: number;

  constructor(ensemble: string, prefix: string) {
    this.#selectionChecksum = crc32(JSON.stringify([ensemble, prefix]));
  }

  at({ history, position, after }: FeedPlace): string {
    const text = Buffer.from(toJsonBytes([history, position, after])).toString("base64url");
    return `${text}.${crc32(text, this.#selectionChecksum).toString(36)}`;
  }

  /** @throws QuorateError INVALID_ARGUMENT */
  placeOf(cursor: string): FeedPlace {
    const fields = fromJsonBytes(Buffer.from(cursor.split(".", 1)[0] ?? "", "base64url"));
    const [history, position, after] = Array.isArray(fields) ? (fields as unknown[]) : [];
    const isPlace =
      typeof history === "string" && Number.isSafeInteger(position) && (after === null || typeof after === "string");
    const place = { history, position, after } as FeedPlace;
    if (isPlace && this.at(place) === cursor) return place;
    throw damaged("ensemble", "prefix");
  }
}

/** Each shard's cursor has a checksum of its own, which covers the shard and the prefix. */
export function keyspaceFeedCursor({ turn, parts }: KeyspaceFeedPlace): string {
  const text = [turn, parts.join(shardSeparator)].join(shardSeparator);
  return `${text}${shardSeparator}${crc32(text).toString(36)}`;
}

/** @throws QuorateError INVALID_ARGUMENT */
export function keyspaceFeedPlace(cursor: string): KeyspaceFeedPlace {
  const [turn, ...parts] = cursor.split(shardSeparator).slice(0, -1);
  const place = { turn: Number(turn), parts };
  if (Number.isSafeInteger(place.turn) && place.turn >= 0 && keyspaceFeedCursor(place) === cursor) return place;
  throw damaged("keyspace", "prefix");
}

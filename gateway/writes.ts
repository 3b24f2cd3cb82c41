/** Turns writes and commits that schema.ts has admitted into a client's arguments, also for `quorate kv commit`. */
import { durationMsOf } from "#common/input/units";
import { formatArgument, invalid } from "#services/rpc/arguments";
import { valueOf } from "#services/transfer/records";
import type { Warn } from "#services/transfer/tagged-json";
import type { Atomic } from "#services/types/public-types";
import { fromTaggedText } from "./tagged-text.ts";

export interface Write {
  readonly key: string;
  readonly value?: unknown;
  readonly type?: string;
  readonly ttlMs?: number | string;
  readonly keepTtl?: boolean;
  readonly delete?: boolean;
}

export interface JsonCommit {
  /** The version null requires an absent key. */
  readonly checks?: readonly { readonly key: string; readonly version: string | null }[];
  readonly writes?: readonly Write[];
}

/** A commit whose values and durations are decoded. */
export interface CommitParts {
  readonly checks: NonNullable<JsonCommit["checks"]>;
  readonly writes: readonly {
    readonly key: string;
    readonly isDelete: boolean;
    readonly value?: unknown;
    readonly ttlMs?: number;
    readonly keepTtl?: boolean;
  }[];
}

export function valueIn({ value, type = "json" }: Write, warn: Warn): unknown {
  return type === "tagged-text" ? fromTaggedText(value, warn) : valueOf(value, type, false, warn);
}

/** @param field names `ttlMs` in an error. */
export function expiryOf(
  { ttlMs: given, keepTtl }: Write,
  field = "ttlMs",
): { readonly ttlMs?: number; readonly keepTtl?: boolean } {
  const kept = keepTtl === undefined ? {} : { keepTtl };
  if (given === undefined) return kept;
  const ttlMs = typeof given === "number" ? given : given.length > 64 ? undefined : durationMsOf(given);
  if (typeof ttlMs === "number") return { ...kept, ttlMs };
  throw invalid(`"${field}" takes milliseconds, or a duration such as "30s", not ${formatArgument(given)}`);
}

/** @throws QuorateError INVALID_ARGUMENT */
export function commitParts({ checks = [], writes = [] }: JsonCommit, warn: Warn): CommitParts {
  const decoded = writes.map((write, index) => {
    const { key, value, type, ttlMs, keepTtl, delete: isDelete = false } = write;
    if (isDelete ? [value, type, ttlMs, keepTtl].some((field) => field !== undefined) : value === undefined)
      throw invalid(`"writes[${index}]" needs either a "value", which may have a "ttlMs", or "delete": true`);
    if (isDelete) return { key, isDelete };
    return { key, isDelete, value: valueIn(write, warn), ...expiryOf(write, `writes[${index}].ttlMs`) };
  });
  return { checks, writes: decoded };
}

export function addParts(atomic: Atomic, { checks, writes }: CommitParts): Atomic {
  for (const { key, version } of checks) atomic.check(key, version ?? undefined);
  for (const { key, isDelete, value, ...options } of writes)
    if (isDelete) atomic.delete(key);
    else atomic.put(key, value, options);
  return atomic;
}

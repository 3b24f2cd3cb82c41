/** Maps a key to its shard. The mapping is a stored format: with another one, existing keys would not be found. */
import type { EnsembleName } from "#protocol/identifiers";
import { formatArgument, invalid } from "./arguments.ts";
import { crcOfText } from "../runtime/crc.ts";

/** Returns the text between the first `{` and the next `}`, or undefined if there is none, as Redis Cluster does. */
export function explicitTagOf(text: string): string | undefined {
  const start = text.indexOf("{") + 1;
  const end = start === 0 ? -1 : text.indexOf("}", start);
  return end > start ? text.slice(start, end) : undefined;
}

/** A key without a tag is its own tag. */
export function tagOf(key: string): string {
  return explicitTagOf(key) ?? key;
}

/** The number of a key's shard is the CRC-32 of its tag in UTF-8, modulo the number of shards. */
export function shardIn<Shard = EnsembleName>(shards: readonly Shard[], key: string): Shard {
  return shards[crcOfText(tagOf(key)) % shards.length] as Shard;
}

/**
 * Keys of different tags are refused even if they share a shard, so that no program works only by luck.
 * @param what describes `other`, such as "the key".
 * @throws QuorateError INVALID_ARGUMENT
 */
export function checkSameTag(keyspace: string, key: string, what: string, other: string): void {
  if (tagOf(key) === tagOf(other)) return;
  throw invalid(
    `the key ${formatArgument(key)} and ${what} ${formatArgument(other)} have different tags: nothing was written. ` +
      `In the keyspace ${keyspace}, the keys of a commit and the lock of a guard need the same {tag}`,
  );
}

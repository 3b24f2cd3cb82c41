/** Turns the messages of a NATS KV bucket into entries. NATS ADR-8 specifies the layout of the bucket's stream. */
import type { StoredMsg, StreamConfig } from "@nats-io/jetstream";
import { formatArgument } from "#services/rpc/arguments";
import { type BucketAddress, BucketConnection } from "./bucket-connection.ts";
import { BucketReader } from "./bucket-reader.ts";
import type { SourceEntry, SourceOptions } from "#services/transfer/source";

/**
 * Yields all revisions and deletions, in no particular order. The values are bytes.
 * @throws QuorateError CONFIG, FORBIDDEN, UNAVAILABLE
 */
export async function* bucketEntries(
  address: BucketAddress,
  { name, warn }: SourceOptions,
): AsyncGenerator<SourceEntry> {
  const connection = new BucketConnection(address);
  try {
    const reader = new BucketReader(connection);
    const info = await reader.currentInfo();
    for (const origin of [info.mirror ?? [], info.sources ?? []].flat())
      warn(
        `${name} copies the stream ${origin.name}, and lacks what has not arrived from there: import the original if you can`,
      );
    let offsetMs = 0;
    if (info.config.max_age > 0 || info.config.allow_msg_ttl) {
      const serverMs = await reader.serverTime();
      if (serverMs === undefined)
        warn("the NATS server does not tell its time, so the remaining TTLs rely on the clock of this machine");
      offsetMs = performance.now() - (serverMs ?? Date.now());
    }
    for await (const message of reader.messages(info)) yield entryOf(message, info.config, offsetMs);
  } finally {
    await connection.close();
  }
}

/** @param offsetMs converts the server's wall clock into `performance.now()`. */
function entryOf(message: StoredMsg, config: StreamConfig, offsetMs: number): SourceEntry {
  // The subject is `$KV.BUCKET.KEY`. In a mirror, it names the original bucket.
  const key = message.subject.split(".").slice(2).join(".");
  const entry = { place: `key ${formatArgument(key)}`, key, revision: message.seq, atMs: message.time.getTime() };
  const { header } = message;
  const [operation, reason] = [header.get("KV-Operation"), header.get("Nats-Marker-Reason")];
  if (operation === "PURGE" || reason === "Purge") return { ...entry, value: undefined, removal: "purge" };
  if (reason === "MaxAge") return { ...entry, value: undefined, removal: "expire" };
  if (operation === "DEL" || reason !== "") return { ...entry, value: undefined };
  const value = Buffer.from(message.data);
  const lifeMs = lifeMsOf(config.allow_msg_ttl ? header.get("Nats-TTL") : "", config.max_age / 1e6);
  if (lifeMs === Infinity) return { ...entry, value };
  const endMs = Math.min(message.time.getTime() + offsetMs, performance.now()) + lifeMs;
  return { ...entry, value, ttlMs: Math.ceil(lifeMs), endMs };
}

const unitSeconds: Readonly<Record<string, number>> = {
  h: 3600,
  m: 60,
  s: 1,
  ms: 1e-3,
  us: 1e-6,
  µs: 1e-6,
  μs: 1e-6,
  ns: 1e-9,
};

/**
 * Returns how long the server keeps a message. Its own TTL can shorten the bucket's, and only `never` lifts that.
 * @param own the header `Nats-TTL`: empty, `never`, seconds, or a duration in Go's syntax, of which the server counts
 * the whole seconds.
 * @param maxAgeMs the bucket's TTL, or 0 for none.
 */
export function lifeMsOf(own: string, maxAgeMs: number): number {
  if (own.toLowerCase() === "never") return Infinity;
  const parts = [...own.matchAll(/([\d.]+)(\p{L}*)/gu)];
  const seconds = parts.reduce((sum, [, number, unit]) => sum + Number(number) * (unitSeconds[unit || "s"] ?? 0), 0);
  // The addend keeps a rounding error from costing a whole second.
  return Math.min(1000 * Math.floor(seconds + 1e-10) || Infinity, maxAgeMs || Infinity);
}

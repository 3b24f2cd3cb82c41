/**
 * Reads the entries of a NATS KV bucket. It pulls from the bucket's stream, whose layout is specified in NATS ADR-8, because the watch of
 * `@nats-io/kv` has no backpressure and would queue the whole bucket in memory.
 */
import {
  AckPolicy,
  DeliverPolicy,
  JetStreamApiCodes,
  JetStreamApiError,
  type JetStreamManager,
  jetstreamManager,
  type JsMsg,
} from "@nats-io/jetstream";
import { natsTarget } from "#api/wiring/nats-target";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { durationMsOf } from "#api/wiring/units";
import { QuorateError } from "#machines/protocol/errors";
import type { ClientOptions } from "#machines/protocol/public-types";
import { formatArgument } from "#services/rpc/arguments";
import { Dialer } from "#transport/nats/dialer";
import type { Terminal } from "../output.ts";
import type { SourceEntry } from "./source.ts";

const batchMessages = 1000;
const fetchMs = 5000;
/** After this time, the server removes the consumer of an import that was killed. */
const idleConsumerMs = 60_000;

/**
 * Yields all revisions and deletions in their order, until none is pending. The values are bytes.
 * @throws QuorateError CONFIG, UNAVAILABLE
 */
export async function* bucketEntries(
  bucket: string,
  target: ClientOptions & { readonly timeoutMs: number },
  env: Terminal["env"],
  name: string,
): AsyncGenerator<SourceEntry> {
  const dialer = new Dialer({ ...natsTarget(target, env), clock: systemClock, random: systemRandom });
  const { connection } = await dialer.connect();
  try {
    const manager = await jetstreamManager(connection, { timeout: target.timeoutMs, checkAPI: false });
    const stream = `KV_${bucket}`;
    const { config, state: before } = await manager.streams.info(stream);
    let count = 0;
    for await (const message of allMessages(manager, stream, target.timeoutMs)) {
      count += 1;
      yield entryOf(message, config.max_age / 1e6);
    }
    const { state: after } = await manager.streams.info(stream);
    if (after.last_seq === before.last_seq && count < after.messages)
      throw new QuorateError(
        "UNAVAILABLE",
        `only ${count} of the ${after.messages} revisions in ${name} have arrived: nothing was written`,
      );
  } catch (cause) {
    if (cause instanceof QuorateError) throw cause;
    if (cause instanceof JetStreamApiError && cause.code === JetStreamApiCodes.StreamNotFound)
      throw new QuorateError("CONFIG", `the NATS server has no KV bucket ${bucket}`, { cause });
    const needs = "it needs JetStream, and a NATS user that may use $JS.API.> and an inbox";
    throw new QuorateError("UNAVAILABLE", `${name} cannot be read (${(cause as Error).message}): ${needs}`, {
      cause,
    });
  } finally {
    await connection.close();
  }
}

/**
 * Yields each message of a stream once. After a lost or late delivery, a new consumer resumes behind the last message. It ends only when the server
 * reports that nothing is pending, so a broken connection cannot pass for the end of the bucket.
 *
 * It reads superseded revisions too. Under load, an ordered consumer with the policy `last_per_subject` can skip messages without an error.
 */
async function* allMessages(manager: JetStreamManager, stream: string, timeoutMs: number): AsyncGenerator<JsMsg> {
  let [nextSequence, progressMs] = [1, performance.now()];
  while (performance.now() - progressMs <= timeoutMs) {
    const info = await manager.consumers.add(stream, {
      ...{ deliver_policy: DeliverPolicy.StartSequence, opt_start_seq: nextSequence, ack_policy: AckPolicy.None },
      ...{ inactive_threshold: idleConsumerMs * 1e6, mem_storage: true, num_replicas: 1 },
    });
    const consumer = manager.jetstream().consumers.getConsumerFromInfo(info);
    let [pending, delivered] = [info.num_pending, 0];
    for (let isIntact = true; isIntact && pending > 0;) {
      const wanted = Math.min(pending, batchMessages);
      const end = delivered + wanted;
      const messages = await consumer.fetch({ max_messages: wanted, expires: fetchMs });
      try {
        for await (const message of messages) {
          if (message.info.deliverySequence !== delivered + 1) break;
          [pending, delivered, nextSequence] = [message.info.pending, delivered + 1, message.seq + 1];
          yield message;
          progressMs = performance.now();
        }
      } catch {
        // Missed heartbeats end a fetch with an error. A lasting cause also fails the creation of the next consumer.
      }
      isIntact = delivered === end;
    }
    await consumer.delete().catch(() => undefined);
    if (pending === 0) return;
  }
  throw new Error("its remaining entries do not arrive");
}

function entryOf(message: JsMsg, maxAgeMs: number): SourceEntry {
  // The subject is `$KV.BUCKET.KEY`. In a mirror, it names the original bucket.
  const key = message.subject.split(".").slice(2).join(".");
  const place = `key ${formatArgument(key)}`;
  const header = (field: string): string => message.headers?.get(field) ?? "";
  const ownTtl = header("Nats-TTL");
  const ownMs = /^\d+$/.test(ownTtl) ? 1000 * Number(ownTtl) : durationMsOf(ownTtl);
  const lifeMs = ownTtl === "never" ? 0 : (ownMs ?? maxAgeMs);
  const ttlMs = lifeMs === 0 ? undefined : Math.ceil(message.time.getTime() + lifeMs - Date.now());
  const isDeleted = ["DEL", "PURGE"].includes(header("KV-Operation")) || header("Nats-Marker-Reason") !== "";
  if (isDeleted) return { place, key, value: undefined };
  const value = Buffer.from(message.data);
  return { place, key, value, ttlMs: ttlMs === undefined ? undefined : Math.max(1, Math.min(ttlMs, lifeMs)) };
}

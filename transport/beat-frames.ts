/**
 * Reuses the frames of node heartbeats. At rest, a beat or its reply differs from the one before in two counters, so
 * both ends keep its bytes and patch those. The counters are written with 32 bits, which every release reads.
 */
import { Buffer } from "node:buffer";
import type { Beat, BeatReply, Message } from "#protocol/messages";
import type { Batch } from "#protocol/ports";
import { encodeFrame, type FrameHeader } from "./codec.ts";
import { toTuple } from "./schema.ts";
import { addressOf } from "./subjects.ts";

type AnyBeat = Beat | BeatReply;

/** An encoded frame, with the offsets of its number and of its beat's number. */
interface Template {
  readonly header: FrameHeader;
  readonly beat: AnyBeat;
  readonly bytes: Buffer;
  readonly frameAt: number;
  readonly numberAt: number;
}

const maxCounter = 2 ** 32 - 1;
const maxTemplates = 256;

function loneBeatIn(messages: readonly Message[]): AnyBeat | undefined {
  const first = messages[0];
  return messages.length === 1 && (first?.type === "beat" || first?.type === "beatReply") ? first : undefined;
}

/** Only names and small numbers precede the counters, so the first bytes with all bits set are theirs. */
function templateOf(header: FrameHeader, beat: AnyBeat): Template {
  const bytes = Buffer.from(encodeFrame({ ...header, frame: maxCounter }, [toTuple({ ...beat, number: maxCounter })]));
  const frameAt = bytes.indexOf(0xff);
  return { header, beat, bytes, frameAt, numberAt: bytes.indexOf(0xff, frameAt + 4) };
}

/** The arrays of a message never change, so their identity stands for their content. */
function repeats(one: AnyBeat, other: AnyBeat): boolean {
  if (one.type === "beat") return other.type === "beat" && one.sums === other.sums;
  return (
    other.type === one.type && one.equal === other.equal && one.boot === other.boot && one.leaseMs === other.leaseMs
  );
}

/** Encodes the beats of one bus, whose headers differ only in the cluster's id and the frame's number. */
export class BeatEncoder {
  readonly #last = { beat: new Map<string, Template>(), beatReply: new Map<string, Template>() };

  /** @returns undefined unless the messages are one beat or one reply. The bytes are the caller's own. */
  encode(to: string, header: FrameHeader, messages: readonly Message[]): Uint8Array | undefined {
    const beat = loneBeatIn(messages);
    if (beat === undefined || header.frame > maxCounter || beat.number > maxCounter) return undefined;
    const known = this.#last[beat.type];
    let template = known.get(to);
    if (template?.header.cluster !== header.cluster || !repeats(template.beat, beat)) {
      if (known.size >= maxTemplates) known.clear();
      template = templateOf(header, beat);
      known.set(to, template);
    }
    const bytes = Buffer.from(template.bytes);
    bytes.writeUInt32BE(header.frame, template.frameAt);
    bytes.writeUInt32BE(beat.number, template.numberAt);
    return bytes;
  }
}

/** Recognises the beats that arrive at one subscription. */
export class BeatDecoder {
  /** The last beat and the last reply of each sender. */
  #known: (Template & { readonly batch: Batch })[] = [];

  /** Remembers a frame that the codec has decoded, if it is a beat or a reply. */
  learn(batch: Batch): void {
    const beat = loneBeatIn(batch.messages);
    if (beat === undefined) return;
    const connection = batch.replyTo === "" ? undefined : batch.replyTo.slice(addressOf(batch.user, "").length);
    const others = this.#known.filter((one) => one.header.sender !== batch.sender || one.beat.type !== beat.type);
    this.#known = [...others, { ...templateOf({ ...batch, connection }, beat), batch }].slice(-maxTemplates);
  }

  /** @returns what the codec would, or undefined if more than the counters is new. */
  decode(data: Uint8Array, user: string): Batch | undefined {
    for (const { bytes, frameAt, numberAt, batch, beat } of this.#known) {
      // The last letter of the boot id tells most senders apart.
      if (bytes.length !== data.length || bytes[frameAt - 2] !== data[frameAt - 2] || batch.user !== user) continue;
      const frame = copyCounter(data, bytes, frameAt);
      const number = copyCounter(data, bytes, numberAt);
      if (frame > 0 && bytes.equals(data)) return { ...batch, frame, messages: [{ ...beat, number }] };
    }
    return undefined;
  }
}

/** @returns the counter's value. */
function copyCounter(source: Uint8Array, target: Uint8Array, offset: number): number {
  let value = 0;
  for (let at = offset; at < offset + 4; at += 1) {
    const byte = source[at] as number;
    target[at] = byte;
    value = 256 * value + byte;
  }
  return value;
}

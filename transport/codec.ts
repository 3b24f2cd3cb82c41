/**
 * Frames: a batch of messages as msgpack, `[version, cluster, sender, boot, frame, messages, connection]`. A message is a tuple
 * (schema.ts), or one of several in a run (runs.ts). `connection` says where to answer; answers have none.
 *
 * Nodes of different versions talk to each other (docs/internals/decisions/0016). A reader skips messages of a kind that it does not know, and
 * fields behind those that it knows. `version` names the oldest version of frames that a reader must know; it rises only when
 * skipping would be wrong.
 *
 * A message that is larger than a frame travels in parts (parts.ts).
 *
 * A frame is scanned before it is decoded and checked field by field afterwards, so hostile bytes cost no more than their
 * length and never throw. Byte strings are copied out of the frame, but for those of runs: a value that is kept
 * must not keep the network buffer of its whole batch alive.
 */
import { QuorateError } from "#common/errors";
import { isName } from "#protocol/identifiers";
import type { Message } from "#protocol/messages";
import type { BomString } from "#protocol/msgpack";
import type { Batch, Clock } from "#protocol/ports";
import { ownVersions } from "#protocol/cluster/features";
import { isBytes } from "#common/realms";
import { Malformed, takeExtraFields, unknownNumber } from "./fields.ts";
import { packFrame, unpackFrame } from "./frame-pack.ts";
import { maxElements, scanFrame } from "./frame-scan.ts";
import { cut, maxMessageBytes, type Part, partIn, PartJoiner } from "./parts.ts";
import { decodeRun, type Run, runOf } from "./batch-encoding.ts";
import { fromTuple, toTuple } from "./schema.ts";
import { addressOf } from "./subjects.ts";

/** The oldest version that reads what is sent here. */
export const frameVersion = ownVersions.newest;

/** Frame header: version, four names, a count, array headers. */
const headerBytes = 350;

/** Elements of a frame beside its messages. */
const headerElements = 8;

interface EncodedSize {
  /** No fewer than msgpack will use. */
  bytes: number;
  /** Exactly what the receiver's scan will count. */
  elements: number;
}

function measure(wire: unknown, size: EncodedSize): void {
  size.elements += 1;
  if (typeof wire === "string") {
    size.bytes += (wire.length > 64 ? Buffer.byteLength(wire) : wire.length * 3) + 5;
  } else if (isBytes(wire)) {
    size.bytes += wire.length + 5;
  } else if (Array.isArray(wire)) {
    size.bytes += 5;
    for (const item of wire) measure(item, size);
  } else {
    size.bytes += 9;
  }
}

/** Length of the list in a run's array, and the list's own. */
const runListBytes = 10;

/** A frame that is being filled. */
class FrameBuilder {
  readonly frames: unknown[][] = [];
  #frame: unknown[] = [];
  #bytes = headerBytes;
  #elements = headerElements;
  readonly #maxBytes: number;
  readonly #size: EncodedSize = { bytes: 0, elements: 0 };
  /** The run that the last message is in. */
  #run: Run | null = null;
  #first: Message | null = null;
  #list: unknown[] = [];

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  add(message: Message): void {
    const run = runOf(message);
    if (run === null) {
      this.#run = null;
      const wire = toTuple(message);
      if (!this.#begin(wire, 0, 0)) this.#addInParts(message, wire);
      return;
    }
    const bytes = run.bytesOf(message);
    const goesOn = run === this.#run && run.joins(this.#first as Message, message) && this.#fits(bytes, run.width);
    if (goesOn) {
      this.#bytes += bytes;
      this.#elements += run.width;
    } else {
      const head = run.head(message);
      if (!this.#begin(head, bytes + runListBytes, run.width + 1)) {
        this.#run = null;
        return this.#addInParts(message, toTuple(message));
      }
      this.#list = [];
      head.push(this.#list);
      this.#run = run;
      this.#first = message;
    }
    return run.add(this.#list, message);
  }

  end(): unknown[][] {
    if (this.#frame.length > 0) this.#endFrame();
    return this.frames;
  }

  #endFrame(): void {
    this.frames.push(this.#frame);
    this.#frame = [];
    this.#bytes = headerBytes;
    this.#elements = headerElements;
  }

  #addInParts(message: Message, wire: unknown[]): void {
    const bytes = packFrame([wire]);
    const { elements } = this.#size;
    if (bytes.length > maxMessageBytes || headerElements + elements > maxElements) {
      throw new QuorateError(
        "INVALID_ARGUMENT",
        `a ${message.type} message of ${bytes.length} bytes and ${elements} fields exceeds the limit of ${maxMessageBytes} bytes ` +
          `and ${maxElements} fields`,
      );
    }
    if (this.#frame.length > 0) this.#endFrame();
    for (const part of cut(bytes, this.#maxBytes - headerBytes)) this.frames.push([part]);
  }

  #fits(bytes: number, elements: number): boolean {
    return this.#bytes + bytes <= this.#maxBytes && this.#elements + elements <= maxElements;
  }

  /**
   * Puts `wire` into this frame, or into a new one. More of so many bytes and elements is to come into it.
   * @returns false when it does not fit into any.
   */
  #begin(wire: unknown[], moreBytes: number, moreElements: number): boolean {
    const size = this.#size;
    size.bytes = moreBytes;
    size.elements = moreElements;
    measure(wire, size);
    if (headerBytes + size.bytes > this.#maxBytes || headerElements + size.elements > maxElements) return false;
    if (this.#frame.length > 0 && !this.#fits(size.bytes, size.elements)) this.#endFrame();
    this.#frame.push(wire);
    this.#bytes += size.bytes;
    this.#elements += size.elements;
    return true;
  }
}

/**
 * Splits messages into as few frames as fit, by an upper bound of their size: nothing is encoded twice.
 * @throws QuorateError INVALID_ARGUMENT when a message is larger than `maxMessageBytes`.
 */
export function splitMessages(messages: readonly Message[], maxFrameBytes: number): unknown[][] {
  const filling = new FrameBuilder(maxFrameBytes);
  for (const message of messages) filling.add(message);
  return filling.end();
}

export interface FrameHeader extends Pick<Batch, "cluster" | "sender" | "boot" | "frame"> {
  /** The last part of the sender's address. */
  readonly connection?: string | undefined;
}

/** @param messages as `splitMessages` made them. The bytes are the caller's own. */
export function encodeFrame(header: FrameHeader, messages: readonly unknown[]): Uint8Array {
  const { cluster, sender, boot, frame, connection } = header;
  const fields = [frameVersion, cluster, sender, boot, frame, messages];
  if (connection !== undefined) fields.push(connection);
  return packFrame(fields);
}

export type DecodedFrame =
  /** `skipped`: messages and fields of a newer version that were left out. `part`: what the frame holds instead of messages. */
  | { readonly ok: true; readonly batch: Batch; readonly skipped: number; readonly part?: Part }
  | { readonly ok: false; readonly reason: string };

/** Never throws. @param user whose frame it is, as the bus knows it: the frame does not say. */
export function decodeFrame(bytes: Uint8Array, maxFrameBytes: number, user = ""): DecodedFrame {
  if (bytes.length > maxFrameBytes) return { ok: false, reason: "too large" };
  const decoded = decodeSafely(bytes, (wire) => toBatch(wire, user));
  return decoded.ok ? decoded.value : decoded;
}

type Result<T> = { readonly ok: true; readonly value: T } | { readonly ok: false; readonly reason: string };

function decodeSafely<T>(bytes: Uint8Array, decode: (wire: unknown) => T): Result<T> {
  const bomStrings: BomString[] = [];
  const fault = scanFrame(bytes, bomStrings);
  if (fault !== null) return { ok: false, reason: fault };
  try {
    return { ok: true, value: decode(unpackFrame(bytes, bomStrings)) };
  } catch (error) {
    return { ok: false, reason: error instanceof Malformed ? `expected ${error.message}` : "not msgpack" };
  }
}

function toBatch(wire: unknown, user: string): DecodedFrame {
  if (!Array.isArray(wire)) throw new Malformed("a frame");
  const [version, cluster, sender, boot, frame, messages, connection] = wire as unknown[];
  if (version !== frameVersion) throw new Malformed(`frame version ${frameVersion}, not ${String(version)}`);
  if (cluster !== "" && !isName(cluster)) throw new Malformed("a cluster's id");
  if (!isName(sender) || !isName(boot)) throw new Malformed("a sender and its boot");
  if (!Number.isSafeInteger(frame) || (frame as number) < 1) throw new Malformed("a frame number");
  if (!Array.isArray(messages)) throw new Malformed("a list of messages");
  if (connection !== undefined && !isName(connection)) throw new Malformed("a connection");
  const replyTo = connection === undefined || user === "" ? "" : addressOf(user, connection);
  const part = messages.length === 1 ? partIn(messages[0]) : undefined;
  const { decoded, skipped } = decodeAll(part === undefined ? (messages as unknown[]) : []);
  const batch = { cluster, sender, boot, frame: frame as number, user, replyTo, messages: decoded };
  return part === undefined ? { ok: true, batch, skipped } : { ok: true, batch, skipped, part };
}

/** @throws Malformed */
function decodeAll(wire: readonly unknown[]): { readonly decoded: Message[]; readonly skipped: number } {
  const decoded: Message[] = [];
  takeExtraFields();
  let unknown = 0;
  for (const one of wire) if (!decodeOne(one, decoded)) unknown += 1;
  return { decoded, skipped: unknown + takeExtraFields() };
}

/** Decodes the frames that arrive at one place, and joins the parts of large messages. */
export class FrameReader {
  readonly #parts: PartJoiner;

  /** @param isAdmitted as for `PartJoiner`. */
  constructor(clock: Pick<Clock, "now">, isAdmitted?: (batch: Batch) => boolean) {
    this.#parts = new PartJoiner(clock, isAdmitted);
  }

  /** As `decodeFrame`. A frame with a part gives no messages, but for the last one: it gives the whole. */
  read(bytes: Uint8Array, maxFrameBytes: number, user = ""): DecodedFrame {
    const frame = decodeFrame(bytes, maxFrameBytes, user);
    if (!frame.ok || frame.part === undefined) return frame;
    const whole = this.#parts.add(frame.batch, frame.part);
    if (whole === null) return frame;
    const decoded = decodeSafely(whole, (messages) => {
      if (!Array.isArray(messages)) throw new Malformed("a list of messages");
      return decodeAll(messages);
    });
    if (!decoded.ok) return decoded;
    const { decoded: messages, skipped } = decoded.value;
    return { ok: true, batch: { ...frame.batch, messages }, skipped };
  }
}

/** @returns false, and adds nothing, when a newer version has to be known to read it. @throws Malformed */
function decodeOne(wire: unknown, into: Message[]): boolean {
  const before = into.length;
  try {
    if (!decodeRun(wire, into)) into.push(fromTuple(wire));
    return true;
  } catch (error) {
    if (error !== unknownNumber) throw error;
    into.length = before;
    return false;
  }
}

/** Splits the bytes of a NATS client into operations: https://docs.nats.io/reference/2.11/protocols/client/ */

/** These are the defaults of nats-server. */
export const maxLineBytes = 4096;
export const maxPayloadBytes = 2 ** 20;

/** A violation that ends the connection. Its message is the text of the `-ERR` that nats-server sends for it. */
export class ProtocolError extends Error {}

export interface Message {
  readonly subject: string;
  readonly reply: string | undefined;
  /** The length of the headers at the start of `bytes`, or 0. */
  readonly headerBytes: number;
  readonly bytes: Buffer;
}

export type Operation =
  | { readonly type: "PING" | "PONG" }
  | { readonly type: "CONNECT"; readonly options: Readonly<Record<string, unknown>> }
  | { readonly type: "SUB"; readonly subject: string; readonly queue: string | undefined; readonly sid: string }
  | { readonly type: "UNSUB"; readonly sid: string; readonly maxMessages: number }
  | { readonly type: "PUB"; readonly message: Message };

/** The control line of a message whose bytes follow. */
type Announced = Omit<Message, "bytes"> & { readonly type: "announced"; readonly totalBytes: number };

export class OperationParser {
  #unread: Buffer = Buffer.alloc(0);
  #announced: Announced | undefined;

  /** Yields the operations that `chunk` completes. @throws ProtocolError */
  *read(chunk: Buffer): Generator<Operation> {
    this.#unread = Buffer.concat([this.#unread, chunk]);
    for (;;) {
      if (this.#announced !== undefined) {
        const { subject, reply, headerBytes, totalBytes } = this.#announced;
        if (this.#unread.length < totalBytes + 2) return;
        const bytes = this.#take(totalBytes);
        if (this.#take(2).toString() !== "\r\n") throw malformed();
        this.#announced = undefined;
        yield { type: "PUB", message: { subject, reply, headerBytes, bytes } };
      }
      const end = this.#unread.indexOf("\n");
      if ((end < 0 ? this.#unread.length : end) > maxLineBytes + "\r".length)
        throw new ProtocolError("Maximum Control Line Exceeded");
      if (end < 0) return;
      // Latin-1 keeps every byte of a subject, whatever its encoding.
      const parsed = parseLine(this.#take(end + 1).toString("latin1"));
      if (parsed.type === "announced") this.#announced = parsed;
      else yield parsed;
    }
  }

  #take(length: number): Buffer {
    const taken = this.#unread.subarray(0, length);
    this.#unread = this.#unread.subarray(length);
    return taken;
  }
}

function parseLine(line: string): Operation | Announced {
  const [verb = "", first = "", ...rest] = line.match(/[^ \t\r\n]+/g) ?? [];
  const type = verb.toUpperCase();
  if (type === "PING" || type === "PONG") return { type };
  if (type.startsWith("CONNECT")) return { type: "CONNECT", options: optionsIn(line.slice("CONNECT".length)) };
  if (type === "UNSUB" && first !== "" && rest.length <= 1)
    return { type, sid: first, maxMessages: countIn(rest[0] ?? "0") };
  const last = rest.pop();
  if (type === "SUB" && last !== undefined && rest.length <= 1)
    return { type, subject: first, queue: rest[0], sid: last };
  if (type !== "PUB" && type !== "HPUB") throw malformed();
  const totalBytes = countIn(last);
  const headerBytes = type === "HPUB" ? countIn(rest.pop()) : 0;
  if (rest.length > 1 || headerBytes > totalBytes) throw malformed();
  if (totalBytes > maxPayloadBytes) throw new ProtocolError("Maximum Payload Violation");
  return { type: "announced", subject: first, reply: rest[0], headerBytes, totalBytes };
}

function countIn(word: string | undefined): number {
  if (word === undefined || !/^\d+$/.test(word)) throw malformed();
  return Number(word);
}

function optionsIn(json: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(json)) as Record<string, unknown>;
  } catch {
    throw malformed();
  }
}

function malformed(): ProtocolError {
  return new ProtocolError("Unknown Protocol Operation");
}

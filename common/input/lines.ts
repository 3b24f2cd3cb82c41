/** The one reader of text input. It streams, and its memory is bounded by the longest line that the caller allows. */
import { QuorateError } from "../errors.ts";

/** The default limit on a line, in UTF-16 code units. The largest value takes about 11.2 million in base64. */
export const maxLineLength = 2 ** 24;

/** Distinguishes a fault of the text from a failure of its source. */
export class MalformedText extends QuorateError {
  constructor(message: string) {
    super("CONFIG", message);
  }
}

/**
 * Yields the lines of a text without their ends (LF, CRLF or CR), including empty lines and a last line without an end.
 * @param name names the input in errors.
 * @throws MalformedText for a line above `maxLength`, and as `readText` does.
 */
export async function* readLines(
  name: string,
  chunks: AsyncIterable<Uint8Array | string>,
  maxLength = maxLineLength,
): AsyncGenerator<string> {
  yield* splitLines(name, readText(name, chunks), maxLength);
}

/** Like `readLines`, for text that is decoded already. */
export async function* splitLines(
  name: string,
  texts: AsyncIterable<string>,
  maxLength = maxLineLength,
): AsyncGenerator<string> {
  let rest = "";
  let count = 0;
  let isAfterCr = false;
  for await (const chunk of texts) {
    const text = isAfterCr && chunk.startsWith("\n") ? chunk.slice(1) : chunk;
    if (chunk !== "") isAfterCr = chunk.endsWith("\r");
    const parts = text.includes("\r") ? text.split(/\r\n?|\n/) : text.split("\n");
    for (const [index, part] of parts.entries()) {
      rest += part;
      if (rest.length > maxLength) throw tooLong(name, count + 1, maxLength);
      if (index === parts.length - 1) break;
      yield rest;
      rest = "";
      count = count + 1;
    }
  }
  if (rest !== "") yield rest;
}

function tooLong(name: string, line: number, maxLength: number): MalformedText {
  return new MalformedText(`${name}, line ${line} is too long: a line has at most ${maxLength} characters`);
}

/**
 * Decodes UTF-8, or the UTF-16 that a byte order mark declares. Decoding is strict, because a replacement character
 * would change a key or a value.
 * @throws MalformedText
 */
export async function* readText(name: string, chunks: AsyncIterable<Uint8Array | string>): AsyncGenerator<string> {
  const decode = strictDecoder(name);
  let [head, isStarted]: [Uint8Array, boolean] = [new Uint8Array(), false];
  for await (const chunk of chunks) {
    const part = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    const bytes = head.length === 0 ? part : Buffer.concat([head, part]);
    // A pipe may deliver the two bytes of a mark one by one.
    isStarted ||= bytes.length >= 2;
    head = isStarted ? new Uint8Array() : bytes;
    if (isStarted) yield decode(bytes, true);
  }
  yield decode(head, false);
}

/** Like `readText`, for a whole file. */
export function decodeText(name: string, bytes: Uint8Array): string {
  return strictDecoder(name)(bytes, false);
}

const encodingByMark: Readonly<Record<string, string>> = { "255,254": "utf-16le", "254,255": "utf-16be" };

function strictDecoder(name: string): (bytes: Uint8Array, stream: boolean) => string {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  let linesRead = 0;
  return (bytes, stream) => {
    decoder ??= new TextDecoder(encodingByMark[`${bytes[0]},${bytes[1]}`], { fatal: true });
    let text: string;
    try {
      text = decoder.decode(bytes, { stream });
    } catch {
      const problem =
        linesRead === 0 ? ": save it as UTF-8 text, without compression" : ` after line ${linesRead}: save it as UTF-8`;
      throw new MalformedText(`${name} is not valid ${decoder.encoding.toUpperCase()}${problem}`);
    }
    // UTF-16 without a mark can be valid UTF-8, but it has this character, which no text has.
    const nul = text.indexOf("\u0000");
    const lines = nul === -1 ? text : text.slice(0, nul);
    for (let end = lines.indexOf("\n"); end !== -1; end = lines.indexOf("\n", end + 1)) linesRead += 1;
    if (nul !== -1)
      throw new MalformedText(
        `${name} has a NUL in line ${linesRead + 1}: if it is UTF-16, save it as UTF-8; otherwise remove the NUL`,
      );
    return text;
  };
}

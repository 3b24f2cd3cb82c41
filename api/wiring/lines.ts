/** The one reader of line-oriented input. It streams, and its memory is bounded by the longest line that the caller allows. */
import { QuorateError } from "#machines/protocol/errors";

/** The default limit on a line, in UTF-16 code units. The largest value takes about 11.2 million in base64. */
export const maxLineLength = 2 ** 24;

/** Distinguishes a fault of the text from a failure of its source. */
export class MalformedText extends QuorateError {
  constructor(message: string) {
    super("CONFIG", message);
  }
}

/**
 * Yields the lines of a text without their ends (LF or CRLF), including empty lines and a last line without an end. The text is UTF-8 or UTF-16,
 * with or without a byte order mark. Decoding is strict, because a replacement character would change a key or a value.
 * @param name names the input in errors.
 * @throws MalformedText for a line above `maxLength`, for invalid text, and for gzip data.
 */
export async function* readLines(
  name: string,
  chunks: AsyncIterable<Uint8Array | string>,
  maxLength = maxLineLength,
): AsyncGenerator<string> {
  let [rest, count] = ["", 0];
  const checked = (text: string): string => {
    const line = text.endsWith("\r") ? text.slice(0, -1) : text;
    if (line.length > maxLength) throw tooLong(name, count + 1, maxLength);
    count += 1;
    return line;
  };
  for await (const text of decoded(name, chunks, () => count)) {
    let start = 0;
    for (let end = text.indexOf("\n"); end !== -1; end = text.indexOf("\n", start)) {
      yield checked(rest + text.slice(start, end));
      [rest, start] = ["", end + 1];
    }
    rest += text.slice(start);
    // The extra character may be the CR of a CRLF.
    if (rest.length > maxLength + 1) throw tooLong(name, count + 1, maxLength);
  }
  if (rest !== "") yield checked(rest);
}

function tooLong(name: string, line: number, maxLength: number): MalformedText {
  return new MalformedText(`${name}, line ${line} is too long: a line has at most ${maxLength} characters`);
}

async function* decoded(
  name: string,
  chunks: AsyncIterable<Uint8Array | string>,
  linesRead: () => number,
): AsyncGenerator<string> {
  let decoder: InstanceType<typeof TextDecoder> | undefined;
  const decode = (bytes: Uint8Array, stream: boolean): string => {
    decoder ??= new TextDecoder(encodingOf(name, bytes), { fatal: true });
    try {
      return decoder.decode(bytes, { stream });
    } catch {
      const place = linesRead() === 0 ? "" : ` after line ${linesRead()}`;
      throw new MalformedText(`${name} is not valid ${decoder.encoding.toUpperCase()}${place}: save it as UTF-8`);
    }
  };
  let head: Uint8Array = new Uint8Array();
  for await (const chunk of chunks) {
    const part = typeof chunk === "string" ? Buffer.from(chunk) : chunk;
    const bytes = head.length === 0 ? part : Buffer.concat([head, part]);
    // The encoding shows in the first two bytes, which a pipe may deliver one by one.
    head = decoder === undefined && bytes.length < 2 ? bytes : new Uint8Array();
    if (head !== bytes) yield decode(bytes, true);
  }
  yield decode(head, false);
}

/** Without a byte order mark, one zero byte in the first character identifies UTF-16. */
function encodingOf(name: string, bytes: Uint8Array): string {
  const mark = Buffer.from(bytes.subarray(0, 2)).toString("hex");
  if (mark === "1f8b")
    throw new MalformedText(`${name} is compressed: pipe it through gunzip -c, and name - as the file`);
  if (mark === "0000") return "utf-8";
  return /^(?:fffe|..00)$/.test(mark) ? "utf-16le" : /^(?:feff|00..)$/.test(mark) ? "utf-16be" : "utf-8";
}

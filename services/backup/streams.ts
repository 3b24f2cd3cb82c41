/** Adapts the streams that a program passes to `client.backup` and `client.restore`. No wait for one is unlimited. */
import { finished, type Readable, type Writable } from "node:stream";
import { QuorateError } from "#common/errors";
import { race } from "#common/waits";
import { isBytes, messageOf } from "#common/realms";
import { formatArgument, invalid } from "../rpc/arguments.ts";
import type { Timing } from "./job.ts";
import type { Output } from "./output-file.ts";

/** The time limit applies to each write of this size, so that a slow stream does not count as a stalled one. */
const maxWriteBytes = 2 ** 16;

/** The process needs these streams after the backup, so they are neither ended nor destroyed. */
export function isStandardStream(stream: unknown): boolean {
  return stream === process.stdout || stream === process.stderr;
}

/**
 * Returns an output that ends the stream after the last byte, and waits until it has finished.
 * @param stop is called as soon as the stream fails or closes early, even while nothing is being written.
 */
export function outputTo(stream: Writable, timing: Timing, stop: (error: QuorateError) => void): Output {
  const stalled = "the output stream has taken no data";
  let isEnding = false;
  let forget = (): void => undefined;
  const hasFinished = new Promise<void>((resolve) => {
    forget = finished(stream, { readable: false }, (error) => {
      if (error || !isEnding) stop(outputError(error ?? "it was ended before the backup was complete"));
      else resolve();
    });
  });
  const writeSlice = (bytes: Buffer): Promise<void> =>
    new Promise<void>((resolve, reject) => {
      stream.write(bytes, (error) => (error ? reject(error) : resolve()));
    }).catch((cause: unknown) => Promise.reject(outputError(cause)));
  return async (produce) => {
    try {
      const result = await produce(async (text) => {
        const bytes = Buffer.from(text);
        for (let at = 0; at < bytes.length; at += maxWriteBytes)
          await limited(timing, stalled, () => writeSlice(bytes.subarray(at, at + maxWriteBytes)));
      });
      if (isStandardStream(stream)) return result;
      isEnding = true;
      stream.end();
      await limited(timing, "the output stream has not finished", () => hasFinished);
      return result;
    } finally {
      forget();
    }
  };
}

/** @throws QuorateError CONFIG, TIMEOUT; INVALID_ARGUMENT if a stream in object mode yields neither bytes nor text. */
export async function* chunksFrom(name: string, stream: Readable, timing: Timing): AsyncGenerator<Buffer> {
  const chunks: AsyncIterator<unknown> = stream[Symbol.asyncIterator]();
  const read = (): Promise<IteratorResult<unknown>> =>
    chunks.next().catch((cause: unknown) => Promise.reject(sourceError(name, cause)));
  for (;;) {
    const { done, value } = await limited(timing, `nothing was written, because ${name} has given no data`, read);
    if (done === true) return;
    // `Readable.from` makes a stream in object mode, even of a Buffer.
    if (isBytes(value)) yield Buffer.from(value.buffer, value.byteOffset, value.length);
    else if (typeof value === "string") yield Buffer.from(value);
    else throw invalid(`${name} is in object mode, and has given ${formatArgument(value)} instead of bytes`);
  }
}

export function outputError(cause: unknown): QuorateError {
  return new QuorateError("CONFIG", `the output stream could not be written completely: ${reasonOf(cause)}`, { cause });
}

export function sourceError(name: string, cause: unknown): QuorateError {
  return new QuorateError("CONFIG", `${name} cannot be read: ${reasonOf(cause)}. Nothing was written`, { cause });
}

function reasonOf(cause: unknown): string {
  const { code } = Object(cause) as { readonly code?: unknown };
  const isClosed = code === "ERR_STREAM_PREMATURE_CLOSE" || code === "ERR_STREAM_DESTROYED";
  return isClosed ? "it was closed before its end" : messageOf(cause);
}

/** @throws QuorateError TIMEOUT with the text `problem` if `wait` takes longer than the job's time limit. */
async function limited<T>(timing: Timing, problem: string, wait: () => Promise<T>): Promise<T> {
  const { timeoutMs, signal } = timing;
  if (signal?.aborted === true) throw signal.reason as QuorateError;
  return await race(wait(), timing, (first) => {
    if (first === "signal") throw signal?.reason as QuorateError;
    throw new QuorateError("TIMEOUT", `${problem} for ${timeoutMs} ms: check its other end, or allow more timeoutMs`);
  });
}

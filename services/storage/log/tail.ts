/** Reads the tail of the log: the frames after a checkpoint. Decides whether a bad frame is a torn write or a loss. */
import { invariant } from "#common/errors";
import type { Files } from "../disk/files.ts";
import { chainAfter, type ChainPosition, headerBytes, type LogPlace, type ReadFrame, readFrames } from "./frame.ts";
import type { Log } from "./log.ts";

export interface TailSource {
  readonly files: Files;
  readonly log: Log;
  /** The high-water mark, which is never ahead of the durable frames. */
  readonly mark: ChainPosition | undefined;
  /** No batch followed the last store's final checkpoint. */
  readonly wasClosed: boolean;
}

export interface Tail {
  readonly last: ChainPosition;
  /** The last frame that was replayed. */
  readonly newest: ReadFrame | undefined;
  /** The checkpoint's file is the newest one, and has no frame after the checkpoint. */
  readonly isEmpty: boolean;
  /** Why turns may be missing, if any can be. */
  readonly problem: string | undefined;
  /** The completed frames whose records or values are damaged. */
  readonly damaged: readonly { readonly file: number; readonly turn: number }[];
}

/** The place from which `readTail` reads all files. */
export const logStart: ChainPosition & LogPlace = { turn: 0, chain: 0, file: 0, offset: 0 };

const isSame = (a: ChainPosition, b: ChainPosition): boolean => a.turn === b.turn && a.chain === b.chain;

/** Whether a frame's sync has completed. A frame with a bad body was torn, unless the next frame or the mark proves otherwise. */
function isCompleted(frame: ReadFrame, next: ReadFrame | undefined, mark: ChainPosition | undefined): boolean {
  return frame.isBodyIntact || frame.turn <= (next?.turn ?? mark?.turn ?? -1);
}

function hasFrame(content: Buffer, position: ChainPosition & LogPlace): boolean {
  for (const frame of readFrames(position.file, content)) if (isSame(frame, position)) return true;
  return false;
}

/** @param replay gets each completed frame in order, also those after a gap. */
export async function readTail(
  { files, log, mark, wasClosed }: TailSource,
  from: ChainPosition & LogPlace,
  replay: (frame: ReadFrame) => void | Promise<void>,
): Promise<Tail> {
  let last: ChainPosition = { turn: from.turn, chain: from.chain };
  const hasFile = (await files.size(log.pathOf(from.file))) >= Math.max(from.offset, headerBytes);
  const isFinal = wasClosed && mark !== undefined && isSame(mark, last);
  const discontinued = `the log does not continue the object store, which ends at turn ${from.turn}`;
  let problem = hasFile || isFinal ? undefined : discontinued;
  // A mark behind the checkpoint proves nothing, so the checkpoint's own frame must show that this is its log.
  const needsAnchor = (mark?.turn ?? -1) < from.turn;
  let hasMark = mark === undefined || mark.turn < last.turn || isSame(mark, last);
  let newest: ReadFrame | undefined;
  const damaged: Tail["damaged"][number][] = [];
  const take = (frame: ReadFrame): void | Promise<void> => {
    const { file, turn, chain, isStart, bytes } = frame;
    const expected = isStart ? last : { turn: last.turn + 1, chain: chainAfter(last.chain, bytes) };
    if (turn > expected.turn) problem ??= `turn ${last.turn + 1} is missing from the log`;
    else if (!isSame(expected, frame))
      problem ??= `the log does not follow from turn ${last.turn}: the object store is another's, or a copy`;
    last = { turn, chain };
    hasMark ||= mark !== undefined && isSame(mark, last);
    if (!frame.isBodyIntact) damaged.push({ file, turn });
    return isStart ? undefined : replay((newest = frame));
  };
  let previous: ReadFrame | undefined;
  for (const file of log.numbers.filter((number) => number >= from.file && log.pathOf(number).endsWith(".wal"))) {
    const content = (await files.read(log.pathOf(file))) ?? new Uint8Array(0);
    const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
    if (needsAnchor && file === from.file && !hasFrame(bytes, from)) problem ??= discontinued;
    for (const frame of readFrames(file, bytes, file === from.file ? from.offset : 0)) {
      const replayed = previous !== undefined && isCompleted(previous, frame, mark) ? take(previous) : undefined;
      if (replayed !== undefined) await replayed;
      previous = frame;
    }
  }
  if (previous !== undefined && isCompleted(previous, undefined, mark)) await take(previous);
  if (!hasMark) problem ??= `the log ends at turn ${last.turn}, and lacks turn ${mark?.turn}, which was written`;
  invariant(
    problem !== undefined || last.turn >= Math.max(from.turn, mark?.turn ?? 0),
    "a tail without a problem reaches the checkpoint and the mark",
  );
  const isEmpty = hasFile && from.file === log.end.file && newest === undefined && previous?.isStart !== false;
  return { last, newest, isEmpty, problem, damaged };
}

/** Checks the headers and indexes of the frames before the checkpoint. Only a rebuild of the index reads them, so their damage is a note. */
import { type LogPlace, readFrames } from "../log/frame.ts";
import type { TailSource } from "../log/tail.ts";
import type { Finding } from "./findings.ts";

export async function* checkOldFrames({ files, log }: TailSource, checkpoint: LogPlace): AsyncGenerator<Finding> {
  for (const file of log.numbers.filter((number) => number <= checkpoint.file)) {
    const where = log.pathOf(file);
    const content = (await files.read(where)) ?? new Uint8Array(0);
    const bytes = Buffer.from(content.buffer, content.byteOffset, content.length);
    const gap = firstGap(file, file === checkpoint.file ? bytes.subarray(0, checkpoint.offset) : bytes);
    if (gap === undefined) continue;
    const what = `the frame at byte ${gap} is damaged, or was torn by a crash: a rebuild of the index would skip it`;
    yield { part: "log", severity: "note", where, what };
  }
}

/** Returns the offset of the first byte that belongs neither to a frame nor to the zeros after the last one. */
function firstGap(file: number, content: Buffer): number | undefined {
  let end = 0;
  for (const { offset, bytes } of readFrames(file, content)) {
    if (offset !== end) break;
    end += bytes.length;
  }
  return content.subarray(end).some((byte) => byte !== 0) ? end : undefined;
}

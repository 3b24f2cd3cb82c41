/** Writes adjacent parts of a file with few system calls. */
import type { OpenFile } from "./files.ts";

/** A shorter part is copied, because that takes less time than a write of its own. */
const maxCopiedBytes = 32 * 1024;
const gathered = Buffer.allocUnsafeSlow(8 * maxCopiedBytes);

/** Like `OpenFile.writeSync`, for the concatenation of `parts`. @returns the position after them. */
export function writeParts(file: Pick<OpenFile, "writeSync">, parts: readonly Uint8Array[], position: number): number {
  let end = position;
  let length = 0;
  const flush = (): void => {
    if (length > 0) file.writeSync(gathered.subarray(0, length), end - length);
    length = 0;
  };
  for (const part of parts) {
    const isCopied = parts.length > 1 && part.length <= maxCopiedBytes;
    if (!isCopied || length + part.length > gathered.length) flush();
    if (isCopied) gathered.set(part, (length += part.length) - part.length);
    else file.writeSync(part, end);
    end += part.length;
  }
  flush();
  return end;
}

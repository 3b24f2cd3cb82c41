/** Opens the file of an import, and recognizes its format by its content. */
import { isStream, openInput } from "#common/input/input-files";
import { MalformedText, readText, splitLines } from "#common/input/lines";
import { QuorateError } from "#common/errors";
import { isError } from "#common/realms";
import { jsonEntries } from "./json-source.ts";
import type { SourceEntry, SourceOptions } from "./source.ts";

export const importFormats = ["json", "jsonl", "object", "csv", "etcd", "consul"] as const;
export type ImportFormat = (typeof importFormats)[number];

/** The number of characters from which the format is recognized. */
const headLength = 1024;

/** A title of a CSV file may begin with a bracket too. */
function isJson(head: string): boolean {
  return /^\s*(?:\{|\[\s*(?:[{[\]"]|$))/.test(head.replaceAll(/(?:^|\s)(?:#|\/\/).*/gm, ""));
}

/** @throws QuorateError CONFIG */
export async function* fileEntries(
  path: string,
  format: ImportFormat | undefined,
  options: SourceOptions,
): AsyncGenerator<SourceEntry> {
  const input = openInput(path);
  try {
    const rest = readText(options.name, input);
    let head = "";
    for (let next = await rest.next(); next.done !== true; next = await rest.next()) {
      head += next.value;
      if (head.length >= headLength) break;
    }
    const chunks = (async function* (): AsyncGenerator<string> {
      yield head;
      yield* rest;
    })();
    if (head.length < headLength && head.trim() === "") {
      // An empty pipe is what a failed producer leaves, so it does not count as a successful import.
      if (isStream(path)) throw new MalformedText(`${options.name} is empty`);
      return options.warn(`${options.name} is empty`);
    }
    if (head.startsWith('{"quorate":"backup"'))
      throw new MalformedText(`${options.name} is a backup: use quorate restore`);
    if (/^\s*```/.test(head))
      throw new MalformedText(`${options.name} is in a Markdown fence: remove the lines with \`\`\``);
    if (format === "csv" || (format === undefined && !isJson(head))) {
      const { csvEntries } = await import("./csv-source.ts");
      yield* csvEntries(splitLines(options.name, chunks), options);
    } else yield* jsonEntries(chunks, format === "json" ? undefined : format, options);
  } catch (cause) {
    if (!(isError(cause) && "syscall" in cause)) throw cause;
    throw new QuorateError("CONFIG", `${options.name} cannot be read: ${cause.message}`, { cause });
  } finally {
    input.destroy();
  }
}

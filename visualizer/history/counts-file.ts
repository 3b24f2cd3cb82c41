/** A file of counts, as `quorate coverage --counts FILE` writes it, read for the chart's heat. */
import { readFile } from "node:fs/promises";
import { basename } from "node:path";
import { QuorateError } from "#common/errors";
import { isError } from "#common/realms";
import { placeOf } from "./active-state.ts";
import type { MachineCounts } from "./stream.ts";

export interface CountsFile {
  /** Without its directory: what pages call it. */
  readonly name: string;
  readonly machines: Readonly<Record<string, MachineCounts>>;
}

/** @throws QuorateError CONFIG with what is wrong with the file. */
export async function readCountsFile(
  path: string,
  read: (path: string) => string | Promise<string> = (file) => readFile(file, "utf8"),
): Promise<CountsFile> {
  let counted: unknown;
  try {
    counted = JSON.parse(await read(path));
  } catch (cause) {
    // The parser's error quotes the text, and the file may be one with credentials.
    if (cause instanceof SyntaxError) throw new QuorateError("CONFIG", `${path} cannot be read: it is not JSON`);
    throw new QuorateError("CONFIG", `${path} cannot be read: ${isError(cause) ? cause.message : ""}`, {
      cause,
    });
  }
  const machines = isRecord(counted) ? Object.entries(counted) : [];
  const found = machines.map(([name, counts]): [string, MachineCounts] => {
    const { states, transitions, cells } = isRecord(counts) ? counts : {};
    if (!areCounts(states) || !areCounts(transitions) || !areCounts(cells))
      throw new QuorateError("CONFIG", `${path} is no file of coverage --counts: ${name} has no counts`);
    return [name, { states, transitions, cells: byBox(cells) }];
  });
  if (found.length === 0)
    throw new QuorateError("CONFIG", `${path} is no file of coverage --counts: it counts no machine`);
  return { name: basename(path), machines: Object.fromEntries(found) };
}

/** The file names each configuration of a chart, `<path> + <path>|<event>`; a chart's box holds many. */
function byBox(cells: Readonly<Record<string, number>>): Record<string, number> {
  const boxes = new Map<string, number>();
  for (const [cell, count] of Object.entries(cells)) {
    const end = cell.indexOf("|");
    const name = `${placeOf(cell.slice(0, end).split(" + "))} ${cell.slice(end + 1)}`;
    boxes.set(name, (boxes.get(name) ?? 0) + count);
  }
  return Object.fromEntries(boxes);
}

function isRecord(one: unknown): one is Readonly<Record<string, unknown>> {
  return typeof one === "object" && one !== null && !Array.isArray(one);
}

function areCounts(one: unknown): one is Readonly<Record<string, number>> {
  return isRecord(one) && Object.values(one).every((count) => Number.isSafeInteger(count) && (count as number) >= 0);
}

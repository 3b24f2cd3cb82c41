/**
 * `quorate coverage --merge`: reports the transitions that processes have recorded under QUORATE_COVERAGE
 * (api/record.ts).
 */
import { existsSync, readdirSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { withoutCommands } from "#common/ci-commands";
import type { AnyStateMachine } from "xstate";
import { UsageError } from "#common/coded-error";
import { CoverageRecorder, type Recorded } from "#coverage/record/recorder";
import { seenHtml, seenText } from "#coverage/record/observed-report";
import { type Terminal, toJson } from "../terminal/output.ts";
import { isStream, maxDocumentBytes, readInput } from "#common/input/input-files";
import { draftOf, fileBehind } from "#services/backup/replaced-files";
import { parseJson } from "#common/input/json-text";
import { decodeText } from "#common/input/lines";

export interface MergeOptions {
  /** The path of a file of counts. The command adds to it, and writes it again. */
  readonly counts?: string;
  /** Directories of files that processes have written. */
  readonly merge?: readonly string[];
  readonly report: "text" | "json" | "html";
}

/** Machines by id, and those of their cells that are empty for a reason. */
interface WantedCells {
  readonly machines: Readonly<Record<string, AnyStateMachine>>;
  readonly cells?: Parameters<CoverageRecorder["coverage"]>[0];
}

export function reportMerged(options: MergeOptions, { machines, cells }: WantedCells, terminal: Terminal): void {
  const recorder = new CoverageRecorder(machines);
  addEarlier(recorder, options.counts);
  const files = (options.merge ?? []).flatMap(countFiles);
  if (files.length === 0) throw new UsageError(`there are no counts in ${(options.merge ?? []).join(", ")}`);
  for (const file of files) recorder.merge(readCounts(file));
  writeCounts(recorder, options.counts);
  // A machine of the catalogue that no process has run is reported with no coverage.
  if (cells !== undefined) recorder.merge(Object.fromEntries(Object.keys(machines).map((name) => [name, nothing])));
  const found = recorder.coverage(cells);
  if (found.length === 0)
    throw new UsageError(
      `no machine called ${Object.keys(machines).join(", ")} ran: there are ${recorder.names.join(", ")}`,
    );
  const line = `${files.length} processes and threads`;
  if (options.report === "json") terminal.out(withoutCommands(`${toJson({ machines: found, files: files.length })}\n`));
  else if (options.report === "html") terminal.out(withoutCommands(seenHtml(found, [line]), "xml"));
  else terminal.out(withoutCommands(`${seenText(found)}${line}\n`));
}

const nothing = { states: {}, transitions: {}, cells: {} };

function countFiles(directory: string): string[] {
  if (!existsSync(directory) || !statSync(directory).isDirectory())
    throw new UsageError(`there is no directory ${directory}`);
  return readdirSync(directory)
    .filter((name) => name.endsWith(".json"))
    .sort()
    .map((name) => join(directory, name));
}

export function addEarlier(recorder: CoverageRecorder, counts: string | undefined): void {
  if (counts !== undefined && isStream(counts))
    throw new UsageError("--counts takes a regular file, since it is read and then written again");
  if (counts !== undefined && existsSync(counts)) recorder.merge(readCounts(counts));
}

export function writeCounts(recorder: CoverageRecorder, counts: string | undefined): void {
  if (counts === undefined) return;
  // A full disk must not cost the counts of earlier runs.
  const file = fileBehind(counts);
  const unfinished = draftOf(file);
  try {
    writeFileSync(unfinished, `${toJson(recorder.toJSON())}\n`);
    renameSync(unfinished, file);
  } finally {
    rmSync(unfinished, { force: true });
  }
}

function readCounts(path: string): Recorded {
  try {
    const counts = parseJson("it", decodeText("it", readInput(path, maxDocumentBytes))) as Recorded;
    for (const { states, transitions, cells } of Object.values(counts)) {
      for (const part of [states, transitions, cells])
        if (typeof part !== "object" || Object.values(part).some((count) => typeof count !== "number"))
          throw new Error("no counts");
    }
    return counts;
  } catch (error) {
    throw new UsageError(
      `${path} holds no counts as --counts or QUORATE_COVERAGE writes them: ${(error as Error).message}`,
    );
  }
}

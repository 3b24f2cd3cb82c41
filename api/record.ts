/**
 * The entry `quorate/record`: records statechart coverage for the whole process. Load it with `node --import quorate/record`, with `NODE_OPTIONS`, or
 * in a test runner's setup file.
 *
 * With `QUORATE_COVERAGE=DIR` in the environment, each process writes its counts to its own file in DIR, and `quorate coverage --merge DIR` adds them
 * up. Without that variable, this module does nothing.
 */
import { mkdirSync, renameSync, writeFileSync } from "node:fs";
import { join, resolve } from "node:path";
import { setInterval } from "node:timers";
import { threadId } from "node:worker_threads";
import { CoverageRecorder } from "#coverage/record/recorder";
import { watchPrototypes } from "#coverage/record/watch-actors";
import { prototypesOf } from "#coverage/engine/xstate-copies";
import { makeId, systemRandom } from "./wiring/system-ports.ts";

/** The interval between writes. A killed process loses at most the counts of one interval. */
const writeEveryMs = 250;

/** Marks XState's `Actor` as instrumented, so that a process that loads this module twice does not count twice. */
const mark = Symbol.for("quorate/record");

function recordProcess(directory: string): () => void {
  const prototypes = prototypesOf("Actor").filter((prototype) => !Object.hasOwn(prototype, mark));
  if (prototypes.length === 0) return () => undefined;
  for (const prototype of prototypes) Object.defineProperty(prototype, mark, { value: true });
  const recorder = new CoverageRecorder({});
  watchPrototypes(prototypes, recorder);
  const path = join(resolve(directory), makeId(`${process.pid}-${threadId}-`, systemRandom));
  let written = "{}";
  const write = (): void => {
    const counts = JSON.stringify(recorder);
    if (counts === written) return;
    mkdirSync(directory, { recursive: true });
    writeFileSync(`${path}.part`, counts);
    // The rename is atomic, so a concurrent reader never sees a partial file.
    renameSync(`${path}.part`, `${path}.json`);
    written = counts;
  };
  setInterval(write, writeEveryMs).unref();
  process.on("exit", write);
  return write;
}

const directory = process.env["QUORATE_COVERAGE"];
/**
 * Writes the counts now. Call it at the end of a test file if the test runner kills its worker processes.
 * @throws the file system's error if the directory cannot be written.
 */
export const writeCounts: () => void =
  directory === undefined || directory === "" ? () => undefined : recordProcess(directory);

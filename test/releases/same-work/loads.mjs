/** Compares what several builds complete of the loads in load-table.mjs. */
import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

const leastShareOfCalls = 0.98;
const mostLatencyFactor = 2;

/** Returns a sentence if the figures of a stream are too far behind those of an old build. */
export function problemOfLoad(now, old) {
  if (now.completed < leastShareOfCalls * old.completed)
    return `${now.completed} calls succeed instead of ${old.completed}; the errors are ${JSON.stringify(now.errors)}`;
  if (old.completed > 0 && now.medianMs > mostLatencyFactor * old.medianMs)
    return `the median latency is ${now.medianMs.toFixed(1)} ms instead of ${old.medianMs.toFixed(1)}`;
  return undefined;
}

async function figuresOf({ dir }) {
  const { stdout } = await promisify(execFile)(process.execPath, [join(import.meta.dirname, "run-loads.mjs"), dir]);
  return JSON.parse(stdout);
}

/** Prints a table, and returns `{ work, release, problem }` for each stream and old build. */
export async function compareLoads(candidate, olds) {
  const builds = [...olds, candidate];
  const figures = await Promise.all(builds.map(figuresOf));
  const printRow = (first, cells) => console.log(first.padEnd(66) + cells.map((cell) => cell.padStart(20)).join(""));
  const cellOf = ({ completed, medianMs }) => (completed === 0 ? "0" : `${completed}, ${medianMs.toFixed(1)} ms`);
  printRow(
    "completed calls and median latency (calls offered)",
    builds.map(({ name }) => name),
  );
  return figures.at(-1).flatMap((now, row) => {
    printRow(
      `${now.work} (${now.offered})`,
      figures.map((rows) => cellOf(rows[row])),
    );
    return olds.map(({ name }, at) => ({
      work: now.work,
      release: name,
      problem: problemOfLoad(now, figures[at][row]),
    }));
  });
}

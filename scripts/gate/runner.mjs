/** Selects and runs stages, and prints their results. A failure does not stop the run. */

/**
 * @typedef {{ file: string, ms: number }} Duration
 * @typedef {(durations: Duration[]) => void} Step A step throws if it fails, and adds the durations of its test files.
 * @typedef {Readonly<Record<string, Readonly<Record<string, Step>>>>} Stages
 */

/** The summary names the slowest files of a stage that takes longer than this. */
const aimMs = 30 * 60_000;

/** @type {(stages: Stages) => string} */
export const usageOf = (stages) =>
  [
    "usage: npm run gate [-- STAGES OR STEPS]",
    ...Object.entries(stages).map(([stage, steps]) => `  ${stage.padEnd(10)} ${Object.keys(steps).join(", ")}`),
  ].join("\n");

/**
 * @param {Stages} stages
 * @param {readonly string[]} names of stages or steps. An empty list selects all.
 * @returns {Stages} the selection, in which a stage that lacks a step is named as a part.
 */
export function select(stages, names) {
  const known = Object.entries(stages).flatMap(([stage, steps]) => [stage, ...Object.keys(steps)]);
  const unknown = names.find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw new Error(`the gate has no stage or step ${JSON.stringify(unknown)}\n${usageOf(stages)}`);
  if (names.length === 0) return stages;
  return Object.fromEntries(
    Object.entries(stages).flatMap(([stage, steps]) => {
      const chosen = Object.entries(steps).filter(([step]) => names.includes(stage) || names.includes(step));
      const name = chosen.length === Object.keys(steps).length ? stage : `part of ${stage}`;
      return chosen.length === 0 ? [] : [[name, Object.fromEntries(chosen)]];
    }),
  );
}

/** @type {(name: string, result: string, ms: number) => string} */
const row = (name, result, ms) => `${name.padEnd(20)} ${result} ${(ms / 60_000).toFixed(1).padStart(5)} min`;

/**
 * @param {Stages} stages
 * @param {{ print: (text: string) => void, now: () => number }} ports
 * @returns {boolean} whether every step has passed.
 */
export function runStages(stages, { print, now }) {
  const results = Object.entries(stages).map(([stage, steps]) => {
    const stageStartMs = now();
    /** @type {Duration[]} */
    const durations = [];
    let hasPassed = true;
    const rows = Object.entries(steps).map(([name, step]) => {
      print(`\n=== ${stage}: ${name}`);
      const startMs = now();
      try {
        step(durations);
        return row(`  ${name}`, "passed", now() - startMs);
      } catch (error) {
        hasPassed = false;
        const { message } = /** @type {Error} */ (error);
        return `${row(`  ${name}`, "FAILED", now() - startMs)}\n${message.replaceAll(/^/gm, "    ")}`;
      }
    });
    const ms = now() - stageStartMs;
    const slowest = ms > aimMs ? durations.toSorted((a, b) => b.ms - a.ms).slice(0, 10) : [];
    const text = [
      row(stage, hasPassed ? "passed" : "FAILED", ms),
      ...rows,
      ...slowest.map((one) => `${row("  slow file", "      ", one.ms)}  ${one.file}`),
    ].join("\n");
    if (Object.keys(stages).length > 1) print(`\n${text}`);
    return { hasPassed, text };
  });
  print(["\n=== summary", ...results.map(({ text }) => text)].join("\n"));
  return results.every(({ hasPassed }) => hasPassed);
}

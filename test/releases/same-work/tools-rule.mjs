/** Judges a run of `coverage` or `check` against the same run of an earlier release. */

/**
 * @typedef {object} Run
 * @property {"done" | "absent" | "stalled" | "crashed" | "no report"} end `absent` means that the build lacks the command.
 * @property {number | null} code the exit code
 * @property {number} seconds the CPU time
 */

export const maxRatio = 3;

const failures = {
  absent: "lacks the command",
  stalled: "has not ended within its limit",
  crashed: "has crashed or exhausted its heap",
  "no report": "has not reported on the chart",
};

/** @type {(candidate: Run, old: Run) => boolean} */
export const isSlower = (candidate, old) =>
  candidate.end === "done" && old.end === "done" && candidate.seconds > maxRatio * old.seconds;

/**
 * The candidate must do the work even where the release is no yardstick, so a chart that no build loads is a problem.
 * @type {(candidate: Run, old: Run) => string | undefined}
 */
export function problemOf(candidate, old) {
  if (candidate.end !== "done") return `The candidate ${failures[candidate.end]}.`;
  if (old.end !== "done") return undefined;
  if (candidate.code !== old.code)
    return `The candidate exits with ${candidate.code}, and the release with ${old.code}.`;
  if (!isSlower(candidate, old)) return undefined;
  return `The candidate takes ${candidate.seconds.toFixed(1)} s of CPU time, and the release ${old.seconds.toFixed(1)} s.`;
}

/**
 * A chart may use a feature that a release lacks. A release that fails on most charts is not built properly, though.
 * @type {(runs: readonly Run[]) => boolean}
 */
export function isBroken(runs) {
  const count = (...ends) => runs.filter(({ end }) => ends.includes(end)).length;
  return count("crashed", "no report") > count("done");
}

/** `npm run gate [-- STAGES OR STEPS]` runs the checks that a release must pass: see CONTRIBUTING.md. */
import { readArguments } from "./gate/arguments.mjs";
import { describeCheckout, npm } from "./gate/commands.mjs";
import { runStages, select, usageOf } from "./gate/runner.mjs";
import { stages } from "./gate/stages.mjs";

/** @returns {boolean} whether all that was asked for has passed. */
function main() {
  const { positionals } = readArguments(usageOf(stages));
  const chosen = select(stages, positionals);
  const checkout = describeCheckout();
  npm(["run", "prepare"]);
  const hasPassed = runStages(chosen, { print: console.log, now: () => performance.now() });
  if (describeCheckout() !== checkout) throw new Error(`the checkout has changed during the run; it was ${checkout}`);
  const subject = positionals.length === 0 ? "the whole gate" : positionals.join(", ");
  console.log(`${hasPassed ? "passed" : "FAILED"}: ${subject}, on ${checkout}`);
  return hasPassed;
}

try {
  process.exitCode = main() ? 0 : 1;
} catch (error) {
  console.error(`error: ${/** @type {Error} */ (error).message}`);
  process.exitCode = 2;
}

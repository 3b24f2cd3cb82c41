/** `npm run test:full -- FILES AND OPTIONS OF VITEST` runs tests with every sweep at its full length. */
import { node } from "./gate/commands.mjs";

const args = process.argv.slice(2);
try {
  if (args.length === 0) throw new Error('name the files, as in "npm run test:full -- test/verification/planted"');
  node(["node_modules/vitest/vitest.mjs", "run", ...args], { QUORATE_FULL: "1" });
} catch (error) {
  console.error(`error: ${/** @type {Error} */ (error).message}`);
  process.exitCode = 1;
}

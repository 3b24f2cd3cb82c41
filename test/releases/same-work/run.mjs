/**
 * `node test/releases/same-work/run.mjs [loads | tools] [--release COMMIT]` gives the same work to the current build and
 * to the previous release. `--release` judges that release against the one before it, without the list of differences.
 */
import { join } from "node:path";
import { readArguments } from "../../../scripts/gate/arguments.mjs";
import { buildOf } from "../builds.mjs";
import { releases } from "../commits.mjs";
import { complaintsAbout } from "./complaints.mjs";
import { differences } from "./differences.mjs";
import { compareLoads } from "./loads.mjs";
import { compareTools } from "./tools.mjs";

const usage = "usage: node test/releases/same-work/run.mjs [loads | tools] [--release COMMIT]";
const comparisons = { loads: compareLoads, tools: compareTools };

function buildsFor(release) {
  if (release === undefined)
    return [{ name: "current", dir: join(import.meta.dirname, "../../..") }, buildOf(releases.at(-1))];
  if (release !== releases.at(-1)) throw new Error(`--release takes the last release, ${releases.at(-1)}`);
  return [release, releases.at(-2)].map(buildOf);
}

try {
  const { values, positionals } = readArguments(usage, { release: { type: "string" } });
  const parts = positionals.length === 0 ? Object.keys(comparisons) : positionals;
  for (const part of parts)
    if (!Object.hasOwn(comparisons, part)) throw new Error(`${JSON.stringify(part)} is neither "loads" nor "tools"`);
  const [candidate, ...olds] = buildsFor(values.release);
  const complaints = [];
  for (const part of parts) {
    const listed = values.release === undefined ? differences[part] : [];
    complaints.push(...complaintsAbout(await comparisons[part](candidate, olds), listed));
    for (const { work, release, reason } of listed) console.log(`listed: ${work}, against ${release}: ${reason}`);
  }
  if (complaints.length > 0)
    throw new Error(`mend these, or correct test/releases/same-work/differences.mjs:\n${complaints.join("\n")}`);
  console.log(`no unlisted difference from ${olds.map(({ name }) => name).join(" and ")}`);
} catch (error) {
  console.error(`the comparison with earlier releases has failed: ${error.message}`);
  process.exitCode = 1;
}

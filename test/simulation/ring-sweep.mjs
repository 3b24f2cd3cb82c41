// Runs seeds of the ring's simulation on the built project: node test/simulation/ring-sweep.mjs [FIRST_SEED] [LAST_SEED]
import { simulateRingMoves } from "../../dist/simulation/ring/moves.js";

const [first = 1, last = process.argv.length > 2 ? first : 2000] = process.argv.slice(2).map(Number);
const totals = {};
let failed = 0;
for (let seed = first; seed <= last; seed += 1) {
  const { violations, counts } = await simulateRingMoves({ seed });
  for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
  if (seed % 100 === 0) console.error(`seed ${seed} is done`);
  if (violations.length === 0) continue;
  failed += 1;
  const [{ judge, what, atMs }] = violations;
  console.log(`seed ${seed}: ${judge} at ${Math.round(atMs)} ms: ${what}\n  ${JSON.stringify(counts)}`);
  console.log(`  replay: node test/simulation/ring-sweep.mjs ${seed}`);
}
console.log(`${last - first + 1} seeds, ${failed} failed`, totals);
process.exitCode = failed === 0 ? 0 : 1;

/** Runs the seeds that the command line names, by default 1 to 2,000, and prints each failure and the totals. */
export async function sweep(script, simulate) {
  const [first = 1, last = process.argv.length > 2 ? first : 2000] = process.argv.slice(2).map(Number);
  const totals = {};
  let failed = 0;
  for (let seed = first; seed <= last; seed += 1) {
    const { violations, counts } = await simulate({ seed });
    for (const [name, count] of Object.entries(counts)) totals[name] = (totals[name] ?? 0) + count;
    if (seed % 100 === 0) console.error(`seed ${seed} is done`);
    if (violations.length === 0) continue;
    failed += 1;
    const [{ judge, what, atMs }] = violations;
    console.log(`seed ${seed}: ${judge} at ${Math.round(atMs)} ms: ${what}\n  ${JSON.stringify(counts)}`);
    console.log(`  replay: node test/simulation/${script} ${seed}`);
  }
  console.log(`${last - first + 1} seeds, ${failed} failed`, totals);
  process.exitCode = failed === 0 ? 0 : 1;
}

/** `npm run coverage:mutants`: the generated tests of each of Quorate's own charts must notice 97% of its mutants. */
import { spawnSync } from "node:child_process";

const machines = [
  "candidate",
  "transaction",
  "exchange",
  "lease",
  "liveness",
  "lock",
  "manager",
  "peer",
  "request",
  "session",
  "supervisor",
];

for (const machine of machines) {
  const flags = ["--mutate", "--min-score", "97", "--conditions", "quorate-source"];
  const args = ["dist/cli/main.js", "coverage", `test/coverage/models/${machine}.ts`, ...flags];
  if (spawnSync(process.execPath, args, { stdio: "inherit" }).status !== 0) process.exit(1);
}

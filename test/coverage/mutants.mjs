/** `node test/coverage/mutants.mjs`: the generated tests of each of Quorate's own charts must notice 97% of its mutants. */
import { spawnSync } from "node:child_process";

const machines = [
  "candidate",
  "transaction",
  "exchange",
  "handoff",
  "move",
  "lease",
  "liveness",
  "lock",
  "manager",
  "peer",
  "request",
  "session",
  "supervisor",
  "worker",
];

/** The criteria of the tests in test/generated. The model of the supervisor names its own. */
const criteria = "states,transitions,guards,cases,forbidden";

for (const machine of machines) {
  const flags = ["--mutate", "--min-score", "97", "--conditions", "quorate-source"];
  const cover = machine === "supervisor" ? [] : ["--criterion", criteria];
  const args = ["dist/cli/main.js", "coverage", `test/coverage/models/${machine}.ts`, ...cover, ...flags];
  if (spawnSync(process.execPath, args, { stdio: "inherit" }).status !== 0) process.exit(1);
}

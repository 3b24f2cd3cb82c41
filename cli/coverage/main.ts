#!/usr/bin/env node
/** `quorate coverage` and `quorate check` alone. Whoever only wants tests needs no NATS and no LevelDB. */
import { addCheckCommand } from "../commands/check.ts";
import { addCoverageCommand } from "../commands/coverage.ts";
import { runProcess } from "../run/run-process.ts";
import { runProgram } from "../run/run-program.ts";

await runProcess((args, version, terminal) =>
  runProgram(args, version, terminal, async (program) => {
    addCoverageCommand(program, terminal);
    addCheckCommand(program, terminal);
  }),
);

/** All commands, and what they need. */
import process from "node:process";
import type { Parent, StartNode } from "./node-command.ts";
import { connect } from "./client.ts";
import type { Inspect } from "./inspect-command.ts";
import { runCli } from "./program.ts";
import { runProcess } from "./run-process.ts";
import type { Up } from "./up-command.ts";

/** `quorate up` starts nodes with an IPC channel; nobody else does. */
const parent: Parent | undefined =
  process.send === undefined
    ? undefined
    : {
        tell: (report) => {
          if (process.connected) process.send?.(report, undefined, undefined, () => undefined);
        },
        onGone: (listener) => void process.on("disconnect", listener),
        leave: () => {
          if (process.connected) process.disconnect();
        },
      };

// Each command loads only what it needs, so that it starts quickly.
const startNode: StartNode = async (options) => {
  (await import("./heap-growth.ts")).tuneHeapGrowth();
  return parent === undefined
    ? (await import("./quorate.ts")).startNode(options)
    : (await import("./fault-bus.ts")).startNodeWithFaults(options);
};
const up: Up = async (...args) => (await import("./up.ts")).up(...args);
const inspect: Inspect = async (...args) => (await import("./inspect.ts")).inspect(...args);

await runProcess((args, version, terminal) =>
  runCli(args, version, terminal, { connect, startNode, up, inspect, parent }),
);

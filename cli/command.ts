/** Runs the command line with all commands and their dependencies. */
import process from "node:process";
import type { StartNode } from "./commands/node.ts";
import type { Parent } from "./node/parent.ts";
import { connect } from "#api/client";
import { ownProcess } from "#api/wiring/own-process";
import type { Inspect } from "./commands/inspect.ts";
import { optimizeEarly } from "./node/optimize-early.ts";
import { runCli } from "./program.ts";
import { runProcess } from "./run/run-process.ts";
import type { Up } from "./commands/up.ts";

/** Only a node that `quorate up` has started has an IPC channel. */
const parent: Parent | undefined =
  process.send === undefined
    ? undefined
    : {
        notify: (report) => {
          if (process.connected) process.send?.(report, undefined, undefined, () => undefined);
        },
        onGone: (listener) => {
          process.on("disconnect", listener);
          // Windows has no signal that asks a process to stop.
          process.on("message", (message: { readonly type?: unknown }) => message.type === "stop" && listener());
        },
        leave: () => {
          if (process.connected) process.disconnect();
        },
      };

// Each command loads only what it needs, so that it starts quickly.
const startNode: StartNode = async (options) => {
  ownProcess.isDedicated = true;
  (await import("./node/heap-growth.ts")).tuneHeapGrowth();
  const node = await (parent === undefined
    ? (await import("#api/quorate")).startNode(options)
    : (await import("./node/fault-bus.ts")).startNodeWithFaults(options));
  optimizeEarly();
  return node;
};
const up: Up = async (...args) => (await import("./up/up.ts")).up(...args);
const inspect: Inspect = async (...args) => (await import("./inspect/inspect.ts")).inspect(...args);

await runProcess((args, version, terminal) =>
  runCli(args, version, terminal, { connect, startNode, up, inspect, parent }),
);

#!/usr/bin/env node
/** The `quorate` command. */
import process from "node:process";
import { withCommandFirst } from "./input/leading-options.ts";
import { useCompileCache } from "./run/compile-cache.ts";

/** These load parts that are not in the bundle. The parts must share the modules of command.ts. */
const unbundled = ["up", "inspect", "simulate", "completion", "actors"];

const [name] = withCommandFirst(process.argv.slice(2));
useCompileCache(name ?? "");
if (name === "coverage" || name === "check") await import("./coverage/main.ts");
else if (name === "draw") await import("./draw-main.ts");
else if (name === undefined || name.startsWith("-") || unbundled.includes(name)) await import("./command.ts");
else await import("./bundled-command.ts");

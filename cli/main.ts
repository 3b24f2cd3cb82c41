#!/usr/bin/env node
/** The `quorate` command. */
import process from "node:process";
import { withCommandFirst } from "./input/leading-options.ts";
import { useCompileCache } from "./run/compile-cache.ts";

const [name] = withCommandFirst(process.argv.slice(2));
useCompileCache(name ?? "");
if (name === "coverage" || name === "check") await import("./coverage/main.ts");
else if (name === "draw") await import("./draw-main.ts");
else await import("./command.ts");

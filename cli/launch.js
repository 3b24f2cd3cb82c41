#!/usr/bin/env node
/**
 * The `quorate` command as installers link it. This file is not built, so it also exists where an installer has taken
 * the package from git without running its build.
 */
import { existsSync } from "node:fs";

// oxlint-disable-next-line layers/imports -- a relative import would name the source, and this file needs the build.
if (existsSync(new URL("../dist/cli/main.js", import.meta.url))) await import("#cli/main");
else {
  console.error(
    'error: Quorate was installed without its build. Run "npm ci && npm pack" in a clone, and install the .tgz file that this makes (CONFIG)',
  );
  process.exitCode = 1;
}

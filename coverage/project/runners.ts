/** Finds out which test runner a project has, and how its owner starts it. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import type { Runner } from "../suite/imports.ts";
import { foldersAbove, projectOf } from "./folders.ts";

type Installed = Exclude<Runner, "node:test">;

export interface RunnerSetup {
  /** The folder in which the owner starts the runner. */
  readonly root: string;
  /** The flags of the owner's test script that select a configuration. */
  readonly flags: readonly string[];
  readonly nodeFlags: readonly string[];
  /** The time zone that the owner's test script sets. */
  readonly timeZone: string | undefined;
}

interface Manifest {
  readonly scripts?: Readonly<Record<string, string>>;
  readonly dependencies?: object;
  readonly devDependencies?: object;
  readonly jest?: unknown;
}

const configFiles = { vitest: /^vite(st)?\.(config|workspace)\./, jest: /^jest\.config\./ };

function manifestIn(folder: string): Manifest {
  try {
    return (JSON.parse(readFileSync(join(folder, "package.json"), "utf8")) as Manifest | null) ?? {};
  } catch {
    return {};
  }
}

/** Returns the command of the first of these scripts that starts the runner. */
function scriptOf(
  runner: Installed,
  folder: string,
  names = ["test", "test:unit", `test:${runner}`],
): string | undefined {
  const { scripts = {} } = manifestIn(folder);
  return names
    .flatMap((name) => String(scripts[name]).split(/&&|\|\||;/))
    .find((command) => new RegExp(`\\b${runner}\\b`).test(command));
}

/** Returns the folder of a runner's package, as seen from `folder`. */
export function packageOf(runner: Installed, folder: string): string | null {
  try {
    return dirname(createRequire(join(folder, "package.json")).resolve(`${runner}/package.json`));
  } catch {
    return null;
  }
}

/**
 * Returns the runner of the nearest package that has one: that of its test script, else vitest, else Jest. Without
 * either, the result is the runner of Node.js.
 */
export function runnerAt(folder: string): Runner {
  const installed = (["vitest", "jest"] as const).filter((runner) => packageOf(runner, folder) !== null);
  for (const at of foldersAbove(folder)) {
    const { dependencies, devDependencies } = manifestIn(at);
    const found =
      installed.find((runner) => scriptOf(runner, at, ["test"]) !== undefined) ??
      installed.find((runner) => runner in { ...dependencies, ...devDependencies });
    if (found !== undefined) return found;
  }
  return installed[0] ?? (packageOf("vitest", process.cwd()) === null ? "node:test" : "vitest");
}

/** Returns how the runner is started for tests in `folder`, or null outside of a package. */
export function setupOf(runner: Runner, folder: string): RunnerSetup | null {
  const project = projectOf(folder);
  if (project === null) return null;
  if (runner === "node:test") return { root: project, flags: [], nodeFlags: [], timeZone: undefined };
  // The packages of a workspace may share one configuration.
  const root =
    foldersAbove(project).find(
      (at) =>
        existsSync(join(at, "package.json")) &&
        (scriptOf(runner, at) !== undefined ||
          readdirSync(at).some((name) => configFiles[runner].test(name)) ||
          (runner === "jest" && manifestIn(at).jest !== undefined)),
    ) ?? project;
  const script = scriptOf(runner, root) ?? "";
  const own = script.slice(script.search(new RegExp(`\\b${runner}\\b`)));
  return {
    root,
    flags: [...own.matchAll(/ (--config|-c|--env|--environment|--preset|--dir)[ =]["']?([^\s"']+)/g)].flatMap((match) =>
      match.slice(1),
    ),
    nodeFlags: script.includes("--experimental-vm-modules") ? ["--experimental-vm-modules"] : [],
    timeZone: /\bTZ=["']?([^\s"']+)/.exec(script)?.[1],
  };
}

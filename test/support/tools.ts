/** The programs that tests need beside Node.js and nats-server. On Debian, a missing one is unpacked into the user's cache. */
import { execFile } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { readdir, writeFile } from "node:fs/promises";
import { delimiter, join, relative } from "node:path";
import { promisify } from "node:util";
import { cacheDirOf, unpackPackages } from "#cli/up/debian-packages";

export interface Tool {
  readonly name: string;
  /** An environment variable that names the program. */
  readonly variable?: string;
  /** Names to look up in PATH, or absolute paths, the preferred one first. */
  readonly programs: readonly string[];
  readonly packages: readonly string[];
  /** The program's path within the packages. */
  readonly packaged: string;
  /** The environment of the unpacked program. `$root` is the directory of the unpacked files. */
  readonly environment: Readonly<Record<string, string>>;
  /** Files to add to the unpacked ones. */
  readonly files?: Readonly<Record<string, string>>;
  readonly howToInstall: string;
}

export const chromiumTool: Tool = {
  name: "chromium",
  variable: "CHROMIUM_BIN",
  programs: [
    // The headless shell is the same engine without windows, and a page costs half as much in it.
    "chromium-headless-shell",
    "chromium",
    "chromium-browser",
    "google-chrome",
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
    "C:\\Program Files\\Google\\Chrome\\Application\\chrome.exe",
  ],
  // The program reads the resources of chromium-common from its own directory, so that package is needed even if it is installed.
  packages: ["chromium-headless-shell", "chromium-common", "fonts-dejavu-core"],
  packaged: "usr/lib/chromium/chromium-headless-shell",
  environment: { FONTCONFIG_FILE: "$root/fonts.conf", XDG_CACHE_HOME: "$root/cache" },
  files: {
    "fonts.conf": `<fontconfig>
  <dir prefix="relative">usr/share/fonts</dir>
  <cachedir prefix="xdg">fontconfig</cachedir>
  <include prefix="relative" ignore_missing="yes">etc/fonts/conf.avail</include>
</fontconfig>
`,
  },
  howToInstall:
    "install Google Chrome or Chromium (Debian: sudo apt-get install chromium-headless-shell fonts-dejavu-core), or set CHROMIUM_BIN",
};

export const systemdTool: Tool = {
  name: "systemd-analyze",
  programs: ["systemd-analyze"],
  packages: ["systemd"],
  packaged: "usr/bin/systemd-analyze",
  // The caller sets SCOPE to "system" or "user", as it does the option of that name.
  environment: { SYSTEMD_UNIT_PATH: "$root/lib/systemd/$SCOPE:$root/usr/lib/systemd/$SCOPE" },
  howToInstall: "it exists only on Linux (Debian: sudo apt-get install systemd)",
};

export const tools = [chromiumTool, systemdTool];

/** The script that runs an unpacked program with its libraries. */
const launcher = "launch";

const homeOf = (tool: Tool): string => join(cacheDirOf(process.env), tool.name);

/** Returns the path of the installed or cached program. It fetches nothing: global-setup.ts has done that. */
export function findTool(tool: Tool): string | undefined {
  const named = process.env[tool.variable ?? ""];
  if (named !== undefined && named !== "") {
    if (isExecutable(named)) return named;
    throw new Error(`${tool.variable} is ${JSON.stringify(named)}, which cannot be run; correct or unset it`);
  }
  const path = (process.env["PATH"] ?? "").split(delimiter).filter((dir) => dir !== "");
  const installed = tool.programs.flatMap((name) => (/[/\\]/.test(name) ? [name] : path.map((dir) => join(dir, name))));
  return [...installed, join(homeOf(tool), launcher)].find(isExecutable);
}

function isExecutable(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

/** Unpacks the tool's packages, with the libraries that the system lacks. @throws if that fails or the program does not start. */
export async function fetchTool(tool: Tool, progress: (text: string) => void): Promise<void> {
  const prepare = async (root: string): Promise<void> => {
    for (const [name, text] of Object.entries(tool.files ?? {})) await writeFile(join(root, name), text);
    await writeFile(join(root, launcher), await launcherOf(tool, root), { mode: 0o755 });
    await promisify(execFile)(join(root, launcher), ["--version"]);
  };
  const home = homeOf(tool);
  await unpackPackages({ packages: tool.packages, withDependencies: true, home, program: launcher, prepare, progress });
  progress(`it is in ${home}`);
}

async function launcherOf(tool: Tool, root: string): Promise<string> {
  const entries = await readdir(root, { recursive: true, withFileTypes: true });
  const libraries = entries.filter((entry) => entry.isFile() && /^lib.*\.so(\.|$)/.test(entry.name));
  const libraryDirs = new Set(libraries.map(({ parentPath }) => `$root/${relative(root, parentPath)}`));
  const environment = { LD_LIBRARY_PATH: [...libraryDirs].join(":"), ...tool.environment };
  const exports = Object.entries(environment).map(([name, value]) => `export ${name}="${value}"\n`);
  return `#!/bin/sh\nroot=$(dirname "$0")\n${exports.join("")}exec "$root/${tool.packaged}" "$@"\n`;
}

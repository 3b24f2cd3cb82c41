/** Downloads Debian packages from the system's package sources and unpacks them into a cache. It needs no root and installs nothing. */
import { spawn } from "node:child_process";
import { constants } from "node:fs";
import { access, mkdir, mkdtemp, readdir, rename, rm, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { cacheDirOf } from "../run/cache-dir.ts";

const aptGet = "/usr/bin/apt-get";
const dpkg = "/usr/bin/dpkg";

/** The limit of each command, so that a network that drops packets cannot block the caller for ever. */
const commandTimeoutMs = 300_000;

/** The hooks of `apt-get update` maintain the system's own caches, so they must not run for a private update. */
const withoutHooks = ["Pre-Invoke", "Post-Invoke", "Post-Invoke-Success"]
  .map((hook) => `#clear APT::Update::${hook};\n`)
  .join("");

export interface UnpackOptions {
  readonly packages: readonly string[];
  /** Also unpacks the dependencies that the system lacks. Default false. */
  readonly withDependencies?: boolean;
  /** The directory that gets the files. It appears atomically. */
  readonly home: string;
  /** The executable, relative to `home`, whose presence marks `home` as complete. */
  readonly program: string;
  /** Completes the unpacked files before they are moved to `home`. */
  readonly prepare?: (unpacked: string) => Promise<void>;
  readonly progress: (text: string) => void;
}

export { cacheDirOf };

export async function canRun(path: string): Promise<boolean> {
  return access(path, constants.X_OK).then(
    () => true,
    () => false,
  );
}

export async function hasApt(): Promise<boolean> {
  return (await canRun(aptGet)) && canRun(dpkg);
}

/** @throws Error with the last lines of the command that failed. */
export async function unpackPackages(options: UnpackOptions): Promise<void> {
  const { packages, home, program, progress } = options;
  await mkdir(dirname(home), { recursive: true });
  const work = await mkdtemp(join(dirname(home), "apt-"));
  try {
    const apt = await privateApt(work);
    progress("reading the package lists…");
    await apt("update");
    const names = new Set(packages);
    if (options.withDependencies === true) {
      const plan = await apt("--simulate", "--no-install-recommends", "install", ...packages);
      for (const [, name = ""] of plan.matchAll(/^Inst (\S+)/gm)) names.add(name);
    }
    progress(names.size === 1 ? "fetching the package…" : `fetching ${names.size} packages…`);
    await apt("download", ...names);
    const unpacked = join(work, "unpacked");
    await mkdir(unpacked);
    for (const name of await readdir(work)) if (name.endsWith(".deb")) await run(dpkg, ["-x", name, unpacked], work);
    await options.prepare?.(unpacked);
    if (!(await canRun(join(unpacked, program)))) throw new Error(`the package holds no ${program}`);
    await putInPlace(unpacked, home, program);
  } finally {
    await rm(work, { recursive: true, force: true });
  }
}

/** A bare machine has no package lists, and a user may not write the system's, so apt gets directories of its own in `work`. */
async function privateApt(work: string): Promise<(...args: string[]) => Promise<string>> {
  for (const dir of ["lists/partial", "archives/partial", "state"]) await mkdir(join(work, dir), { recursive: true });
  await writeFile(join(work, "apt.conf"), withoutHooks);
  const settings = [
    `Dir::State=${join(work, "state")}`,
    `Dir::State::Lists=${join(work, "lists")}`,
    "Dir::State::Status=/var/lib/dpkg/status",
    `Dir::Cache=${work}`,
    `Dir::Cache::Archives=${join(work, "archives")}`,
    "Debug::NoLocking=1",
    "APT::Sandbox::User=",
    "Acquire::Retries=2",
    "Acquire::http::Timeout=20",
    "Acquire::https::Timeout=20",
  ].flatMap((setting) => ["-o", setting]);
  return (...args) => run(aptGet, ["-q", "-c", "apt.conf", ...settings, ...args], work);
}

/** When two processes fetch at once, the first one's files stay, because it may be running them already. */
async function putInPlace(unpacked: string, home: string, program: string): Promise<void> {
  try {
    await rename(unpacked, home);
  } catch (error) {
    if (await canRun(join(home, program))) return;
    if (!["ENOTEMPTY", "EEXIST", "ENOTDIR"].includes((error as NodeJS.ErrnoException).code ?? "")) throw error;
    // `home` lacks the program, so it is only a remnant.
    await rm(home, { recursive: true, force: true });
    await rename(unpacked, home);
  }
}

/** @returns the command's standard output. */
async function run(command: string, args: readonly string[], cwd: string): Promise<string> {
  const child = spawn(command, args, { cwd, stdio: ["ignore", "pipe", "pipe"], env: { ...process.env, LC_ALL: "C" } });
  let output = "";
  let errors = "";
  child.stdout.on("data", (chunk: Buffer) => (output += chunk.toString()));
  child.stderr.on("data", (chunk: Buffer) => (errors += chunk.toString()));
  const timer = setTimeout(() => child.kill("SIGKILL"), commandTimeoutMs);
  const code = await new Promise<number | null>((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  }).finally(() => clearTimeout(timer));
  if (code === 0) return output;
  const lastLines = `${output}${errors}`.trim().split("\n").slice(-3).join(" / ");
  throw new Error(`${command} ended with ${code}: ${lastLines}`);
}

/**
 * Keeps the key with which applications reach `quorate inspect --app`, so that their address outlasts a restart. The
 * key opens no page. Its file is in the user's own folder, where no repository or development server exposes it.
 */
import { mkdirSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from "node:fs";
import { homedir } from "node:os";
import { dirname, isAbsolute, join } from "node:path";
import { systemRandom } from "#api/wiring/system-ports";
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { draftOf } from "#services/backup/replaced-files";
import { randomSecret } from "#visualizer/server/access";
import type { Terminal } from "../terminal/output.ts";

const maxFileBytes = 100;

/** @throws QuorateError CONFIG if a renewal cannot be saved, because the old key would be valid at the next start. */
export function applicationKey({ env, err }: Terminal, renews: boolean): string {
  const file = keyFile(env);
  const fresh = randomSecret(systemRandom);
  try {
    const kept = renews ? undefined : readKey(file, err);
    if (kept !== undefined) return kept;
    writeKey(file, fresh);
  } catch (cause) {
    const problem = `the applications' key cannot be kept in ${file}: ${messageOf(cause)}`;
    if (renews) throw new QuorateError("CONFIG", problem, { cause });
    err(`warning: ${problem}; the server address is valid only until the inspector stops\n`);
  }
  return fresh;
}

/** A relative XDG_STATE_HOME is ignored, because it would lead into the project. */
function keyFile(env: Terminal["env"]): string {
  const named = env["XDG_STATE_HOME"] ?? "";
  const folder = isAbsolute(named) ? named : join(env["HOME"] || homedir(), ".local", "state");
  return join(folder, "quorate", "application-key");
}

function readKey(file: string, err: Terminal["err"]): string | undefined {
  const stats = statSync(file, { throwIfNoEntry: false });
  if (stats === undefined) return undefined;
  // Windows has no such permission bits, and protects the user's folder as a whole.
  const isShared = process.platform !== "win32" && (stats.mode & 0o077) !== 0;
  const key = stats.isFile() && stats.size <= maxFileBytes ? readFileSync(file, "utf8").trim() : "";
  if (!isShared && /^[a-z\d]{30}$/.test(key)) return key;
  err(`warning: ${file} ${isShared ? "was open to other users" : "held no key"}, so the server address is new\n`);
  return undefined;
}

function writeKey(file: string, key: string): void {
  mkdirSync(dirname(file), { recursive: true, mode: 0o700 });
  const draft = draftOf(file);
  try {
    writeFileSync(draft, `${key}\n`, { mode: 0o600, flag: "wx" });
    renameSync(draft, file);
  } finally {
    rmSync(draft, { force: true });
  }
}

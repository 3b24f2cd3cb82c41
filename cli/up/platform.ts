/** What `quorate up` does differently on each operating system. The platform is an argument, so that tests reach every branch on any machine. */
import { existsSync } from "node:fs";
import { QuorateError } from "#common/errors";

/**
 * The command that installs a NATS server.
 * @param hasApt whether this is Debian, Ubuntu or a relative.
 * @param hasApk whether this is Alpine.
 */
export function installCommand(
  platform: NodeJS.Platform,
  hasApt: boolean = existsSync("/usr/bin/apt-get"),
  hasApk: boolean = existsSync("/sbin/apk"),
): string {
  if (platform === "darwin") return "brew install nats-server";
  if (platform === "win32") return "scoop install nats-server";
  if (hasApt) return "sudo apt-get install nats-server";
  return hasApk ? "apk add nats-server" : "go install github.com/nats-io/nats-server/v2@latest";
}

/** What `stopGracefully` and `sendSignal` need of a child process. */
export interface Signalled {
  readonly connected: boolean;
  kill(signal: NodeJS.Signals): boolean;
  send(message: object, callback: () => void): boolean;
}

/** Asks a node to hand over and flush. On Windows every signal kills a process at once, so the request goes through the IPC channel. */
export function stopGracefully(child: Signalled, platform: NodeJS.Platform): void {
  if (platform === "win32") {
    if (child.connected) child.send({ type: "stop" }, () => undefined);
    return;
  }
  child.kill("SIGTERM");
  // A paused process handles the signal only when it continues.
  child.kill("SIGCONT");
}

/** @throws QuorateError INVALID_ARGUMENT where the system has no such signal. */
export function sendSignal(
  child: Signalled,
  signal: "SIGSTOP" | "SIGCONT" | "SIGKILL",
  platform: NodeJS.Platform,
): void {
  if (platform === "win32" && signal !== "SIGKILL")
    throw new QuorateError("INVALID_ARGUMENT", "Windows cannot pause a process: cut the node off instead");
  child.kill(signal);
}

/** Quotes a word of a command line for the system's shell. */
export function shellWord(word: string, platform: NodeJS.Platform): string {
  if (platform === "win32") return /^[\w+:./\\-]+$/.test(word) ? word : `"${word.replaceAll('"', '""')}"`;
  return /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;
}

/** A child in a process group of its own does not get Ctrl-C, so `up` can stop its children in order. Windows would show a console window for each. */
export const ownProcessGroup = { detached: true, windowsHide: true } as const;

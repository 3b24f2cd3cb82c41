/** `quorate up` as a process of its own, on a NATS server of its own. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { startNatsServer, type StartOptions } from "#cli/up/nats-server";
import { eventually, findNatsServer } from "#test/support/cluster";
import { command } from "./inspect-process.ts";

/** These timeouts are long, so that a busy machine seldom changes a leader by itself. */
const settings = [
  "tickMs=300",
  "leaseMs=1500",
  "followerTimeoutMs=4000",
  "quorumTimeoutMs=3000",
  "prefollowTimeoutMs=1500",
];
export const settingFlags = settings.flatMap((one) => ["--set", one]);

export interface UpProcess {
  readonly url: string;
  readonly servers: string;
  readonly directory: string;
  output(): string;
  stop(): Promise<void>;
}

/** @param server the program of the NATS server. */
export async function startUp(server: StartOptions = { bin: findNatsServer() ?? "" }): Promise<UpProcess> {
  const directory = mkdtempSync(join(tmpdir(), "quorate-page-"));
  const nats = await startNatsServer(server);
  const up = spawn(process.execPath, [
    command,
    "up",
    "--nats",
    nats.url,
    "--data",
    directory,
    "--port",
    "0",
    ...settingFlags,
  ]);
  const ended = once(up, "close");
  let output = "";
  for (const stream of [up.stdout, up.stderr]) stream.on("data", (chunk: Buffer) => (output += chunk.toString()));
  const stop = async (): Promise<void> => {
    up.kill("SIGTERM");
    await ended;
    await nats.stop();
    rmSync(directory, { recursive: true, force: true });
  };
  await eventually("up is ready", () => /^ready$/m.test(output) || up.exitCode !== null);
  if (up.exitCode !== null) {
    await stop();
    throw new Error(`up has ended:\n${output}`);
  }
  return { url: /http:\S+/.exec(output)?.[0] ?? "", servers: nats.url, directory, output: () => output, stop };
}

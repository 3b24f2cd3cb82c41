/** Copies of the stored data in test/fixtures/releases/, and a node on such a copy. */
import { cpSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { runCli } from "#cli/program";
import { assembleClient, type MakeBus } from "#api/wiring/assemble-client";
import { assembleNode } from "#api/wiring/node-wiring";
import { systemClock } from "#api/wiring/system-ports";
import type { AccessRules } from "#services/types/public-types";
import { MemoryNetwork } from "#transport/memory-bus";

export const fixtures = join(import.meta.dirname, "../fixtures/releases");
export const owner = { cluster: "kept", node: "n1" };

export const contents = (await import(join(fixtures, "contents.mjs"))) as {
  values: Map<string, unknown>;
  nulValues: Map<string, unknown>;
  committed: Map<string, number>;
  accessRules: AccessRules;
  large: Buffer;
  ttlMs: number;
  oneReplica: { n: number; r: number; w: number };
};

export function factsOf(release: string): { versions: Record<string, string>; tokens: string[]; heldToken: string } {
  return JSON.parse(readFileSync(join(fixtures, release, "facts.json"), "utf8"));
}

/** A directory that is removed when the test ends. */
export function scratch(): string {
  const dir = mkdtempSync(join(tmpdir(), "quorate-release-"));
  onTestFinished(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

export const root = join(import.meta.dirname, "../..");
const { installInto } = await import(join(import.meta.dirname, "public-api/project.mjs"));

/** A user's project with the built package installed. */
export function installed(): { dir: string; entries: string[]; command: string } {
  return installInto(scratch(), root);
}

export function copyOf(release: string, name = "n1"): string {
  const dir = join(scratch(), "n1");
  cpSync(join(fixtures, release, name), dir, { recursive: true });
  return dir;
}

/** Starts the node of a fixture in this process, or with `isNew` a cluster without ensembles. It stops at `stop`, or when the test ends. */
export async function startOn(dataDir: string, { isNew = false } = {}) {
  const { cluster } = owner;
  const network = new MemoryNetwork({ cluster, defer: (deliver) => systemClock.defer(deliver) });
  const makeBus: MakeBus = async (name, boot, _log, user) => network.bus(name, boot, user);
  const config = isNew ? { members: ["n1"] } : { ensembles: { fixed: { members: ["n1"] } } };
  const node = await assembleNode({ name: "n1", cluster, dataDir, ...config, logLevel: "silent" }, makeBus);
  const connect = () => assembleClient({ cluster, timeoutMs: 60_000 }, makeBus);
  const client = await connect();
  const stop = async () => {
    await client.close();
    await node.stop();
  };
  onTestFinished(stop);
  await node.whenJoined({ timeoutMs: 60_000 });
  await node.ready(isNew ? "root" : "main", { timeoutMs: 60_000 });
  // The command wants a server's name. `connect` takes its place, so nothing is dialled.
  const target = ["--nats", "nats://127.0.0.1:1", "--cluster", cluster];
  return { client, stop, quorate: (...args: string[]) => command([...args, ...target], connect) };
}

export const offline = (...args: string[]) => command(args, refuse);

function refuse(): never {
  throw new Error("this command must not start or reach a node");
}

async function command(args: string[], connect: Parameters<typeof runCli>[3]["connect"]) {
  let [out, err] = ["", ""];
  const terminal = { out: (text: string) => void (out += text), err: (text: string) => void (err += text), env: {} };
  const code = await runCli(args, "0", terminal, { connect, startNode: refuse, up: refuse });
  // Only a slow machine prints the progress of a restore.
  return { code, out, err: err.replaceAll(/^restoring: .*\n/gm, "") };
}

/** A backup of a simulated cluster. The real backup and restore run on virtual time, with the file in memory. */
import { backup } from "#services/backup/backup";
import { optionWording } from "#services/backup/call-options";
import { type BackupLine, type CheckedBackup, openBackup } from "#services/backup/file-format";
import type { Job } from "#services/backup/job";
import type { Output } from "#services/backup/output-file";
import { restoreFrom, type RestorePlan } from "#services/backup/restore";
import { clusterName, type SimulatedClient } from "../../cluster.ts";

function jobOf({ clock }: SimulatedClient): Job {
  const ignore = (): void => undefined;
  return { clock, timeoutMs: 30_000, progress: { begin: ignore, add: ignore }, warn: ignore, wording: optionWording };
}

/** @returns the text of the file. */
export async function save(client: SimulatedClient): Promise<string> {
  let file = "";
  const out: Output = (produce) => produce(async (text) => void (file += text));
  // No ensemble of a run is large enough to be sorted on disk.
  await backup(client.api, out, { cluster: clusterName, spoolDirectory: "", ring: false }, jobOf(client));
  return file;
}

/** Checks and parses a file. That takes real time, so call it only while the virtual time stands still. */
export async function read(file: string): Promise<CheckedBackup> {
  const checked = await openBackup({ name: "the backup", chunks: each([Buffer.from(file)]) });
  const lines: BackupLine[] = [];
  try {
    for await (const line of checked.lines()) lines.push(line);
  } finally {
    await checked.close();
  }
  // The real hash covers the real date, and becomes part of a key.
  return { ...checked, sha256: "f".repeat(64), lines: () => each(lines) };
}

export function restore(client: SimulatedClient, file: CheckedBackup, plan: RestorePlan): Promise<unknown> {
  return restoreFrom(client.api, file, plan, jobOf(client));
}

async function* each<T>(items: readonly T[]): AsyncGenerator<T> {
  yield* items;
}

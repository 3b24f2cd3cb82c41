/**
 * Kills a restore at a drawn point, and checks what it leaves behind: a user without a rule reads no protected data, and
 * an ensemble that serves has all its saved keys.
 */
import type { BackupLine, CheckedBackup } from "#services/backup/file-format";
import type { RestorePlan } from "#services/backup/restore";
import type { SimulatedClient } from "../../cluster.ts";
import { codeOf, type Stage } from "../stage.ts";
import type { Waits } from "../waits.ts";
import { restore } from "./saved-cluster.ts";

/** How far a restore has come: it prepares its targets, writes the lines, or has read the last one. */
export type Phase = "preparing" | "writing" | "finishing";

/** A phase takes about this long on a calm cluster. */
const phaseMs: Readonly<Record<Phase, number>> = { preparing: 1500, writing: 30, finishing: 60 };
/** The requests of the killed process have arrived after this time. */
const inFlightMs = 1000;

/** @returns the phase in which the restore has died. */
export async function killRestore(stage: Stage, waits: Waits, file: CheckedBackup, plan: RestorePlan): Promise<Phase> {
  const { cluster, losses } = stage;
  const random = stage.random(`operator/kill/${losses}`);
  const fatal = random.pick(["preparing", "writing", "finishing"] as const);
  const process = cluster.client(`restore-${losses}`);
  const state = { phase: "preparing" as Phase, isOver: false };
  const end = (): void => {
    state.isOver = true;
    process.clock.kill();
  };
  const enter = (phase: Phase): void => {
    state.phase = phase;
    if (phase === fatal) stage.after(random.between(0, phaseMs[phase]), end);
  };
  async function* lines(): AsyncGenerator<BackupLine> {
    enter("writing");
    yield* file.lines();
    enter("finishing");
  }
  const saved = new Map([...(await keysIn(file))].filter(([name]) => plan.only?.includes(name) ?? true));
  enter("preparing");
  process.clock.enter(() => void restore(process, { ...file, lines }, plan).then(end, end));
  await waits.until("the restore is killed", () => state.isOver);
  await waits.pass(inFlightMs);

  const { phase } = state;
  // The clients of a lost shard keep running, and may delete keys as soon as it opens.
  if (plan.only === undefined || phase !== "finishing")
    await listAll(stage, waits, cluster.client(`reader-${losses}`, 1000), saved, (ensemble, found) => {
      // An ensemble that is not restored has gone on since the backup.
      if (plan.only?.includes(ensemble) === false) return;
      const absent = saved.get(ensemble)?.find((key) => !found.has(key));
      if (absent !== undefined) stage.found("operator", `half-restored: ${ensemble} serves without its key ${absent}`);
    });
  if (Object.keys(file.access ?? {}).length > 0)
    await listAll(
      stage,
      waits,
      cluster.client(`stranger-${losses}`, 1000, undefined, "stranger"),
      saved,
      (ensemble, found) => {
        if (found.size > 0) stage.found("access", `restore: a user without a rule has read ${ensemble}`);
      },
    );
  return phase;
}

/** Returns the keys of each saved ensemble, without those that may have expired. */
async function keysIn(file: CheckedBackup): Promise<ReadonlyMap<string, readonly string[]>> {
  const saved = new Map<string, string[]>();
  let keys: string[] = [];
  for await (const line of file.lines())
    if ("ensemble" in line) saved.set(line.ensemble, (keys = []));
    else if ("key" in line && line.ttlMs === undefined) keys.push(line.key);
  return saved;
}

/** Lists each saved ensemble, and calls `served` for those that answer. */
async function listAll(
  stage: Stage,
  waits: Waits,
  client: SimulatedClient,
  saved: ReadonlyMap<string, unknown>,
  served: (ensemble: string, keys: ReadonlySet<string>) => void,
): Promise<void> {
  let open = saved.size;
  for (const ensemble of saved.keys())
    stage.run(client, async () => {
      const entries = await client.api.ensemble(ensemble).list({}, { values: false }).toArray().catch(codeOf);
      if (typeof entries !== "string") served(ensemble, new Set(entries.map(({ key }) => key)));
      open -= 1;
    });
  await waits.until("the lists end", () => open === 0);
  client.clock.kill();
}

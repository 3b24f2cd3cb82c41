/** `quorate actors check`: loads the code of a kind, and reports the stored actors or samples that it cannot continue. */
import { existsSync, realpathSync } from "node:fs";
import { resolve } from "node:path";
import type { AnyStateMachine } from "xstate";
import { type CheckedCode, unhandledInvokes, type Verdict } from "#actors/calls/check";
import { checkChildMigrations } from "#actors/calls/durable";
import { checkMachine, familyOf, isMachine } from "#actors/step/logic";
import type { DurableOptions, Migrate } from "#actors/types";
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { isModel } from "#coverage/engine/model";
import { importModule } from "#coverage/project/loader/modules";
import { showValue, valueJson } from "#services/rpc/values/value-text";
import { withBlockedUserCode, withUserCode } from "../charts/user-code.ts";
import { table, type Terminal } from "../terminal/output.ts";

export interface CheckFlags {
  readonly kind?: string;
  readonly samples?: string;
  readonly update?: true;
  readonly json?: true;
}

type Exports = Readonly<Record<string, unknown>>;

const machineIn = (exported: unknown): unknown => (isModel(exported) ? exported.machine : exported);

/** Returns the exports of the file from which a model has imported its machine. Each load makes its own copy of that. */
async function exportsBeside(
  { id }: AnyStateMachine,
  imports: readonly string[],
  load: (path: string) => Promise<Exports>,
): Promise<Exports> {
  for (const path of imports) {
    const exported = await load(path);
    if (Object.values(exported).some((one) => isMachine(one) && one.id === id)) return exported;
  }
  return {};
}

/**
 * Returns the machine of a file or of its model, with the exports for migrations and the index.
 * @param storedKinds chooses among several machines. Without it, the one that is no child is chosen.
 */
export async function loadCode(
  target: string,
  { kind }: CheckFlags,
  terminal: Terminal,
  storedKinds?: () => Promise<readonly string[]>,
): Promise<CheckedCode & { readonly target: string }> {
  const [, file = target, name] = /^(.+)#([^#]*)$/s.exec(target) ?? [];
  if (!existsSync(file)) throw new UsageError(`there is no file ${showValue(file)}`);
  const load = (path: string, files?: Set<string>): Promise<Exports> =>
    withUserCode(target, terminal, () =>
      importModule(resolve(path), { mode: "production", ...(files && { files }) }).catch((cause: unknown) => {
        throw new QuorateError("CONFIG", `${showValue(path)} cannot be loaded: ${messageOf(cause)}`, { cause });
      }),
    );
  const files = new Set<string>();
  const own = await load(file, files);
  const all = [...new Set((name === undefined ? Object.values(own) : [own[name]]).map(machineIn).filter(isMachine))];
  const kinds = all.length < 2 ? undefined : kind === undefined ? await storedKinds?.() : [kind];
  const isChosen = (one: AnyStateMachine): boolean =>
    kinds?.includes(one.id) ?? !all.some((other) => other !== one && familyOf(other).has(one));
  const [machine, ...others] = all.filter(isChosen);
  if (all.length === 0) throw new UsageError(`${showValue(target)} exports no machine`);
  if (machine === undefined || others.length > 0)
    throw new UsageError("select one machine of the file with FILE#EXPORT");
  checkMachine(machine);
  const imports = [...files].filter((path) => path !== realpathSync(file) && /\.[cm]?[jt]sx?$/.test(path));
  const exported = Object.values(own).includes(machine)
    ? own
    : { ...(await exportsBeside(machine, imports, load)), ...own };
  const { version, migrate, migrateChildren } = exported;
  checkChildMigrations(machine, migrateChildren);
  if (version === undefined ? (migrate ?? migrateChildren) !== undefined : !Number.isSafeInteger(version))
    throw new UsageError(`${showValue(file)} must export version as a whole number`);
  for (const invoke of unhandledInvokes(machine)) terminal.err(`warning: ${invoke}, so its error ends the actor\n`);
  return {
    target: `${file}#${name ?? Object.keys(own).find((one) => machineIn(own[one]) === machine)}`,
    machine,
    index: typeof exported["index"] === "function" ? (exported["index"] as DurableOptions["index"]) : undefined,
    version: version as number | undefined,
    migrate: migrate as Migrate | undefined,
    migrateChildren,
  };
}

/** @throws QuorateError ACTOR_MISMATCH if one of the verdicts has a problem. */
export async function report(
  verdicts: AsyncIterable<Verdict> | Iterable<Verdict>,
  flags: CheckFlags,
  terminal: Terminal,
): Promise<void> {
  const what = flags.samples === undefined ? "stored actors" : "samples";
  let checked = 0;
  let misfits = 0;
  const doubted = new Map<string, number>();
  for await (const { id, problem, doubts = [] } of verdicts) {
    checked += 1;
    for (const doubt of doubts) doubted.set(doubt, (doubted.get(doubt) ?? 0) + 1);
    if (problem === undefined) continue;
    misfits += 1;
    terminal.out(flags.json === true ? `${valueJson({ id, problem })}\n` : table([[problem]]));
  }
  for (const [doubt, count] of doubted) terminal.err(`warning: ${count} of ${checked} ${what} ${doubt}\n`);
  if (misfits > 0) throw new QuorateError("ACTOR_MISMATCH", `${misfits} of ${checked} ${what} could not continue`);
  if (flags.json !== true) terminal.out(`all ${checked} ${what} can continue\n`);
}

export async function checkSampleFile(
  file: string,
  target: string,
  flags: CheckFlags,
  terminal: Terminal,
): Promise<void> {
  const { addSamples, checkSamples, readSamples, writeSamples } = await import("../charts/actor-samples.ts");
  const samples = readSamples(file, flags.update === true);
  const loaded = await loadCode(target, flags, terminal);
  // The samples are those of this file, so a version that it does not export is the default of `durable`.
  const code = { ...loaded, version: loaded.version ?? 1 };
  const before = samples.size;
  if (before > 0) await report(checkSamples(samples, code), flags, terminal);
  if (flags.update !== true) return;
  await withBlockedUserCode(target, flags, terminal, () => addSamples(samples, code.target, code));
  writeSamples(file, samples);
  terminal.err(`${showValue(file)} has ${samples.size} samples, of which ${samples.size - before} are new\n`);
}

/** `quorate backup`, `restore` and `dump`: data as a file. */
import { statSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname } from "node:path";
import type { Command } from "commander";
import { descriptorOf } from "#api/wiring/input-files";
import { QuorateError } from "#machines/protocol/errors";
import { allOmissions, type BackupLine, entryLine, writeBackup } from "./backup-file.ts";
import { type BackupReport, printReport } from "./backup-report.ts";
import { openRing, ringLine } from "./backup-ring.ts";
import { ensembleLines } from "./backup-source.ts";
import { isStandardOutput } from "./output-file.ts";
import { Progress } from "./progress-bar.ts";
import { isMark } from "./restore-mark.ts";
import { restore, type RestoreOptions } from "./restore.ts";
import { checkUserEnsemble } from "./user-data.ts";
import type { Terminal } from "../output.ts";
import { nameList, renaming } from "../parse.ts";
import { type Connect, findTarget, type TargetOptions, withClient, withTargetOptions } from "../target.ts";
import { showText } from "../value-text.ts";

interface BackupOptions extends TargetOptions {
  readonly timeout: number;
  readonly out: string;
  readonly access?: true;
  readonly ring: boolean;
}

interface DumpOptions {
  readonly out: string;
  readonly json?: true;
}

const longTimeoutMs = 60_000;

export function addBackupCommands(program: Command, terminal: Terminal, connect: Connect): void {
  withTargetOptions(program.command("backup"), longTimeoutMs)
    .description("write all entries and counters into a file, while others go on writing")
    .argument("[ensembles...]", "names of ensembles (else: all, and the ring)")
    .requiredOption("--out <file>", "the file, which is complete as soon as it has this name; - is standard output")
    .option("--access", "save the access rules too")
    .option("--no-ring", "leave out the ring")
    .addHelpText(
      "after",
      "\nExamples:\n  quorate backup --out monday.backup\n  quorate backup accounts --out accounts.backup\n  quorate backup --out - | gzip > monday.backup.gz\n",
    )
    .action((ensembles: string[], options: BackupOptions) => backup(ensembles, options, terminal, connect));
  withTargetOptions(program.command("restore"), longTimeoutMs)
    .description("make ensembles from a backup: none of them may exist")
    .argument("<file>", "what quorate backup or quorate dump has written; - is standard input")
    .option(
      "--members <nodes>",
      "nodes that get the data, like n1,n2,n3 (else: nodes of the same names as before)",
      nameList,
    )
    .option("--as <old=new>", "another name for an ensemble; repeatable", renaming)
    .option("--continue", "go on with a restore of this file that was interrupted")
    .option("--access", "restore the file's access rules too, for users who have no rule yet")
    .option("--no-ring", "leave out the file's entries of the ring")
    .option("--ring-only", "leave out the file's ensembles")
    .addHelpText(
      "after",
      "\nExamples:\n  quorate restore monday.backup\n  quorate restore monday.backup --as accounts=accounts2\n  gunzip -c monday.backup.gz | quorate restore -\n",
    )
    .action((file: string, options: RestoreOptions) => restore(file, options, terminal, connect));
  program
    .command("dump")
    .description("write what a stopped node has on its disk into a file for quorate restore")
    .argument("<dir>", "the node's data directory")
    .requiredOption("--out <file>", "the file; - is standard output")
    .option("--json", "print JSON, errors too")
    .addHelpText("after", "\nExample:\n  quorate dump data/n1 --out n1.backup\n")
    .action((dir: string, options: DumpOptions) => dump(dir, options, terminal));
}

// -------------------------------------------------------------------------------------------------------------- backup

async function backup(
  wanted: readonly string[],
  options: BackupOptions,
  terminal: Terminal,
  connect: Connect,
): Promise<void> {
  const { out, timeout: timeoutMs } = options;
  for (const ensemble of wanted) checkUserEnsemble(ensemble);
  const { cluster } = findTarget(options, terminal.env);
  await withClient(connect, options, terminal.env, async (client) => {
    const ensembles = wanted.length > 0 ? [...new Set(wanted)] : await client.ensembles({ timeoutMs });
    // A node that has not joined yet knows no ensemble, and an empty backup would replace a good one.
    if (ensembles.length === 0 && !(await client.status({ timeoutMs })).enabled)
      throw new QuorateError("NOT_ENABLED", "no node that answered is in a cluster: no backup was written");
    const unfinished = new Set<string>();
    const access = options.access === true ? await client.admin.access({ timeoutMs }) : undefined;
    const warn = (text: string): void => terminal.err(`warning: ${showText(text)}\n`);
    const ring = options.ring && wanted.length === 0 ? await openRing(client, timeoutMs, warn) : "omitted";
    const omits = allOmissions.filter(
      (kind) => (kind !== "access" || !access) && (kind !== "ring" || ring === "omitted"),
    );
    const scope = { omits, ...(access && { access }) };
    let ringEntries = 0;
    const progress = new Progress(terminal, options);
    async function* all(): AsyncGenerator<BackupLine> {
      const source = { timeoutMs, progress, spoolDirectory: spoolDirectoryFor(out, terminal.env) };
      for (const ensemble of ensembles) yield* ensembleLines(client, ensemble, source);
      if (typeof ring === "string") return;
      progress.begin("writing the ring");
      for await (const line of ring) {
        ringEntries += 1;
        progress.add(1, line.value?.length ?? 0);
        yield line;
      }
    }
    const lines = await progress.during(() =>
      writeBackup(out, cluster, notingMarks(all(), unfinished), scope, typeof ring !== "string"),
    );
    printReport(await reportTerminal(terminal, out), options, {
      file: out,
      ensembles,
      entries: lines - ensembles.length - ringEntries,
      ...(ringEntries > 0 && { ringEntries }),
      ...(access && { accessRules: Object.keys(access) }),
      ...warnOfUnfinished(terminal, unfinished),
    });
  });
}

/** Unless TMPDIR is set, the spool lies beside the backup, because the default temporary directory is often held in memory. */
function spoolDirectoryFor(out: string, { TMPDIR = "" }: Terminal["env"]): string {
  if (TMPDIR !== "") return TMPDIR;
  const isFile = descriptorOf(out, 1) === undefined && statSync(out, { throwIfNoEntry: false })?.isFile() !== false;
  return isFile ? dirname(out) : tmpdir();
}

/** Passes all lines on, and adds to `unfinished` each ensemble that has the mark of a restore. */
async function* notingMarks(lines: AsyncIterable<BackupLine>, unfinished: Set<string>): AsyncGenerator<BackupLine> {
  let ensemble = "";
  for await (const line of lines) {
    if ("ensemble" in line) ({ ensemble } = line);
    else if ("key" in line && isMark(line)) unfinished.add(ensemble);
    yield line;
  }
}

/** It is no failure, since one such ensemble must not stop the backups of all others. @returns the field for the report. */
function warnOfUnfinished(terminal: Terminal, ensembles: ReadonlySet<string>): Pick<BackupReport, "unfinished"> {
  for (const ensemble of ensembles)
    terminal.err(
      `warning: the restore of ${ensemble} is not finished, so this file may have only a part of its data. ` +
        "Finish it with quorate restore --continue, and make a new backup\n",
    );
  return ensembles.size === 0 ? {} : { unfinished: [...ensembles] };
}

// ---------------------------------------------------------------------------------------------------------------- dump

async function dump(dir: string, options: DumpOptions, terminal: Terminal): Promise<void> {
  const { mayHaveLostKeys, readDirectory } = await import("#services/storage/check/dump");
  const { hasRingEntries, readRingEntries } = await import("#services/features/ring/ring-dump");
  const hasRing = await hasRingEntries(dir);
  const directory = await readDirectory(dir);
  let closing: Promise<void> | undefined;
  const closeDirectory = (): Promise<void> => (closing ??= directory.close());
  let ringEntries = 0;
  const ensembles: string[] = [];
  const progress = new Progress(terminal, options);
  let damaged = 0;
  const leaveOut = (what: string): void => {
    damaged += 1;
    progress.erase();
    terminal.err(`left out, since it is damaged: ${showText(what)}\n`);
  };
  async function* lines(): AsyncGenerator<BackupLine> {
    for await (const found of directory.read()) {
      if ("ensemble" in found) {
        ensembles.push(found.ensemble);
        progress.begin(`writing ${found.ensemble}`);
        yield found;
      } else if ("damaged" in found) leaveOut(found.damaged);
      else {
        yield "count" in found ? found : entryLine(found.key, found.value, found.ttlMs);
        progress.add(1, "count" in found ? 0 : found.key.length + found.value.length);
      }
    }
    // The ring's reader takes the directory's lock itself.
    await closeDirectory();
    for await (const found of hasRing ? readRingEntries(dir) : []) {
      if ("damaged" in found) leaveOut(found.damaged);
      else {
        ringEntries += 1;
        yield ringLine(found);
      }
    }
  }
  try {
    const unfinished = new Set<string>();
    const omits = allOmissions.filter((kind) => kind !== "ring");
    const count = await progress.during(() =>
      writeBackup(options.out, directory.cluster, notingMarks(lines(), unfinished), { omits }, hasRing),
    );
    printReport(await reportTerminal(terminal, options.out), options, {
      file: options.out,
      ensembles,
      entries: count - ensembles.length - ringEntries,
      ...(ringEntries > 0 && { ringEntries }),
      damaged,
      ...warnOfUnfinished(terminal, unfinished),
    });
  } finally {
    await closeDirectory();
  }
  progress.begin("checking the directory");
  const onProgress = (stage: string, share: number): void =>
    progress.show((stage === "tables" ? share : 1 + share) / 2);
  if (damaged > 0 || (await progress.during(() => mayHaveLostKeys(dir, { onProgress }))))
    throw new QuorateError(
      "CORRUPT",
      `${dir} is damaged, so keys in ${options.out} may be missing or old. You can restore the file. For details run: quorate verify ${dir}`,
    );
}

/** Where the backup itself goes to standard output, its report goes to standard error. */
async function reportTerminal(terminal: Terminal, out: string): Promise<Terminal> {
  return (await isStandardOutput(out)) ? { ...terminal, out: terminal.err } : terminal;
}

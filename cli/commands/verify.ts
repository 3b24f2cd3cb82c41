/** `quorate verify DIR`: is what a stopped node has on disk what it once wrote? A file goes to verify-backup.ts. */
import { stat } from "node:fs/promises";
import type { Command } from "commander";
import { UsageError } from "#common/coded-error";
import { QuorateError } from "#common/errors";
import type { Finding, StoreReport } from "#services/storage/check/findings";
import { withUnusedConfig } from "../input/target.ts";
import { type Terminal, table, toJson } from "../terminal/output.ts";
import { ProgressBar } from "../terminal/progress-bar.ts";

interface VerifyFlags {
  readonly json?: true;
}

/** Findings that a person is shown; --json lists all. */
const maxShown = 40;

const details = `
It reads everything and changes nothing: promises in all copies, tables, the log against the checkpoint and the
high-water mark, trees, every object against its entry, and the ring. A directory that a node uses is refused (LOCKED).
For a backup file, it needs no cluster, and prints what the file holds and lacks.

Examples:
  quorate verify .quorate/nodes/n1
  quorate verify data/n1 --json
  quorate verify monday.backup

Exit codes: 0 sound, 1 damaged (or LOCKED), 2 the command line is wrong.
`;

export function addVerifyCommand(program: Command, terminal: Terminal): void {
  withUnusedConfig(program.command("verify"))
    .description("check the store of a node that is stopped, or a backup file")
    .argument("<dir>", "the node's data directory, or a backup file; - is standard input")
    .option("--json", "print the report as JSON, errors too")
    .addHelpText("after", details)
    .action(async (dir: string, options: VerifyFlags) => verify(dir, options, terminal));
}

async function verify(dir: string, options: VerifyFlags, terminal: Terminal): Promise<void> {
  const isDirectory = (await stat(dir).catch(() => undefined))?.isDirectory();
  if (isDirectory === undefined ? dir === "-" : !isDirectory)
    return (await import("./verify-backup.ts")).verifyBackup(dir, options, terminal);
  const { describeNonStore, isStore } = await import("#services/storage/check/store-check");
  if (!(await isStore(dir))) throw new UsageError(await describeNonStore(dir));
  const { checkRing } = await import("#services/ring/ring-dump");
  const store = await check(dir, terminal);
  const ring = await checkRing(dir);
  const report = { ...store, sound: store.sound && ring.length === 0, findings: [...store.findings, ...ring] };
  terminal.out(options.json === true ? `${toJson(report)}\n` : show(report));
  if (report.sound) return;
  const count = damages(report).length;
  const isRefused = report.findings.some(({ what }) => what.includes("refuses to start"));
  throw new QuorateError(
    "CORRUPT",
    `${dir} is damaged (${count} ${count === 1 ? "finding" : "findings"}): ${
      isRefused
        ? "put back the newest facts.a and facts.b, or remove the node from the cluster and let it join again with an empty directory"
        : "start the node, which fetches what it has lost from the other replicas. Without another replica, restore any lost keys from a backup"
    }`,
  );
}

/** A bar on a person's terminal; a pipe or a file gets none. */
async function check(dir: string, terminal: Terminal): Promise<StoreReport> {
  const { checkStore } = await import("#services/storage/check/store-check");
  if (terminal.isInteractive !== true) return checkStore(dir);
  const bar = new ProgressBar(terminal.err);
  try {
    return await checkStore(dir, { onProgress: (what, share) => bar.show(what, share) });
  } finally {
    bar.end();
  }
}

function damages({ findings }: StoreReport): readonly Finding[] {
  return findings.filter(({ severity }) => severity === "damage");
}

function lastStop({ closedCleanly, sound }: StoreReport): string {
  if (closedCleanly) return "clean";
  return sound ? "not clean: the next start replays the end of the log" : "not clean, or the damage hides that it was";
}

function show(report: StoreReport): string {
  const { counts, peers, findings, cluster, node } = report;
  const megabytes = (counts.bytes / 1e6).toFixed(1);
  const head = table([
    ["directory", report.directory],
    ["node", node === null ? "unknown: its promises cannot be read" : `${node} of cluster ${String(cluster)}`],
    ["last stop", lastStop(report)],
    ["promises", `save ${counts.generation}`],
    ...peers.map(({ label, promised, trusted }) => [
      "peer",
      `${label}, promised epoch ${promised}, ${trusted ? "trusted" : "not trusted"}`,
    ]),
    [
      "object store",
      `turn ${counts.turn}, ${counts.tables} tables, ${counts.logs} logs with LevelDB's, ${megabytes} MB`,
    ],
    ["trees", `${counts.ensembles}, with ${counts.pages} pages and ${counts.segments} segments`],
    ["objects", `${counts.objects}, ${counts.tombstones} of them deleted keys`],
  ]);
  const rows = findings.slice(0, maxShown).map(({ part, severity, where, what }) => [part, severity, where, what]);
  const found = rows.length === 0 ? "" : `\n${table([["PART", "", "WHERE", "WHAT"], ...rows])}`;
  const more = findings.length > maxShown ? `and ${findings.length - maxShown} more: see --json\n` : "";
  const verdict = report.sound ? "sound" : `damaged: ${damages(report).length} of ${findings.length} findings`;
  return `${head}${found}${more}\n${verdict}\n`;
}

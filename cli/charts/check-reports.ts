/** Prints what `quorate check` finds: as text, as JSON, and as annotations under GitHub Actions. */
import { relative, resolve, sep } from "node:path";
import { withoutCommands } from "#common/ci-commands";
import { toCodedError } from "#common/coded-error";
import { annotation, detailLines, groupedByCause, headline } from "#coverage/check/describe";
import type { Finding } from "#coverage/check/finding";
import { counted } from "#coverage/report/report";
import { printable } from "#coverage/engine/printable";
import { checkMachine, loadForCheck, type MachineCheck, mayStartAsChild } from "#coverage/project/check";
import { progressOfEach } from "#coverage/project/search";
import { shellWord } from "#coverage/project/test-file";
import { type Terminal, toJson } from "../terminal/output.ts";
import { withoutSecrets } from "#coverage/engine/secrets";
import { sizeGap } from "#coverage/engine/size";
import { typeNotices } from "#coverage/project/types/machine-types";

export interface CheckFlags {
  readonly strict?: true;
  readonly verbose?: true;
  readonly effort?: number;
  readonly conditions?: readonly string[];
  readonly allowSideEffects?: true;
  readonly json?: true;
}

const maxObstacles = 3;

const linesOf = (lines: readonly string[]): string =>
  withoutSecrets(lines)
    .map((line) => `${printable(line)}\n`)
    .join("");
/** Only these lines may keep the two colons with which a command of GitHub's runner begins. */
const commandsOf = (lines: readonly string[]): string =>
  lines.map((line) => `::${printable(line.slice(2))}\n`).join("");

/** @returns whether the check has passed */
export async function reportChecks(names: readonly string[], flags: CheckFlags, terminal: Terminal): Promise<boolean> {
  const loaded = await loadForCheck(names, flags.conditions);
  const errors = [...loaded.errors];
  const notes = [...loaded.notes];
  const machines: MachineCheck[] = [];
  const progressOf = progressOfEach(loaded.targets, (line) => terminal.err(linesOf([line])));
  for (const target of loaded.targets) {
    try {
      const result = checkMachine(target, { effort: flags.effort, progress: progressOf(target) });
      machines.push(result);
      notes.push(...typeNotices(target.model.machine).filter((note) => !notes.includes(note)));
      if (result.failure !== undefined)
        (mayStartAsChild(target, result) ? notes : errors).push(`${result.file}: ${result.failure}`);
      // The whole file may yield the machine under another export, or not at all.
      const suffix = `#${target.from.name}`;
      const source = names.find((name) => resolve(name) === target.path + suffix) ?? result.file;
      if (flags.json !== true) terminal.out(linesOf(machineLines(result, source, flags)));
    } catch (error) {
      errors.push(
        `${relative(".", target.path)}: ${target.model.name} could not be checked: ${toCodedError(error).message}`,
      );
    }
  }
  const all = machines.flatMap(({ findings }) => findings);
  const open = all.filter(({ accepted }) => accepted === undefined);
  const isFailing = ({ certainty, isAdvisory }: Finding): boolean =>
    certainty === "confirmed" || (flags.strict === true && !isAdvisory);
  const passed = errors.length === 0 && !open.some(isFailing);
  if (flags.json === true) {
    terminal.out(`${withoutCommands(toJson(withoutSecrets({ passed, machines, errors, notes })))}\n`);
    return passed;
  }
  terminal.err(
    linesOf([...notes.map((note) => `note: ${note}`), ...errors.map((error) => `error: ${error} (CONFIG)`)]),
  );
  if (terminal.env["GITHUB_ACTIONS"] === "true") {
    const root = terminal.env["GITHUB_WORKSPACE"] ?? ".";
    terminal.out(commandsOf(open.map((finding) => annotationOf(finding, isFailing(finding), root))));
    terminal.out(
      commandsOf(withoutSecrets(errors).map((error) => annotation("error", { title: "quorate check" }, error))),
    );
  }
  const confirmed = open.filter(({ certainty }) => certainty === "confirmed").length;
  const counts = [
    `${confirmed} confirmed, ${open.length - confirmed} possible`,
    ...(all.length > open.length ? [`${all.length - open.length} accepted`] : []),
    ...(errors.length > 0 ? [`${errors.length} not checked`] : []),
  ];
  terminal.out(`${counted(machines.length, "machine")}: ${counts.join(", ")}\n`);
  return passed;
}

function machineLines(result: MachineCheck, source: string, flags: CheckFlags): string[] {
  const inspect = [
    "quorate",
    "inspect",
    source,
    ...(flags.conditions === undefined ? [] : ["--conditions", flags.conditions.join()]),
    ...(flags.allowSideEffects === true ? ["--allow-side-effects"] : []),
  ]
    .map(shellWord)
    .join(" ");
  const groups = flags.verbose
    ? result.findings.map((finding): [Finding] => [finding])
    : groupedByCause(result.findings);
  return [
    ...groups.flatMap(([finding, ...others]) => [
      headline(finding),
      ...detailLines(finding),
      ...(finding.sequence && finding.accepted === undefined ? [`  play it: ${inspect} --finding ${finding.id}`] : []),
      ...(others.length === 0 ? [] : [`  ${others.length} more for the same reason (--verbose shows each in full):`]),
      ...others.map(headline),
    ]),
    ...reachLines(result, flags),
  ];
}

function reachLines({ machine, reach, states, notSearched }: MachineCheck, { verbose }: CheckFlags): string[] {
  if (reach === undefined) return [`reached no state of ${machine}, because it does not start`];
  const { reached, total, obstacles } = reach;
  const all = [...obstacles, ...notSearched];
  const brief = [...obstacles.slice(0, maxObstacles), ...notSearched.filter((gap) => gap === sizeGap)];
  const hint = verbose || brief.length === all.length ? "" : " (--verbose lists what was not searched)";
  return [
    `reached ${total === 0 ? "the only state" : `${reached} of ${counted(total, "state")}`} of ${machine}${hint}`,
    ...(verbose ? [`searched ${counted(states, "snapshot")}`, ...all] : brief).map((line) => `  ${line}`),
  ];
}

function annotationOf(finding: Finding, isFailing: boolean, root: string): string {
  const { file, line, certainty, kind, message } = finding;
  const place = { file: relative(root, file).replaceAll(sep, "/"), line, title: `${certainty} ${kind}` };
  return annotation(isFailing ? "error" : "warning", place, [message, ...detailLines(finding)].join("\n"));
}

/** Prints what `quorate check` finds: as text, as JSON, and as annotations under GitHub Actions. */
import { relative, resolve, sep } from "node:path";
import { toCodedError } from "#common/coded-error";
import { annotation, detailLines, headline } from "#coverage/check/describe";
import type { Finding } from "#coverage/check/finding";
import { counted } from "#coverage/emit/report";
import { printable } from "#coverage/emit/text-report";
import { checkMachine, loadForCheck, type MachineCheck } from "#coverage/project/check";
import { progressOfEach } from "#coverage/project/search";
import { shellWord } from "#coverage/project/test-file";
import { type Terminal, toJson } from "../terminal/output.ts";

export interface CheckFlags {
  readonly strict?: true;
  readonly effort?: number;
  readonly conditions?: readonly string[];
  readonly allowSideEffects?: true;
  readonly json?: true;
}

const linesOf = (lines: readonly string[]): string => lines.map((line) => `${printable(line)}\n`).join("");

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
      // A child may need an input that only its running parent can give it.
      if (result.failure !== undefined)
        (target.parent === undefined ? errors : notes).push(`${result.file}: ${result.failure}`);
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
  const isFailing = ({ certainty }: Finding): boolean => certainty === "confirmed" || flags.strict === true;
  const passed = errors.length === 0 && !open.some(isFailing);
  if (flags.json === true) {
    terminal.out(`${toJson({ passed, machines, errors, notes })}\n`);
    return passed;
  }
  terminal.err(
    linesOf([...notes.map((note) => `note: ${note}`), ...errors.map((error) => `error: ${error} (CONFIG)`)]),
  );
  if (terminal.env["GITHUB_ACTIONS"] === "true") {
    const root = terminal.env["GITHUB_WORKSPACE"] ?? ".";
    terminal.out(linesOf(open.map((finding) => annotationOf(finding, isFailing(finding), root))));
    terminal.out(linesOf(errors.map((error) => annotation("error", { title: "quorate check" }, error))));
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

function machineLines(
  { machine, findings, states, notSearched }: MachineCheck,
  source: string,
  flags: CheckFlags,
): string[] {
  const inspect = [
    "quorate",
    "inspect",
    source,
    ...(flags.conditions === undefined ? [] : ["--conditions", flags.conditions.join()]),
    ...(flags.allowSideEffects === true ? ["--allow-side-effects"] : []),
  ]
    .map(shellWord)
    .join(" ");
  return [
    ...findings.flatMap((finding) => [
      headline(finding),
      ...detailLines(finding),
      ...(finding.sequence && finding.accepted === undefined ? [`  play it: ${inspect} --finding ${finding.id}`] : []),
    ]),
    `searched ${counted(states, "state")} of ${machine}${notSearched.length === 0 ? "" : ", but"}`,
    ...notSearched.map((gap) => `  ${gap}`),
  ];
}

function annotationOf(finding: Finding, isFailing: boolean, root: string): string {
  const { file, line, certainty, kind, message } = finding;
  const place = { file: relative(root, file).replaceAll(sep, "/"), line, title: `${certainty} ${kind}` };
  return annotation(isFailing ? "error" : "warning", place, [message, ...detailLines(finding)].join("\n"));
}

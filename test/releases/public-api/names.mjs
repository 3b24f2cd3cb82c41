/** The public names of an installed package, one a line: entries, exports, types, commands and flags. */
import { execFile } from "node:child_process";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { promisify } from "node:util";
import { withTypes } from "./types.mjs";

export const listFile = join(import.meta.dirname, "../../fixtures/releases/public-api.txt");
export const listedNames = () => readFileSync(listFile, "utf8").split(/\r?\n/).filter(Boolean);

/**
 * Returns the sorted names of a project of `installInto`.
 * @param quorate runs the command and gives its output. The default starts a process for each of about 40 help texts.
 */
export async function namesOf(project, quorate = (args) => node(project, [project.command, ...args])) {
  const found = (await Promise.all([exportsOf(project), commandsOf(quorate, [])])).flat();
  return [...new Set([...found, ...withTypes(project, (types) => types.list())])].toSorted((a, b) => (a < b ? -1 : 1));
}

const node = async ({ dir }, args) => (await promisify(execFile)(process.execPath, args, { cwd: dir })).stdout;

async function exportsOf(project) {
  const script = `for (const entry of process.argv.slice(1)) {
    console.log("entry", entry);
    for (const [name, value] of Object.entries(await import(entry))) console.log("export", entry, name, typeof value);
  }`;
  return (await node(project, ["--input-type=module", "-e", script, ...project.entries])).trim().split("\n");
}

async function commandsOf(quorate, path) {
  const help = await quorate([...path, "--help"]);
  const items = (title) =>
    help
      .split(`\n${title}:\n`)[1]
      ?.split("\n\n")[0]
      .split(/\n(?= {2}\S)/) ?? [];
  const command = ["quorate", ...path].join(" ");
  const names = [`command ${command}`];
  for (const option of items("Options")) {
    const [usage] = option.trim().split(/ {2}|\n/);
    const choices = /\(choices:((?:\s+"[^"]*",?)+)/.exec(option)?.[1].match(/"[^"]*"/g) ?? [];
    const forms = ["", ...(/[<[]/.test(usage) ? [" VALUE"] : []), ...choices.map((choice) => ` ${choice}`)];
    for (const flag of usage.match(/(?<=^| )--?[\w-]+/g))
      names.push(...forms.map((form) => `flag ${command} ${flag}${form}`));
  }
  const subcommands = items("Commands").flatMap((item) => item.trim().split(/\s/)[0].split("|"));
  for (const name of subcommands) if (name !== "help") names.push(...(await commandsOf(quorate, [...path, name])));
  return names;
}

/**
 * docs/reference/CLI.md names every command and flag of the real program, and no others. Its tables of options are those
 * of `--help`, and `npm run docs:cli` writes them.
 */
import { readFileSync } from "node:fs";
import { fileURLToPath } from "node:url";
import { Command } from "commander";
import { expect, it, vi } from "vitest";
import { runCli } from "#cli/program";

interface Usage {
  /** The words after `quorate`. The program itself has none. */
  readonly words: readonly string[];
  readonly flags: readonly string[];
  /** Each option as `--help` prints it. */
  readonly options: readonly { readonly term: string; readonly meaning: string }[];
  readonly isGroup: boolean;
}

const path = fileURLToPath(new URL("../../../docs/reference/CLI.md", import.meta.url));

function usagesOf(command: Command, words: readonly string[]): Usage[] {
  const help = command.createHelp();
  const visible = help.visibleOptions(command);
  const options = visible.map((option) => ({ term: option.flags, meaning: help.optionDescription(option) }));
  return [
    { words, flags: visible.flatMap(({ long }) => long ?? []), options, isGroup: command.commands.length > 0 },
    ...command.commands.flatMap((inner) => usagesOf(inner, [...words, inner.name()])),
  ];
}

async function realProgram(): Promise<Command> {
  const refuse = (): never => {
    throw new Error("help starts nothing");
  };
  // The spy only reveals the program that parses the command line.
  const parse = vi.spyOn(Command.prototype, "parseAsync");
  const terminal = { out: () => undefined, err: () => undefined, env: {} };
  await runCli(["--help"], "0", terminal, { connect: refuse, startNode: refuse, up: refuse });
  const program = parse.mock.contexts[0] as Command;
  parse.mockRestore();
  return program;
}

const usages = usagesOf(await realProgram(), []);

function rowsOf(name: string): string[] {
  const usage = usages.find(({ words }) => words.join(" ") === name);
  if (usage === undefined) throw new Error(`the page has a table for "${name}", which is no command`);
  return usage.options
    .filter(({ term }) => !/--(?:help|json|yes)$/.test(term))
    .map(({ term, meaning }) => {
      // The default of --jobs depends on the machine that prints the help.
      const text = (term.startsWith("--jobs ") ? meaning.replace(/\d+\)$/, "one for each core)") : meaning)
        .replaceAll(/(?<![\w-])--[a-z][\w-]*|\S*<[^>]+>\S*/g, "`$&`")
        .replaceAll(/docs\/reference\/(\w+\.md)/g, "[$1]($1)");
      return `\`${term}\` | ${text}`;
    });
}

/** The options of this command are those that every client has. Only its own table lists them. */
const plainClient = "cluster health";

function tableOf(names: readonly string[]): string {
  const shared = names.includes(plainClient) ? [] : rowsOf(plainClient);
  const rows = [...new Set(names.flatMap(rowsOf))].filter((row) => !shared.includes(row));
  const lines = rows.map((row) => {
    const owners = names.filter((name) => rowsOf(name).includes(row));
    const prefix = owners.length < names.length ? `\`${owners.join("`, `")}\`: ` : "";
    return `| ${row.replace(" | ", ` | ${prefix}`)} |\n`;
  });
  return `| Option | Meaning |\n|---|---|\n${lines.join("")}`;
}

/** The page with a current table below each comment such as `<!-- options: lock, elect -->`. */
const page = readFileSync(path, "utf8").replaceAll(
  /^(<!-- options: (.+) -->\n\n)(?:\|.*\n)*/gm,
  (_, comment: string, names: string) => comment + tableOf(names.split(", ")),
);

const flagsIn = (text: string): string[] => text.match(/(?<![\w-])--[a-z][\w-]*/g) ?? [];

/** A flag counts in the section of its command, and in those that describe the flags of many commands. */
function missingIn(text: string): string[] {
  const sections = text.split(/^## /m);
  const shared = sections.filter((section) => /^(# Command line|Which cluster|Confirmation)\n/.test(section));
  return usages.flatMap(({ words, flags, isGroup }) => {
    const name = ["quorate", ...words].join(" ");
    const own = sections.filter((section) => new RegExp(`^quorate.* ${words[0]}\\b`).test(section)).join("");
    if (!isGroup && own === "") return [name];
    if (words.length > 1 && !new RegExp(`${name}(?![\\w-])`).test(own)) return [name];
    const named = flagsIn(own + shared.join(""));
    return flags.filter((flag) => !named.includes(flag)).map((flag) => `${name} ${flag}`);
  });
}

it("the tables of options are up to date", async () => {
  await expect(page).toMatchFileSnapshot(path);
});

it("the page has a section for every command, with its subcommands and flags", () => {
  expect(missingIn(page)).toEqual([]);
});

it("the table at the top names every command", () => {
  const table = page.split("\n## ")[0] ?? "";
  const commands = usages.filter(({ words }) => words.length === 1).flatMap(({ words }) => words);
  expect(commands.filter((name) => !new RegExp(`\`(quorate )?${name}\``).test(table))).toEqual([]);
});

it("the page names no flag that no command has", () => {
  const known = new Set(usages.flatMap(({ flags }) => flags));
  expect(flagsIn(page).filter((flag) => !known.has(flag))).toEqual([]);
});

it.each([
  ["## quorate draw", "quorate draw"],
  ["quorate kv settle", "quorate kv settle"],
  ["`--overview`", "quorate draw --overview"],
  ["`--runner <name>` | test runner", "quorate coverage --runner"],
])("a page without %s fails", (removed, missing) => {
  expect(missingIn(page.replaceAll(removed, ""))).toEqual([missing]);
});

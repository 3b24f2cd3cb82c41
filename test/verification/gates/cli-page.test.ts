/** docs/reference/CLI.md names every command and flag of the real program, and no others. */
import { readFileSync } from "node:fs";
import { Command } from "commander";
import { expect, it, vi } from "vitest";
import { runCli } from "#cli/program";

interface Usage {
  /** The words after `quorate`. The program itself has none. */
  readonly words: readonly string[];
  readonly flags: readonly string[];
  readonly isGroup: boolean;
}

const page = readFileSync(new URL("../../../docs/reference/CLI.md", import.meta.url), "utf8");

function usagesOf(command: Command, words: readonly string[]): Usage[] {
  const options = command.createHelp().visibleOptions(command);
  return [
    { words, flags: options.flatMap(({ long }) => long ?? []), isGroup: command.commands.length > 0 },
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
  ["`--runner NAME` | `vitest`", "quorate coverage --runner"],
])("a page without %s fails", (removed, missing) => {
  expect(missingIn(page.replaceAll(removed, ""))).toEqual([missing]);
});

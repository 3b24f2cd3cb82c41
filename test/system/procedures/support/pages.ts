/** Reads the sections and command blocks of the operator's pages. */
import { readFileSync } from "node:fs";
import { join } from "node:path";

export const root = join(import.meta.dirname, "../../../..");
export const operations = "docs/operations/OPERATIONS.md";
export const backups = "docs/operations/BACKUPS.md";
export const recovery = "docs/operations/RECOVERY.md";
export const monitoring = "docs/operations/MONITORING.md";
export const upgrading = "docs/operations/UPGRADING.md";

export interface Block {
  /** The text behind the opening backticks. */
  readonly language: string;
  readonly lines: readonly string[];
  /** A site sets this when it has run the last line. */
  hasRun: boolean;
}

/** A heading of any level, with the code blocks up to the next heading. */
export interface Section {
  readonly heading: string;
  readonly blocks: Block[];
}

export const readPage = (page: string): string => readFileSync(join(root, page), "utf8");

export function sectionsIn(text: string): Section[] {
  const sections: Section[] = [];
  const parts = /^#+ (?<heading>.+)$|^ *(?<fence>```+|~~~+)(?<language>.*)\n(?<code>[\s\S]*?)^ *\k<fence>$/gm;
  for (const { groups: { heading, language = "", code = "" } = {} } of text.matchAll(parts)) {
    const lines = code.split("\n").flatMap((line) => line.trim() || []);
    if (heading === undefined) sections.at(-1)?.blocks.push({ language, lines, hasRun: false });
    else sections.push({ heading, blocks: [] });
  }
  return sections;
}

/** Data and sample output are no commands, unless a line of them calls `quorate`. */
export function hasCommands({ language, lines }: Block): boolean {
  return !["json", "text"].includes(language) || lines.some((line) => line.startsWith("quorate "));
}

/** Returns the command blocks of a section, in their order. */
export function commandsOf(page: string, heading: string): Block[] {
  const section = sectionsIn(readPage(page)).find((one) => one.heading === heading);
  if (section === undefined) throw new Error(`${page} has no section "${heading}"`);
  return section.blocks.filter(hasCommands);
}

/** Applies a step to another node. A list such as that of `--members` stays as it is. */
export function forNode(line: string, printed: string, other: string): string {
  return line.replaceAll(new RegExp(`(?<![\\w,])${printed}(?!\\w|,\\w)`, "g"), other);
}

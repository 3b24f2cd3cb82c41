/** Finds the command blocks of the operator's pages that no test covers. */
import { actionOf } from "./comments.ts";
import { backups, hasCommands, operations, recovery, type Section, upgrading } from "./pages.ts";

const pages: Readonly<Record<string, string>> = {
  operations,
  backups,
  recovery,
  upgrading,
};

/** Returns the headings of a page that a test file follows. Only a test at the top level of its file counts, because no condition can leave it out. */
export function testedIn(source: string, page: string): string[] {
  const tests = source.matchAll(/^(?:it|(?<=\n\n) {2}it)\(\s*"[^"\n]+",\s*procedure\(\s*(\w+),\s*"([^"\n]+)"/gm);
  return [...tests].flatMap(([, name = "", heading = ""]) => (pages[name] === page ? heading : []));
}

/** A test fails by itself if it leaves out a block of its section, so this function judges only whole sections. */
export function gapsIn(sections: readonly Section[], tested: readonly string[], exempt: readonly string[]): string[] {
  const headings = sections.map(({ heading }) => heading);
  const gapsOf = ({ heading, blocks }: Section, at: number): string[] => {
    const commands = blocks.filter(hasCommands);
    if (headings.indexOf(heading) !== at) return ["is the heading of two sections"];
    if (!tested.includes(heading))
      return commands.length > 0 && !exempt.includes(heading) ? ["has a command block that no test runs"] : [];
    if (commands.length === 0) return ["has a test, but no printed commands"];
    const comments = commands.flatMap(({ lines }) => lines.filter((line) => line.startsWith("#")));
    return comments.filter((line) => actionOf(line) === undefined).map((line) => `has a step without meaning: ${line}`);
  };
  return [
    ...sections.flatMap((section, at) => gapsOf(section, at).map((gap) => `"${section.heading}" ${gap}`)),
    ...[...new Set([...tested, ...exempt])]
      .filter((heading) => !headings.includes(heading))
      .map((heading) => `"${heading}" is no section of the page`),
  ];
}

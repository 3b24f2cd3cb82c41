/**
 * Keeps printed text from becoming a command of a CI runner. GitHub's runner obeys a line that begins with `::`, and
 * `##[` anywhere in a line. Azure Pipelines obeys `##vso[`, and TeamCity `##teamcity[`.
 */
import { escapeControls } from "./control-characters.ts";

const escapes = {
  json: { colon: "\\u003a", bracket: "\\u005b" },
  xml: { colon: "&#58;", bracket: "&#91;" },
};

/** An IPv6 address such as `::1`, `::/0` or `::ffff:10.0.0.1` names no command, so it stays as it is. */
const commandStart = /^((?:[^\S\n]|\u0085)*):(?=:(?![\d/]|ffff:[\da-f]))/gm;

/** Escapes one character of each command in the given syntax, so that a JSON or XML text keeps its value. */
export function withoutCommands(text: string, syntax: keyof typeof escapes = "json"): string {
  const { colon, bracket } = escapes[syntax];
  return text.replaceAll(commandStart, `$1${colon}`).replaceAll(/(##[a-z]*)\[/gi, `$1${bracket}`);
}

/** Returns JSON with the same value, on which no terminal, editor or CI runner acts. */
export function inertJson(json: string): string {
  const text = escapeControls(json);
  return text.includes("##") ? withoutCommands(text) : text;
}

/**
 * The cells of an exported CSV file. An apostrophe marks a cell that a spreadsheet would run as a formula, that a CSV
 * file cannot hold as it is, or that would act on a terminal or a CI runner.
 */
import { isActive, valueJson } from "../rpc/values/value-text.ts";

/** The characters that start a formula (OWASP, "CSV Injection"), also after spaces and in their full-width forms. */
const formulaStart = /^\s*[=+\-@＝＋－＠]/;
const number = /^-\d+(?:\.\d+)?(?:e[+-]?\d+)?$/;

export function csvRow(texts: readonly string[]): string {
  const quoted = (cell: string): string => (/[",;|]|^\s|\s$/.test(cell) ? `"${cell.replaceAll('"', '""')}"` : cell);
  return `${texts.map((text) => quoted(guarded(text))).join(",")}\r\n`;
}

function guarded(text: string): string {
  if (isActive(text)) return `'${valueJson(text)}`;
  return text.startsWith("'") || (formulaStart.test(text) && !number.test(text)) ? `'${text}` : text;
}

/** Reverses `guarded`. Any other apostrophe belongs to the text. */
export function unguarded(cell: string): string {
  if (!cell.startsWith("'")) return cell;
  const rest = cell.slice(1);
  if (!rest.startsWith('"')) return rest.startsWith("'") || formulaStart.test(rest) ? rest : cell;
  try {
    return JSON.parse(rest) as string;
  } catch {
    return cell;
  }
}

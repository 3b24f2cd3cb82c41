/** Tells JSON with a slip, such as a trailing comma or single quotes, from text that only begins like JSON. */
import { endFinder } from "./json-end.ts";

/** A comment or a Markdown fence, which may stand above JSON. */
const preamble = /\s*(?:(?:\/\/|#|```).*|\/\*[^]*?\*\/)/y;
const comments = /\/\/.*|\/\*[^]*?\*\//g;

/** Editors curl quotes, and a shell can leave their backslashes. */
const quote = String.raw`\\?["'“”‘’]`;
const literal = String.raw`(?:-?(?:0|[1-9]\d*)(?:\.\d+)?|true|false|null|none|nan|-?infinity|undefined)`;
/** The shell of Windows removes double quotes, so a name or an item may be a bare word. */
const firstField = String.raw`\{\s*(?:${quote}|[\p{L}\d_$][\p{L}\d_$-]*\s*:|[^{}"\n]*"\s*:|\})`;
const firstItem = String.raw`\[\s*(?:${quote}|\]|[\p{L}\d_.+-]+\s*,|${literal}(?:\s*(?:\]|$)|\s+-?\d))`;
const containerStart = new RegExp(String.raw`^[[\s]*(?:${firstField}|${firstItem})`, "iu");
/** One whole string, or a field that was copied without the braces of its object. */
const stringOrField = new RegExp(String.raw`^"[^"\n]*"(?:$|\s*:\s*(?:["[{]|${literal}\s*(?:[,}]|$)))`);

/**
 * Whether the text begins with a field or an item of JSON, and no other text follows its closing bracket.
 * @param text is not valid JSON.
 */
export function isMistypedJson(text: string): boolean {
  if (stringOrField.test(text.trim())) return true;
  let start = 0;
  for (preamble.lastIndex = 0; preamble.test(text);) start = preamble.lastIndex;
  // The shell of Windows passes single quotes on.
  const body = text.slice(start).trimStart().replace(/^'/, "");
  if (!containerStart.test(body.slice(0, 1024).replaceAll(comments, " ")) || !/^[[{]/.test(body)) return false;
  const end = endFinder()(body);
  if (end === -1 || !/[\]}]/.test(body.charAt(end - 1))) return true;
  const rest = body.slice(end).trim();
  // If an opening bracket is missing, the value seems to end early.
  const isContinued = /^,\s*"[^"]*"\s*:/.test(rest) || (/^[,\]}]/.test(rest) && /[\]}`]/.test(rest.slice(-1)));
  return isContinued || /^[\s,;'"`\]}]*(?:$|\/\/|\/\*)/.test(rest);
}

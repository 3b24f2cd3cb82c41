/** Splits a command of the shell into its words. */

const posixWord = /(?:[^\s'"\\]|\\.|'[^']*'|"(?:[^"\\]|\\.)*")+/suy;
/** After these words and one more comes a key, which may be `#`. */
const commandWithKey = /^(?:kv|ring) (?:get|settle|put|create|update|touch|delete|safe-delete) \S+$/;

/**
 * Quotes work as in a POSIX shell, except that a JSON object or array is one word and keeps its quotes. A `#` between spaces begins a comment, so
 * that `#fff` is still a value.
 * @returns undefined when a quote is not closed.
 */
export function wordsOf(line: string): string[] | undefined {
  const words: string[] = [];
  for (let rest = line.trimStart(); rest !== ""; rest = rest.trimStart()) {
    if (/^#+\s+\S/.test(rest) && !commandWithKey.test(words.join(" "))) break;
    const json = jsonAtStart(rest);
    posixWord.lastIndex = 0;
    const word = json ?? posixWord.exec(rest)?.[0];
    if (word === undefined) return undefined;
    words.push(json ?? unquoted(word));
    rest = rest.slice(word.length);
  }
  return words;
}

/** Returns the text up to the matching bracket, unless it uses the escapes or the single quotes of a POSIX shell. It need not be valid JSON. */
function jsonAtStart(text: string): string | undefined {
  if (!/^[{[]/.test(text)) return undefined;
  let depth = 0;
  for (const { 0: token, index } of text.matchAll(/"[^"\\]*(?:\\.[^"\\]*)*"|[{}[\]'"\\]/gs)) {
    if (["'", '"', "\\"].includes(token)) return undefined;
    if (token === "{" || token === "[") depth += 1;
    if (token === "}" || token === "]") depth -= 1;
    if (depth === 0) return /\S/.test(text.charAt(index + 1)) ? undefined : text.slice(0, index + 1);
  }
  return undefined;
}

function unquoted(word: string): string {
  return word.replaceAll(
    /'([^']*)'|"((?:[^"\\]|\\.)*)"|\\(.)/gs,
    (_, single?: string, double?: string, one?: string) =>
      single ?? double?.replaceAll(/\\(["\\])/g, "$1") ?? one ?? "",
  );
}

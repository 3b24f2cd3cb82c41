/** Compares test files by their syntax trees, so that a formatter changes nothing, and notices edits by hand. */
import { commentsIn, nameOf, namesAlong, parseFile, type Syntax } from "../engine/syntax.ts";
import { shortHash } from "../engine/values.ts";

const layout = new Set(["start", "end", "loc", "raw", "extra", "shorthand", "trailingComma"]);
const checksumLine = /^\/\/ Checksum (\w+):.*\r?\n/m;

function canonical(value: unknown, withSkips: boolean): string {
  const inner = (part: unknown): string => canonical(part, withSkips);
  if (Array.isArray(value)) return `[${value.map(inner).join()}]`;
  if (typeof value !== "object" || value === null)
    return typeof value === "string" ? JSON.stringify(value) : String(value);
  const node = value as Syntax;
  if (node.type === "Program") {
    // Tools sort imports, and the names in them.
    const imports = node.body.flatMap((one) =>
      one.type === "ImportDeclaration" ? `${inner(one.source)} ${one.specifiers.map(inner).sort().join()}` : [],
    );
    return imports.sort().join() + inner(node.body.filter(({ type }) => !/^(Import|Empty)/.test(type)));
  }
  if (node.type === "Literal") return inner(node.regex ?? node.value) + (node.bigint === undefined ? "" : "n");
  if (node.type === "TemplateLiteral" && node.expressions.length === 0) return inner(node.quasis[0]?.value.cooked);
  if (node.type === "Property" && !node.computed) return `${inner(nameOf(node.key))}:${inner(node.value)}`;
  if (node.type === "MemberExpression" && !withSkips && namesAlong(node).join() === "it,skip")
    return inner(node.object);
  const parts = Object.entries(node).filter(([key, part]) => !layout.has(key) && part);
  return `{${parts
    .map(([key, part]) => `${key}:${inner(part)}`)
    .sort()
    .join()}}`;
}

const meaningOf = (text: string, withSkips: boolean): string => canonical(parseFile(text) ?? text, withSkips);

/** The result is the same for files that differ only in their layout, their comments, and the tests that they skip. */
export const testsMeaningOf = (text: string): string => meaningOf(text, false);

function checksumOf(text: string): string {
  const rest = text.replace(checksumLine, "");
  return shortHash(meaningOf(rest, true) + commentsIn(rest).join("").replaceAll(/\s/g, ""));
}

/** Puts the checksum of a file's code and comments into its second line. */
export function withChecksum(text: string): string {
  const line = `// Checksum ${checksumOf(text)}: format this file as you like, but keep your own tests in another.\n`;
  return text.replace(checksumLine, "").replace("\n", `\n${line}`);
}

/** Whether a file may have changed since `withChecksum`. Without a checksum, nothing shows that it has not. */
export function isEdited(text: string): boolean {
  return checksumLine.exec(text)?.[1] !== checksumOf(text);
}

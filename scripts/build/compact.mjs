/**
 * Removes the comment lines from the compiled modules, and indents them with tabs, which saves a tenth of the package.
 * Names and statements stay as they are, so stack traces stay readable. The declarations keep their doc comments.
 */
import { readdirSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { parse, tokTypes } from "acorn";

/** The code is parsed, because the text of a template must not change, even where it looks like a comment. */
function compact(code) {
  const literals = [tokTypes.string, tokTypes.template, tokTypes.invalidTemplate];
  let result = "";
  let position = 0;
  const replace = (start, end, text) => {
    result +=
      code.slice(position, start).replaceAll(/(?<=\n)(?: {4})+/g, (indent) => "\t".repeat(indent.length / 4)) + text;
    position = end;
  };

  const edits = [];
  parse(code, {
    ecmaVersion: "latest",
    sourceType: "module",
    onToken({ type, start, end }) {
      if (literals.includes(type)) edits.push({ start, end, text: code.slice(start, end) });
    },
    onComment(_isBlock, _text, start, end) {
      const lineBreak = Math.max(0, code.lastIndexOf("\n", start));
      // A plain block comment stays, because it may be a hint for bundlers.
      if (
        /^\/(?:\/|\*\*)/.test(code.slice(start, end)) &&
        code.slice(lineBreak, start).trim() === "" &&
        code[end] === "\n"
      )
        edits.push({ start: lineBreak, end, text: "" });
    },
  });
  for (const { start, end, text } of edits.toSorted((a, b) => a.start - b.start)) replace(start, end, text);
  replace(code.length, code.length, "");
  return result;
}

const dist = process.argv[2];
for (const name of readdirSync(dist, { recursive: true, encoding: "utf8" })) {
  const file = join(dist, name);
  // The page is minified already.
  if (name.startsWith(join("visualizer", "page", "assets"))) continue;
  if (name.endsWith(".js")) writeFileSync(file, compact(readFileSync(file, "utf8")));
  if (name.endsWith(".json") && name.includes("released-charts"))
    writeFileSync(file, JSON.stringify(JSON.parse(readFileSync(file, "utf8"))));
}

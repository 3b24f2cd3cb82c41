/** Keeps imported content, such as the questions of a quiz, out of the tests. A corrected word is no new behaviour. */
import { readFileSync } from "node:fs";
import { attempt } from "../engine/recording-proxy.ts";
import { bare, childrenOf, nameOf, nodesIn, parseFile, type Syntax } from "../engine/syntax.ts";
import { withExpectedValues } from "../plan/expected-values.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { anything, isRecord } from "../engine/values.ts";

/** A table has this many rows that are objects or lists, or else this many texts, and this many characters of text. */
const minTable = { rows: 4, texts: 20, characters: 400 };
/** The rows of a longer list are not told apart by their ids. */
const maxListed = 12;
const idName = /^(id|key|code|slug|type|kind)$|[a-z]Id$|_id$/;

function textOf(node: Syntax): string | undefined {
  if (node.type === "TemplateElement") return node.value.cooked ?? undefined;
  return node.type === "Literal" && typeof node.value === "string" ? node.value : undefined;
}

/** Lists the texts in a node, without the keys of its objects. */
function textsIn(node: Syntax): string[] {
  if (node.type === "Property") return textsIn(node.value);
  const text = textOf(node);
  return text === undefined ? childrenOf(node).flatMap(textsIn) : [text];
}

function isTable(node: Syntax): boolean {
  if (node.type !== "ArrayExpression" && node.type !== "ObjectExpression") return false;
  const entries = childrenOf(node).map((one) => bare(one.type === "Property" ? one.value : one));
  const rows = entries.filter(({ type }) => /^(Array|Object)Expression$/.test(type));
  // Texts by name are messages, and which of them a machine chooses is its behaviour.
  const isWordList = node.type === "ArrayExpression" && entries.length >= minTable.texts;
  if (rows.length < minTable.rows && !isWordList) return false;
  const isOfChart = (one: Syntax): boolean =>
    one.type === "Property" && /^(on|always|invoke|guard)$/.test(nameOf(one.key) ?? "");
  return textsIn(node).join("").length >= minTable.characters && !nodesIn(node).some(isOfChart);
}

const tablesIn = (node: Syntax): Syntax[] => (isTable(node) ? [node] : childrenOf(node).flatMap(tablesIn));

/** The tables in those files that declare no chart. */
export class Content {
  readonly texts = new Set<unknown>();
  /** The values that each field has in any row, as text. A value that is no literal is undefined. */
  readonly #fields = new Map<string | undefined, Set<string | undefined>>();

  constructor(files: readonly string[]) {
    const sources = files
      .filter((file) => /\.([cm]?[jt]sx?|json)$/.test(file))
      .map((file) => (file.endsWith(".json") ? "export default " : "") + attempt(() => readFileSync(file, "utf8")));
    const isChart = (text: string): boolean => /\b(createMachine|defineModel)\b/.test(text);
    const trees = (texts: readonly string[]): Syntax[] => texts.flatMap((text) => parseFile(text) ?? []);
    for (const table of trees(sources.filter((text) => !isChart(text))).flatMap(tablesIn)) {
      for (const text of textsIn(table)) this.texts.add(text);
      for (const { key, value } of nodesIn(table).filter((node) => node.type === "Property")) {
        const values = this.#fields.get(nameOf(key)) ?? new Set();
        this.#fields.set(nameOf(key), values.add(value.type === "Literal" ? nameOf(value) : undefined));
      }
    }
    if (this.texts.size === 0) return;
    // A text that the chart itself names has a meaning there.
    for (const text of ["", ...trees(sources.filter(isChart)).flatMap(textsIn)]) this.texts.delete(text);
  }

  /** Copies a value with `anything` for its content. A value without any is returned itself. */
  hidden(value: unknown, isInRow = false, above: readonly unknown[] = []): unknown {
    // A single word is content only beside other content. Alone, it may be an id.
    if (typeof value === "string")
      return this.texts.has(value) && (isInRow || /[^\w.-]/.test(value)) ? anything : value;
    if ((!Array.isArray(value) && !isRecord(value)) || above.includes(value)) return value;
    const entries = Object.entries<unknown>(value as Readonly<Record<string, unknown>>);
    const isLong = entries.length > maxListed;
    const isRow = isInRow || (isRecord(value) && entries.filter(([key, one]) => this.#isCell(key, one)).length > 1);
    const parts = entries.map(([key, one]) => {
      const part = idName.test(key) ? one : this.hidden(one, isRow || (isLong && !isRecord(value)), [...above, value]);
      return isLong && !Object.is(part, one) && this.#isUnchanged(one) ? anything : part;
    });
    if (entries.every(([, one], at) => Object.is(parts[at], one))) return value;
    if (Array.isArray(value)) return parts;
    if (isLong && parts.every((part) => part === anything)) return anything;
    return Object.fromEntries(entries.map(([key], at) => [key, parts[at]]));
  }

  #isCell(key: string, value: unknown): boolean {
    const values = this.#fields.get(key);
    if (values === undefined) return false;
    return values.has(undefined) || (Object(value) !== value && values.has(String(value)));
  }

  /** Whether a row has no field or value that the machine has added. */
  #isUnchanged(row: unknown): boolean {
    return !isRecord(row) || Object.entries(row).every(([key, one]) => this.#isCell(key, one));
  }
}

/** Returns a plan that expects no texts of the content. */
export function withoutContent(plan: SearchedPlan, content: Content): { plan: SearchedPlan; notices: string[] } {
  if (content.texts.size === 0) return { plan, notices: [] };
  const notices = new Set<string>();
  const shorter = withExpectedValues(plan, (value, place) => {
    const hidden = content.hidden(value);
    if (!Object.is(hidden, value)) notices.add(`${place} holds imported content: its texts are not compared`);
    return hidden;
  });
  return { plan: shorter, notices: [...notices] };
}

/** Writes a chart as Mermaid text (`stateDiagram-v2`), for documents that render it themselves. */
import { grouped } from "./boxes.ts";
import {
  behaviourOf,
  type ChartDefinition,
  type ChartTransition,
  historyDefaultsOf,
  rootBehaviourOf,
  signedName,
  transitionText,
} from "./definition.ts";
import { isWithin, minSharing } from "./parts.ts";
import { breakWords, visibleText } from "./text.ts";
import { worded } from "./wording.ts";

/** Mermaid's lexer takes these words as keywords, in any case. It names its own nodes `root`, `root_start` and `root_end`. It reads "direction" at the end of a line together with the next line, if that begins with TB, BT, LR or RL. */
const keywords =
  /^(?:state|stateDiagram|note|class|classDef|style|scale|\w*direction|click|href|default|as|end|hide|acc\w+|root|\w+_(?:start|end))$/i;

/** Begins the identifier of a node at which a shared arrow starts. No identifier of a state has a dollar sign. */
const sharedPrefix = "$shared_";

const descriptionColumns = 40;

/** One end of an arrow: a state, or the node "any state" inside it. The root's path is empty. */
interface End {
  readonly path: string;
  readonly isAnyInside?: boolean;
}

interface Arrow {
  readonly from: End;
  readonly to: End;
  readonly text: string;
}

/** @param links the address of the child machine that a state starts, by its path. */
export function chartMermaid(
  definition: ChartDefinition,
  links: ReadonlyMap<string, string> = new Map(),
  hasDescriptions = false,
): string {
  const byPath = new Map(definition.states.map((state) => [state.path, state]));
  const idOf = identifiers();
  // Mermaid has no tooltips, so its guards stay whole.
  const arrows = worded(definition, Infinity).flatMap((one) =>
    arrowsOf({ ...one, guard: one.shownGuard ?? "", description: hasDescriptions ? one.description : "" }, definition),
  );
  for (const one of historyDefaultsOf(definition))
    if (one.targets.every((path) => byPath.has(path))) arrows.push(...arrowsOf(one, definition));
  // Mermaid 10 and 11 draw only the last of several loops on one state, so arrows with the same ends share a label.
  const joined = Array.from(grouped(arrows, ({ from, to }) => JSON.stringify([from, to])).values(), (same): Arrow => ({
    ...same[0],
    text: [...new Set(same.map(({ text }) => text))].join("<br>"),
  }));
  const parentOf = ({ from }: Arrow): string | undefined => byPath.get(from.path)?.parent;
  const outward = joined.filter(({ from, to }) => from.isAnyInside !== true && !isWithin(from.path, to.path));
  const shared = [...grouped(outward, (one) => JSON.stringify([parentOf(one), one.to, one.text])).values()].filter(
    ({ length }) => length >= minSharing,
  );
  const withAny = new Set(arrows.filter(({ from }) => from.isAnyInside).map(({ from }) => from.path));
  const lines = ["stateDiagram-v2"];
  const writeChildren = (path: string, pad: string): void => {
    const { type, children } = byPath.get(path) ?? definition;
    if (withAny.has(path)) lines.push(`${pad}state "any state" as ${idOf({ path, isAnyInside: true })}`);
    for (const [at, same] of shared.entries()) {
      if (parentOf(same[0]) !== path) continue;
      const names = same.map(({ from }) => byPath.get(from.path)?.label);
      lines.push(`${pad}state "from ${escape(names.join(", "))}" as ${sharedPrefix}${at}`);
    }
    let regions = 0;
    for (const state of children.flatMap((child) => byPath.get(child) ?? [])) {
      const id = idOf(state);
      if (type === "parallel" && state.type !== "history" && (regions += 1) > 1) lines.push(`${pad}--`);
      if (state.initial) lines.push(`${pad}[*] --> ${id}`);
      lines.push(`${pad}state "${escape(signedName(state, state.label))}" as ${id}`);
      if (state.children.length > 0) writeComposite(state.path, pad);
      writeBehaviour(state, behaviourOf(state), pad, state.children.length > 0);
      if (state.type === "final") lines.push(`${pad}${id} --> [*]`);
    }
  };
  const writeComposite = (path: string, pad: string): void => {
    lines.push(`${pad}state ${idOf({ path })} {`);
    writeChildren(path, `${pad}  `);
    lines.push(`${pad}}`);
  };
  const writeBehaviour = (end: End, texts: readonly string[], pad: string, isComposite: boolean): void => {
    const link = links.get(end.path)?.replaceAll("'", "%27");
    // The statement `click` would be a syntax error in older versions of Mermaid.
    const shown = [...texts.map(escape), ...(link === undefined ? [] : [`<a href='${link}'>child machine ›</a>`])];
    if (shown.length === 0) return;
    // Mermaid refuses a description on a composite state.
    lines.push(`${pad}${isComposite ? "note right of " : ""}${idOf(end)} : ${shown.join("<br>")}`);
  };
  // Mermaid separates regions only inside a composite state, and draws nothing for an empty diagram.
  const isEmpty = definition.children.length === 0;
  const behaviour = rootBehaviourOf(definition);
  if (definition.type === "parallel" || isEmpty || behaviour.length > 0 || links.has(""))
    lines.push(`  state "${escape(definition.id)}" as ${idOf({ path: "" })}`);
  if (!isEmpty) (definition.type === "parallel" ? writeComposite : writeChildren)("", "  ");
  writeBehaviour({ path: "" }, behaviour, "  ", definition.type === "parallel" && !isEmpty);
  const replaced = new Set(shared.flat());
  for (const one of joined) if (!replaced.has(one)) lines.push(`  ${idOf(one.from)} --> ${idOf(one.to)} : ${one.text}`);
  for (const [at, [{ to, text }]] of shared.entries()) lines.push(`  ${sharedPrefix}${at} --> ${idOf(to)} : ${text}`);
  return `${lines.join("\n")}\n`;
}

/** Mermaid has no node for the root, and cannot route an arrow from a state to one inside it. Such arrows start at "any state". */
function arrowsOf(transition: ChartTransition, { children }: ChartDefinition): Arrow[] {
  const { source, targets, description } = transition;
  const notes = description === "" ? [] : breakWords(`“${description}”`, descriptionColumns, Infinity);
  const text = [transitionText(transition), ...notes].map(escape).join("<br>");
  const isRoot = (path: string): boolean => path === "" && children.length > 0;
  return (targets.length === 0 ? [source] : targets).map((target) => ({
    from: { path: source, isAnyInside: isRoot(source) || (target !== source && isWithin(target, source)) },
    to: { path: target, isAnyInside: isRoot(target) },
    text,
  }));
}

/** Returns a function that gives each end a distinct identifier. `a.b` and `a_b` would otherwise become one state. */
function identifiers(): (end: End) => string {
  const ids = new Map<string, string>();
  const used = new Set<string>();
  return ({ path, isAnyInside = false }) => {
    const key = `${isAnyInside} ${path}`;
    const plain = `${path.replace(/[^A-Za-z0-9]/g, "_") || "machine"}${isAnyInside ? "_any" : ""}`;
    // Mermaid 10 keeps states in a plain object, which inherits names such as `constructor`.
    const base = keywords.test(plain) || plain in {} ? `${plain}_` : plain;
    let id = ids.get(key) ?? base;
    for (let count = 2; !ids.has(key) && used.has(id); count += 1) id = `${base}_${count}`;
    used.add(id);
    ids.set(key, id);
    return id;
  };
}

/** Characters that Mermaid, Markdown or HTML would interpret, including the two with which Mermaid's placeholders for entities begin. An underscore inside a word and a single bracket are plain text. */
const markup =
  /[";:#{}<>&%`*$~\\\ufb02\u00b6]|(?<![a-z\d])_|_(?![a-z\d])|\[(?=\[)|(?<=\])\(|(?<=directio)n(?=\s|$)|^[-+=]|(?<=^\d+)[.)]/gi;

/** Writes markup as Mermaid's entity codes. */
function escape(text: string): string {
  return visibleText(text).replace(markup, (character) => `#${character.charCodeAt(0)};`) || "#32;";
}

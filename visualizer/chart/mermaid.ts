/** Writes a chart as Mermaid text (`stateDiagram-v2`), for documents that render it themselves. */
import type { ChartDefinition, ChartTransition } from "./definition.ts";
import { visibleText } from "./text.ts";

/** Mermaid's lexer takes these words as keywords, in any case. */
const keywords = /^(?:state|note|class|classDef|style|scale|direction|click|href|default|as|end|root|hide|acc\w+)$/i;

export function chartMermaid(definition: ChartDefinition): string {
  const byPath = new Map(definition.states.map((state) => [state.path, state]));
  const ids = identifiers(definition);
  const lines = ["stateDiagram-v2"];
  const writeChildren = ({ type, children }: Pick<ChartDefinition, "type" | "children">, pad: string): void => {
    for (const [index, state] of children.flatMap((path) => byPath.get(path) ?? []).entries()) {
      const id = ids.get(state.path);
      if (type === "parallel" && index > 0) lines.push(`${pad}--`);
      if (state.initial) lines.push(`${pad}[*] --> ${id}`);
      lines.push(`${pad}state "${escape(state.label)}" as ${id}`);
      if (state.children.length > 0) writeComposite(state.path, state, pad);
      if (state.type === "final") lines.push(`${pad}${id} --> [*]`);
    }
  };
  const writeComposite = (path: string, state: Pick<ChartDefinition, "type" | "children">, pad: string): void => {
    lines.push(`${pad}state ${ids.get(path)} {`);
    writeChildren(state, `${pad}  `);
    lines.push(`${pad}}`);
  };
  // Mermaid separates regions only inside a composite state, and draws nothing for an empty diagram.
  if (definition.type === "parallel" || definition.children.length === 0)
    lines.push(`  state "${escape(definition.id)}" as ${ids.get("")}`);
  if (definition.type === "parallel") writeComposite("", definition, "  ");
  else writeChildren(definition, "  ");
  for (const transition of definition.transitions) lines.push(...arrows(transition, definition, ids));
  return `${lines.join("\n")}\n`;
}

/** Mermaid has no "any state", so a transition of the root starts at every top-level state. */
function arrows(
  transition: ChartTransition,
  { children }: ChartDefinition,
  ids: ReadonlyMap<string, string>,
): string[] {
  if (transition.ignored) return [];
  const guard = transition.guard === "" ? "" : ` [${transition.guard}]`;
  const text = escape(`${transition.label}${guard}`);
  const sources = transition.source === "" && children.length > 0 ? children : [transition.source];
  if (transition.source === "" && transition.targets.length === 0 && children.length > 0) return [];
  return sources.flatMap((source) =>
    (transition.targets.length === 0 ? [source] : transition.targets)
      .filter((target) => transition.source !== "" || source === "" || target !== source)
      .map((target) => `  ${ids.get(source)} --> ${ids.get(target)} : ${text}`),
  );
}

/** Gives each state path, and the root, a distinct identifier. `a.b` and `a_b` would otherwise become one state. */
function identifiers({ states }: ChartDefinition): Map<string, string> {
  const used = new Set<string>();
  return new Map(
    [...states.map(({ path }) => path), ""].map((path) => {
      const plain = path.replace(/[^A-Za-z0-9]/g, "_") || "machine";
      const base = keywords.test(plain) ? `${plain}_` : plain;
      let id = base;
      for (let count = 2; used.has(id); count += 1) id = `${base}_${count}`;
      used.add(id);
      return [path, id];
    }),
  );
}

/** Writes characters that Mermaid, Markdown or HTML would interpret as Mermaid's entity codes. */
function escape(text: string): string {
  return visibleText(text).replace(/[";:#{}<>&%`*]|(?<=direction) /gi, (character) => `#${character.charCodeAt(0)};`);
}

/**
 * Makes control characters and bidirectional overrides visible in all text that the page renders. Names and values come from users,
 * and U+202E would reverse the rest of its line. One hook in Preact covers every pane.
 */
import { options } from "preact";
import { visibleText } from "../../chart/text.ts";

function escape(value: unknown): unknown {
  if (typeof value === "string") return visibleText(value, "\n\t");
  return Array.isArray(value) && value.some((one) => typeof one === "string") ? value.map(escape) : value;
}

const previous = options.vnode;
options.vnode = (vnode) => {
  const props = vnode.props as Record<string, unknown>;
  if (typeof vnode.type === "string")
    for (const name of ["children", "title", "aria-label"]) if (name in props) props[name] = escape(props[name]);
  previous?.(vnode);
};

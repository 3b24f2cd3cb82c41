/** Charts that differ only in the params of their guards are variants of one shape. Each load of a tab can bring another. */
import type { ChartDefinition } from "./definition.ts";

const separator = "+";
/** Params follow a guard's name at once, and their texts can contain parentheses. */
const params = /(?<=[^\s(])\((?:"(?:\\.|[^"\\])*"|[^()"])*\)/g;

/** The key of a variant names its shape, because released inspectors refuse a frame with a further field. */
export function variantKey(shape: string, hash: string): string {
  return `${shape}${separator}${hash}`;
}

export function shapeIn(key: string): string | undefined {
  return key.includes(separator) ? key.slice(0, key.indexOf(separator)) : undefined;
}

/** Leaves out the params of each guard that differs from the first variant, so that the later ones share a chart. */
export function withoutOwnParams(variant: ChartDefinition, first: ChartDefinition): ChartDefinition {
  const transitions = variant.transitions.map((one, at) =>
    one.guard === first.transitions[at]?.guard ? one : { ...one, guard: one.guard.replaceAll(params, "") },
  );
  return { ...variant, transitions };
}

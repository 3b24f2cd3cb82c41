/** A node keeps its colour wherever it is shown; its name stands beside it, so nothing depends on colour alone. */
import { nodes } from "./model.ts";

const count = 8;

export function colourOf(node: string): number {
  const names = [...nodes.value.keys()].sort();
  if (node === "") return count - 1;
  // Sessions and actors are no nodes: their letters decide.
  return (names.includes(node) ? names.indexOf(node) : Math.abs(Number.parseInt(node.slice(0, 8), 36)) || 0) % count;
}

/** Each node has one colour throughout the page. Its name is always shown too, so nothing depends on colour alone. */
import { nodes } from "../state/model.ts";

const count = 8;

export function colourOf(node: string): number {
  const names = [...nodes.value.keys()].sort();
  if (node === "") return count - 1;
  // A session or an actor is not in the list of nodes, so its colour is derived from its name.
  const hash = node.split("").reduce((sum, letter) => 3 * (sum % count) + letter.charCodeAt(0), 0);
  return (names.includes(node) ? names.indexOf(node) : hash) % count;
}

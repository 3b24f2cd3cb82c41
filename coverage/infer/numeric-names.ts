/** Guesses from a machine's files which fields are numbers, for the payloads that have no declared type. */
import { nameOf, type Syntax } from "../engine/syntax.ts";

/** Returns the type that a node gives a property, as in `reps: z.number().int()` or `reps: 0`. */
function typeIn(value: Syntax): string | undefined {
  if (value.type === "Literal") return /^(number|string|boolean)$/.exec(typeof value.value)?.[0];
  if (value.type !== "CallExpression" || value.callee.type !== "MemberExpression") return undefined;
  return /^(number|string|boolean)$/.exec(nameOf(value.callee.property) ?? "")?.[0] ?? typeIn(value.callee.object);
}

/** Returns the property names that some files use only for numbers. */
export function numericNames(nodes: readonly Syntax[]): Set<string> {
  const numeric = new Set<string>();
  const others = new Set<string>();
  for (const node of nodes.filter((one) => one.type === "Property")) {
    const type = typeIn(node.value);
    if (type !== undefined) (type === "number" ? numeric : others).add(nameOf(node.key) ?? "");
  }
  // These names are too general to mean the same everywhere.
  return new Set(
    [...numeric].filter((name) => !others.has(name) && !/^(value|data|payload|output|input|error)$/.test(name)),
  );
}

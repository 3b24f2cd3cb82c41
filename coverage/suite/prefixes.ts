/** Gives names to the long sequences of steps with which several tests begin, so that a file spells each out once. */
import { isVariableName } from "../engine/values.ts";
import { withTimes } from "./repeats.ts";

export interface PrefixStep {
  /** The step as a string literal. */
  readonly code: string;
  /** The words for a name of the sequence that ends with this step: its state, and its event. */
  readonly state: string;
  readonly cause: string;
}

interface Node {
  readonly next: Map<string, Node>;
  /** How many tests pass through this step or end with it. */
  tests: number;
  name?: string;
}

/** A shorter sequence is easier to read where it is used. */
const minSharedLength = 70;

export function pascalCase(text: string): string {
  const words = text.match(/[A-Za-z\d]+/g) ?? [];
  const even = words.map((word) => (word === word.toUpperCase() ? word.toLowerCase() : word));
  return even.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join("");
}

function nameOf(steps: readonly PrefixStep[], taken: ReadonlySet<string>): string {
  const { state = "", cause = "" } = steps.at(-1) ?? {};
  const place = `to${pascalCase(state).slice(0, 30) || "State"}`;
  const byCause = `${place}By${pascalCase(cause).slice(0, 30)}`;
  const names = [place, byCause, `${place}In${steps.length}Steps`, `${byCause}In${steps.length}Steps`];
  return names.find((name) => isVariableName(name) && !taken.has(name)) ?? "";
}

/**
 * Returns the constants, each after those that it uses, and for each prefix its arguments, such as `...toLobby, "GO"`.
 * @param taken the names that the file already has. The new ones are added.
 */
export function sharePrefixes(
  prefixes: readonly (readonly PrefixStep[])[],
  taken: Set<string>,
): { readonly constants: ReadonlyMap<string, readonly string[]>; readonly lists: readonly string[][] } {
  const root: Node = { next: new Map(), tests: 0 };
  const paths = prefixes.map((steps) => {
    let node = root;
    return steps.map(({ code }) => {
      const next: Node = node.next.get(code) ?? { next: new Map(), tests: 0 };
      node.next.set(code, next);
      next.tests += 1;
      return (node = next);
    });
  });
  const constants = new Map<string, readonly string[]>();
  const lists = prefixes.map((steps, test) => {
    let parts: string[] = [];
    for (const [at, node] of (paths[test] ?? []).entries()) {
      parts.push(steps[at]?.code ?? "");
      const isFork = node.tests > 1 && [...node.next.values()].every(({ tests }) => tests < node.tests);
      if (node.name === undefined && isFork && withTimes(parts).join(", ").length >= minSharedLength) {
        node.name = nameOf(steps.slice(0, at + 1), taken);
        taken.add(node.name);
        if (node.name !== "") constants.set(node.name, withTimes(parts));
      }
      if (node.name !== undefined && node.name !== "") parts = [`...${node.name}`];
    }
    return withTimes(parts);
  });
  return { constants, lists };
}

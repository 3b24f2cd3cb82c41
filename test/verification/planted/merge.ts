/** Merges edited versions of a file, so that plants share one bundle, which V8 optimizes only once. */
import { parseAst } from "vite";

/** Splits a source so that the parts with odd indexes are the bodies of its outermost functions. */
export function split(source: string): string[] {
  const cuts = [0];
  const visit = (node: { type?: string; body?: { start: number; end: number } } | null): void => {
    if (typeof node !== "object" || node === null) return;
    if (node.type?.includes("Function") === true && node.body) cuts.push(node.body.start, node.body.end);
    else for (const child of Object.values(node)) visit(child as never);
  };
  visit(parseAst(source, { lang: "ts", preserveParens: true }) as never);
  return cuts.sort((a, b) => a - b).map((start, index) => source.slice(start, cuts[index + 1]));
}

export const differsOnlyInBodies = (original: string[], edited: string[]): boolean =>
  original.length === edited.length && original.every((part, index) => index % 2 === 1 || part === edited[index]);

/** Each body that a version has changed runs in that version while `planted.id` is its key. */
export function merge(original: string[], versions: ReadonlyMap<number, string[]>): string {
  const parts = [...original];
  for (const [id, version] of versions)
    for (const [index, body] of version.entries()) {
      if (body === original[index]) continue;
      const [test, other] = [`(planted.id === ${id})`, parts[index]];
      parts[index] = body.startsWith("{") ? `{ if ${test} ${body} else ${other} }` : `(${test} ? (${body}) : ${other})`;
    }
  return parts.join("");
}

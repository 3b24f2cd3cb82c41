/** The source files of a machine, as far as the search reads them. */
import { nodesIn, parseFile, type Syntax } from "../engine/syntax.ts";
import type { DeclaredTypes } from "./declared.ts";

/** A source file of JavaScript or TypeScript. */
export interface SourceFile {
  readonly text: string;
  /** Returns the file that an import of this file names, if it can be found. The same file must give the same object. */
  readonly open?: (specifier: string) => SourceFile | undefined;
  /** Returns the types of the machine that is searched. The first call may start the compiler. */
  readonly types?: () => DeclaredTypes;
}

const parsed = new WeakMap<SourceFile, readonly Syntax[]>();

/** Lists the nodes of a file, beginning with its root. A file that cannot be parsed has none. */
export function nodesOfFile(file: SourceFile): readonly Syntax[] {
  if (!parsed.has(file)) parsed.set(file, nodesIn(parseFile(file.text)));
  return parsed.get(file) ?? [];
}

/** Lists the nodes of a file and of its relative imports, because those may declare the constants that guards compare with. */
export function nodesAround(file: SourceFile): Syntax[] {
  const own = nodesOfFile(file);
  const specifiers = own.flatMap((node) => (node.type === "ImportDeclaration" ? String(node.source.value) : []));
  const beside = specifiers.filter((name) => name.startsWith(".")).flatMap((name) => file.open?.(name) ?? []);
  return [file, ...new Set(beside)].flatMap(nodesOfFile);
}

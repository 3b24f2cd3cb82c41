/** Undoes, for people to read, what esbuild and Vite have changed in the source text of a function. */

/** Removes the prefixes of imported names. A default import is named after its module, because its own name is lost. */
export function asWritten(code: string): string {
  return code
    .replaceAll("__vite_ssr_import_meta__", "import.meta")
    .replaceAll(/\(0, ?((?:__vi\w+__|import_\w+)\.[\w$]+)\)/g, "$1")
    .replaceAll(/(?<![\w$"'`]|\w\.)import_(\w+)\.default\b/g, "$1")
    .replaceAll(/(?<![\w$"'`]|\w\.)(?:__vi\w+__|import_\w+)\./g, "")
    .replaceAll(/\bvoid 0\b/g, "undefined");
}

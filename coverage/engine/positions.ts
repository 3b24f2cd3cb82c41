/** Translates positions in compiled modules back to the user's files. */
import { SourceMap, type SourceMapPayload } from "node:module";
import { pathToFileURL } from "node:url";

const scripts = new Map<string, { readonly path: string; readonly map: string }>();

/** Returns the name under which stack traces show a compiled module. V8 ignores a name with a space or a quote. */
export function registerScript(path: string, map: string): string {
  const name = /[\s"']/.test(path) ? pathToFileURL(path).href.replaceAll("'", "%27") : path;
  scripts.set(name, { path, map });
  return name;
}

/** Rewrites the frames of compiled modules in a stack trace. The wrapper of a module takes one line. */
export function withSourcePositions(stack: string): string {
  return stack.replaceAll(
    /(?<=^\s+at (?:.*? \(|async )?)(\S+):(\d+):(\d+)(?=\)?$)/gm,
    (frame, name: string, line, column) => {
      const script = scripts.get(name);
      if (script === undefined) return frame;
      const map = new SourceMap(JSON.parse(script.map) as SourceMapPayload);
      const entry = map.findEntry(Number(line) - 2, Number(column) - 1);
      return "originalLine" in entry ? `${script.path}:${entry.originalLine + 1}:${entry.originalColumn + 1}` : frame;
    },
  );
}

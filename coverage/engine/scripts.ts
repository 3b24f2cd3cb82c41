/** Asks V8's inspector for the script that declares a function. */
import { Session } from "node:inspector";
import { scriptIdOf } from "./closures.ts";

export interface Script {
  readonly isOfLibrary: boolean;
  /** The text that runs, which a compiler may have written. It is empty for a library. */
  readonly text: string;
}

const urls = new Map<string | undefined, string>();
const scripts = new Map<string | undefined, Script>();

function withDebugger(work: (session: Session) => void): void {
  const session = new Session();
  session.connect();
  session.on("Debugger.scriptParsed", ({ params }) => urls.set(params.scriptId, params.url));
  // Enabling the debugger lists all scripts, which takes about 50 ms.
  session.post("Debugger.enable");
  work(session);
  session.disconnect();
}

const libraryUrl = /^node:|[\\/]node_modules[\\/]/;
const isLibrary = (id: string | undefined): boolean => libraryUrl.test(urls.get(id) ?? "");

export function scriptOf(run: object): Script {
  const scriptId = scriptIdOf(run);
  const known = scripts.get(scriptId);
  if (known !== undefined) return known;
  let text = "";
  if (scriptId !== undefined && !isLibrary(scriptId))
    withDebugger((session) =>
      session.post("Debugger.getScriptSource", { scriptId }, (_, found) => {
        if (!isLibrary(scriptId)) text = found?.scriptSource ?? "";
      }),
    );
  const script = { isOfLibrary: isLibrary(scriptId), text };
  scripts.set(scriptId, script);
  return script;
}

function urlOf(run: object): string {
  const id = scriptIdOf(run);
  if (!urls.has(id)) withDebugger(() => urls.has(id) || urls.set(id, ""));
  return urls.get(id) ?? "";
}

/** Whether a package or Node.js declares `helper`, in another file than that of its `caller`. */
export const isOfLibrary = (helper: object, caller: object): boolean =>
  scriptIdOf(helper) !== scriptIdOf(caller) && libraryUrl.test(urlOf(helper));

export const isOfNode = (run: object): boolean => urlOf(run).startsWith("node:");

const writtenFields = new WeakMap<Script, readonly string[]>();

/** Lists the fields of the context that a script assigns in place. */
export function writtenFieldsOf(script: Script): readonly string[] {
  if (!writtenFields.has(script))
    writtenFields.set(script, [...new Set(script.text.match(/(?<=\bcontext\d*\.)[\w$]+(?=\s*=[^=>])/g))]);
  return writtenFields.get(script) ?? [];
}

const word = (name: string): string => String.raw`(?<![\w$])${name.replaceAll("$", "\\$&")}(?![\w$])`;

/** @param keywords a pattern for the words that may declare the name */
export const declares = ({ text }: Script, name: string, keywords: string): boolean =>
  new RegExp(String.raw`\b(${keywords})\s+([\w$]+\s*(=[^,;\n]*)?,\s*)*${word(name)}`).test(text);

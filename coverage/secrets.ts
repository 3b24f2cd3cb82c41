/** Recognises the secrets of the environment. Reports end in the logs of CI, and written tests in a repository. */
import { attempt, isPlain } from "./infer/recording-proxy.ts";
import { isActorRef, isMap, isSet, quoted, tagOf } from "./values.ts";

const secretName = /key|token|secret|pass|credential/i;
const minLength = 8;
const urlCredentials = /(?<=:\/\/)[^\s/"]+(?=@)/g;
const urlPassword = /:\/\/[^\s/:]*:([^\s/]+)@/;
const ofFiles = new Map<string, string>();

/** Adds variables that the user's code can read although the process lacks them, such as those of a .env file. */
export function noteVariables(variables: Iterable<readonly [string, string | undefined]>): void {
  for (const [name, value = ""] of variables) ofFiles.set(name, value);
}

const publicNames = new Map<string, () => readonly string[]>();

/**
 * Adds names that stay whole although they contain a secret, as `passwordReset` does under `DB_PASSWORD=password`.
 * `list` runs only once a secret has turned up in a text. It replaces an earlier list with the same `key`.
 */
export function noteNames(key: string, list: () => readonly string[]): void {
  let names: readonly string[] | undefined;
  publicNames.set(key, () => (names ??= [...new Set(list())]));
}

function maskOutsideNames(text: string, secret: string): string {
  if (!text.includes(secret)) return text;
  const names = [...publicNames.values()].flatMap((list) => list().filter((name) => name.includes(secret)));
  const isInName = (at: number): boolean =>
    names.some((name) => {
      const start = text.lastIndexOf(name, at);
      return start >= 0 && start + name.length >= at + secret.length;
    });
  return text.replaceAll(secret, (_, at: number) => (isInName(at) ? secret : "***"));
}

/** Lists the texts inside a value, including its keys. */
function textsIn(value: unknown, withKeys: boolean, seen = new Set<unknown>()): string[] {
  if (typeof value === "symbol") return [value.description ?? ""];
  if (typeof value === "string" || typeof value === "number" || typeof value === "bigint") return [String(value)];
  if (typeof value !== "object" || value === null || seen.has(value) || isActorRef(value)) return [];
  seen.add(value);
  if (ArrayBuffer.isView(value)) return [Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString()];
  const text = /^(URL|RegExp|Error)/.test(tagOf(value)) ? attempt(() => String(value as URL)) : undefined;
  const parts = isMap(value) || isSet(value) ? [...value] : Object.values(value);
  const keys = withKeys && !Array.isArray(value) ? Object.keys(value) : [];
  return [text, ...keys, ...parts].flatMap((part) => textsIn(part, withKeys, seen));
}

/** Programs parse, split and encode their secrets, and a message may quote one that is quoted already. */
function formsOf(secret: string): string[] {
  const parsed = /^\s*[[{]/.test(secret) ? attempt(() => JSON.parse(secret) as unknown) : undefined;
  const escaped = (text: string): string => quoted(text).slice(1, -1);
  return [secret, secret.replaceAll("\\n", "\n"), ...textsIn(parsed, false)]
    .flatMap((text) => [text, ...text.split("\n").map((line) => line.trim())])
    .filter(({ length }) => length >= minLength)
    .flatMap((text) => [
      text,
      escaped(text),
      escaped(escaped(text)),
      // The name of a payload's case has spaces in place of these characters.
      text.replaceAll(/[\s="\\]+/g, " ").trim(),
      attempt(() => encodeURIComponent(text)) ?? text,
      String(new URLSearchParams({ "": text })).slice(1),
      Buffer.from(text).toString("base64"),
    ])
    .filter(({ length }) => length >= minLength);
}

export class Secrets {
  /** The longest text comes first, so that a secret which contains another is masked as a whole. */
  readonly #texts: readonly string[];

  /** @param source a text that is public anyway. A value that it contains, such as `postgres`, is no secret. */
  constructor(source = "") {
    // The user's code may have replaced `process.env` by an object with other values than strings.
    const texts = [...ofFiles, ...Object.entries(process.env)]
      .map(([name, value]) => [name, textsIn(value, false).join("\n")] as const)
      .flatMap(([name, value]) => (secretName.test(name) ? value : (urlPassword.exec(value)?.[1] ?? [])))
      .flatMap(formsOf);
    this.#texts = [...new Set(texts)].filter((text) => !source.includes(text)).sort((a, b) => b.length - a.length);
  }

  areIn(value: unknown): boolean {
    return textsIn(value, true).some((text) => urlPassword.test(text) || this.#texts.some((one) => text.includes(one)));
  }

  /** Copies a value with `***` in place of each secret. It enters arrays, maps, sets and plain objects. */
  masked<T>(value: T, copies = new Map<unknown, unknown>()): T {
    if (typeof value === "string")
      return this.#texts.reduce<string>(maskOutsideNames, value).replaceAll(urlCredentials, "***") as T;
    if (typeof value !== "object" || value === null) return value;
    // The first entry ends the descent into a cycle.
    if (!copies.has(value)) copies.set(value, value).set(value, this.#copy(value, copies));
    return copies.get(value) as T;
  }

  #copy(value: object, copies: Map<unknown, unknown>): unknown {
    const inner = <T>(part: T): T => this.masked(part, copies);
    if (ArrayBuffer.isView(value)) return this.areIn(value) ? "***" : value;
    if (Array.isArray(value)) return value.map(inner);
    if (isMap(value)) return new Map([...value].map(inner));
    if (isSet(value)) return new Set([...value].map(inner));
    return isPlain(value) ? Object.fromEntries(Object.entries(value).map(([key, part]) => [key, inner(part)])) : value;
  }
}

export const withoutSecrets = <T>(value: T): T => new Secrets().masked(value);

/**
 * Recognises the secrets of the environment: each value that the user's code has read, and those whose variable's name
 * suggests a secret, and what a second run has shown to be made from one. Reports end in the logs of CI, and written
 * tests in a repository.
 */
import { allVariables, countSeen, isPublicVariable, seenValues } from "./environment.ts";
import { attempt, isPlain } from "./recording-proxy.ts";
import { isActorRef, isMap, isSet, quoted, tagOf } from "./values.ts";

const secretName = /key|token|secret|pass|credential/i;
/** A shorter secret is sought only in the user's data, because a report's own words and figures can equal it. */
const minLength = 8;
/** A shorter secret counts only as a whole word or number. */
const minPartLength = 4;
/** The states that a test visits show as much as these values do. */
const switchValue = /^(true|false|0|1)$/i;
/** Counters and the limits of guards reach these numbers by themselves. */
const smallNumber = /^\d\d?$/;
const urlCredentials = /(?<=:\/\/)[^\s/"]+(?=@)/g;
const urlPassword = /:\/\/[^\s/:]*:([^\s/]+)@/;
const ofFiles = new Map<string, string>();

/** Adds variables that the user's code can read although the process lacks them, such as those of a .env file. */
export function noteVariables(variables: Iterable<readonly [string, string | undefined]>): void {
  for (const [name, value = ""] of variables) ofFiles.set(name, value);
}

const derived = new Set<string>();

/** Adds the values that have differed in a second run. @param source a text whose words are public anyway */
export function noteDerived(value: unknown, source = ""): void {
  for (const text of textsIn(value, false)) if (text.length >= minLength && !source.includes(text)) derived.add(text);
}

/** Lists the values that a second run alters: those that the user's code has seen, unless they are public. */
export const alterableValues = (source: string): string[] =>
  (seenValues() ?? []).filter(
    (value) => value.trim() !== "" && !switchValue.test(value) && !smallNumber.test(value) && !standsIn(source, value),
  );

export interface Names {
  /** These stay whole although they contain a secret, as `passwordReset` does under `DB_PASSWORD=password`. */
  readonly written: readonly string[];
  /** The names in a chart that stand in no source file. A secret in one is masked everywhere, however short it is. */
  readonly computed?: readonly string[];
}

const nameLists = new Map<string, () => Names>();

/** Adds the names of a project. `list` runs only once it is needed, and replaces an earlier one with the same `key`. */
export function noteNames(key: string, list: () => Names): void {
  let names: Names | undefined;
  nameLists.set(key, () => (names ??= list()));
}

const namesOf = (kind: keyof Names): string[] => [...nameLists.values()].flatMap((list) => list()[kind] ?? []);

/** Lists the positions of a secret in a text. */
function placesOf(secret: string, text: string, isWhole = secret.length < minPartLength): number[] {
  const places: number[] = [];
  for (let at = text.indexOf(secret); at >= 0; at = text.indexOf(secret, at + 1)) {
    const end = at + secret.length;
    const isInWord = (): boolean =>
      /([\p{L}\d]|\d\.)$/u.test(text.slice(Math.max(0, at - 2), at)) ||
      /^([\p{L}\d]|\.\d)/u.test(text.slice(end, end + 2));
    if (!isWhole || !isInWord()) places.push(at);
  }
  return places;
}

const standsIn = (source: string, secret: string): boolean =>
  placesOf(secret, source, secret.length < minLength).length > 0;

const isIn = (text: string, secret: string): boolean => placesOf(secret, text).length > 0;

/** Lists the computed names that hold a secret. A small number in a name is a position, as in `step-3`. */
const namesWith = (secret: string): string[] =>
  /^\d{1,3}$/.test(secret) ? [] : namesOf("computed").filter((name) => isIn(name, secret));

function maskOutsideNames(text: string, secret: string): string {
  const places = placesOf(secret, text);
  if (places.length === 0) return text;
  const names = namesOf("written").filter((name) => name.includes(secret));
  const isInName = (at: number): boolean =>
    names.some((name) => {
      const start = text.lastIndexOf(name, at);
      return start >= 0 && start + name.length >= at + secret.length;
    });
  return text.replaceAll(secret, (_, at: number) => (places.includes(at) && !isInName(at) ? "***" : secret));
}

/** Lists the texts inside a value, including its keys. */
function textsIn(value: unknown, withKeys: boolean, seen = new Set<unknown>()): string[] {
  if (typeof value === "symbol") return [value.description ?? ""];
  if (typeof value === "string" || typeof value === "number" || typeof value === "bigint") return [String(value)];
  if (typeof value !== "object" || value === null || seen.has(value) || isActorRef(value)) return [];
  seen.add(value);
  if (ArrayBuffer.isView(value)) return [Buffer.from(value.buffer, value.byteOffset, value.byteLength).toString()];
  if (tagOf(value) === "Date") return [String(Number(value))];
  const text = /^(URL|RegExp|Error)/.test(tagOf(value)) ? attempt(() => String(value as URL)) : undefined;
  const parts = isMap(value) || isSet(value) ? [...value] : Object.values(value);
  const keys = withKeys && !Array.isArray(value) ? Object.keys(value) : [];
  return [text, ...keys, ...parts].flatMap((part) => textsIn(part, withKeys, seen));
}

/**
 * Lists the forms in which a secret is sought where no second run reaches: in the message of a failed load or test,
 * and in what a package has read before it.
 */
function formsOf(secret: string): string[] {
  const parsed = /^\s*[[{]/.test(secret) ? attempt(() => JSON.parse(secret) as unknown) : undefined;
  const escaped = (text: string): string => quoted(text).slice(1, -1);
  // The folders of a path are the names of other things too.
  const pieces = /^(\/|\w:\\)/.test(secret) ? [] : secret.split(/[\s/:@?&=,;]/);
  const parts = [secret.replaceAll("\\n", "\n"), ...textsIn(parsed, false), ...pieces]
    .flatMap((text) => [text, ...text.split("\n").map((line) => line.trim())])
    .filter(({ length }) => length >= minLength);
  const items = /^[^\s,]+(, ?[^\s,]+)+$/.test(secret) && parsed === undefined ? secret.split(/, ?/) : [];
  const number = /^\d+(\.\d+)?$/.test(secret) ? [String(Number(secret))] : [];
  const wholes = [secret, secret.trim(), ...items, ...number];
  return [...wholes, ...parts]
    .filter((text) => text.trim() !== "" && !switchValue.test(text))
    .flatMap((text) => [
      text,
      text.toLowerCase(),
      text.toUpperCase(),
      escaped(text),
      escaped(escaped(text)),
      // The name of a payload's case has spaces in place of these characters.
      text.replaceAll(/[\s="\\]+/g, " ").trim(),
      attempt(() => encodeURIComponent(text)) ?? text,
      String(new URLSearchParams({ "": text })).slice(1),
      Buffer.from(text).toString("base64"),
    ])
    .filter((text) => wholes.includes(text) || text.length >= Math.min(minLength, secret.trim().length));
}

let latest = { key: "", texts: [] as readonly string[] };

/** Lists the forms of all secrets. The longest comes first, so that one which contains another is masked as a whole. */
function secretTexts(isForData: boolean): readonly string[] {
  const seen = seenValues();
  const values = [...ofFiles, ...allVariables()].flatMap(([name, given]) => {
    // The user's code may have replaced `process.env` by an object with other values than strings.
    const value = textsIn(given, false).join("\n");
    // A generated test does not watch the environment, so there its machine may have read any variable.
    const mayBeRead = seen === undefined && isForData && !isPublicVariable(name);
    const isNamed = secretName.test(name);
    const isSecret = value.length >= minLength ? isNamed || mayBeRead : isNamed && mayBeRead;
    return isSecret
      ? value
      : (urlPassword
          .exec(value)
          ?.slice(1)
          .filter(({ length }) => length >= minLength) ?? []);
  });
  const all = [...values, ...(seen ?? [])];
  const key = JSON.stringify([all, derived.size]);
  if (key !== latest.key)
    latest = { key, texts: [...new Set([...all.flatMap(formsOf), ...derived])].sort((a, b) => b.length - a.length) };
  return latest.texts;
}

export class Secrets {
  readonly #list: () => readonly string[];
  #latest = { seen: -1, texts: [] as readonly string[] };

  private constructor(list: () => readonly string[]) {
    this.#list = list;
  }

  /** A guard may read its variable for the first time in the middle of a search. */
  get #texts(): readonly string[] {
    const seen = countSeen() + derived.size;
    if (this.#latest.seen !== seen) this.#latest = { seen, texts: this.#list() };
    return this.#latest.texts;
  }

  /** The secrets to seek in any text, such as a whole report. */
  static inText(): Secrets {
    return new Secrets(() =>
      secretTexts(false).filter((secret) => secret.length >= minLength || namesWith(secret).length > 0),
    );
  }

  /**
   * The secrets to seek in the values of a machine, and in the messages of its errors.
   * @param source a text that is public anyway. A value that it contains, such as `postgres`, is no secret.
   */
  static inData(source = ""): Secrets {
    return new Secrets(() => secretTexts(true).filter((secret) => !standsIn(source, secret)));
  }

  /** The secrets to seek in the steps of a test. A gap in a count would show a small number as well as its digits do. */
  inSteps(): Secrets {
    return new Secrets(() => this.#texts.filter((secret) => !smallNumber.test(secret)));
  }

  areIn(value: unknown): boolean {
    return textsIn(value, true).some((text) => urlPassword.test(text) || this.#texts.some((one) => isIn(text, one)));
  }

  /** Lists the names that hold a secret, among the computed ones of charts and `others`. */
  names(others: readonly string[]): string[] {
    return [...this.#texts.flatMap(namesWith), ...others.filter((name) => this.masked(name) !== name)];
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
    if (!isPlain(value)) return value;
    // The fields of a report keep their names.
    const keyOf = (key: string): string =>
      inner(key) !== key && (/\W/.test(key) || namesOf("computed").includes(key)) ? inner(key) : key;
    return Object.fromEntries(Object.entries(value).map(([key, part]) => [keyOf(key), inner(part)]));
  }
}

export const withoutSecrets = <T>(value: T): T => Secrets.inText().masked(value);

/** Masks a value of the user's machine, or the message of its error. */
export const withoutSecretData = <T>(value: T): T => Secrets.inData().masked(value);

/**
 * Which users may read and write which keys. The rules are part of the cluster state, so every node has them. While there is none,
 * everybody may do everything. See docs/ACCESS.md.
 */
import { type EnsembleName, isName, nodesUser } from "./identifiers.ts";
import { compareKeys } from "./key-order.ts";
import type { RingKey, RingTerm } from "./ring-key.ts";

/** What a user may do. What it may write it may read, too. */
export interface Rights {
  /** What `ENSEMBLE/KEY` begins with: `accounts/` is all of an ensemble, `accounts/orders/` a part, the empty text everything. */
  readonly read: readonly string[];
  readonly write: readonly string[];
}

export interface AccessRule extends Rights {
  /** Of the user. */
  readonly name: string;
}

/** What all scopes of the ring begin with: buckets follow in the place of ensembles. */
const ringScope = "ring:";

/** All rules together, in characters: they travel with the members in one frame. */
export const maxAccessLength = 65_536;
/** One scope: an ensemble and a key. */
export const maxScopeLength = 1200;

/** From what people write: `accounts`, `accounts/*`, `accounts/orders/`, `ring:*`, `ring:users/*` or `*`. Null when it is none of these. */
export function scopeOf(pattern: string): string | null {
  if (pattern === "*") return "";
  if (pattern === "ring:*" || pattern === ringScope) return ringScope;
  const slash = pattern.indexOf("/");
  const place = slash === -1 ? pattern : pattern.slice(0, slash);
  if (!(place.startsWith(ringScope) || isName(place)) || pattern.length > maxScopeLength) return null;
  return slash === -1 ? `${pattern}/` : pattern.replace(/\*$/, "");
}

/** As people write it. */
export function patternOf(scope: string): string {
  return scope === "" || scope === ringScope || /^[^/]*\/$/.test(scope) ? `${scope}*` : scope;
}

/** Why `user` may not do that; null when it may. Nodes may do everything. */
export function forbiddenBy(
  rules: readonly AccessRule[],
  user: string,
  right: "read" | "write",
  scope: string,
): string | null {
  const rule = rules.find(({ name }) => name === user);
  const covers = (one: string): boolean => scope.startsWith(one);
  const may = rule !== undefined && (rule.write.some(covers) || (right === "read" && rule.read.some(covers)));
  return may || user === nodesUser ? null : missingRight(user, right, JSON.stringify(scope));
}

/** The message of FORBIDDEN. */
export function missingRight(user: string, right: "read" | "write", what: string): string {
  return `the user ${user} may not ${right} ${what}: an operator can allow it with "quorate cluster access"`;
}

/** A right within one ensemble: the prefixes of the keys, and of the names of locks, that it covers. */
export type Prefixes = readonly string[];

export const allKeys: Prefixes = [""];

/** @returns `allKeys` itself if the right covers the whole ensemble. */
export function prefixesOf(
  rules: readonly AccessRule[],
  user: string,
  right: "read" | "write",
  ensemble: EnsembleName,
): Prefixes {
  if (rules.length === 0 || user === nodesUser) return allKeys;
  const { read = [], write = [] } = rules.find(({ name }) => name === user) ?? {};
  const scopes = right === "read" ? [...read, ...write] : write;
  const whole = keyScope(ensemble, "");
  if (scopes.some((scope) => whole.startsWith(scope))) return allKeys;
  return scopes.filter((scope) => scope.startsWith(whole)).map((scope) => scope.slice(whole.length));
}

export function coversKey(prefixes: Prefixes, key: string): boolean {
  return prefixes.some((prefix) => key.startsWith(prefix));
}

/** Whether the prefixes together cover each key that the selection can contain. An empty text is no bound. */
export function coversRange(
  prefixes: Prefixes,
  { prefix, start, end }: { readonly prefix: string; readonly start: string; readonly end: string },
): boolean {
  const ends = [end, endOfPrefix(prefix)].filter((bound) => bound !== "");
  let next = compareKeys(start, prefix) > 0 ? start : prefix;
  // Each prefix covers one interval of keys. In their order, the intervals must follow each other without a gap.
  for (const granted of prefixes.filter((one) => one.isWellFormed()).toSorted(compareKeys)) {
    if (!next.startsWith(granted)) continue;
    const reached = endOfPrefix(granted);
    if (reached === "" || ends.some((bound) => compareKeys(bound, reached) <= 0)) return true;
    next = reached;
  }
  return false;
}

/** The lowest key above all keys with this prefix; empty if there is none. */
function endOfPrefix(prefix: string): string {
  const points = Array.from(prefix, (character) => character.codePointAt(0) ?? 0);
  const at = points.findLastIndex((point) => point < 0x10_ffff);
  const last = points[at];
  // U+D800 to U+DFFF are surrogates, which no key contains.
  return last === undefined ? "" : String.fromCodePoint(...points.slice(0, at), last === 0xd7ff ? 0xe000 : last + 1);
}

/** A slash in a bucket's name is `%2F` there, so that no other bucket has the same scope. Atoms are not strings. */
export function ringKeyScope({ bucket, key }: RingKey): string {
  const text = (term: RingTerm): string => (typeof term === "string" ? term : `atom:${term.atom}`);
  const place = text(bucket).replaceAll("%", "%25").replaceAll("/", "%2F");
  return `${ringScope}${typeof bucket === "string" ? place.replaceAll(":", "%3A") : place}/${text(key)}`;
}

export function keyScope(ensemble: EnsembleName, key: string): string {
  return `${ensemble}/${key}`;
}

/** Why the rules cannot be used, or null. That names are sound and in order is looked at elsewhere. */
export function faultOfAccess(rules: readonly AccessRule[]): string | null {
  let length = 0;
  for (const { name, read, write } of rules) {
    for (const scope of [...read, ...write] as readonly unknown[]) {
      if (typeof scope !== "string" || scope.length > maxScopeLength)
        return `the access rule of ${name} names something that is no scope`;
      length += scope.length;
    }
    length += name.length;
  }
  return length > maxAccessLength ? `the access rules are longer than ${maxAccessLength} characters` : null;
}

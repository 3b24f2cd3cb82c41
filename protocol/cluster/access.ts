/**
 * Access control: which users may read and write which keys. The rules are part of the cluster state, so every node has
 * them. Without any rule, every user may do everything. See docs/operations/ACCESS.md.
 */
import { type EnsembleName, isName, nodesUser } from "../identifiers.ts";
import { compareKeys } from "../operations/key-order.ts";
import type { RingKey, RingTerm } from "../ring/ring-key.ts";

/** The rights of a user. The right to write includes the right to read. */
export interface Rights {
  /**
   * A list of scopes. A scope is a prefix of `ENSEMBLE/KEY`: `accounts/` covers an ensemble, `accounts/orders/` a part
   * of it, and "" everything.
   */
  readonly read: readonly string[];
  readonly write: readonly string[];
}

export interface AccessRule extends Rights {
  /** The user's name. */
  readonly name: string;
}

/**
 * Nodes have all rights, so the rule of their user is free to serve as the _mark_ of a closed cluster. It stays when the
 * last other rule is cleared, and every release enforces a list that is not empty.
 */
export const closedMark: Rights = { read: [], write: [] };
/** The mark from the first rule on, until every node has stored a rule. */
export const unconfirmedMark: Rights = { read: ["root/unconfirmed"], write: [] };

/** The mark's `write` has this note from a change that takes a user's right to the ring until it is in force. */
export function ringRevocation(user: string): string {
  return `root/unconfirmed/${user}`;
}

/** Whether the user would lose a right to the ring that these rules give it. */
export function takesRingRight(rules: readonly AccessRule[], user: string, rights: Rights | null): boolean {
  const before = rules.find(({ name }) => name === user);
  const after = rights === null ? [] : [{ name: user, ...rights }];
  return (["read", "write"] as const).some((right) =>
    before?.[right]
      .map((scope) => scope || ringScope)
      .some((scope) => scope.startsWith(ringScope) && forbiddenBy(after, user, right, scope) !== null),
  );
}

export function markIn(rules: readonly AccessRule[]): AccessRule | undefined {
  return rules.find(({ name }) => name === nodesUser);
}

export function isUnconfirmed(rules: readonly AccessRule[]): boolean {
  return markIn(rules)?.read[0] === unconfirmedMark.read[0];
}

/**
 * The prefix of all ring scopes. In a ring scope, a bucket's name follows this prefix and takes the place of the
 * ensemble's name.
 */
export const ringScope = "ring:";

/** The maximum length of all rules together, in characters. They are sent in one frame with the cluster's members. */
export const maxAccessLength = 65_536;
/** The maximum length of all rules as JSON, which is how a node reports them to a client. */
export const maxAccessJsonLength = 4 * maxAccessLength;
/** The maximum length of one scope, which holds an ensemble's name and a key. */
export const maxScopeLength = 1200;

/**
 * Parses a user's pattern (`accounts`, `accounts/*`, `accounts/orders/`, `ring:*`, `ring:users/*` or `*`) into a scope.
 * Returns null if it is invalid.
 */
export function scopeOf(pattern: string): string | null {
  if (pattern === "*") return "";
  if (pattern === "ring:*" || pattern === ringScope) return ringScope;
  const slash = pattern.indexOf("/");
  const place = slash === -1 ? pattern : pattern.slice(0, slash);
  if (!(place.startsWith(ringScope) || isName(place)) || pattern.length > maxScopeLength) return null;
  return slash === -1 ? `${pattern}/` : pattern.replace(/\*$/, "");
}

/** Formats a scope as the pattern that a user would write. */
export function patternOf(scope: string): string {
  // `scopeOf` removes one trailing `*`, so a prefix that ends in `*` needs a second one.
  return scope === "" || scope === ringScope || /^[^/]*\/$|\*$/.test(scope) ? `${scope}*` : scope;
}

/** Converts stored rules to those that users see. The mark appears only if it alone keeps the cluster closed. */
export function shownRules(rules: readonly AccessRule[]): Record<string, { read: string[]; write: string[] }> {
  const users = rules.filter(({ name }) => name !== nodesUser);
  if (users.length === 0 && rules.length > 0) return { [nodesUser]: { read: [], write: [] } };
  return Object.fromEntries(
    users.map(({ name, read, write }) => [name, { read: read.map(patternOf), write: write.map(patternOf) }]),
  );
}

/**
 * Returns the FORBIDDEN message if `user` lacks this right on the scope, and otherwise null. Nodes have all rights. The
 * caller must handle an empty list of rules, which allows everything.
 */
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

/** Formats the message of a FORBIDDEN error. */
export function missingRight(user: string, right: "read" | "write", what: string): string {
  return `the user ${user} may not ${right} ${what}: an operator can allow it with "quorate cluster access"`;
}

/** A right within one ensemble, as the prefixes of the keys and lock names that it covers. */
export type Prefixes = readonly string[];

export const allKeys: Prefixes = [""];

/**
 * Returns the prefixes on which `user` has this right. The result is the `allKeys` instance if the right covers the
 * whole ensemble.
 */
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

/** Whether the prefixes together cover every key that the selection can contain. An empty string means no bound. */
export function coversRange(
  prefixes: Prefixes,
  { prefix, start, end }: { readonly prefix: string; readonly start: string; readonly end: string },
): boolean {
  const ends = [end, endOfPrefix(prefix)].filter((bound) => bound !== "");
  let next = compareKeys(start, prefix) > 0 ? start : prefix;
  // Each prefix covers one interval of keys. In sorted order, the intervals must cover the selection without a gap.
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

/**
 * Returns the scope of a ring key. `%`, `/` and `:` in a bucket's name are percent-encoded, so that no two buckets
 * share a scope. An Erlang atom (ring-key.ts) gets the prefix `atom:`, to distinguish it from a string.
 */
export function ringKeyScope({ bucket, key }: RingKey): string {
  const text = (term: RingTerm): string => (typeof term === "string" ? term : `atom:${term.atom}`);
  const place = text(bucket).replaceAll("%", "%25").replaceAll("/", "%2F");
  return `${ringScope}${typeof bucket === "string" ? place.replaceAll(":", "%3A") : place}/${text(key)}`;
}

export function keyScope(ensemble: EnsembleName, key: string): string {
  return `${ensemble}/${key}`;
}

/** Returns why the rules are invalid, or null. The user names and their order are validated in cluster-state.ts. */
export function validateAccess(rules: readonly AccessRule[]): string | null {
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

/**
 * Checks the requests that reach a node against the access rules (docs/operations/ACCESS.md).
 *
 * The cluster's rules may have changed while a node was down. So after a start the node serves clients only once it has read the rules from the root
 * ensemble. The first rule is stored by all nodes, so a node without one needs no root ensemble. It only asks the running nodes whether its directory
 * is outdated. With the setting `requireAccessRules`, it refuses all users.
 */
import {
  type AccessRule,
  coversRange,
  forbiddenBy,
  keyScope,
  missingRight,
  type Prefixes,
  prefixesOf,
  ringKeyScope,
  ringScope,
} from "#protocol/cluster/access";
import { type ClusterState, ensembleNamed } from "#protocol/cluster/cluster-state";
import { type EnsembleName, type NodeName, nodesUser } from "#protocol/identifiers";
import { readListRequest } from "#protocol/operations/list";
import { isLockKey, nameOfLock, readLockCommand } from "#protocol/operations/lock";
import type { ClientRequest } from "#protocol/messages";
import { decodeCommit } from "#protocol/operations/commit";
import { operations } from "#protocol/operations/operations";
import type { Clock, TimerHandle } from "#protocol/ports";
import type { RingTerm } from "#protocol/ring/ring-key";
import { callKindOf, hasEffects, type RingRequest } from "#protocol/ring/ring-messages";
import type { Settings } from "#protocol/settings";
import { isHistoryKey } from "#protocol/operations/history";
import { isReceiptKey, onceOf, routedKeyOf } from "#protocol/operations/receipt";
import { isInternalKey, userKeyOf } from "#protocol/operations/stored-key";
import { readWatchRequest } from "#protocol/operations/watch";
import type { Manager } from "../cluster/manager/manager.ts";

export interface AccessPorts {
  readonly name: NodeName;
  readonly clock: Clock;
  settings(): Settings;
  /** Returns the manager, or undefined while it is not running. */
  manager(): Pick<Manager, "access" | "state"> | undefined;
  /** Resolves when the manager has merged a linearizable read of the cluster state. */
  readRules(): Promise<unknown>;
  /** Resolves with whether a node that answers within this time has newer members or rules. */
  isBehind(windowMs: number): Promise<boolean>;
  /** Called when the rules are confirmed, and the node starts to serve clients. */
  confirmed(): void;
}

/** At most this many requests wait for the rules, because each can be as large as a frame. */
const maxWaiting = 256;
/** These rules give no user a right. They are in force while `requireAccessRules` is set and no rule is known. */
const denyAll: readonly AccessRule[] = [{ name: nodesUser, read: [], write: [] }];

export class AccessControl {
  readonly #ports: AccessPorts;
  /** The manager's last rules. They stay in force while the manager restarts. */
  #known: readonly AccessRule[] = [];
  /** The last cluster state under rules, which says whose shard an ensemble is. */
  #state: ClusterState | null = null;
  #isCurrent = false;
  /** A generation counter. It increases when the rules are confirmed or the manager stops, so that the result of an earlier read is ignored. */
  #start = 0;
  readonly #timers = new Set<TimerHandle>();
  readonly #waiting = new Set<() => void>();

  constructor(ports: AccessPorts) {
    this.#ports = ports;
  }

  /** Whether the rules are confirmed as current. Until then the node serves no client. */
  get isCurrent(): boolean {
    return this.#isCurrent;
  }

  /** The explanation for clients and operators while `isCurrent` is false. */
  get reason(): string {
    return `${this.#ports.name} has not read the access rules from the root ensemble since its start`;
  }

  /** The current rules. An empty list allows everything. Each change produces a new array, so callers can compare by identity. */
  get rules(): readonly AccessRule[] {
    this.#known = this.#ports.manager()?.access ?? this.#known;
    if (this.#known.length > 0) this.#state = this.#ports.manager()?.state ?? this.#state;
    return this.#known.length === 0 && this.#ports.settings().requireAccessRules ? denyAll : this.#known;
  }

  managerStarted(): void {
    const members = this.#ports.manager()?.state?.members.nodes.length ?? 0;
    // No confirmation is needed here: a node outside a cluster gets its rules when it joins, and a lone node's rules cannot change while it is down.
    if (members <= 1) return this.#confirm();
    this.#read(this.#start);
    return this.#confirmIfOpen(this.#start);
  }

  /** Saves the manager's rules, so that they stay in force while the manager restarts. Call this before the reference to the manager is cleared. */
  managerStopped(): void {
    this.#isCurrent &&= this.rules.length === 0;
    this.#endReading();
  }

  /** Calls `then` once: when the rules are confirmed, after `timeoutMs`, or at once if too many requests are waiting. */
  whenCurrent(timeoutMs: number, then: () => void): void {
    if (this.#waiting.size >= maxWaiting) return then();
    const end = (): void => void (this.#waiting.delete(end) && then());
    this.#waiting.add(end);
    return this.#after(timeoutMs, end);
  }

  /** Returns the reason why the user may not make this request, or null if it is allowed. */
  forbids(user: string, request: ClientRequest): string | null {
    const reason = this.#forbids(user, request);
    if (reason === null || this.rules !== denyAll) return reason;
    return `${this.#ports.name} has the setting requireAccessRules, and knows no rule yet, so ${reason}`;
  }

  #forbids(user: string, request: ClientRequest): string | null {
    const { rules } = this;
    const { op, key, value } = request;
    const { access } = operations[op];
    // Requests about sessions, and lock releases, are checked by the leader, because only the leader knows which locks and entries a session holds
    // (services/features/locks/session-rights.ts).
    if (rules.length === 0 || access === "session" || access === "none") return null;
    const ensemble = this.#storeOf(request.ensemble);
    if (operations[op].owner === "transactions") return forbiddenInCommit(rules, user, { ensemble, value });
    if (operations[op].key === "data") return forbiddenKey(rules, user, access, ensemble, key);
    const page = op === "list" ? readListRequest(value) : null;
    const right = page?.clears === true ? "write" : access;
    const forbidden = forbiddenBy(
      rules,
      user,
      right,
      keyScope(ensemble, isHistoryKey(key) ? "" : isLockKey(key) ? nameOfLock(key) : userKeyOf(key)),
    );
    if (forbidden === null || (op === "lock" && readLockCommand(value)?.do === "release")) return null;
    const { start = "", end = "" } = (op === "watch" ? readWatchRequest(value) : page) ?? {};
    // A range that is bounded by an internal key can contain counters, so it needs the right for the whole ensemble, not just for a prefix.
    if ((start === "" && end === "") || [key, start, end].some(isInternalKey)) return forbidden;
    const range = { prefix: userKeyOf(key), start: userKeyOf(start), end: userKeyOf(end) };
    if (coversRange(prefixesOf(rules, user, right, ensemble), range)) return null;
    if (key !== "" || (range.start === "\u0000" && end === "")) return forbidden;
    const [from, to] = [range.start, range.end].map((bound) => JSON.stringify(keyScope(ensemble, bound)));
    return missingRight(user, right, `all keys from ${from} ${end === "" ? "on" : `up to ${to}`}`);
  }

  forbidsInRing(user: string, request: RingRequest): string | null {
    const { rules } = this;
    if (rules.length === 0) return null;
    // A handler may keep state for any key, so its command needs the right to the whole bucket.
    const scope = ringKeyScope(request.own === undefined ? request : { bucket: request.bucket, key: "" });
    return forbiddenBy(rules, user, hasEffects(callKindOf(request)) ? "write" : "read", scope);
  }

  forbidsRingScan(user: string, bucket?: RingTerm): string | null {
    const { rules } = this;
    const scope = bucket === undefined ? ringScope : ringKeyScope({ bucket, key: "" });
    return rules.length === 0 ? null : forbiddenBy(rules, user, "read", scope);
  }

  /** Returns a function that gives the key prefixes which the user may write, under the rules at the time of each call. */
  writable(user: string, ensemble: EnsembleName): () => Prefixes {
    return this.#following((rules) => prefixesOf(rules, user, "write", this.#storeOf(ensemble)));
  }

  /** Returns a function that says whether the request is allowed, under the rules at the time of each call. */
  allows(user: string, request: ClientRequest): () => boolean {
    return this.#following(() => this.forbids(user, request) === null);
  }

  /** The rules name a keyspace, and never its shards. */
  #storeOf(ensemble: EnsembleName): string {
    return (this.#state && ensembleNamed(this.#state, ensemble))?.keyspace ?? ensemble;
  }

  /** Memoises `derive` until the rules change. */
  #following<T>(derive: (rules: readonly AccessRule[]) => T): () => T {
    let last: { readonly rules: readonly AccessRule[]; readonly value: T } | undefined;
    return () => {
      const { rules } = this;
      if (last?.rules !== rules) last = { rules, value: derive(rules) };
      return last.value;
    };
  }

  #read(start: number): void {
    const { readRules, settings } = this.#ports;
    readRules().then(
      () => void (start === this.#start && this.#confirm()),
      () => void (start === this.#start && this.#after(settings().tickMs, () => this.#read(start))),
    );
  }

  /** A node that is behind may have been removed, or run on an old copy of its directory. Gossip brings it the newer state. */
  #confirmIfOpen(start: number): void {
    const { isBehind, settings } = this.#ports;
    const decide = (mustWait: boolean): void => {
      if (start !== this.#start || this.rules.length > 0) return;
      if (mustWait) this.#after(settings().tickMs, () => this.#confirmIfOpen(start));
      else this.#confirm();
    };
    if (this.rules.length === 0) isBehind(settings().quorumTimeoutMs).then(decide, () => decide(true));
  }

  #confirm(): void {
    this.#isCurrent = true;
    this.#endReading();
    this.#ports.confirmed();
  }

  #endReading(): void {
    this.#start += 1;
    for (const timer of this.#timers) this.#ports.clock.clearTimer(timer);
    this.#timers.clear();
    for (const end of this.#waiting) end();
  }

  #after(ms: number, run: () => void): void {
    const timer = this.#ports.clock.setTimer(() => {
      this.#timers.delete(timer);
      run();
    }, ms);
    this.#timers.add(timer);
  }
}

/** A receipt needs the right to `once/ID`, or else the right to write its id, as a counter needs that to its name. */
function forbiddenKey(
  rules: readonly AccessRule[],
  user: string,
  right: "read" | "write",
  ensemble: string,
  key: string,
): string | null {
  const forbidden = forbiddenBy(rules, user, right, keyScope(ensemble, routedKeyOf(key)));
  if (forbidden === null || !isReceiptKey(key)) return forbidden;
  const reason = forbiddenBy(rules, user, "write", keyScope(ensemble, onceOf(key)));
  return reason && `a once id needs the same rights as a key, so begin it with a prefix that you may write; ${reason}`;
}

/**
 * Returns the reason why the user may not make this commit, or null. Each check needs the right to read its key, and each write the right to write
 * its key (X6). A malformed commit passes here, and the leader refuses it.
 */
function forbiddenInCommit(
  rules: readonly AccessRule[],
  user: string,
  { ensemble, value }: Pick<ClientRequest, "ensemble" | "value">,
): string | null {
  const { checks = [], writes = [] } = decodeCommit(value) ?? {};
  for (const [right, parts] of [
    ["write", writes],
    ["read", checks],
  ] as const)
    for (const { key } of parts) {
      const forbidden = forbiddenKey(rules, user, right, ensemble, key);
      if (forbidden !== null) return forbidden;
    }
  return null;
}

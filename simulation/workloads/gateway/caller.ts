/** One process that speaks JSON: its programs together make every call of the gateway. */
import type { CallName } from "#gateway/schema";
import type { OperationOutcome, RecordedOperation } from "../../checkers/history.ts";
import { rankOf } from "../../checkers/history.ts";
import { homeTag, type SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import type { Add } from "../locks/additions.ts";
import { lockName, lockTtlMs } from "../locks/turns.ts";
import { count, pause, type Stage } from "../stage.ts";
import type { Ask } from "./gateways.ts";
import { useMailbox } from "./mailbox.ts";
import { usePair } from "./pair.ts";

export interface JsonEntry {
  readonly key: string;
  readonly value: string;
  readonly version: string;
  readonly ttlMs?: number;
}

type Change =
  | { readonly type: "put"; readonly entry: JsonEntry }
  | { readonly type: "delete"; readonly key: string }
  | { readonly type: "reset" | "synced" };

interface JsonLock {
  readonly lock: string;
  readonly token: string;
  readonly validForMs: number;
}

/** What all callers record. */
export interface CallerRecords {
  readonly history: RecordedOperation[];
  readonly counts: Record<string, number>;
  /** Every grant so far. The processes of one user can pass a lock to each other. */
  readonly grants: JsonLock[];
}

export const prefix = "j/";
const kinds = ["get", "get", "put", "create", "update", "delete", "safeDelete"] as const;
const entryTtlMs = 3_600_000;
/** An entry may outlive its TTL by the margin for clock drift, but by no more if it is written back. */
const maxTtlMs = 1.03 * entryTtlMs;

export class Caller {
  /** The version of each key, according to `changes`. It is undefined if this caller does not follow them. */
  copy: Map<string, string> | undefined;
  /** Whether the caller has held the lock since the faults ended. */
  isServed = false;
  /** The code of the last error. */
  lastCode = "";
  readonly client: SimulatedClient;
  readonly #stage: Stage;
  readonly #ask: Ask;
  readonly #random: SeededRandom;
  readonly #records: CallerRecords;

  constructor(stage: Stage, client: SimulatedClient, ask: Ask, random: SeededRandom, records: CallerRecords) {
    this.#stage = stage;
    this.client = client;
    this.#random = random;
    this.#records = records;
    this.#ask = async <Fields>(...[call, request]: Parameters<Ask>) => {
      const reply = await ask<Fields>(call, request);
      count(records.counts, `${call}: ${reply.error === undefined ? "ok" : "failed"}`);
      this.lastCode = reply.error?.code ?? this.lastCode;
      return reply;
    };
  }

  run(): Promise<unknown> {
    const process = { stage: this.#stage, client: this.client, random: this.#random, ask: this.#ask };
    const keys = this.#useKeys();
    const turns = this.#takeTurns();
    const audits = this.#audit();
    const pair = usePair(process);
    const mailbox = useMailbox(process);
    // The type demands a program for each call, so a new call of the gateway cannot be left out.
    const programs: Record<CallName, Promise<void>> = {
      get: keys,
      put: keys,
      create: keys,
      update: keys,
      delete: keys,
      touch: this.#touchEntries(),
      history: audits,
      purge: audits,
      count: audits,
      revoke: audits,
      list: pair,
      commit: pair,
      changes: this.#random.chance(0.5) ? this.#follow() : this.#writeBack(),
      acquire: turns,
      renew: turns,
      release: turns,
      add: this.#useCounters(),
      "delete-counter": this.#deleteCounters(),
      "actor-start": mailbox,
      "actor-send": mailbox,
      "actor-get": mailbox,
      "actor-list": mailbox,
    };
    return Promise.all([...Object.values(programs), this.#useOldLocks()]);
  }

  #rest(meanMs: number): Promise<void> {
    return pause(this.client, 10 + this.#random.exponential(meanMs));
  }

  async #useKeys(): Promise<void> {
    const stage = this.#stage;
    const random = this.#random;
    const { history } = this.#records;
    const versions = new Map<string, string>();
    for (; !stage.isHealed; await this.#rest(400)) {
      if (stage.isLosing) continue;
      // A restore or a recovery ends the history of a key.
      const id = history.length;
      const era = stage.losses;
      const kind = random.pick(kinds);
      const key = `${prefix}${era}/${random.below(3)}`;
      const value = kind === "put" || kind === "create" || kind === "update" ? `v${id}` : "";
      const expected = kind === "update" || kind === "safeDelete" ? (versions.get(key) ?? "0.0") : "";
      const asked = { id, client: this.client.name, key, kind, value, expected, invokedAt: stage.cluster.nowMs };
      history.push({ ...asked, returnedAt: Infinity, outcome: "unknown", found: "", version: "" });
      const request = { key, ...(value !== "" && { value }), ...(expected !== "" && { version: expected }) };
      const reply = await this.#ask<{ entry?: JsonEntry | null; version?: string }>(
        kind === "safeDelete" ? "delete" : kind,
        request,
      );
      if (era !== stage.losses) continue;
      const { entry, version = entry?.version ?? "" } = reply.error === undefined ? reply : {};
      const outcome = reply.error === undefined ? (entry === null ? "absent" : "ok") : outcomeOf(reply.error.code);
      history[id] = { ...asked, returnedAt: stage.cluster.nowMs, outcome, found: entry?.value ?? "", version };
      if (version !== "") versions.set(key, version);
    }
  }

  async #useCounters(): Promise<void> {
    const add: Add = async (name, amount, options) => {
      const reply = await this.#ask<{ total: number }>("add", { name, amount, ...options });
      return reply.error === undefined ? reply.total : reply.error.code;
    };
    for (; !this.#stage.isHealed; await this.#rest(3000)) await this.#stage.additions.perform(add, this.#random);
  }

  async #deleteCounters(): Promise<void> {
    for (let turn = 0; !this.#stage.isHealed; turn += 1) {
      await this.#rest(10_000);
      const isSameEra = this.#stage.sameEra();
      const name = `${this.client.name}/${turn}`;
      if ((await this.#ask("add", { name })).error !== undefined) continue;
      if ((await this.#ask("delete-counter", { name })).error !== undefined) continue;
      const reply = await this.#ask<{ total: number }>("add", { name, amount: 0 });
      if (reply.error === undefined && reply.total !== 0 && isSameEra())
        this.#stage.found("counters", `the deleted counter ${name} has the total ${reply.total}`);
    }
  }

  /** A revoked lock is not renewed, and nothing remains of a purged key. */
  async #audit(): Promise<void> {
    const stage = this.#stage;
    for (let turn = 0; stage.setup.workloads?.includes("histories") === true && !stage.isHealed; turn += 1) {
      await this.#rest(3000);
      const key = `audit/${this.client.name}/${turn}/`;
      const held = await this.#ask<{ lock: string }>("acquire", { name: key, ttlMs: 3000 });
      const isRevoked = held.error === undefined && (await this.#ask("revoke", { name: key })).error === undefined;
      if (isRevoked && (await this.#ask("renew", { lock: held.lock })).error === undefined)
        stage.found("gateway", `the revoked lock ${key} is renewed`);
      if ((await this.#ask("put", { key, value: "secret" })).error !== undefined) continue;
      if ((await this.#ask("purge", { key })).error !== undefined) continue;
      const left = JSON.stringify([await this.#ask("history", { key }), await this.#ask("count", { prefix: key })]);
      if (/"secret"|"count":1/.test(left)) stage.found("gateway", `the purged key ${key} has left ${left}`);
    }
  }

  async #touchEntries(): Promise<void> {
    const hourMs = 3_600_000;
    for (let turn = 0; !this.#stage.isHealed; turn += 1) {
      await this.#rest(10_000);
      const isSameEra = this.#stage.sameEra();
      const key = `touched/${this.client.name}/${turn}`;
      if ((await this.#ask("create", { key, value: turn, ttlMs: hourMs })).error !== undefined) continue;
      if ((await this.#ask("touch", { key, ttlMs: 3 * hourMs })).error !== undefined) continue;
      const reply = await this.#ask<{ entry: { ttlMs?: number } | null }>("get", { key });
      if (reply.error === undefined && (reply.entry?.ttlMs ?? 0) < 2 * hourMs && isSameEra())
        this.#stage.found("gateway", `touch: ${key} is ${JSON.stringify(reply.entry)}`);
    }
  }

  async #follow(): Promise<void> {
    const copy = (this.copy = new Map<string, string>());
    for (let cursor: string | null = null; ; await this.#rest(300)) {
      const request: Parameters<Ask>[1] = { prefix, cursor, waitMs: 2000 };
      const reply = await this.#ask<{ events: Change[]; cursor: string }>("changes", request);
      if (reply.error !== undefined) continue;
      ({ cursor } = reply);
      for (const event of reply.events) {
        if (event.type === "reset") copy.clear();
        if (event.type === "delete") copy.delete(event.key);
        if (event.type !== "put") continue;
        const { key, version } = event.entry;
        if (rankOf(version) < rankOf(copy.get(key) ?? version))
          this.#stage.found("watches", `changes gives ${key} at ${version} after ${copy.get(key)}`);
        copy.set(key, version);
      }
    }
  }

  async #takeTurns(): Promise<void> {
    const stage = this.#stage;
    const { clock } = this.client;
    for (; ; await this.#rest(400)) {
      const granted = stage.turns.request(this.client);
      const sentMs = clock.now();
      // A request to a gateway that has died is not repeated before its wait is over.
      const grant = await this.#ask<JsonLock>("acquire", {
        name: lockName,
        ttlMs: lockTtlMs,
        waitMs: 2 * lockTtlMs + 1000,
      });
      if (grant.error !== undefined) continue;
      let untilMs = sentMs + grant.validForMs;
      if (untilMs > clock.now() + lockTtlMs)
        stage.found("gateway", `ttl: a new grant is valid for ${untilMs - clock.now()} ms`);
      granted({ token: BigInt(grant.token), isHeld: () => clock.now() < untilMs });
      this.#records.grants.push(grant);
      this.isServed = stage.isHealed;
      await this.#rest(250);
      const renewedMs = clock.now();
      const renewal = await this.#ask<JsonLock>("renew", { lock: grant.lock });
      if (renewal.error === undefined) untilMs = renewedMs + renewal.validForMs;
      if (this.#random.chance(0.3)) await this.#deleteOldVersion(grant);
      untilMs = -Infinity;
      await this.#ask("release", { lock: grant.lock });
    }
  }

  async #deleteOldVersion(grant: JsonLock): Promise<void> {
    const { losses } = this.#stage;
    const version = await this.#putGuarded(grant);
    const newer = await this.#putGuarded(grant);
    if (version === undefined || newer === undefined) return;
    const reply = await this.#ask("delete", { key: lockName, version, guard: grant.lock });
    if (reply.error === undefined && losses === this.#stage.losses)
      this.#stage.found("gateway", `version: a guarded delete of ${version} succeeds after ${newer}`);
  }

  /** Writes under recent grants, as a holder does that was paused. */
  async #useOldLocks(): Promise<void> {
    const { grants } = this.#records;
    for (; !this.#stage.isHealed; await this.#rest(600))
      if (grants.length > 0) await this.#writeGuarded(this.#random.pick(grants.slice(-4)));
  }

  /** Makes any of the calls that take a guard. */
  async #writeGuarded({ lock, token }: JsonLock): Promise<void> {
    const call = this.#random.pick(["put", "create", "update", "delete", "commit"] as const);
    const write = { key: lockName, value: token };
    const requests = {
      put: write,
      create: write,
      update: { ...write, version: call === "update" ? await this.#versionOf(lockName) : "" },
      delete: { key: lockName },
      commit: { writes: [write] },
    };
    const written = this.#stage.turns.guard(BigInt(token));
    if ((await this.#ask(call, { ...requests[call], guard: lock })).error === undefined) written();
  }

  async #versionOf(key: string): Promise<string> {
    const reply = await this.#ask<{ entry: JsonEntry | null }>("get", { key });
    return (reply.error === undefined ? reply.entry?.version : undefined) ?? "0.0";
  }

  async #putGuarded({ lock, token }: JsonLock): Promise<string | undefined> {
    const written = this.#stage.turns.guard(BigInt(token));
    const reply = await this.#ask<{ version: string }>("put", { key: lockName, value: token, guard: lock });
    if (reply.error !== undefined) return undefined;
    written();
    return reply.version;
  }

  /** Passes each entry that it reads to `update`. */
  async #writeBack(): Promise<void> {
    const key = `${homeTag}${this.client.name}`;
    await this.#ask("create", { key, value: "kept", ttlMs: entryTtlMs });
    for (; !this.#stage.isHealed; await this.#rest(800)) {
      const reply = await this.#ask<{ entry: JsonEntry | null }>("get", { key });
      if (reply.error !== undefined || reply.entry === null) continue;
      const { ttlMs = Infinity } = reply.entry;
      if (ttlMs > maxTtlMs)
        return this.#stage.found("gateway", `ttl: an entry with a TTL of ${entryTtlMs} ms has ${ttlMs} ms left`);
      await this.#ask("update", { ...reply.entry });
    }
    return undefined;
  }
}

function outcomeOf(code: string): OperationOutcome {
  return code === "PRECONDITION_FAILED" ? "failed" : code === "UNKNOWN_OUTCOME" ? "unknown" : "never";
}

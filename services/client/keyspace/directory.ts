/** Finds and caches the shards of each keyspace that a client uses. */
import { invariant, QuorateError } from "#common/errors";
import { shardNames } from "#protocol/cluster/keyspace";
import type { EnsembleName } from "#protocol/identifiers";
import type { Located } from "#protocol/messages";
import type { Discovery } from "../../rpc/discovery/discovery.ts";
import type { Locator } from "../../rpc/discovery/locator.ts";
import type { CallOptions } from "../../types/public-types.ts";
import { type AttemptPorts, SharedAttempts } from "./shared-attempt.ts";

export type Shards = readonly EnsembleName[];

export interface DirectoryPorts extends AttemptPorts {
  readonly discovery: Discovery;
  readonly locator: Locator;
}

/** A name counts as unknown after this many surveys, because a node may not have heard of a new keyspace yet. */
const unknownAfterSurveys = 2;

export class Directory {
  readonly #ports: DirectoryPorts;
  readonly #known = new Map<string, Shards>();
  readonly #lookups: SharedAttempts<Shards>;

  constructor(ports: DirectoryPorts) {
    this.#ports = ports;
    this.#lookups = new SharedAttempts(ports);
  }

  /**
   * Runs `work` with the keyspace's shards, in this turn if they are known.
   *
   * A keyspace can be deleted, and created again with another number of shards. The name of a shard has that number,
   * so `work` then fails with NO_SUCH_ENSEMBLE instead of using a wrong shard, and is run with the new shards.
   */
  use<T>(name: string, options: CallOptions | undefined, work: (shards: Shards) => Promise<T>): Promise<T> {
    const known = this.#known.get(name);
    if (known === undefined) return this.#lookUp(name, options).then(work);
    return work(known).catch((error: unknown) => this.retry(name, known, error, options, work));
  }

  /** Runs `work` again if `error` came from shards that the keyspace has replaced. Otherwise it rejects. */
  async retry<T>(
    name: string,
    used: Shards,
    error: unknown,
    options: CallOptions | undefined,
    work: (shards: Shards) => Promise<T>,
  ): Promise<T> {
    if (!this.forget(name, error)) throw error;
    const shards = await this.#lookUp(name, options);
    invariant(shards.length !== used.length || shards[0] === used[0], "the number of shards determines their names");
    if (shards.length === used.length) throw error;
    return work(shards);
  }

  known(name: string): Shards | undefined {
    return this.#known.get(name);
  }

  /** @throws QuorateError NO_SUCH_ENSEMBLE, UNAVAILABLE */
  shards(name: string, options: CallOptions | undefined): Promise<Shards> {
    return this.use(name, options, (shards) => Promise.resolve(shards));
  }

  /** Asks the nodes for the shards. A call that cannot be repeated after NO_SUCH_ENSEMBLE must not trust the cache. */
  current(name: string, options: CallOptions | undefined): Promise<Shards> {
    return this.#lookUp(name, options);
  }

  /** Drops the cached shards if `error` says that one of them does not exist. @returns whether it says so. */
  forget(name: string, error: unknown): boolean {
    const isGone = error instanceof QuorateError && error.code === "NO_SUCH_ENSEMBLE";
    if (isGone) this.#known.delete(name);
    return isGone;
  }

  /**
   * Whether the name is a keyspace's. The nodes are asked unless its shards or its leader are cached. If the name has
   * changed its kind since, the next call fails with NO_SUCH_ENSEMBLE, which drops them.
   */
  async isKeyspace(name: string, options: CallOptions | undefined): Promise<boolean> {
    if (this.#known.has(name)) return true;
    if (this.#ports.locator.leaderOf(name) !== undefined) return false;
    return typeof (await this.#survey(name, options)) === "object";
  }

  #lookUp(name: string, options: CallOptions | undefined): Promise<Shards> {
    const run = async (call: CallOptions): Promise<Shards> => {
      const found = await this.#survey(name, call);
      if (typeof found === "object") return found;
      throw new QuorateError("NO_SUCH_ENSEMBLE", found);
    };
    const explain = (): string => this.#ports.locator.explain(name);
    return this.#lookups.join(name, { what: `the keyspace ${name} was not found`, run, explain }, options);
  }

  /** Returns the shards, or why the name is no keyspace's. */
  async #survey(name: string, options: CallOptions | undefined): Promise<Shards | string> {
    const isEnsemble = ({ peers, membership }: Located): boolean =>
      peers.length > 0 || membership?.ensembles.includes(name) === true;
    const knowsName = (reply: Located): boolean => reply.membership?.shards !== undefined || isEnsemble(reply);
    for (let survey = 1; ; survey += 1) {
      const replies = await this.#ports.discovery.survey(`looking up ${name}`, name, options, undefined, knowsName);
      const reply = [...replies.values()].find(knowsName);
      if (reply?.membership?.shards !== undefined) {
        const shards = shardNames(name, reply.membership.shards);
        this.#known.set(name, shards);
        return shards;
      }
      if (reply !== undefined) return `${name} is an ensemble, not a keyspace: use client.ensemble("${name}")`;
      if (survey === unknownAfterSurveys)
        return `no node that answered (${[...replies.keys()].join(", ")}) knows a keyspace named ${name}: check the name, or create it with admin.ensureKeyspace, or quorate cluster create-keyspace ${name}`;
    }
  }
}

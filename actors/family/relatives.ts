/** Reads the members of an actor's family whose jobs may have to precede one of its inputs. */
import type { Call } from "../storage/call.ts";
import { hasCode } from "../errors.ts";
import { type Address, addressIn, childAddress, parentOf, tagOf } from "../storage/keys.ts";
import type { ActorRecord, Child } from "../storage/actor-record.ts";
import type { Records } from "../storage/records.ts";
import type { FanOuts } from "./fan-outs.ts";

/** A larger family is not read in full. Its members with a due job are found by the keys that wake workers. */
export const maxWholeFamily = 32;
const readAtOnce = 32;
/** The wake keys of all families share one range. If so many of them are due, a large family is read in full too. */
const maxDueKeys = 1000;

/** The deadlines from `start` on, and before `end`. */
interface Period {
  readonly start: number;
  readonly end: number;
}

/** A stopping child counts, because its last messages can still reach the parent. */
export function isLivingMachine({ isMachine, state }: Child): boolean {
  return isMachine && state !== "ended";
}

export function hasFamily({ src, children }: ActorRecord): boolean {
  return src.length > 0 || children.some(isLivingMachine);
}

/** Returns the root, the other ancestors, and the actor itself. */
export function lineageOf(address: Address): [Address, ...Address[]] {
  const parent = parentOf(address);
  return parent === undefined ? [address] : [...lineageOf(parent), address];
}

export class Relatives {
  /** The records as they were last read. They include that of the actor itself. */
  readonly members = new Map<Address, ActorRecord>();
  readonly #records: Records;
  readonly #lineage: readonly [Address, ...Address[]];
  readonly #life: string;
  readonly #call: Call;
  /** The members that a reading asks for first, in one round trip. */
  readonly #closest: readonly Address[];
  readonly #fanOuts: FanOuts | undefined;
  #isReadInFull = false;

  constructor(records: Records, address: Address, life: string, call: Call, record?: ActorRecord, fanOuts?: FanOuts) {
    this.#records = records;
    this.#lineage = lineageOf(address);
    this.#life = life;
    this.#call = call;
    this.#fanOuts = fanOuts;
    const closest = [...this.#lineage, ...this.#childrenOf(address, record)];
    this.#closest = closest.length <= maxWholeFamily ? closest : this.#lineage;
  }

  /** An input must not depend on another shard, where release 0.3 may have put a child. Ancestors are an exception. */
  isNear(address: Address): boolean {
    if (this.#fanOuts?.has(address) === true) return false;
    return !this.#records.isKeyspace || this.#lineage.some((one) => tagOf(one) === tagOf(address));
  }

  /**
   * Reads the members anew that may have a message, an event, or a timer in `period`. Returns whether none has changed.
   * @param first are read together, and each level of further descendants then takes a round trip.
   */
  async readAll(period: Period = { start: 0, end: 0 }, first = this.#closest): Promise<boolean> {
    const before = new Map(this.members);
    const seen = new Set<Address>();
    this.members.clear();
    for (let next = first; next.length > 0;) {
      await this.read(next);
      for (const address of next) seen.add(address);
      next = next.flatMap((address) => this.#childrenOf(address)).filter((child) => !seen.has(child));
      if (this.#isReadInFull || seen.size + next.length <= maxWholeFamily) continue;
      const [withInbox, withTimer] = await Promise.all([this.#withInbox(), this.#dueIn(period)]);
      this.#isReadInFull = withTimer === undefined;
      if (withTimer === undefined) continue;
      await this.read([...new Set([...withInbox, ...withTimer])].filter((address) => !seen.has(address)));
      break;
    }
    return before.size === this.members.size && [...before].every(([at, { rev }]) => this.members.get(at)?.rev === rev);
  }

  /** Reads every member. The parents are then read again, because a message may have moved up to one meanwhile. */
  async readInFull(): Promise<void> {
    this.#isReadInFull = true;
    await this.readAll();
    const parents = [...this.members].filter(([, { children }]) => children.some(isLivingMachine));
    await this.read(parents.map(([address]) => address).toReversed());
  }

  async read(addresses: readonly Address[]): Promise<void> {
    for (let start = 0; start < addresses.length; start += readAtOnce) {
      const batch = addresses.slice(start, start + readAtOnce);
      const found = await Promise.all(batch.map((address) => this.#readOne(address)));
      for (const [index, address] of batch.entries()) {
        const record = found[index];
        if (record?.life === this.#life && this.#fanOuts?.has(address) !== true) {
          this.members.set(address, record);
          this.#fanOuts?.note(address, record);
        } else this.members.delete(address);
      }
    }
  }

  /** A damaged record has no jobs to wait for. The worker that needs it reports it. */
  async #readOne(address: Address): Promise<ActorRecord | undefined> {
    try {
      return await this.#records.read(address, this.#call);
    } catch (error) {
      if (hasCode(error, "CORRUPT")) return undefined;
      throw error;
    }
  }

  #childrenOf(address: Address, record = this.members.get(address)): Address[] {
    const children = record?.children.filter(isLivingMachine) ?? [];
    return children.map((child) => childAddress(address, this.#life, child)).filter((child) => this.isNear(child));
  }

  /** Returns undefined if the kind has too many due keys. */
  async #dueIn({ start, end }: Period): Promise<Address[] | undefined> {
    if (start >= end) return [];
    const { keys } = this.#records;
    const [root] = this.#lineage;
    const shard = await this.#records.shardOf(root, this.#call);
    const range = { start: keys.dueAt("steps", start), end: keys.dueAt("steps", end) };
    const entries = await shard.list(range, { limit: maxDueKeys, values: false, ...this.#call.next() }).toArray();
    if (entries.length === maxDueKeys) return undefined;
    return entries.map(({ key }) => addressIn(key)).filter((one) => one.startsWith(`${root}/`) && this.isNear(one));
  }

  async #withInbox(): Promise<Address[]> {
    const { store, keys, isKeyspace } = this.#records;
    const prefix = keys.inboxesBelow(this.#lineage[0], this.#life, isKeyspace ? "colocated" : "spread");
    const entries = await store.list({ prefix }, { values: false, ...this.#call.next() }).toArray();
    return entries.map(({ key }) => addressIn(key));
  }
}

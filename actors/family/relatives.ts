/** Reads the members of an actor's family whose jobs may have to precede one of its timers. */
import type { Call } from "../storage/call.ts";
import { hasCode } from "../errors.ts";
import { type Address, addressIn, childAddress, parentOf, tagOf } from "../storage/keys.ts";
import type { ActorRecord, Child } from "../storage/actor-record.ts";
import type { Records } from "../storage/records.ts";

/** A larger family is not read in full. Its members with a waiting message or event are found by their inbox keys. */
const maxWholeFamily = 32;
const readAtOnce = 32;

/** A stopping child counts, because its last messages can still reach the parent. */
function isLivingMachine({ isMachine, state }: Child): boolean {
  return isMachine && state !== "ended";
}

export function hasFamily({ src, children }: ActorRecord): boolean {
  return src.length > 0 || children.some(isLivingMachine);
}

/** Returns the root, the other ancestors, and the actor itself. */
function lineageOf(address: Address): [Address, ...Address[]] {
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

  constructor(records: Records, address: Address, life: string, call: Call) {
    this.#records = records;
    this.#lineage = lineageOf(address);
    this.#life = life;
    this.#call = call;
  }

  /** A timer must not depend on another shard, where release 0.3 may have put a child. Ancestors are an exception. */
  isNear(address: Address): boolean {
    return !this.#records.isKeyspace || this.#lineage.some((one) => tagOf(one) === tagOf(address));
  }

  /** Reads the family anew. Returns whether it is as it was last read. */
  async readAll(): Promise<boolean> {
    const before = new Map(this.members);
    const seen = new Set<Address>();
    this.members.clear();
    for (let next: readonly Address[] = this.#lineage; next.length > 0;) {
      await this.read(next);
      for (const address of next) seen.add(address);
      next = next.flatMap((address) => this.#childrenOf(address)).filter((child) => !seen.has(child));
      if (seen.size + next.length <= maxWholeFamily) continue;
      await this.read((await this.#withInbox()).filter((address) => !seen.has(address)));
      break;
    }
    return before.size === this.members.size && [...before].every(([at, { rev }]) => this.members.get(at)?.rev === rev);
  }

  async read(addresses: readonly Address[]): Promise<void> {
    for (let start = 0; start < addresses.length; start += readAtOnce) {
      const batch = addresses.slice(start, start + readAtOnce);
      const found = await Promise.all(batch.map((address) => this.#readOne(address)));
      for (const [index, address] of batch.entries()) {
        const record = found[index];
        if (record?.life === this.#life) this.members.set(address, record);
        else this.members.delete(address);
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

  #childrenOf(address: Address): Address[] {
    const children = this.members.get(address)?.children.filter(isLivingMachine) ?? [];
    return children.map((child) => childAddress(address, this.#life, child)).filter((child) => this.isNear(child));
  }

  async #withInbox(): Promise<Address[]> {
    const { store, keys, isKeyspace } = this.#records;
    const prefix = keys.inboxesBelow(this.#lineage[0], this.#life, isKeyspace ? "colocated" : "spread");
    const entries = await store.list({ prefix }, { values: false, ...this.#call.next() }).toArray();
    return entries.map(({ key }) => addressIn(key));
  }
}

/**
 * Finds the relatives that the forecast for a promise leaves out. A fan-out is several children of one parent and one
 * machine. Reading them all would delay the promise, and their steps would use up the forecast's limit.
 */
import type { ActorRecord } from "../storage/actor-record.ts";
import { type Address, childAddress, parentOf } from "../storage/keys.ts";
import type { Listed } from "../storage/records.ts";

/** A root without timers and messages has neither a timeout nor a fan-out under way, so its forecast reads all. */
export function mustPassFanOuts({ src, jobs }: ActorRecord): boolean {
  return src.length > 0 || jobs.some(({ kind }) => kind === "timer" || kind === "message");
}

export class FanOuts {
  /** The actor of the promise. */
  readonly #address: Address;
  readonly #passed = new Set<Address>();

  constructor({ address, record }: Listed) {
    this.#address = address;
    this.note(address, record);
  }

  /** Passes the children in a relative's fan-outs. A promise within one of them passes all other children. */
  note(address: Address, { children, life }: ActorRecord): void {
    const groups = new Map<string, Address[]>();
    for (const child of children.filter(({ isMachine }) => isMachine)) {
      // A child forms no fan-out with the stopping one that it replaces.
      const key = `${child.state} ${child.src}`;
      const group = groups.get(key) ?? [];
      group.push(childAddress(address, life, child));
      groups.set(key, group);
    }
    const isOwn = (child: Address): boolean => `${this.#address}/`.startsWith(`${child}/`);
    const fannedOut = [...groups.values()].filter(({ length }) => length > 1).flat();
    const passed = fannedOut.some(isOwn) ? [...groups.values()].flat() : fannedOut;
    for (const child of passed) if (!isOwn(child)) this.#passed.add(child);
  }

  get isEmpty(): boolean {
    return this.#passed.size === 0;
  }

  /** The descendants of a passed child are passed too. */
  has(address: Address | undefined): boolean {
    return address !== undefined && (this.#passed.has(address) || this.has(parentOf(address)));
  }
}

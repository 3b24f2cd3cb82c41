/** The references that a durable actor's code gets in place of XState's live actors. */
import type { AnyEventObject } from "xstate";
import { runningRef, withParent } from "#common/xstate-internals";
import { invalid } from "#services/rpc/arguments";
import { notDurable } from "../errors.ts";
import { type Address, childAddress, parentOf } from "../storage/keys.ts";
import { type ActorRecord, type Packed, stateText } from "../storage/actor-record.ts";
import { addressOf, unpack } from "../storage/values.ts";
import { runningStepTime } from "./step-time.ts";

export interface Ref {
  readonly [addressOf]: Address;
  readonly id: string;
}

/** The references of one actor. Each address has one object, so the code can compare them. */
export class Refs {
  readonly self: Ref;
  /** The part of XState's actor system that a user's code can reach. */
  readonly system: Record<string, unknown>;
  /** Is true while XState's own action runs, which looks at the snapshot of a child that it stops. */
  isBuiltIn = false;
  readonly #record: ActorRecord;
  readonly #send: (to: Address, event: AnyEventObject) => void;
  readonly #refs = new Map<Address, Ref>();

  constructor(
    address: Address,
    record: ActorRecord,
    send: (to: Address, event: AnyEventObject) => void,
    ownSnapshot: () => unknown,
  ) {
    this.#record = record;
    this.#send = send;
    const lookUp = (): never => this.#refuse("looks an actor up by its systemId");
    this.system = { get: lookUp, getAll: lookUp };
    const parent = parentOf(address);
    this.self = Object.assign(this.of(address, record.id), { getSnapshot: ownSnapshot });
    withParent(this.self, parent === undefined ? undefined : this.of(parent, "parent"));
    for (const child of record.children) this.of(childAddress(address, record.life, child), child.id);
  }

  readonly of = (address: Address, id: string): Ref =>
    this.#refs.get(address) ?? this.adopt(address, runningRef(id, address, this.system));

  /** Turns an object into the reference for an address. */
  adopt<T extends { readonly id: string }>(address: Address, object: T): Ref {
    const observe = (): undefined => {
      if (this.isBuiltIn) return undefined;
      if (runningStepTime() !== undefined) return this.#refuse("reads the snapshot of another actor");
      throw invalid(`a reference has no snapshot: read a child with get(id, { child: ${JSON.stringify(object.id)} })`);
    };
    const ref = Object.assign(object, {
      [addressOf]: address,
      send: (event: AnyEventObject) => this.#send(address, event),
      getSnapshot: observe,
      getPersistedSnapshot: observe,
      subscribe: observe,
      on: observe,
    });
    this.#refs.set(address, ref);
    return ref;
  }

  unpack(packed: Packed): unknown {
    return unpack(packed, this.of);
  }

  #refuse(what: string): never {
    throw notDurable(stateText(this.#record.value), what);
  }
}

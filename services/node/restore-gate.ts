/**
 * Keeps clients out of an ensemble that has the closing mark of a restore, and therefore only a part of its data, and
 * keeps restores out of every other one. The mark is an ordinary entry, so it outlasts the restore's process and each
 * change of leader.
 */
import type { StoredObject } from "#protocol/consensus/object";
import type { EnsembleName } from "#protocol/identifiers";
import type { ClientRequest } from "#protocol/messages";
import { decodeCommit } from "#protocol/operations/commit";
import { isWriteOp, operations } from "#protocol/operations/operations";
import {
  closingKey,
  closingPrefix,
  describeMark,
  isClosingKey,
  restorePass,
  waitingKey,
} from "../backup/restore-mark.ts";
import type { Operation } from "../consensus/leader/operation.ts";
import { invalidArgument, type Result, unavailable } from "../consensus/leader/results.ts";
import type { PeerObjects } from "../consensus/objects.ts";

const reserved = invalidArgument(`only a restore may write the key "${closingKey("HASH")}": choose another key`);

export class RestoreGate {
  readonly #ensemble: EnsembleName;
  readonly #objects: PeerObjects;
  readonly #awaitsRestore: () => boolean;
  /** The marks that the ensemble has or has had. It is nearly always empty, so a request costs no lookup. */
  readonly #candidates = new Set<string>();

  /** @param awaitsRestore says whether a restore has created the ensemble, and has not marked it yet. */
  constructor(ensemble: EnsembleName, objects: PeerObjects, awaitsRestore: () => boolean) {
    this.#awaitsRestore = awaitsRestore;
    this.#ensemble = ensemble;
    this.#objects = objects;
  }

  changed(key: string, after: StoredObject | null): void {
    if (after !== null && after.value !== null && isClosingKey(key)) this.#candidates.add(key);
  }

  /** Finds the marks that an earlier run of this peer has stored. */
  load(): void {
    const after = (start: string): string | undefined => this.#objects.firstKey({ start, end: closingKey("g") });
    for (let key = after(closingPrefix); key !== undefined; key = after(`${key}\u0000`))
      if (isClosingKey(key)) this.#candidates.add(key);
  }

  get isClosed(): boolean {
    return this.#mark() !== undefined;
  }

  refusal(request: ClientRequest): Result | null {
    if (hasPass(request)) return this.#refusalOfRestore(request);
    if (writesMark(request)) return reserved;
    const mark = this.#mark();
    if (mark === undefined) return null;
    const { key, access } = operations[request.op];
    // Sessions stay alive, health is checked, and an operator can delete the mark.
    if (access === "session" || access === "none" || (key === "data" && isClosingKey(request.key))) return null;
    return unavailable(describeMark(this.#ensemble, mark));
  }

  /** An operator or a second run of the restore may have opened the ensemble, and clients may have deleted keys since. */
  #refusalOfRestore({ op, key }: ClientRequest): Result | null {
    if (!isWriteOp(op) || op === "delete" || isClosingKey(key) || this.#mark() !== undefined) return null;
    return invalidArgument(`${this.#ensemble} is open to clients, so no restore may write to it`);
  }

  /** A watch that is older than the mark gets no changes meanwhile. It notices the gap, and catches up afterwards. */
  withholdingChanges(operation: Operation): Operation {
    const { request, sendChange } = operation;
    if (sendChange === undefined || hasPass(request)) return operation;
    return { ...operation, sendChange: (change) => (this.#mark() === undefined ? sendChange(change) : undefined) };
  }

  /** A damaged mark counts, because it may be a live one. */
  #mark(): string | undefined {
    if (this.#candidates.size === 0) return this.#awaitsRestore() ? waitingKey : undefined;
    for (const key of this.#candidates) {
      const read = this.#objects.read(key);
      if (read.kind === "found" ? read.object.value !== null : read.kind !== "absent") return key;
      this.#candidates.delete(key);
    }
    return undefined;
  }
}

/** The version of `update` and `safeDelete` is a user's text. */
export function hasPass({ op, version }: ClientRequest): boolean {
  return version === restorePass && op !== "update" && op !== "safeDelete";
}

/** Applications make keys of their users' text, and such a key must not close the ensemble. */
function writesMark({ op, key, value }: ClientRequest): boolean {
  if (op !== "commit") return isClosingKey(key) && isWriteOp(op) && op !== "delete" && op !== "safeDelete";
  if (value === null || !Buffer.from(value.buffer, value.byteOffset, value.length).includes(closingPrefix))
    return false;
  return decodeCommit(value)?.writes.some((write) => write.value !== null && isClosingKey(write.key)) === true;
}

/** Serves the operations on the histories of keys, on a leader. See decision 0047. */
import { allKeys, coversKey, keyScope, missingRight } from "#protocol/cluster/access";
import type { StoredObject } from "#protocol/consensus/object";
import { valueIn } from "#protocol/operations/expiry";
import {
  decodeRevision,
  encodeRevision,
  headKeyOf,
  historyKey,
  isRevisionCount,
  type StoredRevision,
} from "#protocol/operations/history";
import { decodePage, encodePage, type ListedEntry, openPage } from "#protocol/operations/list";
import { fromJsonBytes, toJsonBytes } from "#protocol/operations/lock";
import type { Operation } from "../../consensus/leader/operation.ts";
import { corrupt, invalidArgument, type Result } from "../../consensus/leader/results.ts";
import type { HeldCommit } from "../transactions/commits.ts";
import { type HistoryEdit, unrecorded } from "./history-edit.ts";
import { HistoryHolds } from "./history-holds.ts";
import { Recorder } from "./recorder.ts";
import { type SingleWritePorts, writeSingle } from "./single-writes.ts";
import { HistoryUpkeep, type UpkeepPorts } from "./upkeep.ts";

export interface HistoryPorts
  extends Omit<SingleWritePorts, "recorder" | "expiredAtMs" | "objects">, Omit<UpkeepPorts, "recorder" | "leader"> {
  /** The limit on the total size of the values in one reply. */
  maxReplyBytes(): number;
  isOfRestore(request: Operation["request"]): boolean;
}

const malformed = invalidArgument("the request about a history is malformed");
const keepsNone = invalidArgument(
  "the ensemble keeps no histories: call ensureEnsemble with the option history, or quorate kv history --keep",
);
const damaged = corrupt("a revision is damaged: bring the other members back, or write or purge the key");

function ok(value: Uint8Array | null): Result {
  return { code: "ok", value, version: "", message: "" };
}

export class Histories {
  readonly upkeep: HistoryUpkeep;
  readonly #ports: HistoryPorts & SingleWritePorts;

  constructor(ports: HistoryPorts) {
    const expiredAtMs = (key: string): number | null => this.upkeep.expiredAtMs(key);
    const recorder = new Recorder({ ...ports, expiredAtMs });
    this.#ports = { ...ports, recorder, expiredAtMs };
    this.upkeep = new HistoryUpkeep(this.#ports);
  }

  serve(operation: Operation): void {
    const { op } = operation.request;
    if (op === "keepHistory") return this.#keep(operation);
    if (op === "revise" || op === "purge") return writeSingle(this.#ports, operation);
    if (this.#ports.kept() === 0) return this.#ports.leader.respondConfirmed(operation, keepsNone);
    return op === "history" ? this.#read(operation) : this.#adopt(operation);
  }

  /** Returns what adds the revisions to a client's commit. The setting counts as of the commit's arrival, as for any write. */
  extensionOf(operation: Operation): ((objects: HeldCommit["objects"]) => HeldCommit["extend"]) | undefined {
    const { kept, recorder } = this.#ports;
    if (kept() === 0) return undefined;
    return (objects) => (writes, then) => recorder.record(operation, writes, (key) => objects.get(key), then);
  }

  /** Sets the number of revisions, if the request has one, and responds with it. Only a change needs a right. */
  #keep(operation: Operation): void {
    const { leader, commits, kept } = this.#ports;
    const { value } = operation.request;
    const wanted = value === null ? kept() : fromJsonBytes(value);
    if (value !== null && !isRevisionCount(wanted)) return operation.respond(malformed);
    const holds = new HistoryHolds(this.#ports, operation);
    const { objects, release } = holds;
    return holds.hold([historyKey], () => {
      const isSame = value === null || (wanted === kept() && holds.damage.size === 0);
      const result = isSame ? ok(toJsonBytes(kept())) : lacksAllKeys(operation);
      if (result !== null) return (leader.respondConfirmed(operation, result), release());
      const respond = (end: Result): void => operation.respond(end.code === "ok" ? ok(value) : end);
      const writes = [{ key: historyKey, value: toJsonBytes(wanted) }];
      return commits.run({ operation: { ...operation, respond }, commit: { checks: [], writes }, objects, release });
    });
  }

  /** Serves a page of a history, newest first. The request's `version` is the `next` of the page before. */
  #read(operation: Operation): void {
    const { key, version: cursor } = operation.request;
    const { leader, kept, maxReplyBytes, expiredAtMs } = this.#ports;
    const holds = new HistoryHolds(this.#ports, operation);
    const entries: ListedEntry[] = [];
    let bytes = 0;
    const add = (value: Uint8Array): boolean => {
      bytes += value.length;
      return (entries.length === 0 || bytes <= maxReplyBytes()) && entries.push({ key: "", version: "", value }) > 0;
    };
    const end = (result: Result): void => (leader.respondConfirmed(operation, result), holds.release());
    /** @param slots are the unread ones, and `next` is the number after their last. */
    const readOn = (slots: string, next: number): void => {
      if (slots === "") return end(ok(encodePage({ entries, next: "" })));
      const slotKey = headKeyOf(key) + slots.slice(-1);
      return holds.hold([slotKey], () => {
        const value = holds.objects.get(slotKey)?.value ?? null;
        if (value === null) return end(damaged);
        return add(value) ? readOn(slots.slice(0, -1), next - 1) : end(ok(encodePage({ entries, next: `${next}` })));
      });
    };
    holds.holdKey((object) =>
      holds.open(key, ({ head }) => {
        if (holds.damage.has(key)) return end(holds.damage.get(key) as Result);
        const missed = unrecorded(head, object, expiredAtMs(key));
        if (missed !== null && cursor === "") add(encodeRevision({ ...missed, number: head.next }));
        const skipped = cursor === "" ? 0 : Math.max(0, head.next - Number(cursor));
        const first = missed !== null && head.slots.length === kept() ? 1 : 0;
        return readOn(head.slots.slice(first, Math.max(0, head.slots.length - skipped)), head.next - skipped);
      }),
    );
  }

  /** Stores revisions of a backup or of another store, newest first. */
  #adopt(operation: Operation): void {
    const { request, user = null } = operation;
    const { leader, recorder } = this.#ports;
    const opened = openPage(request.value);
    const given = (opened === null ? [] : decodePage(opened).entries).map(({ value }) => decodeRevision(value));
    const isWhole = (one: StoredRevision | null): one is StoredRevision =>
      one !== null && (one.type === "put") === (one.version !== "");
    const refusal = given.length > 0 && given.every(isWhole) ? lacksAllKeys(operation) : malformed;
    if (refusal !== null) return operation.respond(refusal);
    // Only a restore names the users. It runs while the ensemble is closed to all other clients.
    const revisions = given.filter(isWhole).map((one) => (this.#ports.isOfRestore(request) ? one : { ...one, user }));
    const holds = new HistoryHolds(this.#ports, operation);
    return holds.holdKey((object) =>
      holds.open(request.key, (edit) => {
        if (holds.damage.has(request.key) || !adopt(edit, object, revisions))
          return (leader.respondConfirmed(operation, ok(null)), holds.release());
        if (edit.head.version !== "" && (object?.value ?? null) === null) this.upkeep.note(request.key);
        return recorder.store(operation, edit, holds);
      }),
    );
  }
}

/**
 * The newest revision replaces only that of the write which has brought the entry, and older ones only continue adopted
 * ones. So a key keeps a history of its own, and a repeated request changes nothing.
 * @returns whether there is something to write.
 */
function adopt(edit: HistoryEdit, object: StoredObject | null, [first, ...rest]: readonly StoredRevision[]): boolean {
  const { next, slots, version } = edit.head;
  const value = object?.value ?? null;
  if (first === undefined) return false;
  if (first.number === 0) {
    const isOwn = slots === "" || (next === 2 && slots.length === 1 && version === object?.version);
    if (!isOwn || (value !== null && first.type !== "put")) return false;
    edit.erase(0);
    edit.append(
      object === null || value === null ? first : { ...first, version: object.version, value: valueIn(value) },
    );
  } else if (first.number < 0 && first.number === next - slots.length - 1) edit.prepend(first);
  else return false;
  for (const revision of rest) edit.prepend(revision);
  return !edit.isEmpty;
}

function lacksAllKeys({ request, user = "", writable }: Operation): Result | null {
  if (coversKey(writable?.() ?? allKeys, "")) return null;
  const message = missingRight(user, "write", JSON.stringify(keyScope(request.ensemble, "")));
  return { code: "FORBIDDEN", value: null, version: "", message };
}

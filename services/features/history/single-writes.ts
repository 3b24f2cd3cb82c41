/** Runs a write of one key as a commit, so that its revision can join it. It responds as the core does. */
import type { StoredObject } from "#protocol/consensus/object";
import type { ClientRequest } from "#protocol/messages";
import {
  expiryTagOf,
  hasVersion,
  isExpiring,
  keepsExpiry,
  replacesExpiry,
  unchosenLifetime,
  valueIn,
  withHeadOf,
  withKeptExpiry,
} from "#protocol/operations/expiry";
import { fromJsonBytes } from "#protocol/operations/lock";
import type { ExpiryPolicy, LeaderContext } from "../../consensus/feature-interfaces.ts";
import { decodeModification, type ModifierTable, runModifier } from "../../consensus/leader/modifiers.ts";
import type { Operation } from "../../consensus/leader/operation.ts";
import { invalidArgument, readResult, refused, type Result } from "../../consensus/leader/results.ts";
import type { Extension } from "../transactions/commits.ts";
import { noValue } from "./history-edit.ts";
import { HistoryHolds } from "./history-holds.ts";
import type { Recorder, RecorderPorts } from "./recorder.ts";

export interface SingleWritePorts extends RecorderPorts {
  readonly leader: Pick<LeaderContext, "hold" | "respondConfirmed" | "epoch" | "replication">;
  readonly expiry: Pick<ExpiryPolicy, "visibleValue">;
  readonly recorder: Recorder;
  readonly modifiers: ModifierTable;
  maxValueBytes(): number;
  /** Unwraps a guarded write, and gives it its precondition. */
  guard(operation: Operation, then: (guarded: Operation | Result) => void): void;
}

/** Serves `revise` and `purge`. */
export function writeSingle(ports: SingleWritePorts, operation: Operation): void {
  const { plain = operation.request } = operation.request;
  const holds = new HistoryHolds(ports, operation);
  const isPurge = plain.op === "purge";
  const unwrapped = { ...operation, request: isPurge ? { ...plain, op: "delete" as const } : plain };
  holds.holdKey((object) => {
    const run = (write: Operation | Result): void =>
      "code" in write ? holds.fail(write) : commit(ports, operation, write, object, holds);
    if (plain.op === "guarded" || (isPurge && plain.value !== null)) ports.guard(unwrapped, run);
    else run(unwrapped);
  });
}

function commit(
  ports: SingleWritePorts,
  operation: Operation,
  { request, precondition }: Operation,
  object: StoredObject | null,
  { objects, damage, release }: HistoryHolds,
): void {
  const { op, key } = request;
  const isBlind = op === "delete" || (op === "put" && !keepsExpiry(request.value));
  const value = (isBlind ? undefined : damage.get(key)) ?? decide(ports, request, object);
  if (value !== null && "code" in value) return (ports.leader.respondConfirmed(operation, value), release());
  const respond = (result: Result): void => {
    if (result.code !== "ok") return operation.respond(result);
    const [version = ""] = fromJsonBytes(result.value) as string[];
    // The client cannot know how long an expiry lasts that its write has kept.
    const kept = object !== null && keepsExpiry(value) ? ports.expiry.visibleValue(object) : null;
    const shown = op === "modify" ? value : kept && noValue;
    return operation.respond({ ...result, version, value: kept && shown ? withHeadOf(kept, valueIn(shown)) : shown });
  };
  const extend: Extension = (writes, then) =>
    ports.recorder.record(operation, writes, () => (damage.has(key) ? undefined : object), then);
  // The check makes the commit fail if the entry expires before it has its ballot.
  const checks = isBlind || object === null || object.value === null ? [] : [{ key, version: object.version }];
  const held = { operation: { ...operation, respond }, commit: { checks, writes: [{ key, value }] }, objects, release };
  return ports.commits.run(ports.kept() > 0 ? { ...held, extend } : held, precondition);
}

/** @returns the value to write, or the result of a request that writes nothing. */
function decide(
  ports: SingleWritePorts,
  request: ClientRequest,
  found: StoredObject | null,
): Uint8Array | null | Result {
  const { op, version } = request;
  const object = found?.value === null ? null : found;
  const value = request.value && withKeptExpiry(request.value, object);
  switch (op) {
    case "put":
      return value;
    case "delete":
      return null;
    case "create":
      return object === null ? value : refused("the key exists", object);
    case "update":
    case "safeDelete":
      if (object !== null && hasVersion(object, version)) return op === "update" ? value : null;
      return refused(object === null ? "the key is absent" : "the version is another", found);
    case "modify":
      return modify(ports, value, version, object);
    default:
      return invalidArgument("the write is malformed");
  }
}

function modify(
  { modifiers, leader, expiry, maxValueBytes }: SingleWritePorts,
  given: Uint8Array | null,
  version: string,
  object: StoredObject | null,
): Uint8Array | Result {
  const modification = decodeModification(given && valueIn(given));
  if (given === null || modification === null) return invalidArgument("the modification is malformed");
  const present = object?.value ?? null;
  const changesExpiry = isExpiring(given) ? !keepsExpiry(given) : isExpiring(present);
  if (changesExpiry && !isExpiring(given) && version !== replacesExpiry) return invalidArgument(unchosenLifetime);
  const ballot = { epoch: leader.epoch, seq: leader.replication.seq() + 1 };
  const end = runModifier(modifiers, modification, present && valueIn(present), ballot);
  if (end.kind === "refused") return { code: end.code, value: null, version: "", message: end.message };
  if (end.kind === "unchanged" && object !== null && !changesExpiry)
    return { ...readResult(object), value: expiry.visibleValue(object), message: expiryTagOf(object) };
  if (end.value.length <= maxValueBytes()) return withHeadOf(given, end.value);
  const size = `a value of ${end.value.length} bytes; at most ${maxValueBytes()} are allowed`;
  return invalidArgument(`modifier ${modification.name} made ${size}`);
}

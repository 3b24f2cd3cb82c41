/** Turns a stored actor into a snapshot of the running code, through `migrate` if the actor is older (A9). */
import type { AnyMachineSnapshot, AnyStateMachine, AnyStateNode } from "xstate";
import { messageOf } from "#common/realms";
import {
  activeNodes,
  isInlineSource,
  isPromiseLogic,
  logicNamed,
  nodeById,
  setActiveNodes,
} from "#common/xstate-internals";
import { formatArgument } from "#services/rpc/arguments";
import { mismatch, NewerActorError } from "./errors.ts";
import { type Address, childAddress } from "./keys.ts";
import { isMachine, machineAt } from "./logic.ts";
import { type ActorRecord, addJob, isAfterTimer, statePaths, type StateValue, stopChild } from "./record.ts";
import type { Refs } from "./refs.ts";
import type { Migrate } from "./types.ts";

/** The code of one kind of actor. */
export interface Code {
  readonly machine: AnyStateMachine;
  readonly version: number;
  readonly migrate: Migrate | undefined;
  readonly keepMs: number;
}

export interface Restoring {
  readonly code: Code;
  readonly machine: AnyStateMachine;
  readonly address: Address;
  readonly record: ActorRecord;
  readonly refs: Refs;
  /** Starts a promise or a machine that a migrated state invokes. */
  readonly invoke: (id: string, src: string, input: unknown) => void;
}

/** The event that `delays` and `input` see when a changed machine needs a timer or a child that the actor lacks. */
const migrateEvent = { type: "quorate.migrate" };

/** @throws QuorateError ACTOR_MISMATCH if a process with a higher `version` has stored the actor. */
export function checkNotNewer({ version }: Code, address: Address, record: ActorRecord): void {
  if (record.version > version)
    throw new NewerActorError(address, record, `has the version ${record.version}, and this process only ${version}`);
}

/** @throws QuorateError ACTOR_MISMATCH */
export function machineOf(code: Code, address: Address, record: ActorRecord): AnyStateMachine {
  checkNotNewer(code, address, record);
  const machine = machineAt(code.machine, record.src);
  if (machine !== undefined) return machine;
  throw mismatch(address, record, `there is no child machine ${formatArgument(record.src.join(" > "))}`);
}

/**
 * Returns the snapshot, and adapts the record's timers and children to the machine.
 * @throws QuorateError ACTOR_MISMATCH
 */
export function restore(restoring: Restoring): AnyMachineSnapshot {
  const { code, machine, address, record, refs } = restoring;
  const isOlder = record.version < code.version;
  try {
    const stored = { value: record.value as unknown, context: refs.unpack(record.context) };
    const { value, context } = isOlder ? migrated(restoring, stored) : stored;
    const snapshot = snapshotAt(machine, record, value as StateValue, isOlder && code.migrate !== undefined);
    const result = refs.unpack(record.result);
    Object.assign(snapshot, { context }, record.status === "error" ? { error: result } : { output: result });
    if (record.status === "active") {
      adaptTimers(restoring, snapshot);
      adaptChildren(restoring, snapshot, isOlder);
    }
    const named = record.children.filter(({ key }) => key !== undefined);
    const children = named.map(({ key, seq, id }) => [key, refs.of(childAddress(address, record.life, seq), id)]);
    return Object.assign(snapshot, { children: Object.fromEntries(children) as object });
  } catch (cause) {
    const advice = isOlder ? `migrate must mend it from version ${record.version}` : "raise version, and add migrate";
    throw mismatch(address, record, `${messageOf(cause)} (${advice})`, cause);
  }
}

type Stored = ReturnType<Migrate>;

/** `migrate` is written for the kind's own machine, so a child passes through it only if its state is gone. */
function migrated({ code, machine, record }: Restoring, stored: Stored): Stored {
  const child = record.src.at(-1);
  if (code.migrate === undefined || (child !== undefined && fits(machine, record))) return stored;
  const result = code.migrate(child === undefined ? stored : { ...stored, child }, record.version) as Stored | null;
  if ("then" in Object(result)) throw new Error("migrate has returned a promise, but it cannot be async");
  if (typeof result !== "object" || result === null || !("value" in result) || !("context" in result))
    throw new Error("migrate has not returned { value, context }");
  return result;
}

function fits(machine: AnyStateMachine, record: ActorRecord): boolean {
  try {
    snapshotAt(machine, record, record.value, false);
    return true;
  } catch {
    return false;
  }
}

/** A migrated value may leave initial states out, and history states then forget the states that are gone. */
function snapshotAt(machine: AnyStateMachine, record: ActorRecord, value: StateValue, isMigrated: boolean) {
  const historyValue: Record<string, AnyStateNode[]> = {};
  for (const [history, ids] of record.remembered) {
    const gone = ids.find((id) => nodeById(machine, id) === undefined);
    if (gone === undefined) historyValue[history] = ids.map((id) => nodeById(machine, id) as AnyStateNode);
    else if (!isMigrated && nodeById(machine, history) !== undefined)
      throw new Error(`its history has the state ${formatArgument(gone)}, which does not exist`);
  }
  const snapshot = machine.resolveState({ value, context: {}, historyValue } as never) as AnyMachineSnapshot;
  if (record.status === "active" && snapshot.status === "done") throw new Error("that state is final now");
  const isSame = sameStates(snapshot.value as StateValue, record.value);
  if (!isSame && !isMigrated) throw new Error("that state has other substates or regions now");
  const ordered = isSame ? record.order?.map((id) => nodeById(machine, id)) : undefined;
  if (ordered?.includes(undefined) === false) setActiveNodes(snapshot, ordered as AnyStateNode[], record.value);
  return Object.assign(snapshot, { status: record.status });
}

function sameStates(a: StateValue, b: StateValue): boolean {
  if (typeof a === "string" || typeof b === "string") return a === b;
  return statePaths(a).sort().join("\n") === statePaths(b).sort().join("\n");
}

/**
 * The id of an `after` timer names its delay and its state, so a change of either would orphan the stored timer. It
 * keeps its deadline under the new id if one of the two is unchanged. Any other new timer counts from the last step.
 */
function adaptTimers({ machine, record, refs }: Restoring, snapshot: AnyMachineSnapshot): void {
  const wanted = new Map<string, { readonly delay: unknown; readonly state: string }>();
  for (const node of activeNodes(snapshot))
    for (const { eventType, delay } of node.after) wanted.set(eventType, { delay, state: node.id });
  const stored = [...record.spent, ...record.jobs.flatMap((job) => (job.kind === "timer" ? (job.id ?? []) : []))];
  const orphans = new Set(stored.filter((id) => isAfterTimer(id) && !wanted.has(id)));
  for (const [id, { delay, state }] of wanted) {
    if (stored.includes(id)) continue;
    const former =
      [...orphans].find((orphan) => orphan.endsWith(`.${state}`)) ??
      [...orphans].find((orphan) => orphan.startsWith(`xstate.after.${String(delay)}.`));
    if (former === undefined) {
      const named: unknown = typeof delay === "string" ? machine.implementations.delays[delay] : delay;
      const args = { context: snapshot.context as unknown, event: migrateEvent, self: refs.self, system: refs.system };
      const ms: unknown = typeof named === "function" ? named(args) : named;
      // XState raises the event at once if a delay is no number, and stores no timer for it.
      if (typeof ms === "number") addJob(record, record.at + (ms || 0), { kind: "timer", id, event: { type: id } });
      continue;
    }
    orphans.delete(former);
    record.spent = record.spent.map((spent) => (spent === former ? id : spent));
    for (const job of record.jobs)
      if (job.kind === "timer" && job.id === former) Object.assign(job, { id, event: { type: id } });
  }
  if (orphans.size === 0) return;
  record.spent = record.spent.filter((id) => !orphans.has(id));
  record.jobs = record.jobs.filter((job) => job.kind !== "timer" || !orphans.has(job.id ?? ""));
}

/** An invoked child goes on under a new id if its logic has the same name. Only a new version starts or stops one. */
function adaptChildren(restoring: Restoring, snapshot: AnyMachineSnapshot, isOlder: boolean): void {
  const { machine, address, record, refs } = restoring;
  const wanted = activeNodes(snapshot).flatMap((node) => node.invoke);
  const orphans = new Set(
    record.children.filter(
      ({ isInvoked, key }) => isInvoked && key !== undefined && !wanted.some(({ id }) => id === key),
    ),
  );
  for (const { id, src: source, input } of wanted) {
    const src = source as string;
    const isSameLogic = (other: string): boolean => other === src || (isInlineSource(other) && isInlineSource(src));
    const present = record.children.find(({ key }) => key === id);
    const former = present ?? [...orphans].find((orphan) => isSameLogic(orphan.src));
    if (former !== undefined) {
      orphans.delete(former);
      Object.assign(former, { id, key: id, src });
      Object.assign(refs.of(childAddress(address, record.life, former.seq), id), { id });
    } else if (isOlder) {
      const args = { context: snapshot.context as unknown, event: migrateEvent, self: refs.self };
      restoring.invoke(id, src, typeof input === "function" ? (input as (args: object) => unknown)(args) : input);
    }
  }
  for (const orphan of orphans) {
    if (!isOlder && orphan.state === "running") throw new Error(`it does not invoke ${formatArgument(orphan.src)} now`);
    stopChild(record, address, orphan, record.at);
    orphan.key = undefined;
  }
  for (const { state, src, isMachine: wasMachine } of record.children)
    if (state === "running" && !(wasMachine ? isMachine : isPromiseLogic)(logicNamed(machine, src)))
      throw new Error(`there is no ${wasMachine ? "child machine" : "promise"} ${formatArgument(src)}`);
}

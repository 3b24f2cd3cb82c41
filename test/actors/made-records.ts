/** Records and jobs that a test writes itself, and the parts of durable actors without a worker. */
import { type ActorRecord, type Child, type Job, newRecord } from "#actors/storage/actor-record";
import { Call } from "#actors/storage/call";
import { type ActorStore, Records } from "#actors/storage/records";
import { systemRandom } from "#api/wiring/system-ports";
import { VirtualClock } from "#test/support/virtual-clock";
import type { AnyStateMachine } from "xstate";
import { Runtime } from "#actors/runtime";
import type { Code } from "#actors/step/code";

const event = { type: "PING" };

export const timer = (due: number, rest = {}) => ({ kind: "timer", due, event, ...rest });
export const stored = (due: number, rest = {}) => ({ kind: "event", due, event, ...rest });
export const action = (due: number, rest = {}) => ({ kind: "action", due, name: "mail", ...rest });
export const promise = (due: number, rest = {}) => ({ kind: "promise", due, child: 1, ...rest });
export const result = (endedAt: number, rest = {}) => promise(0, { endedAt, outcome: { status: "done" }, ...rest });
export const message = (due: number, to: string, type = "event", rest = {}) => ({
  kind: "message",
  due,
  to,
  message: { type, event },
  ...rest,
});
export const failing = (retryAt: number) => ({ failure: { message: "failed", count: 1, retryAt } });

/** As a child of the actor `a`, it has the address `a/L.SEQ`. */
export function childOf(seq: number, rest: Partial<Child> = {}): Child {
  return { seq, id: "kid", src: "kid", isMachine: true, isInvoked: true, state: "running", heard: 0, ...rest };
}

/** The jobs are numbered from 1, and the life is `L`. */
export function recordWith(jobs: readonly object[] = [], rest: Partial<ActorRecord> = {}): ActorRecord {
  const numbered = jobs.map((job, at) => ({ ...structuredClone(job), seq: at + 1 }) as Job);
  return { ...newRecord("L", "a", []), steps: 1, seq: jobs.length, jobs: numbered, ...rest };
}

let kinds = 0;

/** Returns the records of a new kind, with a clock that stands still. */
export function kindIn(store: ActorStore, name = `made${(kinds += 1)}`) {
  const clock = new VirtualClock();
  const records = new Records(store, name, clock, systemRandom);
  const call = new Call(clock);
  const save = (family: Record<string, ActorRecord>) =>
    Promise.all(Object.entries(family).map(([address, record]) => records.update(address, call, () => ({ record }))));
  return { name, clock, records, call, save };
}

/** Like `kindIn`, with the runtime of a machine. `said` gets its errors and warnings. */
export function runtimeIn(store: ActorStore, machine: AnyStateMachine, code: Partial<Code> = {}) {
  const kind = kindIn(store);
  const said: string[] = [];
  const say = (what: unknown): void => void said.push(String(what));
  const runtime = new Runtime({ machine, version: 1, keepMs: 1000, migrate: undefined, ...code }, kind.records, {
    error: say,
    warn: say,
    log: say,
  });
  const read = async (address = "a") => (await kind.records.read(address, kind.call)) as ActorRecord;
  return { ...kind, runtime, said, read };
}

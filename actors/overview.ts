/** Reads stored actors for people, without their machine. The command line and the inspector show the results. */
import type { Call } from "./call.ts";
import { type Address, idOf, keyPrefix, unescapeName } from "./keys.ts";
import { existing } from "./operations.ts";
import {
  type ActorRecord,
  type Job,
  type Packed,
  statePaths,
  stateText,
  type Status,
  unlessExpired,
} from "./record.ts";
import type { ActorStore, Records } from "./records.ts";
import { plain } from "./values.ts";

/** Returns the names of the kinds that have a key in the store. It reads one key of each. */
export async function kindsIn(store: ActorStore, call: Call): Promise<string[]> {
  const kinds: string[] = [];
  // The character "0" follows "/", so a name with it is the first key after all those below that name.
  const end = `${keyPrefix.slice(0, -1)}0`;
  for (let start = keyPrefix; ;) {
    const [entry] = await store.list({ start, end }, { ...call.next(), limit: 1, values: false }).toArray();
    if (entry === undefined) return kinds;
    const [, name = "", part] = entry.key.split("/");
    if (name !== "" && /^(action|actor|chart|child)$/.test(part ?? "")) kinds.push(unescapeName(name));
    start = part === undefined ? `${entry.key}\0` : `${keyPrefix}${name}0`;
  }
}

export interface ActorSummary {
  readonly id: string;
  readonly status: Status;
  readonly state: string;
  readonly version: number;
  /** The time of the last step. */
  readonly at: string;
  readonly jobs: number;
  readonly failing: number;
}

export interface JobSummary {
  readonly number: number;
  readonly kind: Job["kind"];
  /** The type of the event, or the name of the action or promise. */
  readonly name: string;
  readonly due: string;
  readonly failure?: { readonly message: string; readonly count: number; readonly retryAt: string };
}

export interface ActorDetails extends Omit<ActorSummary, "jobs"> {
  readonly value: unknown;
  readonly context: unknown;
  /** The output or the error of a finished actor. */
  readonly result?: unknown;
  readonly jobs: readonly JobSummary[];
  /** The descendants that are stored. The id of each is the path of its ancestors' and its own. */
  readonly children: readonly Omit<ActorDetails, "children">[];
}

const timeText = (time: number): string => new Date(time).toISOString();
const typeOf = (event: Packed): string => String((plain(event) as { readonly type?: unknown }).type);

export function summaryOf(id: string, { status, value, version, at, jobs }: ActorRecord): ActorSummary {
  const failing = jobs.filter(({ failure }) => failure !== undefined).length;
  return { id, status, state: stateText(value), version, at: timeText(at), jobs: jobs.length, failing };
}

function jobSummary(job: Job, record: ActorRecord): JobSummary {
  const { seq, kind, due, failure } = job;
  const shown = failure && { failure: { ...failure, retryAt: timeText(failure.retryAt) } };
  return { number: seq, kind, name: nameOf(job, record), due: timeText(due), ...shown };
}

function nameOf(job: Job, record: ActorRecord): string {
  if (job.kind === "action") return job.name;
  if (job.kind === "promise") return record.children.find(({ seq }) => seq === job.child)?.src ?? "";
  if (job.kind !== "message") return typeOf(job.event);
  return job.message.type === "event" ? typeOf(job.message.event) : job.message.type;
}

/** Yields the actors that callers have started, in the order of their keys. */
export async function* actorsOf(
  records: Records,
): AsyncGenerator<{ readonly id: string; readonly record: ActorRecord }> {
  for await (const { address, record } of records.list(records.keys.roots))
    if (unlessExpired(record, records.clock.wall()) !== undefined) yield { id: idOf(address), record };
}

/** Returns the addresses of the actors, children included, that have a failing job. */
export async function failingAddresses({ store, keys }: Records, limit?: number): Promise<Address[]> {
  const entries = await store
    .list({ prefix: keys.failures }, { values: false, ...(limit !== undefined && { limit }) })
    .toArray();
  return entries.map(({ key }) => key.slice(keys.failures.length + 1, -1));
}

/** @throws QuorateError NO_SUCH_ACTOR */
export async function detailsOf(records: Records, address: Address, call: Call): Promise<ActorDetails> {
  const root = existing(records, address, await records.read(address, call));
  const show = (id: string, record: ActorRecord): Omit<ActorDetails, "children"> => ({
    ...summaryOf(id, record),
    value: record.value,
    context: plain(record.context),
    ...(record.result !== undefined && { result: plain(record.result) }),
    jobs: record.jobs.map((job) => jobSummary(job, record)),
  });
  const stored = new Map<Address, ActorRecord>();
  for await (const child of records.list(records.keys.descendants(address, root.life)))
    stored.set(child.address, child.record);
  const pathOf = (child: Address): string => {
    const parent = child.slice(0, child.lastIndexOf("/"));
    return (parent === address ? "" : `${pathOf(parent)} > `) + (stored.get(child)?.id ?? "?");
  };
  return {
    ...show(idOf(address), root),
    children: Array.from(stored, ([child, record]) => show(pathOf(child), record)),
  };
}

export interface StepSummary {
  readonly step: number;
  readonly at: string;
  readonly event: { readonly type: string };
  readonly value: unknown;
  readonly state: string;
  readonly paths: readonly string[];
}

/** @throws QuorateError NO_SUCH_ACTOR */
export async function historyOf(records: Records, address: Address, call: Call): Promise<StepSummary[]> {
  const record = existing(records, address, await records.read(address, call));
  return (await records.history(address, record)).map(({ step, at, event, value }) => ({
    step,
    at: timeText(at),
    event: plain(event) as { readonly type: string },
    value,
    state: stateText(value),
    paths: statePaths(value),
  }));
}

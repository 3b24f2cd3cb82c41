/** Reads stored actors for people, without their machine. The command line and the inspector show the results. */
import type { Call } from "../storage/call.ts";
import { nameOf } from "../storage/drops.ts";
import { type Address, addressIn, idOf, keyPrefix, parentOf, unescapeName } from "../storage/keys.ts";
import { existing } from "../storage/operations.ts";
import {
  type ActorRecord,
  type Failure,
  type HistoryRecord,
  type Job,
  numberOf,
  statePaths,
  stateText,
  type Status,
  stepCount,
  unlessExpired,
} from "../storage/actor-record.ts";
import type { ActorStore, Listed, Records } from "../storage/records.ts";
import { actorsWithTerm } from "./search.ts";
import { plain } from "../storage/values.ts";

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
  /** The number of its failing jobs, plus one for an alert. */
  readonly failing: number;
  /** Says that it has ended in an error, or that its family is torn. */
  readonly alert?: string;
  /** The number of inputs that it has dropped. */
  readonly dropped?: number;
}

export interface JobSummary {
  readonly number: number;
  readonly kind: Job["kind"];
  /** The type of the event, or the name of the action or promise. */
  readonly name: string;
  readonly due: string;
  readonly failure?: Omit<Failure, "retryAt"> & { readonly retryAt: string };
}

export interface ActorDetails extends Omit<ActorSummary, "jobs"> {
  /** It differs for each snapshot of each actor. */
  readonly cursor: string;
  readonly value: unknown;
  readonly context: unknown;
  /** The output or the error of a finished actor. */
  readonly result?: unknown;
  /** The ids of the states that each history state remembers, by its own id. */
  readonly remembered?: Readonly<Record<string, readonly string[]>>;
  /** The terms of an indexed actor. */
  readonly terms?: readonly string[];
  readonly jobs: readonly JobSummary[];
  /** The descendants that are stored. The id of each is the path of its ancestors' and its own. */
  readonly children: readonly Omit<ActorDetails, "children">[];
}

const timeText = (time: number): string => new Date(time).toISOString();

export function cursorOf(record: ActorRecord): string {
  return `${record.life}.${stepCount(record)}`;
}

export function summaryOf(id: string, { status, value, version, at, jobs, alert, dropped }: ActorRecord): ActorSummary {
  const failing = jobs.filter(({ failure }) => failure !== undefined).length + (alert === undefined ? 0 : 1);
  const faults = { ...(alert !== undefined && { alert }), ...(dropped !== undefined && { dropped }) };
  return { id, status, state: stateText(value), version, at: timeText(at), jobs: jobs.length, failing, ...faults };
}

function jobSummary(job: Job, record: ActorRecord): JobSummary {
  const { kind, due, failure } = job;
  const shown = failure && { failure: { ...failure, retryAt: timeText(failure.retryAt) } };
  return { number: numberOf(job), kind, name: nameOf(job, record), due: timeText(due), ...shown };
}

/** Yields the actors that callers have started, or those of them with a term, in the order of their keys. */
export async function* actorsOf(
  records: Records,
  onNewer?: (error: Error) => void,
  term?: string,
): AsyncGenerator<{ readonly id: string; readonly record: ActorRecord }> {
  const found =
    term === undefined ? records.list(records.keys.roots, onNewer) : actorsWithTerm(records, term, { onNewer });
  for await (const { address, record } of found)
    if (unlessExpired(record, records.clock.wall()) !== undefined) yield { id: idOf(address), record };
}

/** Returns the addresses in the keys below some prefixes. */
export async function addressesBelow(
  { store }: Records,
  prefixes: readonly string[],
  limit?: number,
): Promise<Address[]> {
  const options = { values: false, ...(limit !== undefined && { limit }) };
  const entries = await Promise.all(prefixes.map((prefix) => store.list({ prefix }, options).toArray()));
  return [...new Set(entries.flat().map(({ key }) => addressIn(key)))].slice(0, limit);
}

/** Returns the addresses of the actors, children included, that have a failing job or an alert. */
export function failingAddresses(records: Records, limit?: number): Promise<Address[]> {
  return addressesBelow(records, [records.keys.failures, records.keys.alerts], limit);
}

/** Reads the children among some actors. A failing child can outlast its root, because its named actions still run. */
export async function childrenAmong(
  records: Records,
  addresses: readonly Address[],
  call: () => Call,
): Promise<Listed[]> {
  const found: Listed[] = [];
  for (const address of addresses.filter((one) => parentOf(one) !== undefined)) {
    const record = await records.read(address, call());
    if (record !== undefined) found.push({ address, record });
  }
  return found;
}

/** Returns the history of a root, with the drops of its descendants at their times. */
export async function familyHistory(records: Records, address: Address, root: ActorRecord): Promise<HistoryRecord[]> {
  const entries = await records.history(address, root);
  for await (const child of records.descendants(address, root)) {
    if (child.record.dropped === undefined) continue;
    for (const { at, event, isDrop } of await records.history(child.address, child.record)) {
      if (isDrop === undefined) continue;
      const index = Math.max(
        0,
        entries.findLastIndex((entry) => entry.at <= at),
      );
      const { step = root.steps, value = root.value } = entries[index] ?? {};
      entries.splice(index + 1, 0, {
        life: root.life,
        step,
        at,
        event: { ...(event as object), child: child.record.id },
        value,
        isDrop,
      });
    }
  }
  return entries;
}

/** @throws QuorateError NO_SUCH_ACTOR */
export async function detailsOf(records: Records, address: Address, call: Call): Promise<ActorDetails> {
  const root = existing(records, address, await records.read(address, call));
  const show = (id: string, record: ActorRecord): Omit<ActorDetails, "children"> => ({
    ...summaryOf(id, record),
    cursor: cursorOf(record),
    value: record.value,
    context: plain(record.context),
    ...(record.result !== undefined && { result: plain(record.result) }),
    ...(record.remembered.length > 0 && { remembered: Object.fromEntries(record.remembered) }),
    ...(record.terms !== undefined && { terms: record.terms }),
    jobs: record.jobs.map((job) => jobSummary(job, record)),
  });
  const stored = new Map<Address, ActorRecord>();
  for await (const child of records.descendants(address, root)) stored.set(child.address, child.record);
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
  readonly isDrop?: true;
}

/** @throws QuorateError NO_SUCH_ACTOR */
export async function historyOf(records: Records, address: Address, call: Call): Promise<StepSummary[]> {
  const record = existing(records, address, await records.read(address, call));
  return (await familyHistory(records, address, record)).map(({ step, at, event, value, isDrop }) => ({
    step,
    at: timeText(at),
    event: plain(event) as { readonly type: string },
    value,
    state: stateText(value),
    paths: statePaths(value),
    ...(isDrop && { isDrop }),
  }));
}

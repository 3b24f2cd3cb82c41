/** Builds the object that `durable()` returns. It checks the arguments of each call. */
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import { QuorateError } from "#common/errors";
import type { Clock, Random } from "#machines/protocol/ports";
import { checkOptions, formatArgument, formatNumber, invalid } from "#services/rpc/arguments";
import type { CallOptions } from "#services/types/public-types";
import { Call } from "./call.ts";
import { actorFinished, describeActor, isFatal, isTransient, noSuchActor } from "./errors.ts";
import { type Address, idOf } from "./keys.ts";
import { checkMachine } from "./logic.ts";
import { measureJobs, metricsText } from "./metrics.ts";
import { checkedAddress, checkEvent, checkKindName, checkOnce, deleteActor, existing } from "./operations.ts";
import { type ActorRecord, statePaths, type StateValue, unlessExpired } from "./record.ts";
import { recordOf, Records } from "./records.ts";
import { Refs } from "./refs.ts";
import { type Reporter, Runtime } from "./runtime.ts";
import type { DurableActors, DurableOptions, WorkOptions } from "./types.ts";
import { Worker } from "./worker.ts";

export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly reporter: Reporter;
  /** Returns what the inspector needs to draw a machine. */
  readonly describe: (machine: AnyStateMachine) => unknown;
  /** Holds the running workers, if a test cluster moves their time. */
  readonly workers: Set<Pick<Worker, "hold" | "catchUp" | "release">> | undefined;
}

/** The value of the key `chart`. */
export interface StoredChart {
  readonly version: number;
  readonly definition: unknown;
}

type Actors = DurableActors<AnyStateMachine>;

const defaultKeepMs = 7 * 86_400_000;
const defaultConcurrency = 64;
const maxConcurrency = 1000;

function checkNames(what: string, options: unknown, known: readonly string[]): void {
  if (typeof options !== "object" || options === null)
    throw invalid(`${what} takes an object with ${known.join(", ")}, not ${formatArgument(options)}`);
  const unknown = Object.keys(options).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw invalid(`there is no option ${formatArgument(unknown)}: ${what} takes ${known.join(", ")}`);
}

/** @throws QuorateError INVALID_ARGUMENT */
export function checkDurable(machine: unknown, options: DurableOptions): void {
  checkMachine(machine);
  checkNames("durable", options, ["store", "name", "version", "migrate", "keepMs", "onError"]);
  const { store, name = machine.id, version = 1, keepMs = 0 } = options;
  if (typeof (store as Partial<typeof store> | null)?.atomic !== "function")
    throw invalid('the option store must be an ensemble, such as client.ensemble("orders")');
  if (options.name === undefined && machine.config.id === undefined)
    throw invalid(
      "the machine has no id, under which its actors could be stored: give it one, or pass the option name",
    );
  checkKindName(name);
  if (!Number.isSafeInteger(version) || version < 1)
    throw invalid(`version must be a whole number from 1 on, not ${formatNumber(version)}`);
  if (typeof keepMs !== "number" || !(keepMs >= 0))
    throw invalid(`keepMs must be a number of milliseconds from 0 on, not ${formatNumber(keepMs)}`);
  for (const option of ["migrate", "onError"] as const)
    if (options[option] !== undefined && typeof options[option] !== "function")
      throw invalid(`the option ${option} must be a function`);
}

export function createDurable(machine: AnyStateMachine, options: DurableOptions, ports: Ports): Actors {
  const { store, name = machine.id, version = 1, migrate, keepMs = defaultKeepMs } = options;
  const records = new Records(store, name, ports.clock, ports.random);
  const runtime = new Runtime({ machine, version, migrate, keepMs }, records, ports.reporter);
  const callOf = (given: CallOptions | undefined, ...others: string[]): Call => {
    checkOptions(given, 1, others, []);
    return new Call(ports.clock, given);
  };
  let chart: Promise<void> | undefined;
  const storeChart = (call: Call): Promise<void> =>
    (chart ??= writeChart(records, { version, definition: ports.describe(machine) }, call).catch((error: unknown) => {
      // The actors work without their drawing. Only an outage is worth another try.
      if (isTransient(error) || call.signal?.aborted === true) chart = undefined;
      else if (!isFatal(error)) runtime.report(error, "");
    }));

  return {
    start: async (id, given) => {
      const [address, call] = [checkedAddress(id), callOf(given, "input")];
      const snapshot = await runtime.start(address, given?.input, call);
      if (chart === undefined) await storeChart(call);
      return snapshot;
    },
    send: async (id, event: unknown, given) => {
      const [address, call] = [checkedAddress(id), callOf(given, "once")];
      checkEvent(event);
      checkOnce(given?.once);
      return runtime.send(address, event, given?.once, call);
    },
    get: async (id, given) => {
      const address = checkedAddress(id);
      const record = unlessExpired(await records.read(address, callOf(given)), runtime.now);
      return record === undefined ? undefined : runtime.open(address, record).snapshot;
    },
    waitFor: async (id, condition, given) => {
      if (typeof condition !== "function") throw invalid("waitFor takes a function from a snapshot to a boolean");
      return waitFor(runtime, checkedAddress(id), condition, callOf(given));
    },
    list: (selector = {}) => {
      checkSelector(machine, selector);
      return list(runtime, selector);
    },
    history: (id) => history(runtime, checkedAddress(id)),
    delete: async (id, given) => void (await deleteActor(records, checkedAddress(id), callOf(given))),
    work: async (given) => {
      const worker = new Worker(runtime, checkedWork(given));
      if (!given.signal.aborted) void storeChart(new Call(ports.clock, { signal: given.signal }));
      ports.workers?.add(worker);
      await worker.run().finally(() => ports.workers?.delete(worker));
    },
    metrics: async (given) => metricsText(store.name, new Map([[name, await measureJobs(records, callOf(given))]])),
  };
}

async function writeChart({ store, keys }: Records, chart: StoredChart, call: Call): Promise<void> {
  const entry = await store.get(keys.chart, call.next());
  const stored = entry?.value as StoredChart | undefined;
  if ((stored?.version ?? 0) > chart.version || JSON.stringify(stored) === JSON.stringify(chart)) return;
  await store.atomic().check(keys.chart, entry?.version).put(keys.chart, chart).commit(call.next());
}

function checkedWork(options: WorkOptions): ConstructorParameters<typeof Worker>[1] {
  checkNames("work", options, ["signal", "concurrency", "sessionTtlMs"]);
  const { signal, concurrency = defaultConcurrency, sessionTtlMs } = options;
  if (signal === undefined) throw invalid("work needs the option signal, which stops it");
  checkOptions({ signal }, 1);
  if (!Number.isInteger(concurrency) || concurrency < 1 || concurrency > maxConcurrency)
    throw invalid(`concurrency must be a whole number from 1 to ${maxConcurrency}, not ${formatNumber(concurrency)}`);
  return { signal, concurrency, sessionTtlMs };
}

type Selector = NonNullable<Parameters<Actors["list"]>[0]>;

function checkSelector(machine: AnyStateMachine, selector: Selector): void {
  checkNames("list", selector, ["state", "status"]);
  const { state, status } = selector;
  if (status !== undefined && !["active", "done", "error"].includes(status))
    throw invalid(`status must be "active", "done" or "error", not ${formatArgument(status)}`);
  const has = (node: AnyStateMachine["root"]): boolean =>
    Object.values(node.states).some((child) => child.path.join(".") === state || has(child));
  if (state !== undefined && !has(machine.root)) throw invalid(`the machine has no state ${formatArgument(state)}`);
}

async function* list(runtime: Runtime, { state, status }: Selector): ReturnType<Actors["list"]> {
  const isSelected = (value: unknown): boolean =>
    state === undefined || statePaths(value as StateValue).includes(state);
  for await (const { address, record } of runtime.records.list(runtime.records.keys.roots)) {
    if (unlessExpired(record, runtime.now) === undefined || (status !== undefined && record.status !== status))
      continue;
    // Only `migrate` can put an actor into another state than the stored one.
    if (record.version >= runtime.code.version && !isSelected(record.value)) continue;
    const { snapshot } = runtime.open(address, record);
    if (isSelected(snapshot.value)) yield { id: idOf(address), snapshot };
  }
}

async function* history(runtime: Runtime, address: Address): ReturnType<Actors["history"]> {
  const { records } = runtime;
  const record = existing(records, address, await records.read(address, new Call(records.clock)));
  const refs = new Refs(
    address,
    record,
    (to, event) => runtime.post(to, record.life, event),
    () => runtime.open(address, record).snapshot,
  );
  for (const { at, event, value } of await records.history(address, record))
    yield { at: new Date(at), event: refs.unpack(event) as { type: string }, value };
}

async function waitFor(
  runtime: Runtime,
  address: Address,
  condition: (snapshot: AnyMachineSnapshot) => boolean,
  call: Call,
): Promise<AnyMachineSnapshot> {
  const { store, keys, clock } = runtime.records;
  const { signal } = call;
  const watch = store.watch({ key: keys.actor(address) }, { changes: "every", ...(signal && { signal }) });
  const timer = call.hasTimeout ? clock.setTimer(() => void watch.close(), call.leftMs) : undefined;
  try {
    let exists = false;
    for await (const event of watch) {
      if (event.type !== "synced") exists = event.type === "put";
      if (!exists && event.type !== "reset") throw noSuchActor(address);
      if (event.type !== "put") continue;
      // With a `keepMs` of 0 the last snapshot has expired when it arrives, and it still counts.
      const record = recordOf(event.entry) as ActorRecord;
      const { snapshot } = runtime.open(address, record);
      if (condition(snapshot)) return snapshot;
      if (record.status !== "active") throw actorFinished(address, record);
    }
  } finally {
    if (timer !== undefined) clock.clearTimer(timer);
  }
  if (signal?.aborted === true)
    throw new QuorateError("CANCELLED", `the wait for ${describeActor(address)} was cancelled`);
  throw new QuorateError("TIMEOUT", `${describeActor(address)} has not met the condition in time`);
}

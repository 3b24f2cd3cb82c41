/** The calls of an ensemble about locks. What they need is loaded with the first of them: most clients use none. */
import type { EnsembleName } from "#machines/protocol/identifiers";
import type { LockGranted } from "#machines/protocol/lock";
import { checkKey, checkOptions, invalid } from "../arguments.ts";
import { isPassing } from "../call-errors.ts";
import type {
  CallOptions,
  Counter,
  Election,
  EnsembleClient,
  Leader,
  Lock,
  LockOptions,
  Semaphore,
  Term,
} from "../public-types.ts";
import type { ClientLocks } from "./locks.ts";
import type { SessionPorts } from "./session.ts";

/** Pause between two looks at who leads. */
const observeMs = 250;
/** Besides `timeoutMs` and `signal`. */
const lockOptions = ["mode", "ifAvailable", "session"];
const longestMs = 2 ** 31 - 1;

export type LockCalls = Pick<EnsembleClient, "session" | "lock" | "acquire" | "election" | "semaphore" | "counter">;

type Work<R> = (lock: Lock | undefined) => Promise<R>;

let loaded: Promise<typeof import("./locks.ts")> | undefined;

/** Once in a process. The simulator calls it before its time begins. */
export function loadLocks(): Promise<typeof import("./locks.ts")> {
  loaded ??= import("./locks.ts");
  return loaded;
}

/** The locks of a client. */
export class LockAccess {
  readonly #ports: SessionPorts;
  #made: Promise<ClientLocks> | undefined;

  constructor(ports: SessionPorts) {
    this.#ports = ports;
  }

  /** Made by the first call. */
  get(): Promise<ClientLocks> {
    this.#made ??= loadLocks().then(({ ClientLocks: Made }) => new Made(this.#ports));
    return this.#made;
  }

  receive(grant: LockGranted): void {
    void this.#made?.then(({ sessions }) => sessions.receive(grant));
  }

  /** While the client can still tell leaders that its sessions have ended. */
  async close(): Promise<void> {
    await (await this.#made)?.sessions.close();
  }
}

export function lockCalls(ensemble: EnsembleName, locks: LockAccess): LockCalls {
  const acquire = async (name: string, options: LockOptions = {}): Promise<Lock | undefined> => {
    checkKey(name);
    checkOptions(options, longestMs, lockOptions);
    const { sizeOf } = await loadLocks();
    return (await locks.get()).acquire(ensemble, "lock", name, sizeOf(options), options);
  };
  const lock = async <R>(name: string, second: LockOptions | Work<R>, third?: Work<R>): Promise<R> => {
    const [options, work] = typeof second === "function" ? [{}, second] : [second, third];
    if (typeof work !== "function") throw invalid("lock takes a function that works while the lock is held");
    const { whileHeld } = await loadLocks();
    return whileHeld(name, acquire(name, options), work);
  };
  return {
    session: async (options) => (await locks.get()).session(ensemble, options),
    lock: lock as LockCalls["lock"],
    acquire: acquire as LockCalls["acquire"],
    election: (name) => electionOf(ensemble, name, locks),
    semaphore: (name, permits) => semaphoreOf(ensemble, name, permits, locks),
    counter: (name) => counterOf(ensemble, name, locks),
  };
}

function electionOf(ensemble: EnsembleName, name: string, locks: LockAccess): Election {
  checkKey(name);
  const campaign: Election["campaign"] = async (options = {}) => {
    checkOptions(options, longestMs, [...lockOptions, "value"]);
    const [client, { sizeOf }] = await Promise.all([locks.get(), loadLocks()]);
    const { value, ...rest } = options;
    const term = await client.acquire(ensemble, "election", name, sizeOf({}), { ...rest, ifAvailable: false }, value);
    return term as Term;
  };
  const leader: Election["leader"] = async (options) => {
    const [client, { leaderOf }] = await Promise.all([locks.get(), loadLocks()]);
    return leaderOf((await client.holders(ensemble, "election", name, options)).holders[0] ?? null);
  };
  return {
    campaign,
    leader,
    run: async (work, options = {}) => {
      if (typeof work !== "function") throw invalid("run takes a function that works while this candidate leads");
      checkOptions(options, longestMs, [...lockOptions, "value"]);
      return (await locks.get()).run({ name, options, work, campaign: () => campaign(options) });
    },
    observe: (options = {}) => observe(ensemble, name, locks, options),
  };
}

/** Each answer is newer than the one before it, since reads are linearizable. It also tells of the changes in between. */
async function* observe(
  ensemble: EnsembleName,
  name: string,
  locks: LockAccess,
  options: CallOptions,
): AsyncGenerator<Leader | undefined, void> {
  const [client, { leaderOf }] = await Promise.all([locks.get(), loadLocks()]);
  let [last, cursor] = ["", ""];
  while (options.signal?.aborted !== true) {
    const seen = await client.holders(ensemble, "election", name, options, cursor).catch((error: unknown) => {
      if (options.signal?.aborted === true || isPassing(error)) return null;
      throw error;
    });
    cursor = seen?.cursor ?? cursor;
    for (const holder of seen === null ? [] : [...(seen.missed ?? []), seen.holders[0] ?? null]) {
      const text = JSON.stringify(holder);
      if (text !== last) yield leaderOf(holder);
      last = text;
    }
    await client.pause(observeMs);
  }
}

function semaphoreOf(ensemble: EnsembleName, name: string, permits: number, locks: LockAccess): Semaphore {
  checkKey(name);
  if (!(Number.isInteger(permits) && permits >= 1 && permits < 2 ** 31 - 1))
    throw invalid(`permits takes a whole number from 1, not ${String(permits)}`);
  return {
    acquire: async (options = {}) => {
      checkOptions(options, longestMs, [...lockOptions, "weight"]);
      const { weight = 1, ...rest } = options;
      if (!(Number.isInteger(weight) && weight >= 1 && weight <= permits))
        throw invalid(`weight takes a whole number from 1 to ${permits}, not ${String(weight)}`);
      return (await locks.get()).acquire(ensemble, "semaphore", name, { permits, weight }, rest);
    },
    available: async (options) => {
      const { holders, permits: set } = await (await locks.get()).holders(ensemble, "semaphore", name, options);
      if (set !== 0 && set !== permits) throw invalid(`the semaphore has ${set} permits, not ${permits}`);
      return permits - holders.reduce((sum, { weight }) => sum + weight, 0);
    },
  };
}

function counterOf(ensemble: EnsembleName, name: string, locks: LockAccess): Counter {
  checkKey(name);
  return {
    add: async (by = 1, options = {}) => {
      checkOptions(options, longestMs, ["once"]);
      const { once = "", ...call } = options;
      return (await locks.get()).add(ensemble, name, by, once, call);
    },
    get: async (options) => (await locks.get()).count(ensemble, name, options),
  };
}

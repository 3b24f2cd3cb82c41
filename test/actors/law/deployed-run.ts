/**
 * Runs a drawn machine as a durable actor on a real store, through restarts, deployments and failed steps. It does one
 * job at a time, so a seed repeats. A refusal is met as a user would: with a release that has the right `migrate`.
 */
import type { AnyStateMachine } from "xstate";
import { createDurable } from "#actors/calls/durable";
import { IndexGuard } from "#actors/calls/index-guard";
import { hasCode } from "#actors/errors";
import { Runtime } from "#actors/runtime";
import type { ActorRecord, JobOf } from "#actors/storage/actor-record";
import { addressIn, effectId, readWake } from "#actors/storage/keys";
import { resolveFailing } from "#actors/storage/operations";
import { type Listed, Records } from "#actors/storage/records";
import { dueStepJob, type EffectJob, runnableEffects, wakeKeyOf, wakeTime } from "#actors/storage/schedule";
import { Backlog } from "#actors/worker/backlog";
import { EffectRun } from "#actors/worker/effects";
import { Deadlines } from "#actors/worker/supervision";
import type { DurableKind, DurableOptions } from "#api/actors";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import type { Clock } from "#protocol/ports";
import type { EnsembleClient, Session } from "#services/types/public-types";
import { classes, type Edition, type EditionWorld, machineOf, migrationTo, termOf } from "./editions.ts";
import { type Ending, settled } from "./plain-run.ts";

export const startTime = 1_800_000_000_000;
const planned = "a planned failure";
let claims = 0;

export interface Deployment {
  readonly change?: Edition;
  readonly raisesVersion?: boolean;
  /** Whether its `migrate` covers all changes so far. */
  readonly isCareful?: boolean;
  readonly migratesAll?: boolean;
}

export class DeployedRun implements EditionWorld {
  now = startTime;
  actors!: DurableKind<AnyStateMachine>;
  edition: Edition = {};
  starts = 0;
  readonly actions: string[] = [];
  /** The message of each refusal. */
  readonly refusals: string[] = [];
  readonly #seed: number;
  readonly #store: EnsembleClient;
  readonly #session: Session;
  readonly #clock = Object.assign(Object.create(systemClock) as Clock, { wall: () => this.now });
  readonly #errors: { readonly error: unknown; readonly wasMended: boolean }[] = [];
  /** The effect id of each promise, by its input. */
  readonly #ids = new Map<string, string>();
  #worker!: Runtime;
  #givenUp = new AbortController();
  #version = 1;
  /** The edition for which `migrate` was written. */
  #mended: Edition = this.edition;
  #hasClasses: boolean;
  #hasOldTerms = false;
  #mustFail = false;
  #onPromise!: () => Promise<unknown>;

  constructor(seed: number, store: EnsembleClient, session: Session, hasClasses: boolean) {
    this.#seed = seed;
    this.#store = store;
    this.#session = session;
    this.#hasClasses = hasClasses;
    this.#launch();
  }

  start(): void {
    this.starts += 1;
  }

  step(): void {
    if (!this.#mustFail) return;
    this.#mustFail = false;
    throw new Error(planned);
  }

  action(text: string): void {
    this.actions.push(text.replace("'", ""));
  }

  promise(): Promise<unknown> {
    return this.#onPromise();
  }

  failNextStep(): void {
    this.#mustFail = true;
  }

  /** Aborts the attempt that is running, which the next process repeats. */
  restart(): void {
    this.#givenUp.abort();
    this.#launch();
  }

  /** The former process goes on with the attempt that it is running. */
  async deploy({ change, raisesVersion, isCareful, migratesAll }: Deployment): Promise<void> {
    if (change !== undefined) this.edition = { ...change, ...this.edition };
    if (isCareful === true) this.#mended = this.edition;
    if (raisesVersion === true || isCareful === true) this.#version += 1;
    this.#hasOldTerms ||= change?.hasNewTerms === true;
    this.#launch();
    if (migratesAll !== true) return;
    const [failure] = (await this.actors.migrateAll()).failed;
    if (failure === undefined) this.#hasOldTerms = false;
    else await this.#meet(failure.error);
  }

  /** Repeats a call until it is not refused. */
  async call<T>(make: (actors: DurableKind<AnyStateMachine>) => Promise<T>): Promise<T> {
    for (;;) {
      try {
        return await make(this.actors);
      } catch (error) {
        await this.#meet(error);
      }
    }
  }

  /** Runs the promise with this input. `meanwhile` happens during its first attempt. */
  async end(token: string, ending: Ending, meanwhile: () => Promise<void>): Promise<void> {
    let isFirst = true;
    this.#onPromise = async () => {
      const { signal } = this.#givenUp;
      if (isFirst) await ((isFirst = false), meanwhile());
      return signal.aborted ? new Promise(() => undefined) : settled(ending);
    };
    for (;;) {
      const found = promisesIn(await this.rest()).find(({ job }) => job.input === token);
      if (found === undefined) return;
      await this.#runEffect(found.address, found.job);
    }
  }

  /** Does all jobs that are due, apart from the promises that have not ended, and returns the family. */
  async rest(): Promise<Listed[]> {
    for (;;) {
      const family = await this.#family();
      const errors = this.#errors.splice(0);
      if (errors[0] !== undefined) await this.#meet(errors[0].error, errors[0].wasMended);
      else if (!(await this.#doJob(family))) return family;
    }
  }

  /** Returns the inputs of the pending promises. Each must still have its first effect id. */
  waitingIn(family: readonly Listed[]): string[] {
    const tokens = promisesIn(family).map(({ address, record, job }) => {
      const [token, id] = [job.input as string, effectId(address, record.life, job.seq)];
      if (id !== (this.#ids.get(token) ?? id)) throw new Error(`the promise ${token} has got another effect id`);
      this.#ids.set(token, id);
      return token;
    });
    return tokens.sort();
  }

  #launch(): void {
    const { edition } = this;
    const name = `deployed${this.#seed}`;
    const machine = machineOf(this.#seed, this, edition);
    // A former process can report its refusal after the next release has mended the actor.
    const wasMended = this.#mended === edition;
    const error = (cause: unknown): void => {
      if (!hasCode(cause, "INPUT_DROPPED", "ACTOR_FAILED")) this.#errors.push({ error: cause, wasMended });
    };
    const reporter = { error, warn: error, log: error };
    const index: DurableOptions["index"] = ({ context }) => [termOf(edition, context.hash)];
    const options = {
      ...{ version: this.#version, migrate: migrationTo(this.#mended), index, keepMs: Infinity, keepDropsMs: Infinity },
      classes: this.#hasClasses ? classes : undefined,
    };
    const ports = { clock: this.#clock, random: systemRandom, reporter, describe: () => null, workers: undefined };
    const records = new Records(this.#store, name, this.#clock, systemRandom);
    this.actors = createDurable(machine, { ...options, name, store: this.#store }, ports);
    this.#worker = new Runtime({ ...options, machine }, records, reporter);
    this.#givenUp = new AbortController();
    const guard = new IndexGuard(this.#worker);
    records.checkRevision = (address, record) => guard.checkRevision(address, record);
  }

  /** Throws the error unless the code has given cause for it. */
  async #meet(error: unknown, wasMended = this.#mended === this.edition): Promise<void> {
    if (!hasCode(error, "ACTOR_MISMATCH", "STEP_FAILED")) throw error;
    const { message } = error;
    const lacksClass = !this.#hasClasses && message.includes("option classes");
    const lacksTerms = this.#hasOldTerms && message.includes("migrateAll");
    if (!message.includes(planned) && !lacksClass && !lacksTerms && wasMended) throw error;
    this.refusals.push(message);
    if (message.includes(planned)) return;
    this.#hasClasses ||= lacksClass;
    await this.deploy({ isCareful: true, migratesAll: true });
  }

  async #family(): Promise<Listed[]> {
    const { roots, children } = this.#worker.records.keys;
    const entries = await this.#store.list({ start: roots, end: `${children.slice(0, -1)}0` }).toArray();
    const members = entries.filter(({ key }) => key.endsWith("}"));
    return members.map(({ key, value }) => ({ address: addressIn(key), record: value as ActorRecord }));
  }

  async #doJob(family: readonly Listed[]): Promise<boolean> {
    const { now } = this;
    const worker = this.#worker;
    const failing = family.find(({ record }) => record.jobs.some((job) => job.failure && wakeTime(job) > now));
    if (failing !== undefined)
      return (await resolveFailing(worker.records, failing.address, "retry", worker.workerCall())) > 0;
    for (const { address, record } of family) {
      const effect = runnableEffects(record).find((job) => job.kind === "action" || job.outcome !== undefined);
      if (effect !== undefined) await this.#runEffect(address, effect);
      else if (dueStepJob(record, now, now) === undefined) continue;
      else await worker.serve(readWake(worker.records.keys.wake("steps", now, address)), now);
      return true;
    }
    return false;
  }

  async #runEffect(address: string, job: EffectJob): Promise<void> {
    const worker = this.#worker;
    const backlog = new Backlog(worker, this.now);
    await new EffectRun(worker, readWake(wakeKeyOf(worker.records.keys, address, job)), {
      lease: { session: this.#session, givenUp: this.#givenUp, backlog, claims: (claims += 1) },
      stopped: this.#givenUp.signal,
      deadlines: new Deadlines(this.#clock),
      isAlone: false,
      turn: undefined,
      mayGoOn: () => false,
    }).run();
  }
}

function promisesIn(family: readonly Listed[]): (Listed & { readonly job: JobOf<"promise"> })[] {
  return family.flatMap((member) =>
    member.record.jobs.flatMap((job) => (job.kind === "promise" ? { ...member, job } : [])),
  );
}

/**
 * Keeps a promise behind the steps that its family had pending when the worker's session began, if they stop it (A3).
 * They may have waited through an outage. Once the shard has no such step, this costs nothing.
 */
import { NewerActorError } from "../errors.ts";
import { type Forecast, forecast, isStopped, type Scope } from "../family/forecast.ts";
import { isLivingMachine, lineageOf } from "../family/relatives.ts";
import type { Runtime } from "../runtime.ts";
import type { JobOf } from "../storage/actor-record.ts";
import type { Call } from "../storage/call.ts";
import { type Address, parentOf, readWake, unknownTimerSeq } from "../storage/keys.ts";
import type { Listed } from "../storage/records.ts";
import type { Postponed } from "./lane.ts";

/** A forecast that is forgotten beyond this number is only made again. */
const maxForecasts = 100_000;
const keysPerList = 32;
/** A postponed promise waits for the age of the session, within these bounds, so a long backlog costs few forecasts. */
const minPauseMs = 100;
const maxPauseMs = 5000;

/** The childless members of a fan-out depend on the same relatives, so one forecast serves them all. */
function groupOf({ address, record: { life, src, children } }: Listed, scope: Scope): string {
  if (scope === "whole") return JSON.stringify([scope, life, lineageOf(address)[0]]);
  return JSON.stringify(children.some(isLivingMachine) ? [life, address] : [life, parentOf(address), src]);
}

export class Backlog {
  /** The steps that were due until this time belong to it. */
  readonly time: number;
  readonly #runtime: Runtime;
  /** The forecasts that are under way or finished, by `groupOf`. */
  readonly #forecasts = new Map<string, Promise<Forecast | undefined>>();
  /** The wake keys before this one are those of unknown timers, for which nothing waits. */
  #start: string;
  #isEmpty = false;

  constructor(runtime: Runtime, time: number) {
    this.#runtime = runtime;
    this.time = Math.ceil(time);
    this.#start = runtime.records.keys.dueAt("steps", 0);
  }

  /** Postpones a promise that the lane of steps is going to stop. */
  async hear(actor: Listed, promise: JobOf<"promise">): Promise<Postponed | undefined> {
    if (this.#isEmpty) return undefined;
    let found = await this.#stopping(actor, promise, "near");
    if (found?.isPartial === true) found = await this.#stopping(actor, promise, "whole");
    if (found === undefined) return undefined;
    return { pauseMs: Math.min(maxPauseMs, Math.max(minPauseMs, this.#runtime.now - this.time)) };
  }

  /** Returns the forecast if it stops the promise. One that does is renewed after a pause, because it may be wrong. */
  async #stopping(actor: Listed, promise: JobOf<"promise">, scope: Scope): Promise<Forecast | undefined> {
    const group = groupOf(actor, scope);
    const askedAt = this.#runtime.records.clock.now();
    for (;;) {
      const shared = this.#forecasts.get(group) ?? this.#share(group, this.#forecast(actor, scope));
      const found = await shared;
      if (found === undefined || !isStopped(found, actor, promise)) return undefined;
      if (askedAt - found.madeAt < minPauseMs) return found;
      if (this.#forecasts.get(group) === shared) this.#forecasts.delete(group);
    }
  }

  #share(group: string, shared: Promise<Forecast | undefined>): Promise<Forecast | undefined> {
    this.#forecasts.set(group, shared);
    shared.catch(() => this.#forecasts.delete(group));
    return shared;
  }

  async #forecast(actor: Listed, scope: Scope): Promise<Forecast | undefined> {
    const call = this.#runtime.workerCall();
    if (!(await this.#mayHaveSteps(actor.address, call))) this.#isEmpty = true;
    if (this.#isEmpty || this.#forecasts.size >= maxForecasts) this.#forecasts.clear();
    if (this.#isEmpty) return undefined;
    return forecast(this.#runtime, actor, this.time, scope, call).catch((error: unknown) => {
      // A relative that a newer release has written cannot be read.
      if (error instanceof NewerActorError) return undefined;
      throw error;
    });
  }

  async #mayHaveSteps(address: Address, call: Call): Promise<boolean> {
    const { records } = this.#runtime;
    const shard = await records.shardOf(address, call);
    const range = { start: this.#start, end: records.keys.dueAt("steps", this.time + 1) };
    const entries = await shard.list(range, { limit: keysPerList, values: false, ...call.next() }).toArray();
    if (entries.some(({ key }) => readWake(key).seq !== unknownTimerSeq)) return true;
    this.#start = entries.at(-1)?.key ?? this.#start;
    return entries.length === keysPerList;
  }
}

/**
 * Keeps a promise behind the steps that its family had pending when the worker's session began, if they stop it (A3).
 * They may have waited through an outage. Once the shard has no such step, this costs nothing.
 */
import { NewerActorError } from "../errors.ts";
import { type Forecast, forecast, isStopped } from "../family/forecast.ts";
import { isLivingMachine } from "../family/relatives.ts";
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
function groupOf({ address, record: { life, src, children } }: Listed): string {
  return JSON.stringify(children.some(isLivingMachine) ? [life, address] : [life, parentOf(address), src]);
}

export class Backlog {
  /** The steps that were due until this time belong to it. */
  readonly time: number;
  readonly #runtime: Runtime;
  /** The forecasts that are under way or stop nothing, by `groupOf`. */
  readonly #forecasts = new Map<string, Promise<Forecast | undefined>>();
  /** The wake keys before this one are those of unknown timers, for which nothing waits. */
  #start: string;
  #isEmpty = false;

  constructor(runtime: Runtime, time: number) {
    this.#runtime = runtime;
    this.time = Math.ceil(time);
    this.#start = runtime.records.keys.dueAt("steps", 0);
  }

  /** Postpones a promise that the lane of steps is going to stop. If it is left after all, it gets a new forecast. */
  async hear(actor: Listed, promise: JobOf<"promise">, call: Call): Promise<Postponed | undefined> {
    const stops = this.#isEmpty ? undefined : await this.#sharedForecast(actor, call);
    if (stops === undefined || !isStopped(stops, actor, promise)) return undefined;
    return { pauseMs: Math.min(maxPauseMs, Math.max(minPauseMs, this.#runtime.now - this.time)) };
  }

  #sharedForecast(actor: Listed, call: Call): Promise<Forecast | undefined> {
    const group = groupOf(actor);
    let shared = this.#forecasts.get(group);
    if (shared !== undefined) return shared;
    this.#forecasts.set(group, (shared = this.#forecast(actor, call)));
    const forget = (): boolean => this.#forecasts.delete(group);
    shared.then((found) => found !== undefined && forget(), forget);
    return shared;
  }

  async #forecast(actor: Listed, call: Call): Promise<Forecast | undefined> {
    if (!(await this.#mayHaveSteps(actor.address, call))) this.#isEmpty = true;
    if (this.#isEmpty || this.#forecasts.size >= maxForecasts) this.#forecasts.clear();
    if (this.#isEmpty) return undefined;
    return forecast(this.#runtime, actor, this.time, call).catch((error: unknown) => {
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

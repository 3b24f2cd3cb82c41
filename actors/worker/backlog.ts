/**
 * Keeps a promise behind the steps that its family had pending when the worker's session began, if they stop it (A3).
 * They may have waited through an outage. Once the shard has no such step, this costs nothing.
 */
import { hasCode, isJobFailure, NewerActorError } from "../errors.ts";
import { type Forecast, forecast, readFamily, stepsUntilStop } from "../family/forecast.ts";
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
  /** The steps that a promise is making for each family, by its `life`. */
  readonly #steps = new Map<string, Promise<void>>();
  /** The wake keys before this one are those of unknown timers, for which nothing waits. */
  #start: string;
  #isEmpty = false;

  constructor(runtime: Runtime, time: number) {
    this.#runtime = runtime;
    this.time = Math.ceil(time);
    this.#start = runtime.records.keys.dueAt("steps", 0);
  }

  /**
   * Postpones a promise until the steps that should stop it are made. One promise of a family makes them, and the others
   * hold no slot meanwhile. A promise that is left afterwards gets a new forecast.
   */
  async hear(actor: Listed, promise: JobOf<"promise">, call: Call): Promise<Postponed | undefined> {
    const found = this.#isEmpty ? undefined : await this.#sharedForecast(actor, call);
    const count = found === undefined ? Infinity : stepsUntilStop(found, actor, promise);
    if (count === Infinity) return undefined;
    const { life } = actor.record;
    let until = this.#steps.get(life);
    if (until !== undefined) return { until };
    until = readFamily(this.#runtime, actor, this.time, call)
      .then((relatives) => this.#runtime.order.performOldest(relatives, count, this.time, call))
      .finally(() => this.#steps.delete(life));
    this.#steps.set(life, until);
    try {
      await until;
      return { until };
    } catch (error) {
      // A relative holds no promise back if it is failing or damaged, or if only newer code can serve it.
      if (error instanceof NewerActorError || isJobFailure(error) || hasCode(error, "CORRUPT")) return undefined;
      throw error;
    }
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

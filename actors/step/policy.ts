/** Checks the option `effects`, and finds the policy of an effect. */
import type { AnyStateMachine } from "xstate";
import { suggestionFor } from "#common/nearest-name";
import { isBuiltInAction, isPromiseLogic } from "#common/xstate-internals";
import { formatArgument, formatNumber, invalid } from "#services/rpc/arguments";
import type { Code } from "./code.ts";
import { checkedVerdict } from "../errors.ts";
import { pacedLane } from "../storage/keys.ts";
import { actionNamesOf, childLogicOf, familyOf } from "./logic.ts";
import { defaultBackoff, type Job } from "../storage/actor-record.ts";
import type { DurableEffects, EffectPolicy } from "../types.ts";

/** This is the longest delay of a timer in Node.js. */
const maxTimeoutMs = 2 ** 31 - 1;
const maxRateLimit = 1_000_000;
const policyFields = ["attempts", "delayMs", "maxDelayMs", "timeoutMs", "retryIf", "retryAfterMs", "rate"];

export type Rate = NonNullable<EffectPolicy["rate"]>;

export interface Policy {
  readonly attempts: number;
  readonly delayMs: number;
  readonly maxDelayMs: number;
  readonly timeoutMs: number | undefined;
  readonly retryIf: EffectPolicy["retryIf"];
  readonly retryAfterMs: EffectPolicy["retryAfterMs"];
}

/** A field that the effect's own policy lacks comes from that of "*". */
export function policyOf({ effects = {} }: Code, kind: "action" | "promise", name: string): Policy {
  const own = Object.hasOwn(effects, name) ? effects[name] : undefined;
  const field = <K extends keyof EffectPolicy>(key: K): EffectPolicy[K] | undefined =>
    own?.[key] ?? effects["*"]?.[key];
  const delayMs = field("delayMs") ?? defaultBackoff.delayMs;
  return {
    attempts: field("attempts") ?? (kind === "promise" ? 1 : Infinity),
    delayMs,
    maxDelayMs: field("maxDelayMs") ?? Math.max(delayMs, defaultBackoff.maxDelayMs),
    timeoutMs: field("timeoutMs"),
    retryIf: field("retryIf"),
    retryAfterMs: field("retryAfterMs"),
  };
}

export function rateOf({ effects }: Code, name: string): Rate | undefined {
  return effects && ((Object.hasOwn(effects, name) ? effects[name]?.rate : undefined) ?? effects["*"]?.rate);
}

/** Returns what a job of this effect stores, so that it waits in the lane of its rate. */
export function laneOf(code: Code, name: string): Pick<Job, "lane"> | undefined {
  return rateOf(code, name) && { lane: pacedLane(name) };
}

/**
 * Returns the pause that `retryAfterMs` asks for. A negative one, as from a date in the past, is none.
 * @throws QuorateError INVALID_ARGUMENT for a result that is no such pause; what the function throws.
 */
export function requestedPause({ retryAfterMs }: Policy, error: unknown): number | undefined {
  const ms: unknown = retryAfterMs?.(error);
  if (ms === undefined || ms === null) return undefined;
  if (typeof ms === "number" && ms <= maxTimeoutMs) return Math.max(0, ms);
  checkedVerdict("retryAfterMs", ms);
  throw invalid(`retryAfterMs must return undefined or up to ${maxTimeoutMs} milliseconds, not ${formatNumber(ms)}`);
}

/** @throws QuorateError INVALID_ARGUMENT unless `table` is a plain object with no other names than `known`. */
export function checkTable(what: string, table: unknown, noun: string, known: readonly string[]): void {
  if (typeof table !== "object" || table === null)
    throw invalid(`${what} must be an object, not ${formatArgument(table)}`);
  const tag = Object.prototype.toString.call(table).slice("[object ".length, -1);
  if (tag !== "Object") throw invalid(`${what} must be a plain object, not ${tag}`);
  const unknown = Object.keys(table).find((name) => !known.includes(name));
  if (unknown !== undefined)
    throw invalid(`${what} names ${formatArgument(unknown)}, which is no ${noun}${suggestionFor(unknown, known)}`);
}

/** Returns the names of the promises and named actions of a machine and its descendants. */
export function effectNamesOf(root: AnyStateMachine): string[] {
  return [...familyOf(root)].flatMap((machine) => [
    ...actionNamesOf(machine).filter((name) => !isBuiltInAction(machine.implementations.actions[name] ?? {})),
    ...childLogicOf(machine).flatMap(([src, logic]) => (isPromiseLogic(logic) ? [src] : [])),
  ]);
}

function checkRate(what: string, rate: Rate): void {
  checkTable(what, rate, "field of a rate", ["limit", "perMs"]);
  const { limit, perMs } = rate;
  if (!Number.isInteger(limit) || limit < 1 || limit > maxRateLimit)
    throw invalid(`${what}.limit must be a whole number from 1 to ${maxRateLimit}, not ${formatNumber(limit)}`);
  if (!(typeof perMs === "number" && perMs >= 1 && perMs <= maxTimeoutMs))
    throw invalid(`${what}.perMs must be from 1 to ${maxTimeoutMs} milliseconds, not ${formatNumber(perMs)}`);
}

/** @throws QuorateError INVALID_ARGUMENT */
export function checkEffects(root: AnyStateMachine, effects: DurableEffects<string>): void {
  checkTable("effects", effects, "promise or action of the machine or its children", ["*", ...effectNamesOf(root)]);
  for (const [name, policy] of Object.entries(effects as Record<string, EffectPolicy>)) {
    const what = `effects[${formatArgument(name)}]`;
    checkTable(what, policy, "field of a policy", policyFields);
    const { attempts = 1, delayMs = 0, maxDelayMs = Infinity, rate } = policy;
    if (!(Number.isSafeInteger(attempts) || attempts === Infinity) || attempts < 1)
      throw invalid(`${what}.attempts must be a whole number from 1 on, or Infinity, not ${formatNumber(attempts)}`);
    for (const field of ["delayMs", "maxDelayMs", "timeoutMs"] as const) {
      const ms = policy[field];
      const min = field === "timeoutMs" ? 1 : 0;
      if (ms !== undefined && !(typeof ms === "number" && ms >= min && ms <= maxTimeoutMs))
        throw invalid(`${what}.${field} must be from ${min} to ${maxTimeoutMs} milliseconds, not ${formatNumber(ms)}`);
    }
    if (maxDelayMs < delayMs) throw invalid(`${what}.maxDelayMs must not be below its delayMs`);
    for (const field of ["retryIf", "retryAfterMs"] as const) {
      const given = policy[field];
      if (given !== undefined && typeof given !== "function") throw invalid(`${what}.${field} must be a function`);
      if (given?.constructor.name === "AsyncFunction") throw invalid(`${what}.${field} cannot be async`);
    }
    if (rate !== undefined) checkRate(`${what}.rate`, rate);
  }
}

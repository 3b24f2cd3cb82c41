/** Checks the option `effects`, and finds the policy of an effect. */
import type { AnyStateMachine } from "xstate";
import { suggestionFor } from "#common/nearest-name";
import { isBuiltInAction, isPromiseLogic } from "#common/xstate-internals";
import { formatArgument, formatNumber, invalid } from "#services/rpc/arguments";
import type { Code } from "./code.ts";
import { actionNamesOf, childLogicOf, familyOf } from "./logic.ts";
import { defaultBackoff } from "./record.ts";
import type { EffectPolicy } from "./types.ts";

/** This is the longest delay of a timer in Node.js. */
const maxTimeoutMs = 2 ** 31 - 1;

export interface Policy {
  readonly attempts: number;
  readonly delayMs: number;
  readonly maxDelayMs: number;
  readonly timeoutMs: number | undefined;
  readonly retryIf: EffectPolicy["retryIf"];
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
  };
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

/** @throws QuorateError INVALID_ARGUMENT */
export function checkEffects(root: AnyStateMachine, effects: Readonly<Record<string, EffectPolicy>>): void {
  const names = [...familyOf(root)].flatMap((machine) => [
    ...actionNamesOf(machine).filter((name) => !isBuiltInAction(machine.implementations.actions[name] ?? {})),
    ...childLogicOf(machine).flatMap(([src, logic]) => (isPromiseLogic(logic) ? [src] : [])),
  ]);
  checkTable("effects", effects, "promise or action of the machine or its children", ["*", ...names]);
  for (const [name, policy] of Object.entries(effects)) {
    const what = `effects[${formatArgument(name)}]`;
    checkTable(what, policy, "field of a policy", ["attempts", "delayMs", "maxDelayMs", "timeoutMs", "retryIf"]);
    const { attempts = 1, delayMs = 0, maxDelayMs = Infinity, retryIf } = policy;
    if (!(Number.isSafeInteger(attempts) || attempts === Infinity) || attempts < 1)
      throw invalid(`${what}.attempts must be a whole number from 1 on, or Infinity, not ${formatNumber(attempts)}`);
    for (const field of ["delayMs", "maxDelayMs", "timeoutMs"] as const) {
      const [ms, min] = [policy[field], field === "timeoutMs" ? 1 : 0];
      if (ms !== undefined && !(typeof ms === "number" && ms >= min && ms <= maxTimeoutMs))
        throw invalid(`${what}.${field} must be from ${min} to ${maxTimeoutMs} milliseconds, not ${formatNumber(ms)}`);
    }
    if (maxDelayMs < delayMs) throw invalid(`${what}.maxDelayMs must not be below its delayMs`);
    if (retryIf !== undefined && typeof retryIf !== "function") throw invalid(`${what}.retryIf must be a function`);
    if (retryIf?.constructor.name === "AsyncFunction") throw invalid(`${what}.retryIf cannot be async`);
  }
}

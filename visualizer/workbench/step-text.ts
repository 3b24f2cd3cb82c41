/** Words the moves of a simulation, and their outcomes. */
import { isDeepStrictEqual, types } from "node:util";
import { leafPaths } from "#coverage/engine/chart";
import { baseOf } from "#coverage/engine/step";
import { literal } from "#coverage/engine/values";
import { nextDueMs, type Step, type World } from "#coverage/engine/world";
import { shorten } from "../chart/text.ts";
import { delayText } from "../chart/wording.ts";
import type { AppliedMove, Moves, OfferedMove } from "./moves.ts";
import type { InputOption } from "./page-protocol.ts";

const maxCodeLength = 300;
const maxJsonLength = 16_000;

export function guardText({ definition }: Moves, id: string): string {
  return definition.transitions.find((transition) => transition.id === id)?.guard ?? id;
}

export function code(value: unknown): string {
  try {
    return value === undefined ? "" : shorten(literal(value).replaceAll(/\n\s*/g, " "), maxCodeLength);
  } catch {
    return "(cannot be written as code)";
  }
}

type Proposal = Pick<InputOption, "payload" | "beyondJson">;

export const none: Proposal = { payload: "", beyondJson: "" };

/** Splits a proposed value into the JSON that a user could type, and the rest, such as functions and dates. */
export function proposalOf(proposed: unknown): Proposal {
  const rest: string[] = [];
  function keepJson(this: Readonly<Record<string, unknown>>, key: string): unknown {
    // `JSON.stringify` has already turned its second argument from a date into a string.
    const value = this[key];
    if (value === undefined || isJsonShaped(value)) return value;
    rest.push(key === "" ? code(value) : `${key}: ${code(value)}`);
    return undefined;
  }
  try {
    const payload = (JSON.stringify(proposed, keepJson) as string | undefined) ?? "";
    if (payload.length <= maxJsonLength) return { payload, beyondJson: shorten(rest.join(", "), maxCodeLength) };
  } catch {
    // A cyclic value has no JSON.
  }
  return { payload: "", beyondJson: code(proposed) };
}

function isJsonShaped(value: unknown): boolean {
  if (typeof value !== "object")
    return typeof value === "string" || typeof value === "boolean" || Number.isFinite(value);
  if (value === null || Array.isArray(value)) return true;
  const prototype: unknown = Object.getPrototypeOf(value);
  return prototype === null || Object.getPrototypeOf(prototype) === null;
}

export function describeInput(
  moves: Moves,
  world: World,
  { input, move }: OfferedMove,
): Pick<InputOption, "kind" | "name"> & Proposal {
  const actor = moves.subjectOf(world, move)?.shown ?? move.target;
  if (input === undefined)
    return {
      kind: move.case === "done" ? "resolve" : "reject",
      name: actor,
      ...none,
    };
  if (input.kind === "advance")
    return { kind: "timer", name: delayText(input.ms ?? (nextDueMs(world) ?? 0) - world.nowMs), ...none };
  if (input.kind === "settle") {
    const kind = "done" in input.outcome ? "resolve" : "error" in input.outcome ? "reject" : "snapshot";
    const value: unknown = Object.values(input.outcome)[0];
    // A typed string becomes the message of an error.
    const isPlainError = kind === "reject" && types.isNativeError(value) && Object.keys(value).length === 0;
    return { kind, name: actor, ...proposalOf(isPlainError ? value.message : value) };
  }
  try {
    const fields = Object.entries(moves.inputs.eventOf(world, input) ?? {}).filter(([name]) => name !== "type");
    return {
      kind: "event",
      name: input.type,
      ...(fields.length === 0 ? none : proposalOf(Object.fromEntries(fields))),
    };
  } catch {
    // The preview reports the error of the model's payload function.
    return { kind: "event", name: input.type, ...none };
  }
}

export function outcomeText(moves: Moves, before: World | undefined, step: Step): string {
  if (step.error !== null) return `fails: ${step.error}`;
  const old = leafPaths(before?.snapshot.value);
  const entered = leafPaths(step.world.snapshot.value).filter((leaf) => !old.includes(leaf));
  if (entered.length > 0) return `→ ${entered.join(", ")}`;
  if (before === undefined) return "";
  if (step.taken.length > 0) {
    const [was, now] = [before, step.world].map(({ snapshot }) => Object(snapshot.context) as Record<string, unknown>);
    const changed = Object.keys({ ...was, ...now }).filter((name) => !isDeepStrictEqual(was?.[name], now?.[name]));
    return changed.length === 0 ? "no change of state" : `sets ${changed.join(", ")}`;
  }
  // XState also tries the eventless transitions after an event that it has not taken.
  const refusing = step.outcomes.filter(
    ({ transition, condition, value }) => condition === "" && !value && moves.chart.byId.get(transition)?.event !== "",
  );
  const guards = new Set(refusing.map(({ transition }) => `[${guardText(moves, transition)}]`));
  return guards.size === 0 ? "ignored" : `refused by ${[...guards].join(", ")}`;
}

/** Returns the text of a move in the path: its name, its payload, and the guards that it overrides. */
export function moveText(moves: Moves, { move }: AppliedMove, before: World | undefined, inputJson = ""): string {
  const overrides = Object.entries(move.guards).map(
    ([key, value]) => `${value ? "if" : "unless"} ${moves.chart.byId.has(key) ? guardText(moves, key) : key}`,
  );
  const parts = before === undefined ? ["start", inputJson] : nameAndPayload(moves, before, move);
  return [...parts, ...overrides].filter((part) => part !== "").join(" ");
}

function nameAndPayload(moves: Moves, world: World, move: AppliedMove["move"]): string[] {
  const input = move.json === undefined ? moves.inputs.named(world, baseOf(move)) : undefined;
  if (move.kind === "advance") {
    const ms = move.ms ?? (input?.kind === "advance" ? input.ms : undefined);
    return [moves.subjectOf(world, move)?.shown ?? `wait ${delayText(ms ?? 0)}`];
  }
  const { kind, name, payload, beyondJson } = describeInput(moves, world, { input, move });
  const json = move.json ?? payload;
  if (move.kind === "send") return [move.target, json === "{}" ? "" : json, beyondJson];
  const end = kind === "resolve" ? "done" : kind === "reject" ? "failed" : kind;
  // The error of an actor whose model names none has the message "failed".
  return [name, end, json === `"${end}"` ? "" : json, beyondJson];
}

/** Describes a simulation for the page. */
import { types } from "node:util";
import type { AnyActorRef } from "xstate";
import { isMachine } from "#coverage/engine/model";
import { PlainReader } from "../application/plain-data.ts";
import { activePaths, leafPaths } from "#coverage/engine/chart";
import { describeEffect } from "#coverage/run/test-chart";
import { literal } from "#coverage/engine/values";
import { isAnonymousId, nextDueMs, type Step, type World } from "#coverage/engine/world";
import { baseOf } from "#coverage/engine/step";
import { shorten } from "../chart/text.ts";
import { delayText, eventName } from "../chart/wording.ts";
import type { InputOption, SimulationView, WorkbenchStep } from "./page-protocol.ts";
import { type AppliedMove, type Moves, type OfferedMove } from "./moves.ts";
import type { Simulation } from "./simulation.ts";

const maxCodeLength = 300;
const maxJsonLength = 16_000;

export function viewOf(simulation: Simulation): SimulationView {
  const { moves, path, world, answers, notice } = simulation;
  if (world === undefined)
    return { steps: [], isDone: false, context: {}, inputs: [], guards: [], enabled: [], notice };
  const isDone = world.snapshot.status !== "active";
  const active = new Set(isDone ? [] : ["", ...activePaths(world.snapshot.value)]);
  const trials = moves.offered(world).flatMap((offered) => {
    const step = moves.apply(world, { ...offered.move, guards: answers })?.step;
    return step === undefined ? [] : [{ offered, step }];
  });
  const enabled = moves.chart.transitions.filter(({ source }) => active.has(source));
  // Eventless transitions of the next states, and of the start, are decided in the same step.
  const evaluated = [...trials, ...(path.length === 1 ? path : [])].flatMap(({ step }) =>
    step.outcomes.map(({ transition }) => transition),
  );
  const relevant = moves.chart.transitions.filter(
    (one) => one.guarded && (enabled.includes(one) || evaluated.includes(one.id) || moves.guardKey(one.id) in answers),
  );
  // The answer for a named guard holds whatever its params are.
  const guards = new Map(
    relevant.map(({ id }) => [
      moves.guardKey(id),
      moves.guardKey(id) === id ? guardText(moves, id) : moves.guardKey(id),
    ]),
  );
  return {
    steps: path.map((applied, at) => stepOf(moves, applied, path[at - 1]?.step.world, simulation.inputJson)),
    isDone,
    context: new PlainReader(() => 0).read(world.snapshot.context),
    contextBefore: new PlainReader(() => 0).read((path.at(-2)?.step.world ?? world).snapshot.context),
    inputs: trials.map(({ offered, step }) => ({
      ...describeInput(moves, world, offered),
      label: baseOf(offered.move),
      preview: outcomeText(moves, world, step),
      ...(simulation.mustWait(world, offered) && { ...none, preview: "", isWaiting: true }),
    })),
    guards: [...guards].map(([key, text]) => ({
      key,
      text,
      answer: answers[key] === undefined ? "auto" : `${answers[key]}`,
    })),
    enabled: enabled.map(({ id }) => id),
    notice,
  };
}

function guardText({ definition }: Moves, id: string): string {
  return definition.transitions.find((transition) => transition.id === id)?.guard ?? id;
}

function code(value: unknown): string {
  try {
    return value === undefined ? "" : shorten(literal(value).replaceAll(/\n\s*/g, " "), maxCodeLength);
  } catch {
    return "(cannot be written as code)";
  }
}

type Proposal = Pick<InputOption, "payload" | "beyondJson">;

const none: Proposal = { payload: "", beyondJson: "" };

/** Splits a proposed value into the JSON that a user could type, and the rest, such as functions and dates. */
function proposalOf(proposed: unknown): Proposal {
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

/** XState numbers a child that is spawned without an id, as `x:22`. The name of its logic says more. */
function actorNameOf({ chart }: Moves, world: World | undefined, id: string): string {
  const children = Object.entries(world?.snapshot.children ?? {}) as readonly [string, AnyActorRef | undefined][];
  // XState keeps a child of `spawnChild` without an id under the key "undefined".
  const unnamedId = "undefined";
  const [, child] = children.find(([key, one]) => (id === unnamedId ? key : one?.id) === id) ?? [];
  const src = id === unnamedId || isAnonymousId(id) ? child?.src : undefined;
  const name = typeof src === "string" ? src : isMachine(src) ? src.id : undefined;
  if (id === unnamedId) return name ?? "the spawned actor";
  return chart.actors.get(id) ?? (name === undefined ? id : `${name} (${id})`);
}

function describeInput(
  moves: Moves,
  world: World,
  { input, move }: OfferedMove,
): Omit<InputOption, "label" | "preview"> {
  const actorName = (id: string): string => actorNameOf(moves, world, id);
  if (input === undefined)
    return {
      kind: move.case === "done" ? "resolve" : "reject",
      name: actorName(move.target),
      ...none,
    };
  if (input.kind === "advance")
    return { kind: "timer", name: delayText(input.ms ?? (nextDueMs(world) ?? 0) - world.nowMs), ...none };
  if (input.kind === "settle") {
    const kind = "done" in input.outcome ? "resolve" : "error" in input.outcome ? "reject" : "snapshot";
    const value: unknown = Object.values(input.outcome)[0];
    // A typed string becomes the message of an error.
    const isPlainError = kind === "reject" && types.isNativeError(value) && Object.keys(value).length === 0;
    return { kind, name: actorName(input.child), ...proposalOf(isPlainError ? value.message : value) };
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

function outcomeText(moves: Moves, before: World | undefined, step: Step): string {
  if (step.error !== null) return `fails: ${step.error}`;
  const old = leafPaths(before?.snapshot.value);
  const entered = leafPaths(step.world.snapshot.value).filter((leaf) => !old.includes(leaf));
  if (entered.length > 0) return `→ ${entered.join(", ")}`;
  if (step.taken.length > 0 || before === undefined) return "stays";
  const refusing = step.outcomes.filter(({ condition, value }) => condition === "" && !value);
  const guards = new Set(refusing.map(({ transition }) => `[${guardText(moves, transition)}]`));
  return guards.size === 0 ? "ignored" : `refused by ${[...guards].join(", ")}`;
}

function stepOf(
  moves: Moves,
  { move, step }: AppliedMove,
  before: World | undefined,
  inputJson: string,
): WorkbenchStep {
  const { actors } = moves.chart;
  const { kind, guards, json = "" } = move;
  const waitedMs = step.world.nowMs - (before?.nowMs ?? 0);
  const actor = actorNameOf(moves, before, move.target);
  const [, end, rest] = /^(done|error)\b(.*)/s.exec(move.case) ?? [];
  const outcome =
    end === undefined ? baseOf({ ...move, target: actor }) : `${actor} ${end === "done" ? end : "failed"}${rest}`;
  const base = kind === "start" ? kind : kind === "settle" ? outcome : baseOf(move);
  // A delay is named as in the chart, although earlier steps have used up a part of it.
  const timer = before?.timers.find(
    ({ dueMs, event }) => dueMs === step.world.nowMs && event.type.startsWith("xstate.after."),
  );
  const name =
    waitedMs > 0
      ? timer === undefined
        ? `wait ${delayText(waitedMs)}`
        : eventName(moves.definition, timer.event.type)
      : base;
  const overrides = Object.entries(guards).map(
    ([key, value]) => `${value ? "if" : "unless"} ${moves.chart.byId.has(key) ? guardText(moves, key) : key}`,
  );
  return {
    label: [name, before === undefined ? inputJson : "", kind === "send" && json === "{}" ? "" : json, ...overrides]
      .filter((part) => part !== "")
      .join(" "),
    states: leafPaths(step.world.snapshot.value),
    taken: step.taken,
    outcome: outcomeText(moves, before, step),
    effects: step.effects.map((effect) => {
      const described = describeEffect(effect, actors);
      return Array.isArray(described) ? `${String(described[0])} ${code(described[1])}` : String(described);
    }),
  };
}

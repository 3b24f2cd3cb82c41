/**
 * Finds the context fields that affect a machine's behaviour: the fields that guards and delays read, and the fields that those are
 * computed from. Exploration ignores the other fields, which would only multiply equivalent states.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { definitionsOf, nodesBelow } from "../chart.ts";
import { attempt, resetOperationLimit, isPlain, recordingProxy, proxyPath, type Uses } from "./recording-proxy.ts";
import { isActorRef, tagOf } from "../values.ts";

/** A context field that an action assigns, and the context paths that the assigned value depends on. */
interface FieldWrite {
  readonly field: string;
  readonly reads: readonly string[];
}

type Assigner = (args: object, params: unknown) => unknown;
interface Builtin {
  readonly assignment?: Assigner | Readonly<Record<string, unknown>>;
  readonly collect?: Assigner;
}

const rootOf = (path: string): string => path.split(".", 1)[0] ?? "";

/** Extends `deciding`, the paths that guards and delays read, with the paths that they are computed from. */
export function relevantPaths(machine: AnyStateMachine, deciding: ReadonlySet<string>): string[] {
  const writes = writesOf(machine);
  const relevant = new Set(deciding);
  for (let size = -1; size !== relevant.size;) {
    size = relevant.size;
    const roots = new Set([...relevant].map(rootOf));
    for (const { field, reads } of writes.filter((write) => roots.has(write.field)))
      for (const read of reads) if (rootOf(read) !== field && !roots.has(rootOf(read))) relevant.add(read);
  }
  // A path is dropped if a longer path below it is in the list, because only that part of the value is read.
  const all = [...relevant].sort();
  return all.filter((path) => !all.some((other) => other.startsWith(`${path}.`)));
}

function writesOf(machine: AnyStateMachine): FieldWrite[] {
  const named = machine.implementations.actions as Readonly<Record<string, unknown>>;
  const inline = nodesBelow(machine.root as AnyStateNode).flatMap((node) => [
    ...(node.entry as readonly unknown[]),
    ...(node.exit as readonly unknown[]),
    ...definitionsOf(node).flatMap(({ actions }) => actions as readonly unknown[]),
  ]);
  return [...Object.values(named), ...inline].flatMap((action) => writesOfAction(action, machine));
}

function writesOfAction(action: unknown, machine: AnyStateMachine): FieldWrite[] {
  if (typeof action !== "function") return [];
  const { assignment, collect } = action as Builtin;
  if (collect !== undefined) {
    const found: FieldWrite[] = [];
    const uses: Uses = new Map();
    const enqueue = Object.assign(() => undefined, {
      assign: (inner: unknown) => void found.push(...writesOfAssignment(inner as never)),
    });
    const others = new Proxy(enqueue, { get: (target, name) => (name === "assign" ? target.assign : () => undefined) });
    const check = (guard: unknown): boolean => {
      const name = typeof guard === "string" ? guard : (guard as { readonly type?: string } | null)?.type;
      const run = typeof guard === "function" ? guard : machine.implementations.guards[name ?? ""];
      if (typeof run === "function") runOnProxies(run as Assigner, uses);
      return true;
    };
    runOnProxies(collect, uses, { enqueue: others, check });
    // The fields that an `enqueueActions` callback reads control which assignments it enqueues.
    return found.map(({ field, reads }) => ({ field, reads: [...reads, ...uses.keys()] }));
  }
  return writesOfAssignment(assignment);
}

function writesOfAssignment(assignment: Builtin["assignment"]): FieldWrite[] {
  if (assignment === undefined) return [];
  if (typeof assignment === "function") {
    const uses: Uses = new Map();
    const made = runOnProxies(assignment, uses);
    if (!isPlain(made)) return [];
    const reads = [...uses.keys()];
    return Object.keys(made)
      .filter((field) => proxyPath(made[field]) !== field)
      .map((field) => ({ field, reads }));
  }
  return Object.entries(assignment).map(([field, value]) => {
    const uses: Uses = new Map();
    if (typeof value === "function") runOnProxies(value as Assigner, uses);
    return { field, reads: [...uses.keys()] };
  });
}

/** Runs a function with recording proxies as context and event. Returns undefined if it throws. */
function runOnProxies(run: Assigner, contextUses: Uses, more: object = {}): unknown {
  const nothing = (): undefined => undefined;
  resetOperationLimit();
  const args = { context: recordingProxy(contextUses), event: recordingProxy(new Map(), "", { type: "" }), self: {} };
  return attempt(() =>
    run({ ...args, spawn: () => ({}), system: { get: nothing }, ...more }, recordingProxy(new Map())),
  );
}

/** Abstracts a context to its values at `paths`. Primitives are kept, and other values are reduced to their kind and size. */
export function project(context: unknown, paths: readonly string[], largest = Infinity): Record<string, unknown> {
  return Object.fromEntries(
    paths.map((path) => [path, projectAt(context, path === "" ? [] : path.split("."), largest)]),
  );
}

const maxElements = 4;

function projectAt(value: unknown, path: readonly string[], largest: number): unknown {
  const [name, ...rest] = path;
  if (Number.isInteger(value)) return Math.min(value as number, largest);
  if (name === undefined || typeof value !== "object" || value === null) return summarize(value);
  if (name === "*" && Array.isArray(value)) {
    const shown = value.slice(0, maxElements).map((item) => projectAt(item, rest, largest));
    return [Math.min(value.length, maxElements), ...shown];
  }
  return projectAt((value as Readonly<Record<string, unknown>>)[name], rest, largest);
}

function summarize(value: unknown): unknown {
  if (typeof value === "function") return "a function";
  if (typeof value === "symbol") return String(value);
  if (typeof value !== "object" || value === null) return value;
  if (isActorRef(value)) return "an actor";
  if (tagOf(value) === "Date") return Number(value);
  if (Array.isArray(value)) return `${Math.min(value.length, maxElements)} items`;
  if (value instanceof Map || value instanceof Set) return `${Math.min(value.size, maxElements)} entries`;
  return "an object";
}

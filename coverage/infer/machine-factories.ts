/** Captures machines that are not exported: those that a module creates while it loads, and those that a factory creates. */
import { createActor } from "quorate-xstate";
import type { AnyStateMachine } from "xstate";
import { observeNewMachines } from "#common/xstate-internals";
import { probe, recordingProxy, useAt, type Uses } from "../engine/recording-proxy.ts";
import { Executor } from "./executor.ts";
import { findModelIn, type FindOptions } from "./infer-model.ts";
import { Template, valueAt, type Samples } from "./samples.ts";
import { isMachine } from "../engine/model.ts";
import { prototypesOf } from "../engine/xstate-copies.ts";
import { type Frame, framesIn } from "../engine/user-frames.ts";
import { addDeclared } from "./analyze-usage.ts";
import { type Declared, declaredAt } from "./declared.ts";

/** The loader runs an import inside its importer, so the frames below the loader are those of other files. */
const importers = /\n[^\n]*[\\/]project[\\/]loader[\\/]modules\.[jt]s:.*/s;
const creationStacks = new WeakMap<AnyStateMachine, string>();

interface Creation {
  /** The machine that `createMachine` returned. Those of `provide` share its configuration. */
  readonly first: AnyStateMachine;
  /** The file that called `createMachine`, with the line if it is one of the project's. */
  readonly file: string;
  /** Whether a package made the machine while it loaded, and so without any argument from the project. */
  readonly isOfPackage: boolean;
  /** This is the same object for all machines of one load. */
  readonly load: object;
}

const origins = new WeakMap<object, Pick<Creation, "first" | "load">>();

/** Lists the frames outside of Quorate and XState that have led to the creation of a machine. */
function framesOfCreation({ config }: AnyStateMachine): Frame[] {
  const { first } = origins.get(config) ?? {};
  return framesIn((first && creationStacks.get(first)?.replace(/\n[^\n]*node:internal.*/s, "")) ?? "").filter(
    ({ path, isOwn }) =>
      !isOwn && path !== "" && !/node_modules.(quorate-)?xstate[\\/]|[\\/]dist.(StateMachine-|xstate\.)/.test(path),
  );
}

/** Finds the call in the project's files that has made a machine. */
export const callOfCreation = (machine: AnyStateMachine): Frame | undefined =>
  framesOfCreation(machine).find(({ place }) => place !== undefined);

/** Says where a machine was declared. The result is undefined if no load has observed that. */
export function placeOfCreation(machine: AnyStateMachine): Creation | undefined {
  const origin = origins.get(machine.config);
  if (origin === undefined) return undefined;
  const frames = framesOfCreation(machine);
  const isOfPackage = frames.length > 0 && frames.every(({ path }) => path.includes("node_modules"));
  return { ...origin, file: frames[0]?.place ?? frames[0]?.path ?? "", isOfPackage };
}

/** Selects the machines that the file at `path` created, which excludes those of its imports. */
export const madeIn = (path: string, machines: readonly AnyStateMachine[]): readonly AnyStateMachine[] =>
  machines.filter((machine) => [path, encodeURI(path)].some((name) => creationStacks.get(machine)?.includes(name)));

/** Collects the machines that are created while `run` runs, in order. `from` is a file of the project, used to resolve its xstate. */
export async function machinesMade(
  run: () => unknown,
  from?: string,
): Promise<{ readonly machines: AnyStateMachine[]; readonly result: unknown }> {
  const machines: AnyStateMachine[] = [];
  const note = (machine: AnyStateMachine): void => {
    if (machines.includes(machine)) return;
    machines.push(machine);
    if (!origins.has(machine.config)) origins.set(Object(machine.config) as object, { first: machine, load: machines });
    creationStacks.set(machine, String(new Error("made here").stack).replace(importers, ""));
  };
  const undo = prototypesOf("StateMachine", from).map((prototype) => observeNewMachines(prototype, note));
  try {
    return { machines, result: await run() };
  } finally {
    for (const back of undo) back();
  }
}

/** Returns the machine with this id that `run` creates. Generated tests use it for machines that are not exported. */
export async function machineIn(run: () => unknown, id: string): Promise<AnyStateMachine> {
  const { machines } = await machinesMade(run);
  const found = machines.findLast((machine) => machine.id === id);
  if (found === undefined) throw new Error(`no machine "${id}" is made there`);
  return found;
}

/** How many other values are tried for a factory's arguments, and how many steps each variant of the machine is searched. */
const trials = { count: 30, steps: 400 };

/**
 * Infers the arguments of a factory from their types, and from the fields that it reads.
 * @param parameters has the type of each argument, as its field `arg0`, `arg1` and so on
 * @param willRun whether the machine may run. That reveals the fields that its guards read, and the values that reach most transitions.
 */
export function guessArguments(
  run: (...args: unknown[]) => unknown,
  count: number,
  willRun = false,
  parameters?: Declared,
): unknown[] {
  const uses: Uses = new Map();
  const names = Array.from({ length: Math.max(count, 1) }, (_, at) => `arg${at}`);
  // If the factory throws, the reads before the exception are already recorded.
  probe(() => {
    const made = run(...names.map((name) => recordingProxy(uses, name)));
    // The machine's context function may use the factory's arguments too. Creating an actor runs it, and starts nothing.
    if (isMachine(made))
      void (willRun ? new Executor(made, "") : createActor(made, { input: recordingProxy(new Map()) }));
  });
  // The factory's `length` counts the parameters without a default.
  const fields = [...(parameters?.fields ?? [])].slice(0, names.length);
  const type: Declared | undefined = parameters && {
    kind: "object",
    fields: new Map(fields.map(([name, field], at) => [name, { ...field, isOptional: at >= count }])),
  };
  for (const [name, field] of fields.slice(0, count)) if (field.type() !== undefined) useAt(uses, name);
  for (const path of new Set(uses.keys())) addDeclared(uses, path, declaredAt(type, path), 1);
  const template = new Template(uses, { type, declaredAt: (path) => declaredAt(type, path) });
  const argsOf = (samples: Samples): unknown[] => {
    const args = names.map((name) => valueAt(template.build(samples, {}), name));
    return args.slice(0, args.findLastIndex((arg) => arg !== undefined) + 1);
  };
  const missedBy = (samples: Samples): number => {
    const made = template.build(samples, {}) === null ? undefined : probe(() => run(...argsOf(samples)));
    let missed = Infinity;
    const options: FindOptions = { steps: trials.steps, onProgress: ({ taken, total }) => (missed = total - taken) };
    if (isMachine(made)) findModelIn({ text: "" }, made, options);
    return missed;
  };
  const plain = template.places.filter(({ kind, path }) => !/object|function/.test(kind) && !path.includes("()"));
  const changes = plain.flatMap((place) =>
    template.samplesFor(place, []).map((sample, rank) => ({ place, sample, rank })),
  );
  let best = { samples: new Map() as Samples, missed: willRun && changes.length > 0 ? missedBy(new Map()) : 0 };
  for (const { place, sample } of changes.sort((a, b) => a.rank - b.rank).slice(0, trials.count)) {
    const samples = new Map([...best.samples, [place.path, sample]]);
    const missed = best.missed > 0 && best.missed < Infinity ? missedBy(samples) : Infinity;
    if (missed < best.missed) best = { samples, missed };
  }
  return argsOf(best.samples);
}

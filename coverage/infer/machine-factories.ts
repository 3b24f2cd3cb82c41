/** Captures machines that are not exported: those that a module creates while it loads, and those that a factory creates. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { createActor, StateMachine, type AnyStateMachine } from "xstate";
import { probe, recordingProxy, type Uses } from "./recording-proxy.ts";
import { Executor } from "./executor.ts";
import { Template } from "./samples.ts";
import { isMachine } from "../model.ts";
import { literal } from "../values.ts";

/** Returns the `StateMachine` classes to patch. The user's project may have its own copy of xstate. */
function machineClasses(from: string): Set<{ readonly prototype: object }> {
  const classes = new Set<{ readonly prototype: object }>([StateMachine]);
  try {
    const own = createRequire(from)("xstate") as { StateMachine: typeof StateMachine };
    classes.add(own.StateMachine);
  } catch {
    // The project has no xstate of its own.
  }
  return classes;
}

const creationStacks = new WeakMap<AnyStateMachine, string>();

/** Selects the machines that the file at `path` created, which excludes those of its imports. */
export const madeIn = (path: string, machines: readonly AnyStateMachine[]): readonly AnyStateMachine[] =>
  machines.filter((machine) => creationStacks.get(machine)?.includes(path));

/** Collects the machines that are created while `run` runs, in order. `from` is a file of the project, used to resolve its xstate. */
export async function machinesMade(
  run: () => unknown,
  from = join(process.cwd(), "package.json"),
): Promise<{ readonly machines: AnyStateMachine[]; readonly result: unknown }> {
  const machines: AnyStateMachine[] = [];
  const name = "getInitialSnapshot";
  const undo = [...machineClasses(from)].map(({ prototype }) => {
    const own = Object.getOwnPropertyDescriptor(prototype, name) as PropertyDescriptor;
    // XState's constructor reads this method to bind it, so a getter observes every new machine.
    Object.defineProperty(prototype, name, {
      configurable: true,
      get(this: AnyStateMachine) {
        if ((this as object) !== prototype && !machines.includes(this)) {
          machines.push(this);
          creationStacks.set(this, String(new Error("made here").stack));
        }
        return own.value as unknown;
      },
      set(this: object, value: unknown) {
        Object.defineProperty(this, name, { value, configurable: true, enumerable: true, writable: true });
      },
    });
    return () => void Object.defineProperty(prototype, name, own);
  });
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

/**
 * Calls a factory with arguments that are inferred from the fields it reads. Returns its result, and the arguments as source text.
 * @param willRun whether the machine's guards and assignments may run, which reveals the fields that they read
 */
export function callWithGuesses(
  run: (...args: unknown[]) => unknown,
  count: number,
  willRun = false,
): { readonly result: unknown; readonly code: string } {
  const uses = Array.from({ length: Math.max(count, 1) }, (): Uses => new Map());
  // If the factory throws, the reads before the exception are already recorded.
  probe(() => {
    const made = run(...uses.map((use) => recordingProxy(use)));
    // The machine's context function may use the factory's arguments too. Creating an actor runs it, and starts nothing.
    if (isMachine(made))
      void (willRun ? new Executor(made, "") : createActor(made, { input: recordingProxy(new Map()) }));
  });
  const args = uses.map((use) => (use.size === 0 ? undefined : new Template(use).build(new Map(), {})));
  while (args.length > 0 && args.at(-1) === undefined) args.pop();
  return { result: run(...args), code: args.map((arg) => literal(arg)).join(", ") };
}

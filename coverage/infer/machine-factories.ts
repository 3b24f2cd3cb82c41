/** Machines that no export gives: made while a file is loaded, or by a function that somebody must call. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { StateMachine, type AnyStateMachine } from "xstate";
import { allowOperations, phantom, type Uses } from "./recording-proxy.ts";
import { Template } from "./samples.ts";
import { literal } from "../values.ts";

/** A project may have an xstate of its own beside the one that is used here. */
function machineClasses(from: string): Set<{ readonly prototype: object }> {
  const classes = new Set<{ readonly prototype: object }>([StateMachine]);
  try {
    const own = createRequire(from)("xstate") as { StateMachine: typeof StateMachine };
    classes.add(own.StateMachine);
  } catch {
    // There is one only.
  }
  return classes;
}

const makers = new WeakMap<AnyStateMachine, string>();

/** Those that the code of a file has made; all where it has made none. Packages that it imports may have machines too. */
export function madeIn(path: string, machines: readonly AnyStateMachine[]): readonly AnyStateMachine[] {
  const own = machines.filter((machine) => makers.get(machine)?.includes(path));
  return own.length > 0 ? own : machines;
}

/** All machines that are made while `run` runs, in order. `from`: a file of the project that makes them. */
export async function machinesMade(
  run: () => unknown,
  from = join(process.cwd(), "package.json"),
): Promise<{ readonly machines: AnyStateMachine[]; readonly result: unknown }> {
  const machines: AnyStateMachine[] = [];
  const name = "getInitialSnapshot";
  const undo = [...machineClasses(from)].map(({ prototype }) => {
    const own = Object.getOwnPropertyDescriptor(prototype, name) as PropertyDescriptor;
    // The constructor binds this method: that is when a machine shows itself.
    Object.defineProperty(prototype, name, {
      configurable: true,
      get(this: AnyStateMachine) {
        if ((this as object) !== prototype && !machines.includes(this)) {
          machines.push(this);
          makers.set(this, String(new Error("made here").stack));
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

/** The machine with this id that is made while `run` runs, for tests of machines that are not exported. */
export async function machineIn(run: () => unknown, id: string): Promise<AnyStateMachine> {
  const { machines } = await machinesMade(run);
  const found = machines.findLast((machine) => machine.id === id);
  if (found === undefined) throw new Error(`no machine "${id}" is made there`);
  return found;
}

/** Calls a function with arguments that it can use. @returns what it gave, and the arguments as code */
export function callWithGuesses(
  run: (...args: unknown[]) => unknown,
  count: number,
): { readonly result: unknown; readonly code: string } {
  const uses = Array.from({ length: Math.max(count, 1) }, (): Uses => new Map());
  allowOperations();
  try {
    run(...uses.map((use) => phantom(use)));
  } catch {
    // What it read until then is recorded.
  }
  const args = uses.map((use) => (use.size === 0 ? undefined : new Template(use).build(new Map(), {})));
  while (args.length > 0 && args.at(-1) === undefined) args.pop();
  return { result: run(...args), code: args.map((arg) => literal(arg)).join(", ") };
}

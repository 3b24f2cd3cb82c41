/**
 * Lets a made-up error pass `instanceof`. Such an error names its class in a field, and gets the prototype from the
 * machine that receives it. So a written test needs no import, and no constructor runs with guessed arguments.
 */
import { types } from "node:util";
import type { AnyStateMachine } from "xstate";
import { isError } from "#common/realms";
import { referencesOf } from "./closures.ts";
import { functionsOfMachine, guardPartsOfMachine } from "./functions.ts";
import { isPlain } from "./recording-proxy.ts";
import { parseFunction } from "./syntax.ts";

export const classField = "instanceOf";
/** This limits both the chain of helpers that is searched for classes, and the nesting of an error in an event. */
const maxDepth = 3;

const known = new WeakMap<AnyStateMachine, Map<string, object>>();

/** Returns the prototypes of the classes that a machine's functions refer to, by the names of the classes. */
function prototypesIn(machine: AnyStateMachine): ReadonlyMap<string, object> {
  const found = known.get(machine) ?? new Map<string, object>();
  if (known.has(machine)) return found;
  const depths = new Map([...guardPartsOfMachine(machine), ...functionsOfMachine(machine)].map((run) => [run, 0]));
  for (const [value, depth] of depths) {
    if (types.isProxy(value)) continue;
    if (typeof value === "function") {
      // esbuild puts an underscore before the name of a class that refers to itself.
      const name = String(value.name).replace(/^_/, "");
      const isClass = value.prototype instanceof Error || (/Error|Exception/.test(name) && !parseFunction(value));
      if (isClass && value.prototype && !found.has(name)) found.set(name, value.prototype as object);
    }
    if (depth > maxDepth) continue;
    const referred = referencesOf(value).flatMap(({ names: [root = ""], values, isGlobal }) =>
      isGlobal && /Error$|Exception$/.test(root) ? [Reflect.get(globalThis, root) as unknown] : values,
    );
    for (const one of Array.isArray(value) ? value : referred) if (!depths.has(one)) depths.set(one, depth + 1);
  }
  known.set(machine, found);
  return found;
}

/** Returns the name under which `giveClasses` finds a class of errors, or undefined if it would not. */
export function nameOfClass(type: unknown, machine: AnyStateMachine): string | undefined {
  if (typeof type !== "function") return undefined;
  return [...prototypesIn(machine)].find(([, prototype]) => prototype === type.prototype)?.[0];
}

export const namesClass = (value: unknown): value is Error => isError(value) && Object.hasOwn(value, classField);

/** Makes an error with these fields. */
export function errorLike(parts: object): Error {
  const { message, ...rest } = parts as { readonly message?: unknown };
  return Object.assign(new Error(typeof message === "string" ? message : "failed"), rest);
}

/** Gives each error in an event the prototype of the class that it names, in place. Returns the event. */
export function giveClasses<T>(value: T, machine: AnyStateMachine, depth = 0): T {
  // Reading a proxy would count as a use of its fields.
  if (typeof value !== "object" || depth > maxDepth || types.isProxy(value)) return value;
  if (!isPlain(value) && !isError(value)) return value;
  const prototype = namesClass(value) && prototypesIn(machine).get(String(Reflect.get(value, classField)));
  if (prototype) Reflect.setPrototypeOf(value, prototype);
  for (const key of Object.keys(value))
    giveClasses(Reflect.getOwnPropertyDescriptor(value, key)?.value, machine, depth + 1);
  return value;
}

/**
 * Lets the outcome of a promise take one branch, live or stored (A12). The step that takes it usually gets the value
 * itself. If the outcome must wait in the record, the record names what it has lost. The later step gets back what the
 * option `classes` can restore, and is refused if it asks for anything else.
 */
import { QuorateError } from "#common/errors";
import { isError } from "#common/realms";
import { formatArgument } from "#services/rpc/arguments";
import { hiddenContent } from "#services/rpc/values/hidden-content";
import { decodeValue, encodeValue } from "#services/rpc/values/values";
import type { Loss, Outcome, Packed } from "../storage/actor-record.ts";
import { fieldOf } from "../storage/diagnosis.ts";
import { escapeName } from "../storage/keys.ts";
import { addressOf, partsOf, unpack } from "../storage/values.ts";
import type { DurableOptions } from "../types.ts";

type Class = NonNullable<DurableOptions["classes"]>[number];

const builtInClasses: readonly Class[] = [AggregateError, QuorateError, URL];

/** Returns the field of XState's event that has the value of such an outcome. */
export function fieldFor(status: Outcome["status"]): "output" | "error" {
  return status === "done" ? "output" : "error";
}

/** Returns a copy in the form that a read of the store would return. */
export function storedCopy(packed: Packed): Packed {
  return decodeValue(encodeValue(packed, Infinity), "");
}

const hasParts = (value: unknown): value is object =>
  typeof value === "object" && value !== null && !ArrayBuffer.isView(value) && !(addressOf in value);

const classNameOf = (value: object): string => String(fieldOf(fieldOf(value, "constructor"), "name"));

/** Lists the fields without reading them, because one that could not be stored throws. */
function storedFields(parts: object): [string, unknown][] {
  return Object.entries(Object.getOwnPropertyDescriptors(parts)).flatMap(([name, field]): [string, unknown][] =>
    "value" in field ? [[name, field.value]] : [],
  );
}

/** Whether the store keeps the result of the object's `toJSON` in its place. */
function isConverted(value: object): boolean {
  if (typeof fieldOf(value, "toJSON") !== "function" || isError(value) || Array.isArray(value)) return false;
  const isKept = partsOf(value) !== value || Object.prototype.toString.call(value) === "[object Date]";
  return !isKept && hiddenContent(value, Object.keys(value).length) !== null;
}

/** Returns the names of the methods and getters that `live` inherits, and `stored` does not. */
function lostMembers(live: object, stored: object): string[] {
  const kept = [classNameOf(Reflect.getPrototypeOf(stored) ?? {}), "Object"];
  const members = new Set<string>();
  for (let one = Reflect.getPrototypeOf(live); one !== null; one = Reflect.getPrototypeOf(one)) {
    if (Object.hasOwn(one, "constructor") && kept.includes(classNameOf(one))) break;
    for (const key of Reflect.ownKeys(one)) members.add(String(key));
  }
  return [...members];
}

/** Lists what a live outcome has, and its packed value lacks once it is stored. */
export function lossesOf(live: Outcome, packed: Packed): Loss[] {
  const losses = new Map<string, Loss>();
  const note = (path: string, loss: Omit<Loss, "paths">): void => {
    const key = JSON.stringify(loss);
    const noted = losses.get(key) ?? { ...loss, paths: [] };
    losses.set(key, noted);
    noted.paths.push(path);
  };
  const compare = (before: unknown, after: unknown, path: string): void => {
    if (!hasParts(before)) return;
    if (isConverted(before)) return note(path, { kind: "json", name: classNameOf(before) });
    if (!hasParts(after)) return;
    const members = lostMembers(before, after);
    if (members.length > 0)
      note(path, { kind: "class", name: classNameOf(Reflect.getPrototypeOf(before) ?? {}), members });
    for (const name of Object.getOwnPropertyNames(before))
      if (!(name in after) && fieldOf(before, name) !== undefined) note(path, { kind: "field", name });
    const parts = partsOf(before);
    for (const [name, part] of storedFields(partsOf(after)))
      compare(fieldOf(parts, name), part, `${path}/${escapeName(name)}`);
  };
  const field = fieldFor(live.status);
  const stored = unpack(storedCopy({ [field]: packed }), () => null);
  compare({ [field]: live.value }, stored, "");
  return [...losses.values()];
}

/** The event of a stored outcome, which notices when a step asks for something that it has lost. */
export class RevivedOutcome {
  /** Says what the step has asked for in vain. */
  refusal: string | undefined;
  readonly #classes: readonly Class[];
  readonly #losses = new Map<string, Loss[]>();
  /** The objects that lack their class, with the prototypes that they had in the store. */
  readonly #watched = new Map<object, object | null>();
  #isWatching = false;

  /** @param event is changed in place. */
  constructor(event: object, lost: readonly Loss[], classes: readonly Class[] = []) {
    this.#classes = [...classes, ...builtInClasses];
    for (const loss of lost)
      for (const path of loss.paths) this.#losses.set(path, [...(this.#losses.get(path) ?? []), loss]);
    this.#revive(event, "");
  }

  /** Runs the user's code of the step. */
  watch(work: () => void): void {
    const endErrorTests = this.#answerErrorTests();
    this.#isWatching = true;
    try {
      work();
    } finally {
      this.#isWatching = false;
      endErrorTests();
      for (const [value, prototype] of this.#watched) Reflect.setPrototypeOf(value, prototype);
    }
  }

  /** Runs code of Quorate, whose looks at the outcome decide nothing. */
  unwatched<T>(work: () => T): T {
    const wasWatching = this.#isWatching;
    this.#isWatching = false;
    try {
      return work();
    } finally {
      this.#isWatching = wasWatching;
    }
  }

  /**
   * A prototype cannot see for which class `instanceof` asks, and an error is an `Error` without its own class too. So
   * `Error` itself answers that question while the step runs, which is synchronous.
   */
  #answerErrorTests(): () => void {
    if (this.#watched.size === 0 || Object.hasOwn(Error, Symbol.hasInstance)) return () => undefined;
    const answer = (type: unknown, value: unknown): boolean => {
      const test = (): boolean => Function.prototype[Symbol.hasInstance].call(type, value);
      return type === Error ? this.unwatched(test) : test();
    };
    Reflect.defineProperty(Error, Symbol.hasInstance, {
      configurable: true,
      value(this: unknown, value: unknown): boolean {
        return answer(this, value);
      },
    });
    return () => void Reflect.deleteProperty(Error, Symbol.hasInstance);
  }

  #revive(value: unknown, path: string): unknown {
    const losses = this.#losses.get(path) ?? [];
    if (losses[0]?.kind === "json") return this.#fromJson(value, losses[0].name);
    if (!hasParts(value)) return value;
    const parts = partsOf(value);
    for (const [name, part] of storedFields(parts)) {
      const revived = this.#revive(part, `${path}/${escapeName(name)}`);
      if (revived !== part) parts[name] = revived;
    }
    if (parts !== value) refill(value as Map<unknown, unknown> | Set<unknown>, Object.values(parts));
    for (const loss of losses) {
      if (loss.kind === "class") this.#giveClass(value, loss);
      else {
        const ask = this.#asking(`field ${formatArgument(loss.name)}`, "read only fields that can be stored");
        Reflect.defineProperty(value, loss.name, { get: ask });
      }
    }
    return value;
  }

  #giveClass(value: object, { name, members = [] }: Loss): void {
    const known = this.#classes.find((one) => one.name === name);
    if (known !== undefined) return void Reflect.setPrototypeOf(value, known.prototype as object);
    const ask = this.#asking(`class ${formatArgument(name)}`, "add it to the option classes");
    const askFor = (key: PropertyKey): void => (members.includes(String(key)) ? ask() : undefined);
    const plain = Reflect.getPrototypeOf(value);
    this.#watched.set(value, plain);
    // `instanceof`, and each use of a getter or a method, pass through the prototype.
    const watcher = new Proxy(Object.create(plain) as object, {
      getPrototypeOf: () => (ask(), plain),
      has: (target, key) => (askFor(key), Reflect.has(target, key)),
      get: (target, key, self): unknown => (askFor(key), Reflect.get(target, key, self)),
    });
    Reflect.setPrototypeOf(value, watcher);
  }

  /** An instance counts only if it is stored as the same data. Its stand-in can only be stored again. */
  #fromJson(data: unknown, name: string): unknown {
    const known = this.#classes.find((one) => one.name === name) as
      ((new (data: unknown) => unknown) & { fromJSON?(data: unknown): unknown }) | undefined;
    const bytesOf = (value: unknown): Buffer => Buffer.from(encodeValue([value], Infinity));
    try {
      const made = known && (known.fromJSON === undefined ? new known(data) : known.fromJSON(data));
      if (made !== undefined && bytesOf(made).equals(bytesOf(data))) return made;
    } catch {
      // The class has refused the data, so the step is refused if it needs the instance.
    }
    const ask = this.#asking(
      `class ${formatArgument(name)}`,
      "add it to the option classes, with a constructor or a static fromJSON that takes the result of toJSON",
    );
    return new Proxy(Object.create({ toJSON: () => data }) as object, {
      getPrototypeOf: (target) => (ask(), Reflect.getPrototypeOf(target)),
      ownKeys: () => (ask(), []),
      has: (target, key) => (ask(), Reflect.has(target, key)),
      get: (target, key): unknown => (key === "toJSON" || ask(), Reflect.get(target, key)),
    });
  }

  #asking(what: string, remedy: string): () => void {
    return () => {
      if (this.#isWatching) this.refusal ??= `was stored without the ${what}, which the step asks for: ${remedy}`;
    };
  }
}

function refill(collection: Map<unknown, unknown> | Set<unknown>, parts: readonly unknown[]): void {
  collection.clear();
  for (const part of parts) {
    if ("add" in collection) collection.add(part);
    else collection.set(...(part as [unknown, unknown]));
  }
}

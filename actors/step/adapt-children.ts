/**
 * Matches an actor's invoked promises and children with the invokes of the running machine. A child goes on only with
 * the logic that it was started with. Only a higher `version` starts or stops one.
 */
import type { AnyMachineSnapshot, AnyStateNode } from "xstate";
import { activeNodes, isInlineSource, isPromiseLogic, logicNamed } from "#common/xstate-internals";
import { formatArgument } from "#services/rpc/arguments";
import { encodeValue } from "#services/rpc/values/values";
import { childMigration, migrateEvent, type Restoring } from "./code.ts";
import { stopChild } from "../storage/endings.ts";
import { bundlingAdvice } from "../errors.ts";
import { childAddress } from "../storage/keys.ts";
import { fingerprintsOf, inputPrintOf, isMachine, positionIn } from "./logic.ts";
import type { Child, JobOf } from "../storage/actor-record.ts";
import type { Migrate } from "../types.ts";
import { pack } from "../storage/values.ts";

type Invoke = AnyStateNode["invoke"][number] & { readonly src: string };

/** @throws Error if a running child has no certain match. */
export function adaptChildren(
  restoring: Restoring,
  snapshot: AnyMachineSnapshot,
  isOlder: boolean,
  declared: ReturnType<Migrate>["invokes"] = {},
): void {
  const { machine, record } = restoring;
  if (record.children.length === 0 && !isOlder) return;
  const matching = new Matching(restoring, snapshot, isOlder);
  matching.followDeclared(declared);
  matching.pair();
  matching.replaceRest();
  for (const { state, src, isMachine: wasMachine } of record.children)
    if (state === "running" && !(wasMachine ? isMachine : isPromiseLogic)(logicNamed(machine, src)))
      throw new Error(`there is no ${wasMachine ? "child machine" : "promise"} ${formatArgument(src)}`);
}

class Matching {
  readonly #restoring: Restoring;
  readonly #snapshot: AnyMachineSnapshot;
  readonly #isOlder: boolean;
  /** The invokes and the stored children that have no match yet. */
  readonly #wanted: Set<Invoke>;
  readonly #stored: Set<Child>;
  /** Whether the active states have as many inline invokes as they had. */
  readonly #hasSameShape: boolean;

  constructor(restoring: Restoring, snapshot: AnyMachineSnapshot, isOlder: boolean) {
    const wanted = activeNodes(snapshot).flatMap((node) => node.invoke as Invoke[]);
    const { children } = restoring.record;
    // A new invoke takes over a spawned child with its id.
    const isUnfilled = (key: string | undefined): boolean =>
      wanted.some(({ id }) => id === key) && !children.some(({ id, isInvoked }) => isInvoked && id === key);
    const stored = children.filter(({ isInvoked, key }) => isInvoked || isUnfilled(key));
    const countInline = (all: readonly { src: string }[]): number =>
      all.filter(({ src }) => isInlineSource(src)).length;
    this.#restoring = restoring;
    this.#snapshot = snapshot;
    this.#isOlder = isOlder;
    this.#wanted = new Set(wanted);
    this.#stored = new Set(stored);
    this.#hasSameShape = countInline(wanted) === countInline(stored);
  }

  followDeclared(declared: Readonly<Record<string, string | null>>): void {
    for (const child of this.#stored) {
      if (!Object.hasOwn(declared, child.id)) continue;
      const id = declared[child.id];
      // The actor has stopped the child itself, so its invoke must not start another.
      if (id === null && child.key === undefined) continue;
      const invoke = [...this.#wanted].find((one) => one.id === id);
      if (id === null) this.#stop(child);
      else if (invoke === undefined)
        throw new Error(`invokes names ${formatArgument(id)}, which its state does not invoke`);
      else if (child.isMachine && !this.#isSameLogic(child, invoke))
        throw new Error(`the child machine ${formatArgument(child.id)} cannot go on as another machine`);
      else this.#adopt(child, invoke);
    }
  }

  /** Pairs children and invokes of the same logic: by their id, by their position in a renamed state, or else if unique. */
  pair(): void {
    const wanted = [...this.#wanted];
    const stored = Array.from(this.#stored, (child) => ({ ...child }));
    const fits = (child: Child, invoke: Invoke): boolean => {
      if (!this.#isSameLogic(child, invoke)) return false;
      if (positionIn(child.id) === undefined || child.inputPrint === inputPrintOf(invoke)) return true;
      // If one state invokes the logic several times, an edit may have shifted the positions.
      const isBeside = (a: string, b: string): boolean => a.slice(a.indexOf(".")) === b.slice(b.indexOf("."));
      const now = wanted.filter((one) => isBeside(one.id, invoke.id) && this.#isSameLogic(child, one)).length;
      const before = stored.filter((one) => isBeside(one.id, child.id) && this.#isSameLogic(one, invoke)).length;
      return now === before && (now === 1 || child.inputPrint === undefined);
    };
    const rules: ((child: Child, invoke: Invoke) => boolean)[] = [
      (child, invoke) => (child.key ?? child.id) === invoke.id && fits(child, invoke),
      (child, invoke) => positionIn(child.id) === positionIn(invoke.id) && fits(child, invoke),
      fits,
      // An invoke that has ended must not run again because its text has changed.
      (child, invoke) =>
        child.state !== "running" &&
        (child.src === invoke.src || (isInlineSource(child.src) && isInlineSource(invoke.src))) &&
        positionIn(child.id) === positionIn(invoke.id),
    ];
    for (const matches of rules)
      for (const child of this.#stored) {
        const [invoke, other] = [...this.#wanted].filter((one) => matches(child, one));
        if (invoke === undefined || other !== undefined) continue;
        if (![...this.#stored].some((one) => one !== child && matches(one, invoke))) this.#adopt(child, invoke);
      }
  }

  replaceRest(): void {
    for (const child of this.#stored) {
      if (child.state !== "running") {
        if (this.#isOlder) this.#stop(child);
        continue;
      }
      if (!this.#isOlder) {
        const what = isInlineSource(child.src)
          ? `the same inline logic as ${formatArgument(child.id)}`
          : formatArgument(child.src);
        throw new Error(`it does not invoke ${what} now${isInlineSource(child.src) ? bundlingAdvice : ""}`);
      }
      // A new start of what may be the same logic would repeat its effects under other ids.
      const hasBegun = child.isMachine || this.#jobOf(child)?.attempts !== undefined;
      const mayBeSame = ({ src }: Invoke): boolean =>
        src === child.src || isInlineSource(src) || isInlineSource(child.src);
      if (hasBegun && [...this.#wanted].some(mayBeSame))
        throw new Error(`it is not certain which invoke continues ${formatArgument(child.id)}: return it in invokes`);
      this.#stop(child);
    }
    if (this.#isOlder)
      for (const invoke of this.#wanted) this.#restoring.invoke(invoke.id, invoke.src, this.#inputOf(invoke));
  }

  #isSameLogic(child: Child, invoke: Invoke): boolean {
    const { machine, code } = this.#restoring;
    const isInPlace = child.src === invoke.src;
    if (!isInlineSource(child.src) || !isInlineSource(invoke.src)) return isInPlace;
    if (isInPlace && this.#isOlder && child.isMachine && childMigration(code, child.src) !== undefined) return true;
    if (child.fingerprint !== undefined) {
      if (child.fingerprint !== fingerprintsOf(machine).get(invoke.src)) return false;
      // A constant input may differ between processes, so it tells promises apart only when the version is raised.
      const job = this.#isOlder && typeof invoke.input !== "function" ? this.#jobOf(child) : undefined;
      return job === undefined || job.outcome !== undefined || this.#hasSameInput(child, invoke);
    }
    // Release 0.3 has stored no fingerprint, so only the position and the input are evidence.
    if (!this.#hasSameShape) return false;
    return !this.#isOlder || child.isMachine ? isInPlace : this.#hasSameInput(child, invoke);
  }

  #hasSameInput(child: Child, invoke: Invoke): boolean {
    try {
      const encoded = (input: unknown): Uint8Array => encodeValue([input], Infinity);
      return Buffer.compare(encoded(this.#jobOf(child)?.input), encoded(pack(this.#inputOf(invoke)))) === 0;
    } catch {
      return false;
    }
  }

  #jobOf({ seq }: Child): JobOf<"promise"> | undefined {
    return this.#restoring.record.jobs.find(
      (job): job is JobOf<"promise"> => job.kind === "promise" && job.child === seq,
    );
  }

  #inputOf({ input }: Invoke): unknown {
    const args = { context: this.#snapshot.context as unknown, event: migrateEvent, self: this.#restoring.refs.self };
    return typeof input === "function" ? (input as (args: object) => unknown)(args) : input;
  }

  #adopt(child: Child, invoke: Invoke): void {
    const { machine, address, record, refs } = this.#restoring;
    const { id, src } = invoke;
    const fingerprint = fingerprintsOf(machine).get(src);
    this.#stored.delete(child);
    this.#wanted.delete(invoke);
    // A child machine of release 0.3 finds its logic by position, so its parent must not follow a fingerprint.
    if (fingerprint !== undefined && (!child.isMachine || child.fingerprint !== undefined))
      child.fingerprint = fingerprint;
    Object.assign(child, { id, key: child.key === undefined ? undefined : id, src });
    Object.assign(refs.of(childAddress(address, record.life, child), id), { id });
  }

  #stop(child: Child): void {
    const { address, record } = this.#restoring;
    this.#stored.delete(child);
    stopChild(record, address, child, record.at);
    Object.assign(child, { key: undefined, isInvoked: false });
  }
}

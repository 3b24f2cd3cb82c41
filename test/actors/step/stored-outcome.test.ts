/** One outcome of a promise takes one branch, live or stored, or its step is refused (A12). */
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { assign } from "xstate";
import { lossesOf, storedCopy } from "#actors/step/stored-outcome";
import { type ActorRecord, newRecord, type Outcome } from "#actors/storage/actor-record";
import { packOrOmit, salvage } from "#actors/storage/values";
import { durable, type DurableOptions } from "#api/actors";
import { startTestCluster } from "#api/testing";
import { QuorateError } from "#common/errors";
import { runtimeIn } from "../made-records.ts";
import { ensemble, type Loose, outcomeOf, paying, processOf, started, until } from "../support.ts";

class Refused extends Error {
  readonly code = "refused";
}
class Receipt {
  readonly cents = 5;
  get isPaid(): boolean {
    return this.cents > 0;
  }
  *[Symbol.iterator](): Generator<number> {
    yield this.cents;
  }
}
class Money {
  readonly #cents: number;
  constructor(cents: number) {
    this.#cents = cents;
  }
  static fromJSON({ cents }: { cents: number }): Money {
    return new Money(cents);
  }
  isPositive(): boolean {
    return this.#cents > 0;
  }
  toJSON(): object {
    return { cents: this.#cents };
  }
}
const classes = [Refused, Receipt, Money];

/** Returns what the step has put into the context, in its stored form. */
function taken(make: () => unknown, ask: (outcome: Loose) => unknown, how: "live" | "stored", listed?: typeof classes) {
  const onDone = { actions: assign({ answer: ({ event }) => ask(event["output"]) }) };
  const { runtime } = runtimeIn({} as never, paying(make, { onDone }), { classes: listed });
  const { record } = runtime.open("a", newRecord("L", "a", [])).begin(undefined, 0);
  const live: Outcome = { status: "done", value: make() };
  const value = salvage(packOrOmit(live.value), Infinity);
  const stored = storedCopy({ ...live, value, lost: lossesOf(live, value) }) as Outcome;
  const step = runtime.open("a", storedCopy(record) as ActorRecord);
  const seq = record.children[0]?.seq ?? 0;
  return storedCopy(
    (how === "live" ? step.endChild(seq, live, 0, live) : step.endChild(seq, stored, 0)).record.context,
  );
}

const values: (() => unknown)[] = [
  () => new Refused("no"),
  () => new Receipt(),
  () => new Money(5),
  () => new URL("https://shop.example/a"),
  () => new QuorateError("TIMEOUT", "late"),
  () => new TypeError("no"),
  () => new Date(5),
];
const containers: [wrap: (inner: unknown) => unknown, open: (outer: Loose) => unknown][] = [
  [(inner) => [inner], (outer) => outer[0]],
  [(inner) => ({ "a/b": inner }), (outer) => outer["a/b"]],
  [(inner) => new Map([["key", inner]]), (outer) => outer.get("key")],
  [(inner) => new Set([inner]), (outer) => [...outer][0]],
  [(inner) => new Error("outer", { cause: inner }), (outer) => outer.cause],
];
const questions: ((value: Loose) => unknown)[] = [
  (value) => [Refused, Receipt, Money, URL, QuorateError, TypeError].map((type) => value instanceof type),
  (value) => [value.code, value.cents, value.message],
  (value) => [value.isPaid, value.host, value.isPositive?.()],
  (value) => ["isPaid" in value, typeof value, String(value)],
  (value) => [...(value[Symbol.iterator]?.() ?? [])],
  (value) => value.constructor.name,
  (value) => value,
];

it("a stored outcome answers as the live one does, or is refused until its class is listed", () => {
  const drawn = fc.record({
    value: fc.constantFrom(...values),
    around: fc.array(fc.constantFrom(...containers), { maxLength: 2 }),
    question: fc.constantFrom(...questions),
  });
  const law = fc.property(drawn, ({ value, around, question }) => {
    const make = () => around.reduce((inner, [wrap]) => wrap(inner), value());
    const ask = (outcome: unknown) => question(around.reduceRight((outer, [, open]) => open(outer), outcome));
    const live = taken(make, ask, "live");
    expect(taken(make, ask, "stored", classes)).toEqual(live);
    let unlisted = live;
    try {
      unlisted = taken(make, ask, "stored");
    } catch (error) {
      expect(error).toMatchObject({ code: "ACTOR_MISMATCH", message: expect.stringContaining("option classes") });
    }
    expect(unlisted).toEqual(live);
  });
  fc.assert(law, { numRuns: 400 });
});

it.each<[string, () => unknown, (outcome: Loose) => unknown]>([
  ["fields", () => new Receipt(), ({ cents }) => cents],
  ["whether it is an Error", () => new Refused("no"), (error) => error instanceof Error && error.message],
  ["a URL", () => new URL("https://shop.example"), ({ host }) => host],
  ["nothing of an instance that it keeps", () => ({ price: new Money(5) }), ({ price }) => price],
])("a step that asks for %s needs no listed class", (_, make, ask) => {
  expect(taken(make, ask, "stored")).toEqual(taken(make, ask, "live"));
  expect(Object.hasOwn(Error, Symbol.hasInstance)).toBe(false);
});

it("a step is refused if it reads a field of an error that could not be stored", () => {
  const make = () => Object.assign(new Error("no"), { code: 402, response: { status: 402, read: () => "" } });
  expect(taken(make, ({ code }) => code, "stored")).toEqual({ answer: 402 });
  expect(() => taken(make, ({ response }) => response?.status, "stored")).toThrow('without the field "response"');
});

it("a listed class that makes another value of the stored one restores nothing", () => {
  const other = Object.defineProperty(class extends Money {}, "name", { value: "Money" });
  other.fromJSON = () => new Money(0);
  const ask = (money: Money): boolean => money.isPositive();
  expect(() => taken(() => new Money(5), ask, "stored", [other])).toThrow("static fromJSON");
});

it("a test cluster with storeOutcomes shows a missing class, which a later release supplies", async () => {
  const cluster = await startTestCluster({ nodes: 1, ensembles: [ensemble], storeOutcomes: true });
  onTestFinished(cluster.stop);
  let charges = 0;
  const machine = paying(() => Promise.reject(((charges += 1), new Refused("no"))), {
    onError: [{ guard: ({ event }: Loose) => event.error instanceof Refused, target: "failed" }, "late"],
  });
  const old = await started(cluster, machine);
  await until(() => old.errors.length > 0).then(old.work());
  expect(old.errors[0]).toMatchObject({ code: "ACTOR_MISMATCH", message: expect.stringContaining('"Refused"') });
  const next = await processOf(cluster, machine, { name: old.name, classes });
  next.work();
  expect([await outcomeOf(next), charges]).toEqual(["failed", 1]);
  for (const bad of [Refused, [Refused, Refused], [() => 1], [null]] as DurableOptions["classes"][])
    expect(() => durable(machine, { store: old.store, classes: bad })).toThrow("the option classes");
  await expect(startTestCluster({ storeOutcomes: 1 as never })).rejects.toThrow("storeOutcomes");
});

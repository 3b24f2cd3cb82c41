/** Right and wrong uses of the types of a machine, which index-types.e2e.test.ts compiles. */
import { type AnyStateMachine, createMachine, fromPromise, setup, type SnapshotFrom } from "xstate";
import type { Entry, Transaction } from "quorate";
import { durable, type DurableKind, type DurableOptions, type EffectPolicy, type Migrate } from "quorate/actors";

const ticket = createMachine({ id: "ticket", context: { agent: "bob" } });
const order = createMachine({ id: "order", context: { owner: "eve" } });
declare const shared: DurableOptions;
const { store } = shared;

durable(ticket, shared);
durable(ticket, { ...shared, name: "other" });
durable(ticket, { ...shared, index: ({ context }) => [context.agent] });
durable(ticket, { store, index: ({ context }: { context: { agent: string } }) => [context.agent] });

export function open<M extends AnyStateMachine>(machine: M, index: (s: SnapshotFrom<M>) => string[]): DurableKind<M> {
  return durable(machine, { store, index });
}

export function withDefaults<M extends AnyStateMachine>(machine: M): DurableKind<M> {
  return durable(machine, { store, effects: { "*": { timeoutMs: 10_000 } } });
}

type Policies = Record<string, EffectPolicy>;
export function withPolicies<M extends AnyStateMachine>(machine: M, effects: Policies): DurableKind<M> {
  return durable(machine, { store, effects });
}

// @ts-expect-error The parameter is the snapshot, and not its context.
durable(ticket, { store, index: ({ agent }: { agent: string }) => [agent] });
// @ts-expect-error The context has no such field.
durable(ticket, { store, index: ({ context }: { context: { owner: string } }) => [context.owner] });
const ofOrder = { store, index: ({ context }: SnapshotFrom<typeof order>) => [context.owner] };
// @ts-expect-error The function belongs to another machine.
durable(ticket, ofOrder);
// @ts-expect-error The result is no array.
durable(ticket, { store, index: ({ context }) => context.agent });
// @ts-expect-error The option is no function.
durable(ticket, { store, index: ["agent"] });

const parcel = setup({ actions: { label: () => undefined } }).createMachine({ id: "parcel" });
const typed = setup({
  types: {
    context: {} as { cents: number },
    input: {} as { cents: number },
    events: {} as { type: "PAY"; card: string },
  },
  actors: { charge: fromPromise(async () => 1), parcel },
  actions: { mail: () => undefined },
}).createMachine({
  id: "typed",
  context: ({ input }) => input,
  initial: "held",
  states: { held: {}, paid: { initial: "packing", states: { packing: {} } } },
});
const orders = durable(typed, { store, effects: { "*": {}, charge: {}, mail: {}, label: {} } });

void orders.start("a", { input: { cents: 1 } });
void durable(ticket, shared).start("a");
void orders.list({ state: "paid.packing" }).toArray();
durable(ticket, { store, effects: { any: {} } }).list({ state: "any" });
durable(typed, { store, migrate: ({ value, context }) => ({ value: value === "old" ? "held" : value, context }) });
durable(typed, {
  store,
  migrate: ({ context }) => ({ value: "paid", context: { cents: (context as { sum: number }).sum } }),
});
export const migrate: Migrate<typeof typed> = (stored) => stored;
export const anyMigrate: Migrate = ({ value }) => ({ value, context: { other: true } });
durable(typed, { store, migrate: anyMigrate });
for await (const { event } of orders.history("a")) {
  if (event.type === "PAY") event.card satisfies string;
  if (event.type === "quorate.dropped") event.reason satisfies string;
}

// @ts-expect-error The input is required.
void orders.start("a");
// @ts-expect-error The input is required.
void orders.start("a", { timeoutMs: 1 });
// @ts-expect-error The machine has no such state.
orders.list({ state: "helt" });
// @ts-expect-error The machine has no such substate.
orders.list({ state: "held.packing" });
// @ts-expect-error The machine has no such effect.
durable(typed, { store, effects: { chrage: {} } });
// @ts-expect-error The defaults hide no wrong name.
durable(typed, { store, effects: { "*": {}, chrage: {} } });
// @ts-expect-error A child machine is no effect.
durable(typed, { store, effects: { parcel: {} } });
// @ts-expect-error The machine has no such state.
durable(typed, { store, migrate: ({ value, context }) => ({ value: value === "old" ? "helt" : value, context }) });
// @ts-expect-error The context has another type.
durable(typed, { store, migrate: ({ value }) => ({ value, context: { cents: "1" } }) });
// @ts-expect-error The context lacks a field.
durable(typed, { store, migrate: ({ value, context }) => ({ value, context: { ...(context as { sum: number }) } }) });

const { isNew, context: started } = await durable(ticket, { store }).start("a", { guard: await store.acquire("lock") });
export const startedAs: [boolean, string] = [isNew, started.agent];
export const agent: string | undefined = (await durable(ticket, { store }).get("a"))?.context.agent;

declare const counts: Transaction<number>;
counts.put<string>("name", "ann");
// @ts-expect-error Without a type argument, a value has the type of its ensemble.
counts.put("name", "ann");
export const name: string | undefined = (await counts.get<string>("name"))?.value;
// @ts-expect-error The type is never inferred from the result.
export const guessed: Entry<string> | undefined = await counts.get("name");
export const entries: (Entry<number> | undefined)[] = await Promise.all(["count"].map(counts.get));

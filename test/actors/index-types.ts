/** Right and wrong uses of the option `index`, which index-types.e2e.test.ts compiles. */
import { type AnyStateMachine, createMachine, type SnapshotFrom } from "xstate";
import { durable, type DurableKind, type DurableOptions } from "quorate/actors";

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

/** Opens the durable actors of a drill. */
import type { AnyStateMachine } from "xstate";
import { createDurable } from "#actors/calls/durable";
import type { DurableKind, DurableOptions } from "#actors/types";
import { InvariantError } from "#common/errors";
import type { Attempt } from "./attempt.ts";

export type Actors = DurableKind<AnyStateMachine>;

/** The kind has the attempt's id as its name. */
export function openActors(attempt: Attempt, machine: AnyStateMachine, options: Partial<DurableOptions> = {}): Actors {
  const { client, random, id: name } = attempt;
  const error = (cause: unknown): void => {
    if (cause instanceof InvariantError) attempt.end({ kind: "violated", why: String(cause.stack) });
  };
  const reporter = { error, warn: () => undefined, log: () => undefined };
  return createDurable(
    machine,
    { ...options, name, store: client.ensemble as DurableOptions["store"] },
    { clock: client.clock, random, reporter, describe: ({ id }) => id, workers: undefined },
  );
}

/** Starts a worker whose session outlasts every fault. */
export function startWorker(attempt: Attempt, actors: Actors): void {
  void attempt.beside(actors.work({ signal: new AbortController().signal, sessionTtlMs: 3_600_000 }));
}

export async function collect<Item, Part>(items: AsyncIterable<Item>, partOf: (item: Item) => Part): Promise<Part[]> {
  const parts: Part[] = [];
  for await (const item of items) parts.push(partOf(item));
  return parts;
}

/** Runs the subscriptions as durable actors: with a bank that limits its requests, its webhook, and a reconciliation. */
import { currentEffect, durable, type DurableKind, type DurableOptions } from "quorate/actors";
import { fromPromise } from "xstate";
import { type Debit, subscription, type Verdict } from "./subscription.ts";

/** A failed request has the HTTP status, and the header Retry-After in seconds. */
interface BankError {
  status?: number;
  retryAfter?: number;
}

export interface Outside {
  orderDebit(debit: Debit, idempotencyKey: string | undefined): Promise<void>;
  /** Returns the debit that was ordered under this key, if the bank has got it. */
  findDebit(idempotencyKey: string): Promise<Debit | undefined>;
  /** Cancels or refunds a debit. A repeated call does nothing. */
  reverseDebit(debit: Debit): Promise<void>;
  remind(customer: string, idempotencyKey: string | undefined): Promise<void>;
}

export type Subscriptions = DurableKind<typeof subscription>;

export function openSubscriptions(outside: Outside, options: Pick<DurableOptions, "store" | "onError">): Subscriptions {
  const machine = subscription.provide({
    actors: { charge: fromPromise<void, Debit>((args) => outside.orderDebit(args.input, currentEffect(args)?.id)) },
    // oxlint-disable-next-line typescript/no-misused-promises -- A durable actor awaits its named actions.
    actions: { remind: (args, { customer }) => outside.remind(customer, currentEffect(args)?.id) },
  });
  return durable(machine, {
    ...options,
    effects: {
      charge: {
        rate: { limit: 50, perMs: 1000 },
        timeoutMs: 10_000,
        // Only a refusal proves that no money has moved, so any other failure is repeated under the same key.
        attempts: Infinity,
        retryIf: (error) => (error as BankError).status !== 402,
        retryAfterMs: (error) => {
          const { retryAfter } = error as BankError;
          return retryAfter === undefined ? undefined : retryAfter * 1000;
        },
      },
    },
  });
}

/**
 * Handles the bank's webhook. The bank may deliver it several times, and `once` applies it once. With `strict`, a verdict
 * that the subscription does not wait for rejects with EVENT_IGNORED: answer with an error then, so that it is not lost.
 */
export async function onWebhook(
  subscriptions: Subscriptions,
  { id, customer, verdict }: { id: string; customer: string; verdict: Verdict },
): Promise<void> {
  await subscriptions.send(customer, verdict, { once: id, strict: true });
}

/** Reverses each debit that the bank has, and that has paid for no month. Other drops stay listed for a person. */
export async function reconcile(subscriptions: Subscriptions, outside: Outside): Promise<void> {
  for await (const { id, actor, name, effect } of subscriptions.drops()) {
    if (name !== "charge" || effect === undefined) continue;
    const snapshot = await subscriptions.get(actor);
    // Without the actor, or while it waits for the bank, it is not known whether the debit counts.
    if (snapshot === undefined || snapshot.matches("collecting")) continue;
    const found = await outside.findDebit(effect);
    // A drop outlasts its actor, so it may be from an earlier subscription of this customer.
    if (found !== undefined && found.startsAt !== snapshot.context.startsAt) continue;
    if (found !== undefined && !snapshot.context.paid.includes(found.debit)) await outside.reverseDebit(found);
    await subscriptions.acknowledgeDrop(id);
  }
}

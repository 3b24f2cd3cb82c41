/** Runs the documents as durable actors, mails their reminders, and tells a reviewer which documents wait. */
import { currentEffect, durable, type DurableKind, type DurableOptions, type Effect } from "quorate/actors";
import { type Decision, document } from "./document.ts";

export type Documents = DurableKind<typeof document>;

/** The effect's `actor` is the id of the document, and its `id` is the idempotency key of the mail. */
export type Remind = (reviewer: string, effect: Effect | undefined) => Promise<void>;

export function openDocuments(remind: Remind, options: Pick<DurableOptions, "store" | "onError">): Documents {
  const machine = document.provide({
    // oxlint-disable-next-line typescript/no-misused-promises -- A durable actor awaits its named actions.
    actions: { remind: (args, { reviewer }) => remind(reviewer, currentEffect(args)) },
  });
  return durable(machine, {
    ...options,
    index: ({ status, context }) => (status === "active" ? context.waitingFor.map((name) => `reviewer:${name}`) : []),
  });
}

/** Rejects with EVENT_IGNORED if the document does not wait for this reviewer, and with ACTOR_FINISHED after its end. */
export async function decide(documents: Documents, id: string, decision: Decision): Promise<void> {
  await documents.send(id, { type: "DECIDE", ...decision }, { once: decision.reviewer, strict: true });
}

/** Returns the ids of the documents that wait for a reviewer, the most urgent first. It reads no other document. */
export async function waitingFor(documents: Documents, reviewer: string): Promise<string[]> {
  const found: { id: string; dueAt: number }[] = [];
  for await (const { id, snapshot } of documents.list({ index: `reviewer:${reviewer}` }))
    found.push({ id, dueAt: snapshot.context.dueAt });
  return found.sort((a, b) => a.dueAt - b.dueAt).map(({ id }) => id);
}

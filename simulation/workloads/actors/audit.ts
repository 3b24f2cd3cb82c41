/** Compares what an account says or reports with what its callers were told, and with the ledgers of the outside. */
import type { ActorDetails, StepSummary } from "#actors/calls/overview";
import type { AccountContext, AccountEvent } from "./account.ts";
import type { Order } from "./outside.ts";

export interface Input {
  readonly event: AccountEvent;
  /** `open` is an unknown outcome, also that of an acknowledged event which a restore or a recovery may have lost. */
  state: "open" | "acknowledged" | "refused";
  /** Whether the event is valid, and was acknowledged before the account could have closed. */
  isInTime: boolean;
}

/** What the callers know of an account. */
export interface Account {
  readonly id: string;
  readonly name: string;
  readonly inputs: Input[];
  isStarted: boolean;
  /** Whether a restore or a recovery has lost a write of its family. */
  isRolledBack: boolean;
}

/** What an operator can read about an account. */
export interface Evidence {
  readonly details: ActorDetails;
  /** The account's history, which has the drops of its children too. */
  readonly steps: readonly StepSummary[];
  /** Whether `actors list --failing` shows the account or one of its children. */
  readonly isFailing: boolean;
}

/** Returns the work that an account has left, or "". Work that is reported as failing counts as ended. */
export function unfinishedWork({ details, isFailing }: Evidence): string {
  const { id, status, state, jobs, children, context } = details;
  const child = children.find((one) => one.status === "active" && one.failing === 0);
  if (status !== "active" && child !== undefined)
    return `family: ${id} is ${status}, and its child ${child.id} goes on`;
  if (isFailing || (status !== "active" && jobs.length === 0)) return "";
  if ((context as AccountContext).awaitsReview)
    return `timer: ${id} is never reviewed, and has ${JSON.stringify(jobs)}`;
  return `progress: ${id} is in ${state} without a report, and has ${JSON.stringify(jobs)}`;
}

/** The dropped result of a child names the common prefix of its effects' ids. */
export const childOf = (effect: string): string => effect.slice(0, effect.lastIndexOf(".") + 1);

/** Yields each contradiction. */
export function* audit(account: Account, evidence: Evidence, orders: ReadonlyMap<string, Order>): Generator<string> {
  const { details, steps, isFailing } = evidence;
  const { name, inputs, outcomes } = details.context as AccountContext;
  if (name !== account.name) return;
  const drops = JSON.stringify(steps.filter(({ isDrop }) => isDrop));
  const isDropped = (id: string): boolean => drops.includes(JSON.stringify(id));
  if (details.status === "error" && !isFailing) yield `silence: ${name} has ended in an error without a report`;
  if (!account.isRolledBack) yield* auditFamily(evidence, isDropped);
  for (const { event, state, isInTime } of account.inputs) {
    const { id, type } = event;
    const times = inputs.filter((one) => one === id).length;
    if (times > (state === "refused" ? 0 : 1)) yield `once: ${id} was ${state}, and is applied ${times} times`;
    const isHeld = isFailing && details.jobs.some((job) => job.kind === "event" && job.name === type);
    if (state === "acknowledged" && times === 0 && !isHeld) {
      if (!isDropped(id)) yield `vanished: ${type} ${id} was acknowledged, and is neither applied nor reported`;
      else if (isInTime && details.status === "done") yield `overtaken: ${type} ${id} came in time, and is dropped`;
    }
    const order = orders.get(id);
    if (order === undefined) continue;
    const outcome = outcomes[id];
    if (outcome === "paid" && order.charges.size === 0) yield `ledger: ${id} is paid, and was never charged`;
    if (outcome === "paid" && order.receipts.size === 0 && details.jobs.length === 0 && !isDropped(id))
      yield `action: ${id} is paid, and has no receipt`;
    if (account.isRolledBack) continue;
    if (outcome === "failed" && order.answer === "refusal" && !order.isDisturbed)
      yield `error: ${id} was declined, and has failed`;
    if (order.receipts.size > 1) yield `id: the receipt of ${id} had ${order.receipts.size} ids`;
    const unreported = [...order.charges].filter((effect) => !isDropped(effect) && !isDropped(childOf(effect))).length;
    if (unreported > (outcome === "paid" || (outcome === undefined && isFailing) ? 1 : 0))
      yield `ledger: ${id} is ${outcome ?? "open"}, and has ${unreported} charges without a report`;
  }
}

/** Checks that the messages between an account and its child have arrived once and in order, in both directions (A7). */
function* auditFamily({ details, isFailing }: Evidence, isDropped: (id: string) => boolean): Generator<string> {
  const { name, sent, answers } = details.context as AccountContext;
  const child = details.children.find(({ id }) => id === "profile");
  // The record of a child that has ended may be gone. The answers then still show what it has applied.
  const { inputs: received = answers } = (child?.context ?? {}) as Partial<AccountContext>;
  const directions = [
    { receiver: `the child of ${name}`, wanted: sent, applied: received },
    { receiver: name, wanted: received, applied: answers },
  ];
  for (const { receiver, wanted, applied } of directions) {
    if (applied.join() !== wanted.filter((id) => applied.includes(id)).join())
      yield `messages: ${receiver} was sent [${wanted.join(", ")}], and has applied [${applied.join(", ")}]`;
    const lost = wanted.find((id) => !applied.includes(id) && !isDropped(id));
    if (lost !== undefined && !isFailing) yield `messages: ${receiver} has neither applied nor reported ${lost}`;
  }
}

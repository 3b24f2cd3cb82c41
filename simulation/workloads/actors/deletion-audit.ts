/** Checks that the work which a deleted account had promised is done or listed, whoever has died meanwhile (A6). */
import { Call } from "#actors/storage/call";
import { checkedAddress } from "#actors/storage/operations";
import type { Records } from "#actors/storage/records";
import type { ListedDrop } from "#actors/types";
import { count } from "../stage.ts";
import type { AccountContext } from "./account.ts";
import { type Account, childOf } from "./audit.ts";
import type { Shop } from "./customer.ts";
import type { Order } from "./outside.ts";

/** All effects of an account and its children begin with the account's life. */
const lifeOf = (effect = ""): string | undefined => effect.split(".", 1)[0];

/** Returns the first contradiction, or "". Workers may still be stopping the children of an interrupted deletion. */
export async function auditDeletions({ stage, deleted, outside, counts }: Shop, records: Records): Promise<string> {
  // On a full disk, only the error callback of the deleting process hears of the drops.
  if (stage.nemesis.counts.fullDisk + stage.nemesis.counts.diskFills > 0) return "";
  const gone: Account[] = [];
  for (const account of deleted) {
    const record = await records.read(checkedAddress(account.id), new Call(records.clock));
    const hasSurvived = (record?.context as AccountContext | undefined)?.name === account.name;
    if (!account.isRolledBack && (!hasSurvived || record?.status === "stopped")) gone.push(account);
  }
  const drops: ListedDrop[] = [];
  for await (const drop of records.drops.all()) drops.push(drop);
  for (const { name, inputs } of gone) {
    const orders = inputs.flatMap(({ event }) => outside.orders.get(event.id) ?? []);
    const lost = unaccounted(orders, drops);
    if (lost !== undefined) return `deletion: ${name} has charged ${lost}, and has left neither a receipt nor a drop`;
  }
  for (const { reason } of drops) if (reason.startsWith("its actor was deleted")) count(counts, "drops of deletions");
  return "";
}

/** Returns a payment with a charge that is no drop itself, and whose receipt was neither sent nor listed. */
function unaccounted(orders: readonly Order[], drops: readonly ListedDrop[]): string | undefined {
  const listed = new Set(drops.map(({ effect, effectPrefix }) => effect ?? effectPrefix));
  const sent = new Set(orders.flatMap(({ receipts }) => [...receipts]));
  // The drop of an action has no params, so it can stand for any receipt of its account, but only for one.
  const unsent = new Set(drops.filter(({ kind, effect = "" }) => kind === "action" && !sent.has(effect)));
  for (const { id, charges, receipts } of orders) {
    const [booked, ...further] = [...charges].filter((effect) => !listed.has(effect) && !listed.has(childOf(effect)));
    if (further.length > 0) return id;
    if (booked === undefined || receipts.size > 0) continue;
    const receipt = [...unsent].find(({ effect }) => lifeOf(effect) === lifeOf(booked));
    if (receipt === undefined) return id;
    unsent.delete(receipt);
  }
  return undefined;
}

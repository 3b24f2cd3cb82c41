/**
 * The receipt of a transaction's `once` id: an expiring object under an internal key, which the transaction writes in
 * its commit. Among the internal keys, only these can take part in a commit.
 */
import { userKeyOf } from "./stored-key.ts";

/** These keys sort first of all data, where only a backup begins. One of 0.10.0, which could not save them, begins later. */
export const transactionReceiptsStart = "\u0000accepted/";
export const receiptTtlMs: number = 24 * 3600 * 1000;
/** Release 0.10.0 stores a receipt as an entry with this prefix. */
export const receiptEntryPrefix = "once/";

export function receiptKey(once: string): string {
  return transactionReceiptsStart + once;
}

export function isReceiptKey(key: string): boolean {
  return key.startsWith(transactionReceiptsStart);
}

export function onceOf(receipt: string): string {
  return receipt.slice(transactionReceiptsStart.length);
}

/** Returns the key of the entry that a receipt is in release 0.10.0. It also decides the receipt's shard. */
export function entryKeyOf(receipt: string): string {
  return receiptEntryPrefix + onceOf(receipt);
}

/** Gives a request, a check or a write of a receipt the key of its entry. */
export function asEntry<Part extends { readonly key: string }>(part: Part): Part {
  return isReceiptKey(part.key) ? { ...part, key: entryKeyOf(part.key) } : part;
}

/** The inverse of `entryKeyOf`. */
export function receiptKeyOfEntry(key: string): string {
  return receiptKey(key.slice(receiptEntryPrefix.length));
}

/** Returns the text whose tag decides the shard of an entry or a receipt. */
export function routedKeyOf(stored: string): string {
  return isReceiptKey(stored) ? entryKeyOf(stored) : userKeyOf(stored);
}

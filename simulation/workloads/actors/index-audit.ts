/** The index of the accounts, and the check that it equals a full list (A11). */
import type { AnyMachineSnapshot } from "xstate";
import { Call } from "#actors/storage/call";
import { addressIn } from "#actors/storage/keys";
import { type ActorRecord, unlessExpired } from "#actors/storage/actor-record";
import type { Records } from "#actors/storage/records";
import { actorsWithTerm } from "#actors/calls/search";
import type { AccountContext } from "./account.ts";

/** The terms need only what a record has too, so the audit can compute them whichever edition has stored it. */
export function termsOf({ value, context }: AnyMachineSnapshot | ActorRecord): string[] {
  const { queue, outcomes } = context as AccountContext;
  return [`state:${JSON.stringify(value)}`, ...(queue.length > 0 ? ["owing"] : []), ...Object.values(outcomes)];
}

/** Returns each difference. Failing accounts never come to rest, so one counts only if its record has not changed. */
export async function auditIndex(records: Records): Promise<string[]> {
  const { store, keys, clock } = records;
  const roots = new Map<string, ActorRecord>();
  for await (const { address, record } of records.list(keys.roots)) roots.set(address, record);
  const doubts = new Map<string, string>();
  for (const term of new Set([...roots.values()].flatMap(termsOf))) {
    const found = new Set<string>();
    for await (const { address } of actorsWithTerm(records, term, { isChecked: true })) found.add(address);
    for (const [address, record] of roots)
      if (unlessExpired(record, clock.wall()) !== undefined && found.has(address) !== termsOf(record).includes(term))
        doubts.set(address, `index: ${address} is ${found.has(address) ? "wrongly" : "not"} found under ${term}`);
  }
  for await (const { key } of store.list({ prefix: keys.index })) {
    const address = addressIn(key);
    const record = roots.get(address);
    if (record === undefined || !termsOf(record).some((term) => keys.term(term, address) === key))
      doubts.set(address, `index: ${address} has left a key behind`);
  }
  for (const address of doubts.keys())
    if ((await records.read(address, new Call(clock)))?.rev !== roots.get(address)?.rev) doubts.delete(address);
  return [...doubts.values()];
}

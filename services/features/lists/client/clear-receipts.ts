/** Deletes the receipts of an ensemble's transactions and counters, which no `clear` reaches. */
import type { EnsembleName } from "#protocol/identifiers";
import { encodeCommit } from "#protocol/operations/commit";
import { afterAllKeys } from "#protocol/operations/key-order";
import { type LockCommand, receiptsStart, toJsonBytes } from "#protocol/operations/lock";
import { isReceiptKey, transactionReceiptsStart } from "#protocol/operations/receipt";
import { type Command, commandOf, throwFailure } from "../../../rpc/command.ts";
import type { RequestSender } from "../../../rpc/requests.ts";
import type { CallOptions } from "../../../types/public-types.ts";
import { readPage } from "./list.ts";

/** This many receipts are deleted concurrently. */
const batchSize = 200;

export async function clearReceipts(requests: RequestSender, ensemble: EnsembleName, call: CallOptions): Promise<void> {
  const range = { prefix: "", start: transactionReceiptsStart, end: receiptsStart + afterAllKeys };
  const deletionOf = (key: string): Command =>
    isReceiptKey(key)
      ? commandOf(ensemble, "commit", key, { value: encodeCommit({ checks: [], writes: [{ key, value: null }] }) })
      : commandOf(ensemble, "lock", key, { value: toJsonBytes({ do: "delete" } satisfies LockCommand) });
  let after = "";
  do {
    const options = { after, reverse: false, values: false, limit: batchSize };
    const { entries, next } = await readPage(requests, ensemble, range, options, call);
    const deletions = entries.map(({ key }) => deletionOf(key));
    await Promise.all(deletions.map((one) => requests.call(one, call, (response) => throwFailure(response, one))));
    after = next;
  } while (after !== "");
}

/**
 * Lets a `once` id commit once although its receipt has two forms: the internal one, and the entry `once/ID` that
 * release 0.10.0 and the restore of its backups write. A read of either form gets the one that exists, and a commit
 * that writes one requires that the other is absent too. Until `finalize`, every receipt is written as an entry, because
 * a node of 0.10.0 cannot read a commit record with an internal key.
 *
 * The local reads here only choose the keys. The leader settles and checks those like any others.
 */
import type { ClientRequest } from "#protocol/messages";
import { type Commit, decodeCommit, encodeCommit } from "#protocol/operations/commit";
import { expiryIn, valueIn } from "#protocol/operations/expiry";
import { operations } from "#protocol/operations/operations";
import {
  asEntry,
  entryKeyOf,
  isReceiptKey,
  receiptEntryPrefix,
  receiptKeyOfEntry,
  receiptTtlMs,
} from "#protocol/operations/receipt";
import type { Storage } from "#protocol/ports";
import type { PeerHost } from "../consensus/peer-host.ts";
import { formatArgument } from "../rpc/arguments.ts";
import { decodeValue } from "../rpc/values/values.ts";

/** What the leader has under a key: nothing, a receipt, or a user's entry of this version. */
type Found = "nothing" | "receipt" | { readonly version: string };

export class EntryReceipts {
  readonly #storage: Storage;
  readonly #isFinalized: () => boolean;

  constructor(storage: Storage, isFinalized: () => boolean) {
    this.#storage = storage;
    this.#isFinalized = isFinalized;
  }

  /** @returns the request that the peer runs, or why it is refused. */
  rewrite(peer: PeerHost, request: ClientRequest): ClientRequest | string {
    const { op, key, version, value } = request;
    // Only a client of 0.10.0 sends no version with such keys (services/rpc/sending/receipt-form.ts).
    const isOfOlder = version === "";
    if (op === "get") {
      const existing = this.#existing(peer, key, isOfOlder);
      return existing === key ? request : { ...request, key: existing };
    }
    const commit = operations[op].owner === "transactions" ? decodeCommit(value) : null;
    const rewritten = commit === null ? null : this.#rewriteCommit(peer, commit, isOfOlder);
    if (rewritten === null) return request;
    return typeof rewritten === "string" ? rewritten : { ...request, value: encodeCommit(rewritten) };
  }

  /** A transaction reads its receipt first. @returns null if the commit has none. */
  #rewriteCommit(peer: PeerHost, commit: Commit, isOfOlder: boolean): Commit | string | null {
    const [first] = commit.checks;
    const other = otherFormOf(first?.key ?? "", isOfOlder);
    if (first === undefined || other === null) return null;
    if (first.version !== "")
      return {
        ...commit,
        checks: commit.checks.with(0, { ...first, key: this.#existing(peer, first.key, isOfOlder) }),
      };
    const found = this.#find(peer, other);
    const checks = [...commit.checks, { key: other, version: typeof found === "string" ? "" : found.version }];
    if (this.#isFinalized() || !isReceiptKey(first.key)) return { ...commit, checks };
    if (typeof found !== "string")
      return `until quorate cluster finalize, this once needs the key ${formatArgument(other)}, which has an entry: use another once`;
    return { ...commit, checks, writes: commit.writes.map(asEntry) };
  }

  /** Returns the other form of a receipt's key if only that one has a receipt, and otherwise the key. */
  #existing(peer: PeerHost, key: string, isOfOlder: boolean): string {
    const other = otherFormOf(key, isOfOlder);
    return other !== null && this.#find(peer, other) === "receipt" && this.#find(peer, key) === "nothing" ? other : key;
  }

  /** An object that cannot be read counts as a receipt, so that the leader repairs it or reports its failure. */
  #find({ id }: PeerHost, key: string): Found {
    try {
      const read = this.#storage.read(id, key);
      if (read.kind !== "found") return read.kind === "absent" ? "nothing" : "receipt";
      const { value, version } = read.object;
      if (value === null) return "nothing";
      return isReceiptKey(key) || hasFormOfReceipt(key, value) ? "receipt" : { version };
    } catch {
      return "receipt";
    }
  }
}

function otherFormOf(key: string, isOfOlder: boolean): string | null {
  if (isReceiptKey(key)) return entryKeyOf(key);
  return isOfOlder && key.startsWith(receiptEntryPrefix) ? receiptKeyOfEntry(key) : null;
}

function hasFormOfReceipt(key: string, value: Uint8Array): boolean {
  const expiry = expiryIn(value);
  if (expiry?.session !== "" || expiry.ttlMs > receiptTtlMs) return false;
  return String(Object.keys(Object(decodeValue(valueIn(value), key, true)) as object)) === "result";
}

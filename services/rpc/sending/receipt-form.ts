/** The client's side of services/node/entry-receipts.ts: it fits a command to what its leader knows of receipts. */
import { receiptsFeature } from "#protocol/cluster/features";
import { decodeCommit, encodeCommit } from "#protocol/operations/commit";
import { operations } from "#protocol/operations/operations";
import { asEntry, receiptEntryPrefix } from "#protocol/operations/receipt";
import type { Command } from "../command.ts";
import type { KnownLeader } from "../discovery/locator.ts";

/** A request that compares no version has this one, to say that its keys `once/ID` are entries and no receipts. */
const literalKeys = "keys";

export function formFor({ features }: KnownLeader, command: Command): Command {
  const { op, key, version } = command;
  const isCommit = operations[op].owner === "transactions";
  if (!isCommit && op !== "get" && op !== "settle") return command;
  if (features.includes(receiptsFeature))
    return version === "" && (isCommit || key.startsWith(receiptEntryPrefix))
      ? { ...command, version: literalKeys }
      : command;
  const commit = isCommit ? decodeCommit(command.value) : null;
  const value =
    commit && encodeCommit({ ...commit, checks: commit.checks.map(asEntry), writes: commit.writes.map(asEntry) });
  return asEntry({ ...command, value: value ?? command.value });
}

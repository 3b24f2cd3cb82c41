/** Answers the page's question for the holders and waiters of a store's locks, and revokes a grant. */
import { anyUser } from "#protocol/identifiers";
import { compareKeys } from "#protocol/operations/key-order";
import { type Claimant, fencingTokenOf, kindOfLock, lockPermits, nameOfLock } from "#protocol/operations/lock";
import { QuorateError } from "#common/errors";
import { storeNamed } from "#services/client/stores";
import { internalsOf } from "#services/cluster/client-internals";
import type { ClaimedLock } from "#services/features/lists/client/claimed-locks";
import type { QuorateClient } from "#services/types/public-types";
import {
  type ListedClaim,
  type ListedLock,
  type LockPage,
  locksCommand,
  revokeCommand,
} from "#visualizer/cluster/lock-view";
import type { CommandArgs } from "#visualizer/server/commands";
import { type CommandsByName, text } from "./inspector-commands.ts";

const listed = { locks: 50, claims: 12 };

export function lockCommands(client: QuorateClient): CommandsByName {
  const run = async (args: CommandArgs): Promise<LockPage> => {
    const { term = "", after = "" } = args;
    if (typeof term !== "string" || typeof after !== "string")
      throw new QuorateError("INVALID_ARGUMENT", "term and after take texts");
    const accepts = (key: string): boolean =>
      compareKeys(key, after) > 0 && nameOfLock(key).toLowerCase().includes(term.toLowerCase());
    const calls = internalsOf(await storeNamed(client, text(args, "ensemble")));
    const found: ClaimedLock[] = [];
    for await (const lock of calls.readClaimedLocks(undefined, {}, accepts)) {
      if (found.length === listed.locks) return { locks: found.map(listedLock), next: found.at(-1)?.key ?? "" };
      found.push(lock);
    }
    return { locks: found.map(listedLock), next: "" };
  };
  const revoke = async (args: CommandArgs): Promise<number> => {
    const token = text(args, "token");
    if (!/^\d{1,19}$/.test(token)) throw new QuorateError("INVALID_ARGUMENT", "token takes a fencing token");
    const store = await storeNamed(client, text(args, "ensemble"));
    return store.revoke(text(args, "name"), { fencingToken: BigInt(token) });
  };
  return {
    [locksCommand]: { changes: false, args: ["ensemble", "term", "after"], run },
    [revokeCommand]: { changes: true, args: ["ensemble", "name", "token"], run: revoke },
  };
}

function listedLock({ key, permits, holders, waiting, claimants }: ClaimedLock): ListedLock {
  const kind = kindOfLock(key) ?? "";
  const isShared = ({ weight }: { readonly weight: number }): boolean => kind === "lock" && weight !== lockPermits;
  const listedClaim = (claimant: Claimant): ListedClaim => ({
    who: [claimant.user === anyUser ? "" : claimant.user, claimant.host].filter(Boolean).join("@"),
    session: claimant.session,
    share: kind === "semaphore" ? `${claimant.weight} of ${permits}` : isShared(claimant) ? "shared" : "",
    grantedAtMs: claimant.grantedAtMs ?? null,
  });
  return {
    kind: holders.some(isShared) ? "shared lock" : kind,
    name: nameOfLock(key),
    holders: claimants.holders.slice(0, listed.claims).map((claimant, at) => ({
      ...listedClaim(claimant),
      token: String(fencingTokenOf(holders[at]?.token ?? [0, 0])),
      isRevoked: claimant.isRevoked === true,
    })),
    holding: holders.length,
    waiters: claimants.waiters.slice(0, listed.claims).map(listedClaim),
    waiting,
  };
}

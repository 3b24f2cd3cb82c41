/**
 * Encodes a lock as the string that its holder passes to any gateway.
 *
 * The string has a random secret, and no session or claim id. Those are hashes of the secret and the user of the
 * subject. So gateways need no common key, and another user who edits the string names a claim that does not exist.
 */
import { createHash } from "node:crypto";
import { QuorateError } from "#common/errors";
import {
  foreignLock,
  fromJsonBytes,
  maxSessionMs,
  minSessionMs,
  toJsonBytes,
  type Token,
} from "#protocol/operations/lock";
import type { DetachedClaim, DetachedGrant } from "#services/features/locks/client/detached-locks";
import { formatArgument, invalid } from "#services/rpc/arguments";

export interface LockOrigin {
  readonly user: string;
  readonly ensemble: string;
  readonly name: string;
  readonly ttlMs: number;
  readonly secret: string;
}

type Fields = readonly [
  format: 1,
  user: string,
  ensemble: string,
  name: string,
  ttlMs: number,
  secret: string,
  ...Token,
];

export function claimOf({ user, ensemble, name, ttlMs, secret }: LockOrigin): DetachedClaim {
  const hash = createHash("sha384")
    .update(JSON.stringify([user, ensemble, name, ttlMs, secret]))
    .digest();
  const session = hash.toString("hex", 0, 16);
  const id = hash.toString("hex", 16, 32);
  return { name, ttlMs, session, id, mark: hash.toString("base64", 32, 44) };
}

export function lockText({ user, ensemble, name, ttlMs, secret }: LockOrigin, token: Token): string {
  const fields: Fields = [1, user, ensemble, name, ttlMs, secret, ...token];
  return Buffer.from(toJsonBytes(fields)).toString("base64url");
}

/** @throws QuorateError INVALID_ARGUMENT, or FORBIDDEN for the lock of another user. */
export function grantIn(text: string, user: string, ensemble: string): DetachedGrant {
  const fields = text.length > 16_384 ? undefined : fromJsonBytes(Buffer.from(text, "base64url"));
  if (!isFields(fields)) throw invalid("the lock is damaged: pass on the string that acquire has returned");
  const [, owner, home, name, ttlMs, secret, ...token] = fields;
  if (owner !== user) throw new QuorateError("FORBIDDEN", foreignLock(user));
  if (home !== ensemble)
    throw invalid(`the lock is one of ensemble ${formatArgument(home)}, not of ${formatArgument(ensemble)}`);
  return { ...claimOf({ user, ensemble, name, ttlMs, secret }), token };
}

function isFields(fields: unknown): fields is Fields {
  if (!Array.isArray(fields) || fields.length !== 8) return false;
  const [format, user, ensemble, name, ttlMs, secret, epoch, seq] = fields as unknown[];
  const hasTypes =
    [user, ensemble, name, secret].every((field) => typeof field === "string") &&
    [ttlMs, epoch, seq].every(Number.isSafeInteger);
  return format === 1 && hasTypes && (ttlMs as number) >= minSessionMs && (ttlMs as number) <= maxSessionMs;
}

/** Which operations change something, and which have a time that metrics can show. */
import type { ClientOp } from "./messages.ts";

/** They are sent once only (PROTOCOL R9). */
const writes: ReadonlySet<ClientOp> = new Set([
  "put",
  "create",
  "update",
  "delete",
  "safeDelete",
  "modify",
  "lock",
  "guarded",
  "touch",
]);

/** They wait for others, or have no time of their own. */
const untimed: ReadonlySet<ClientOp> = new Set(["lock", "holders", "renew", "list", "watch"]);

export function isTimed(op: ClientOp): boolean {
  return !untimed.has(op);
}

export function isWriteOp(op: ClientOp): boolean {
  return writes.has(op);
}

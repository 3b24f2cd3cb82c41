/** The two messages of the flow control, and their form on the wire: JSON arrays, whose last fields a process of 0.10.0 omits. */
import { isName } from "#protocol/identifiers";
import { maxMessageBytes } from "../parts.ts";

/** What a sender may have on its way to a receiver without credit. Each answer renews it, and may raise it for `allowanceMs`. */
export const minAllowanceBytes = 2048;
export const maxAllowanceBytes = 16 * 1024;
export const allowanceMs = 10_000;
/** A sender repeats a request that is not admitted at this interval, and drops unused credit after it. */
export const repeatMs = 1000;

/** A request for credit. It follows its sender's data in the link, and so proves that those have left NATS. */
export interface Ask {
  /** It is drawn, so that only the receiver can answer. It stays until the request is admitted. */
  readonly ticket: number;
  /** The size of the first held message, which the receiver may have to join. It is 1 without one, and 0 from a sender that leaves. */
  readonly bytes: number;
  /** The size of the next held frame, and of all. */
  readonly nextBytes: number;
  readonly heldBytes: number;
  /** The credit that the sender still has, and that which it would like in advance. */
  readonly keptBytes: number;
  readonly spareBytes: number;
  /** Whether parts of the first message were sent. */
  readonly isBegun: boolean;
  /** All bytes that were sent on the allowance so far. */
  readonly mark: number;
}

export interface Answer {
  /** A receiver refuses a sender for which its queue has no place. */
  readonly kind: "admitted" | "wait" | "refused";
  readonly ticket: number;
  /** The bytes that may be sent, counted from the request. */
  readonly creditBytes?: number | undefined;
  readonly allowanceBytes?: number | undefined;
  /** The mark of the last request that has arrived. */
  readonly mark?: number | undefined;
}

/** Who asks, and where it takes the answer: at its node's name, or at its connection. */
export type Origin = readonly [sender: string, boot: string, kind: "node" | "connection", name: string];

const maxSignalBytes = 512;

export function encodeAsk(ask: Ask, origin: Origin): string {
  const { ticket, bytes, nextBytes, heldBytes, keptBytes, spareBytes, isBegun, mark } = ask;
  const progress = [nextBytes, heldBytes, keptBytes, spareBytes, Number(isBegun), mark];
  return JSON.stringify(["ask", ticket, bytes, ...origin, ...progress]);
}

export function encodeAnswer({ kind, ticket, creditBytes, allowanceBytes, mark }: Answer): string {
  return JSON.stringify([kind, ticket, creditBytes, allowanceBytes, mark]);
}

/** @returns undefined for anything malformed. */
export function decodeSignal(data: Uint8Array): Answer | { kind: "ask"; ask: Ask; origin: Origin } | undefined {
  let fields: unknown;
  try {
    fields = data.length > maxSignalBytes ? undefined : JSON.parse(new TextDecoder().decode(data));
  } catch {
    return undefined;
  }
  if (!Array.isArray(fields)) return undefined;
  const [kind, ticket, ...rest] = fields as unknown[];
  if (!isCount(ticket)) return undefined;
  if (kind === "admitted" || kind === "wait" || kind === "refused") {
    const counts = rest.slice(0, 3);
    if (!counts.every(isCount)) return undefined;
    return { kind, ticket, creditBytes: counts[0], allowanceBytes: counts[1], mark: counts[2] };
  }
  const [size, sender, boot, home, name] = rest;
  const progress = rest.slice(5, 11);
  if (kind !== "ask" || !isCount(size) || !progress.every(isCount)) return undefined;
  if (!isName(sender) || !isName(boot) || !isName(name) || (home !== "node" && home !== "connection")) return undefined;
  const bytes = Math.min(size, maxMessageBytes);
  const [next = bytes, heldBytes = bytes, keptBytes = 0, spareBytes = 0, begun = 0, mark = 0] = progress;
  const nextBytes = Math.min(next, bytes);
  const ask = { ticket, bytes, nextBytes, heldBytes, keptBytes, spareBytes, isBegun: begun > 0, mark };
  return { kind, ask, origin: [sender, boot, home, name] };
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}

/** Decides what a request without a response means: when to search for a newer leader, and when to repeat a read. */
import type { ClientOperation, RequestAttempt } from "../sending/operation.ts";

/** The least and, for a read, the most time without a response after which the client searches for a newer leader. */
export const minSilenceMs = 300;
const maxReadSilenceMs = 1000;
/** Behind a full link, which its copies cross too, a write counts as lost this much later than two usual writes. */
const lostAfterMs = 2000;

const thirdOf = (leftMs: number): number => Math.max(minSilenceMs, leftMs / 3);

/**
 * Returns the time until the next search. A write allows for the usual `writeMs`, because the searches of many clients
 * would fill a link that only makes their writes slow.
 */
export function silenceMsOf({ isWrite }: ClientOperation, leftMs: number, writeMs: number): number {
  return isWrite ? minSilenceMs + writeMs : Math.min(maxReadSilenceMs, thirdOf(leftMs));
}

export function isLostWrite({ frames }: RequestAttempt, nowMs: number, writeMs: number): boolean {
  return nowMs - frames.sentAt.now > lostAfterMs + 2 * writeMs;
}

/**
 * Whether to send a read again to the leader that has not answered it. The read may only be waiting there, and its
 * copies would add to that queue. So their gaps double, and while other reads come back late, it waits for a third of
 * its time.
 */
export function isRepeatDue({ operation, leader, frames }: RequestAttempt, nowMs: number): boolean {
  if (operation.isWrite) return false;
  const sentAtMs = frames.sentAt.now;
  if (operation.command.isUrgent === true || nowMs >= sentAtMs + thirdOf(operation.deadlineMs - sentAtMs)) return true;
  const hasQueue = nowMs - (leader.lateReadAtMs ?? -Infinity) < maxReadSilenceMs;
  return !hasQueue && nowMs >= sentAtMs + maxReadSilenceMs * 2 ** (operation.open.length - 1);
}

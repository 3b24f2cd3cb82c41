/**
 * Says which messages wait for room at their receiver. Those of the consensus do not: leaders and exchanges have windows
 * of their own, and their heartbeats must not wait for clients.
 */
import { defaultMaxValueBytes } from "#protocol/consensus/object";
import type { Message } from "#protocol/messages";
import type { VnodeBody } from "#protocol/ring/ring-messages";

/** A value of the default size, with its key and the rest of a page, is sent at once. */
const maxSmallBytes = defaultMaxValueBytes + 64 * 1024;
/** A request carries a timestamp of its node, which ignores old ones. Its client then sends it again with a new one. */
const maxRequestWaitMs = 10_000;
const maxNodeWaitMs = 60_000;

export function isLarge(message: Message, maxFrameBytes: number): boolean {
  return valueBytes(message) > Math.min(maxSmallBytes, maxFrameBytes);
}

function valueBytes(message: Message): number {
  switch (message.type) {
    case "request":
    case "response":
    case "change":
    case "ringRequest":
    case "vnodeCommand":
      return message.value?.length ?? 0;
    case "vnodeReply":
      return bodyBytes(message);
    case "ringResponse":
      return message.replies.reduce((sum, reply) => sum + bodyBytes(reply), 0);
    default:
      return 0;
  }
}

function bodyBytes({ body }: { readonly body: VnodeBody }): number {
  return "value" in body ? body.value.length : 0;
}

/** The requests for one key keep their order, and so do the changes of one watch. All else may overtake a large message. */
export function laneOf(message: Message): string | undefined {
  if (message.type === "request") return `key ${message.ensemble} ${message.key}`;
  return message.type === "change" ? `watch ${message.ensemble} ${message.id}` : undefined;
}

/** How long a message is worth sending. */
export function maxWaitMs(message: Message): number {
  if (message.type === "request" || message.type === "ringRequest")
    return Math.min(message.timeoutMs, maxRequestWaitMs);
  return maxNodeWaitMs;
}

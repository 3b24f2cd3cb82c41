/** Remembers the last frames sent to each node. When the bus reports a frame as undelivered, the frame's messages are looked up here. */
import type { NodeName } from "#protocol/identifiers";
import type { PeerMessage } from "#protocol/messages";

interface FrameRecord<M> {
  readonly frame: number;
  readonly frames: number;
  readonly messages: readonly M[];
}

/**
 * The number of batches kept for each node. The bus reports an undelivered frame within one round trip. A request whose batch is no longer kept ends
 * by its own timeout.
 */
const maxBatches = 32;

/**
 * Whether to remember a message in case its frame is reported as undelivered. Puts and their acknowledgements are not remembered: a put is retried
 * anyway, and retaining thousands of them would slow down the garbage collector.
 */
export function isRemembered(message: PeerMessage): boolean {
  return message.type !== "put" && !(message.type === "reply" && message.body.kind === "stored");
}

export class SentFrames<M = PeerMessage> {
  readonly #rings = new Map<NodeName, { readonly sent: (FrameRecord<M> | undefined)[]; next: number }>();

  add(node: NodeName, frame: number, frames: number, messages: readonly M[]): void {
    let ring = this.#rings.get(node);
    if (ring === undefined) {
      ring = { sent: Array.from({ length: maxBatches }), next: 0 };
      this.#rings.set(node, ring);
    }
    ring.sent[ring.next] = { frame, frames, messages };
    ring.next = (ring.next + 1) % maxBatches;
  }

  /**
   * Removes and returns the messages of the whole batch that contains `frame`. All frames of a batch have the same
   * subscribers, so one undelivered frame means that the batch was undelivered.
   */
  take(node: NodeName, frame: number): readonly M[] {
    const ring = this.#rings.get(node);
    if (ring === undefined) return [];
    const index = ring.sent.findIndex(
      (sent) => sent !== undefined && frame >= sent.frame && frame < sent.frame + sent.frames,
    );
    if (index === -1) return [];
    const found = ring.sent[index];
    ring.sent[index] = undefined;
    return found?.messages ?? [];
  }
}

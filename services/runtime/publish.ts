/** Called after a list of messages was published as `frames` consecutive frames, starting at number `frame`. */
import type { Message } from "#protocol/messages";
import type { Bus, Channel } from "#protocol/ports";

export type OnSent<M> = (frame: number, frames: number, messages: readonly M[]) => void;

/**
 * Publishes the messages for one destination as one batch. Used by the outboxes of the ensembles and of the ring. If
 * the bus refuses the batch, each message is published alone, so that only the offending message is lost.
 */
export function publishAll<M extends Message>(
  bus: Bus,
  channel: Channel,
  messages: readonly M[],
  onRefused: (channel: Channel, message: M, error: unknown) => void,
  onSent?: OnSent<M>,
): void {
  try {
    const { frame, frames } = bus.publish(channel, messages);
    onSent?.(frame, frames, messages);
  } catch (error) {
    if (messages.length > 1) for (const message of messages) publishAll(bus, channel, [message], onRefused, onSent);
    else for (const message of messages) onRefused(channel, message, error);
  }
}

export function push<K, V>(lists: Map<K, V[]>, key: K, value: V): void {
  const list = lists.get(key);
  if (list === undefined) lists.set(key, [value]);
  else list.push(value);
}

/** Estimates the size of messages on the wire, before they are encoded. */
import type { Message } from "#machines/protocol/messages";

const headerBytes = 48;
/** Gossip is estimated from the number of its ensembles, because walking thousands of them would slow elections down. */
const ensembleBytes = 48;

export function messageBytes(message: Message): number {
  switch (message.type) {
    case "put":
      return headerBytes + message.object.key.length + (message.object.value?.length ?? 0);
    case "request":
    case "change":
      return headerBytes + message.key.length + (message.value?.length ?? 0);
    case "response":
      return headerBytes + (message.value?.length ?? 0);
    case "reply":
      return headerBytes + (message.body.kind === "stored" ? 0 : contentBytes(message.body));
    case "gossip":
      return (
        headerBytes + ensembleBytes * ((message.digest?.ensembles.length ?? 0) + (message.news?.ensembles.length ?? 0))
      );
    default:
      return contentBytes(message);
  }
}

function contentBytes(value: unknown): number {
  if (typeof value === "string") return value.length;
  if (typeof value !== "object" || value === null) return 2;
  if (ArrayBuffer.isView(value)) return value.byteLength;
  let bytes = 1;
  for (const inner of Array.isArray(value) ? value : Object.values(value)) bytes += contentBytes(inner);
  return bytes;
}

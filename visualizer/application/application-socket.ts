/** Serves the WebSocket of an application, which speaks either the inspector's own frames or the protocol of @statelyai/inspect. */
import type { WebSocket } from "ws";
import type { Clock } from "#machines/protocol/ports";
import { readApplicationFrame, subprotocols } from "./application-frames.ts";
import type { Applications } from "./applications.ts";
import { readStatelyMessage, StatelyClient } from "./stately-client.ts";
import { closeCodes } from "../history/stream.ts";

/** Any other client gets the first that it offers, as `ws` does by default. */
export function selectSubprotocol(offered: ReadonlySet<string>): string | false {
  return offered.has(subprotocols.withParams) ? subprotocols.withParams : ([...offered][0] ?? false);
}

/** @param warn reports a problem in the terminal and on the page. Stately's client shows nothing itself. */
export function serveApplication(
  socket: WebSocket,
  applications: Applications,
  clock: Clock,
  warn: (text: string) => void,
): void {
  let stately: StatelyClient | undefined;
  const link = applications.connect((frame) => {
    if (stately === undefined) socket.send(JSON.stringify(frame));
    else link.take({ type: "sent", id: frame.id, outcome: "unsupported" });
  });
  socket.on("error", () => socket.terminate());
  socket.on("close", () => link.close());
  socket.on("message", (data: Buffer) => {
    const text = data.toString();
    const frame = stately === undefined ? readApplicationFrame(text) : null;
    if (frame !== null) return link.take(frame);
    const message = readStatelyMessage(text);
    if (message !== null) return (stately ??= new StatelyClient(link.take, warn)).receive(message, clock.wall());
    warn("an application sent a message that the inspector cannot read: use the same version of Quorate in both");
    return socket.close(closeCodes.malformed, "it cannot read this application; use the same version in both");
  });
}

/** Serves the WebSocket of an application, which speaks either the inspector's own frames or the protocol of @statelyai/inspect. */
import type { WebSocket } from "ws";
import type { Clock } from "#protocol/ports";
import { readApplicationFrame } from "./application-frames.ts";
import type { Applications } from "./applications.ts";
import { joiningGuards } from "./guard-frames.ts";
import { readStatelyMessage, StatelyClient } from "./stately-client.ts";
import { closeCodes } from "../history/stream.ts";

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
  const take = joiningGuards(link.take);
  socket.on("error", () => socket.terminate());
  socket.on("close", () => link.close());
  socket.on("message", (data: Buffer) => {
    const text = data.toString();
    const frame = stately === undefined ? readApplicationFrame(text) : null;
    if (frame !== null) return take(frame);
    const message = readStatelyMessage(text);
    if (message !== null) return (stately ??= new StatelyClient(link.take, warn)).receive(message, clock.wall());
    warn("an application sent a message that the inspector cannot read: use the same version of Quorate in both");
    return socket.close(closeCodes.malformed, "it cannot read this application; use the same version in both");
  });
}

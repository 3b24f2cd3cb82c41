/** Tells the page on which NATS subjects messages travel. */
import { isName, nodesUser } from "#protocol/identifiers";
import { addressOf, Subjects } from "#transport/subjects";
import type { SubjectPatterns } from "../history/stream.ts";

/**
 * The id of a connection is left out, because whoever knows it could answer in a node's place.
 * @param address the reply address of the inspector's bus, which begins with its user.
 */
export function subjectPatterns(cluster: string, address?: string): SubjectPatterns | undefined {
  if (!isName(cluster)) return undefined;
  const own = new Subjects(cluster, address?.split(".")[0]);
  const node = "node";
  const open = (subject: string, place: number): string =>
    subject
      .split(".")
      .map((token, at) => (at === place ? `<${token}>` : token))
      .join(".");
  return {
    peer: open(own.of({ kind: "peer", node }), 3),
    gossip: own.of({ kind: "gossip" }),
    client: open(own.of({ kind: "client", node }), 3),
    root: open(new Subjects(cluster, nodesUser).of({ kind: "client", node }), 3),
    reply: open(own.of({ kind: "reply", id: addressOf(own.user, "connection") }), 4),
  };
}

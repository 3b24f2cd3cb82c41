/** Checks that a node's queues are bounded: for its link, for its disk, and of clients' writes. All are measured from outside. */
import type { NodeName } from "#protocol/identifiers";
import type { Stage } from "../workloads/stage.ts";

/** This is also the backlog at which a NATS server drops a connection by default. */
export const maxQueuedBytes = 64 * 2 ** 20;

/** The values that a node has received from leaders since its disk last completed a batch. */
interface Unstored {
  readonly progress: number;
  readonly ballots: Set<string>;
  bytes: number;
}

/** The limit of docs/reference/LIMITS.md on a leader's open requests, and room for those that it is about to refuse. */
const maxRequestBytes = (128 + 16) * 2 ** 20;

/** The large writes that a leader has received in one epoch, and has not answered. */
interface Unanswered {
  readonly requests: Map<string, number>;
  bytes: number;
}

export function watchRequests(
  cluster: Pick<Stage["cluster"], "taps">,
  found: (what: string) => void,
  maxBytes = maxRequestBytes,
): void {
  const byLeader = new Map<string, Unanswered>();
  /** Answered requests stay here, because a node may drop their duplicates in silence. */
  const queueOf = new Map<string, Unanswered>();
  cluster.taps.push({
    delivered: (_, receiver, { messages, replyTo }) => {
      for (const message of messages) {
        if (message.type !== "request" || message.value === null || message.value.length < 1024) continue;
        const id = `${replyTo} ${message.id}`;
        if (queueOf.has(id)) continue;
        const leader = `${receiver} in epoch ${message.epoch} of ${message.ensemble}`;
        const queue = byLeader.get(leader) ?? { requests: new Map<string, number>(), bytes: 0 };
        byLeader.set(leader, queue);
        queueOf.set(id, queue);
        queue.requests.set(id, message.value.length);
        queue.bytes += message.value.length;
        if (queue.bytes > maxBytes) found(`${leader} has ${queue.bytes} bytes of unanswered requests`);
      }
    },
    published: (_, channel, { messages }) => {
      if (channel.kind !== "reply" || queueOf.size === 0) return;
      for (const message of messages) {
        const id = message.type === "response" ? `${channel.id} ${message.id}` : "";
        const queue = queueOf.get(id);
        if (queue === undefined) continue;
        queue.bytes -= queue.requests.get(id) ?? 0;
        queue.requests.delete(id);
      }
    },
  });
}

export function watchQueues(stage: Stage): void {
  watchRequests(stage.cluster, (what) => stage.found("queues", what));
  const { cluster } = stage;
  const hosts = new Map(cluster.nodeNames.map((name) => [name, cluster.host(name)]));
  const unstored = new Map<NodeName, Unstored>();
  cluster.taps.push({
    published: (sender) => {
      const bytes = hosts.get(sender)?.running?.bus.connection?.unsentBytes ?? 0;
      if (bytes > maxQueuedBytes) stage.found("queues", `${sender} has ${bytes} bytes waiting for its link`);
    },
    delivered: (_, receiver, { messages }) => {
      const host = hosts.get(receiver);
      for (const message of messages) {
        if (host === undefined || message.type !== "put") continue;
        const progress = host.starts + host.disk.counts.commits + host.disk.counts.failed;
        let queue = unstored.get(receiver);
        if (queue?.progress !== progress) unstored.set(receiver, (queue = { progress, ballots: new Set(), bytes: 0 }));
        const { ballot, value } = message.object;
        const id = `${message.ensemble} ${ballot.epoch} ${ballot.seq}`;
        if (!queue.ballots.has(id)) queue.bytes += value?.length ?? 0;
        queue.ballots.add(id);
        if (queue.bytes <= maxQueuedBytes) continue;
        const what = `${receiver} has ${queue.bytes} bytes waiting for its disk`;
        stage.found("queues", what);
      }
    },
  });
}

/** Checks that no node queues more than `maxQueuedBytes` for its link or for its disk. Both are measured from outside. */
import type { NodeName } from "#machines/protocol/identifiers";
import type { Stage } from "../workloads/stage.ts";

/** This is also the backlog at which a NATS server drops a connection by default. */
export const maxQueuedBytes = 64 * 2 ** 20;

/** The values that a node has received from leaders since its disk last completed a batch. */
interface Unstored {
  readonly progress: number;
  readonly ballots: Set<string>;
  bytes: number;
}

export function watchQueues(stage: Stage): void {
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
        stage.found("queues", what, host.disk.isHung ? "hungDisk" : undefined);
      }
    },
  });
}

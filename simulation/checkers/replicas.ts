/**
 * Checks what an operator relies on before stopping a node.
 * - Healthy is true: when health has been green for ten seconds, every member has stored each earlier write.
 * - Replicas converge once the faults end. Some keys are written once and never read, so that no call repairs them.
 */
import { type NodeName, nodeOf } from "#protocol/identifiers";
import type { SimulatedClient } from "../cluster.ts";
import { codeOf, pause, type Stage } from "../workloads/stage.ts";
import type { AcknowledgedWrite } from "./ledger.ts";

const greenMs = 10_000;
const pollMs = 1000;
const meanPauseMs = 500;

interface Lag {
  readonly node: NodeName;
  readonly write: AcknowledgedWrite;
}

export class ReplicaChecker {
  readonly #stage: Stage;
  readonly #client: SimulatedClient;
  readonly #writes: AcknowledgedWrite[] = [];
  /** The writes that some member may still lack. */
  #open: AcknowledgedWrite[] = [];

  constructor(stage: Stage) {
    const { cluster } = stage;
    this.#stage = stage;
    this.#client = cluster.client("monitor");
    cluster.ledger.onAcknowledged = (write) => {
      if (!cluster.shards.some((name) => cluster.ledger.idOf(name) === write.ensemble)) return;
      this.#writes.push(write);
      this.#open.push(write);
    };
    stage.run(this.#client, () => Promise.all([this.#writeUnreadKeys(), this.#watchHealth()]));
  }

  async finish(): Promise<void> {
    const { cluster, nemesis, withinMs } = this.#stage;
    const sinceMs = cluster.nowMs;
    // The members may have changed, so all writes are checked again.
    this.#open = [...this.#writes];
    while (this.#lagsBefore(sinceMs).length > 0 && cluster.nowMs < sinceMs + withinMs) {
      // A leaving node gets no new peer, so one that was lost with its disk is not replaced until the operator acts.
      for (const name of new Set(this.#lagsBefore(sinceMs).map(({ node }) => node)))
        nemesis.operator.cancelRemoval(name);
      await cluster.runUntil(cluster.nowMs + 250);
    }
    this.#report("convergence", `more than ${withinMs} ms after the last fault`, this.#lagsBefore(sinceMs));
  }

  async #writeUnreadKeys(): Promise<void> {
    const { cluster } = this.#stage;
    const random = this.#stage.random("unread keys");
    for (let number = 1; !this.#stage.isHealed; number += 1) {
      const key = `unread/${number}`;
      const entry = await this.#client.ensemble.put(key, "x").catch(codeOf);
      if (typeof entry !== "string") cluster.ledger.acknowledged(cluster.shardOf(key), key, entry.version);
      await pause(this.#client, random.exponential(meanPauseMs));
    }
  }

  /** Health is asked only while a member lags, because a survey of all nodes costs more than the rest of an idle second. */
  async #watchHealth(): Promise<void> {
    const { cluster } = this.#stage;
    for (let sinceMs = Infinity; ; await pause(this.#client, pollMs)) {
      const lags = this.#lagsBefore(cluster.nowMs - pollMs);
      const health = lags.length > 0 ? await this.#client.api.health().catch(codeOf) : "";
      sinceMs = typeof health !== "string" && health.healthy ? Math.min(sinceMs, cluster.nowMs) : Infinity;
      const beforeMs = cluster.nowMs - greenMs - pollMs;
      if (cluster.nowMs - sinceMs >= greenMs)
        this.#report("health", `although health has been green for ${greenMs} ms`, this.#lagsBefore(beforeMs));
    }
  }

  #lagsBefore(beforeMs: number): Lag[] {
    const { cluster } = this.#stage;
    const lags = this.#open.flatMap((write) =>
      (cluster.ledger.viewsOf(write.ensemble)[0] ?? [])
        .map((peer) => ({ node: nodeOf(peer), write }))
        .filter(({ node }) => cluster.ledger.lacks(node, write)),
    );
    this.#open = [...new Set(lags.map(({ write }) => write))];
    // A node whose directory is refused stays down until an operator gives it another one.
    return lags.filter(({ node, write }) => write.atMs < beforeMs && !cluster.host(node).isRefused);
  }

  #report(judge: "health" | "convergence", when: string, lags: readonly Lag[]): void {
    for (const { node, write } of lags.slice(0, 1)) {
      const what = `${node} lacks ${write.key} of ${write.ensemble}, acknowledged at ${write.atMs.toFixed(0)} ms, ${when}`;
      this.#stage.found(judge, what);
    }
  }
}

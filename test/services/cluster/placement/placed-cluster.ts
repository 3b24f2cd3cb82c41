/** A cluster in virtual time, with what the tests of placement do to it and ask of it. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { nodeLoads } from "#services/client/placement-status";
import { internalsOf, type AdminInternals } from "#services/cluster/client-internals";
import type { ClusterStatus, QuorateClient } from "#services/types/public-types";
import { type ClusterOptions, TestCluster } from "../../node/cluster.ts";
import { endOf } from "../manager/formed.ts";

export const three = ["n1", "n2", "n3"];
export const gossipMs = 200;
export const replaceAfterMs = 4000;

export class PlacedCluster extends TestCluster {
  readonly app: QuorateClient;
  readonly commands: AdminInternals;

  constructor(names: readonly string[] = three, options: ClusterOptions = {}) {
    const settings = { gossipMs, replaceAfterMs, changeTimeoutMs: 1000, ...options.settings };
    super(names, { ensembles: [], first: names, stepMs: 20, ...options, settings });
    this.app = this.client();
    this.commands = internalsOf(this.app.admin);
  }

  /** Starts the nodes, and creates `count` ensembles e0, e1 and so on, each with the key `k`. */
  async begin(count: number, config: { replicas: number } | { members: string[] } = { replicas: 3 }): Promise<this> {
    await this.result(Promise.all(this.start().map(({ node }) => node.whenJoined({ timeoutMs: 20_000 }))));
    const create = async (name: string): Promise<void> => {
      await this.app.admin.ensureEnsemble(name, config);
      await this.app.ensemble(name).put("k", name);
    };
    await this.result(Promise.all(Array.from({ length: count }, (_, at) => create(`e${at}`))));
    return this;
  }

  status(): Promise<ClusterStatus> {
    return this.result(this.app.status());
  }

  /** Returns `ok`, or the code of the call's error. */
  end(call: Promise<unknown>): Promise<string> {
    return endOf(this, () => call);
  }

  async view(ensemble: string): Promise<string> {
    return (await this.status()).ensembles[ensemble]?.views.map((view) => view.toSorted().join()).join(" | ") ?? "";
  }

  async loads(what: "replicas" | "leaders" = "replicas"): Promise<number[]> {
    return nodeLoads(await this.status()).map((load) => load[what]);
  }

  async problems(): Promise<string[]> {
    return (await this.result(this.app.health())).problems.map(({ message }) => message);
  }

  /** Lets time pass until the asynchronous condition holds. */
  async eventually(condition: () => Promise<boolean>, ms = 60_000): Promise<void> {
    for (const untilMs = this.clock.now() + ms; !(await condition()); await this.clock.advance(gossipMs))
      if (this.clock.now() > untilMs) throw new Error(`not within ${ms} ms: ${(await this.problems()).join("; ")}`);
  }

  /** Waits until nothing is planned any more, and only nodes that are down are a problem. */
  async settled(): Promise<void> {
    await this.clock.advance(2 * gossipMs);
    await this.eventually(async () => {
      const plan = await this.result(this.commands.plan()).catch(() => null);
      if (plan === null || plan.running.length + plan.moves.length + plan.handovers.length > 0) return false;
      return (await this.result(this.app.health())).problems.every(({ kind }) => kind === "node-down");
    });
  }

  /** The number of moves that have ended in this way, by the logs of the nodes. */
  moves(how: "is done" | "was abandoned" = "is done"): number {
    return this.logs.filter((line) => line.includes(`a move ${how}`)).length;
  }

  /** Kills a node, and ends its timers too. */
  crash(name: string): void {
    this.pause(this.member(name));
    this.kill(name);
  }
}

/** Holds back the data of all copies to this node. @returns a function that lets it through. */
export function stallCopies(cluster: PlacedCluster, node: string): () => void {
  const carriesObjects = (message: { type: string; ensemble?: unknown; body?: { kind: string } }): boolean =>
    message.body?.kind === "objects" && message.ensemble !== "root";
  Object.assign(cluster, {
    loses: ((channel, { messages }) =>
      channel.kind === "peer" && channel.node === node && messages.some(carriesObjects)) satisfies typeof cluster.loses,
  });
  return () => void Object.assign(cluster, { loses: () => false });
}

/** Waits for a call that also uses real files and streams. */
export async function inRealAndVirtualTime<T>(cluster: PlacedCluster, call: Promise<T>): Promise<T> {
  const state = { isOver: false };
  const over = (): void => void (state.isOver = true);
  call.then(over, over);
  while (!state.isOver) await cluster.clock.advance(1).then(() => nextTurn());
  return call;
}

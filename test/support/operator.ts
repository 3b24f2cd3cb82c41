/** What an operator may ask of a node over NATS. */
import { natsBus } from "#api/wiring/client-wiring";
import { adminRequest } from "#protocol/messages";
import type { Bus } from "#protocol/ports";
import { eventually, type ProcessCluster } from "./cluster.ts";

export class Operator {
  readonly #cluster: ProcessCluster;
  readonly #bus: Bus;
  #id = 0;

  private constructor(cluster: ProcessCluster, bus: Bus) {
    this.#cluster = cluster;
    this.#bus = bus;
  }

  static async connect(cluster: ProcessCluster): Promise<Operator> {
    const makeBus = natsBus({ cluster: cluster.name, servers: cluster.url });
    return new Operator(cluster, await makeBus("operator", "b1", { write: () => undefined }));
  }

  /**
   * Asks leaders to step down until `node` leads. A leader names the first other member as its successor, so that the first member
   * leads at once, another one sooner or later.
   */
  async lead(node: string): Promise<void> {
    const { ensemble } = this.#cluster;
    await eventually(`${node} leads`, async () => {
      const leader = await this.#cluster.leader();
      if (leader === node) return true;
      this.#id += 1;
      this.#bus.publish({ kind: "admin", node: leader }, [
        adminRequest(this.#id, { command: "stepDown", ensemble }, 2000),
      ]);
      await this.#bus.flush();
      return eventually("another one leads", async () => (await this.#cluster.leader()) !== leader, 2000).then(
        async () => (await this.#cluster.leader()) === node,
        () => false,
      );
    });
  }

  close(): Promise<void> {
    return this.#bus.close();
  }
}

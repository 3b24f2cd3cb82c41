/** A client that says in its frames what it likes. What it may publish and where is up to the NATS server. */
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { type ClientRequest, type ClientResponse, locate, type Located, type Message } from "#protocol/messages";
import type { Bus } from "#protocol/ports";
import { connectNatsBus, type NatsBusOptions } from "#transport/nats-bus";

export type Options = Pick<NatsBusOptions, "servers" | "cluster"> & Partial<NatsBusOptions>;

export class RawClient {
  readonly bus: Bus;
  readonly responses: ClientResponse[] = [];
  /** The newest of each node. */
  readonly located = new Map<string, Located & { readonly boot: string }>();
  #id = 0;

  private constructor(bus: Bus) {
    this.bus = bus;
    bus.subscribe({ kind: "reply", id: bus.address }, ({ boot, messages }) => {
      for (const message of messages) {
        if (message.type === "response") this.responses.push(message);
        if (message.type === "located") this.located.set(message.node, { ...message, boot });
      }
    });
  }

  static async connect(options: Options): Promise<RawClient> {
    const client = new RawClient(
      await connectNatsBus({ name: "attacker", boot: "b1", clock: systemClock, random: systemRandom, ...options }),
    );
    await client.bus.flush();
    return client;
  }

  /** Asks all nodes what they hold. */
  async locate(node = "n1"): Promise<Located & { readonly boot: string }> {
    for (;;) {
      this.#id += 1;
      this.bus.publish({ kind: "discover" }, [locate(this.#id, null)]);
      await new Promise((resolve) => setTimeout(resolve, 20));
      const found = this.located.get(node);
      if (found !== undefined) return found;
    }
  }

  /** A request as the leader would run it, but for `parts`. */
  async request(ensemble: string, parts: Partial<ClientRequest>, node = "n1"): Promise<ClientRequest> {
    const { boot, nodeTime, peers } = await this.locate(node);
    this.#id += 1;
    const epoch = peers.find((peer) => peer.ensemble === ensemble)?.epoch ?? 0;
    return {
      ...{ type: "request", id: this.#id, floor: 0, ensemble, boot, nodeTime, epoch, op: "get", key: "k" },
      ...{ value: null, version: "", readRepair: false, timeoutMs: 3000, ...parts },
    } as ClientRequest;
  }

  send(node: string, ...messages: readonly Message[]): void {
    this.bus.publish({ kind: "client", node }, messages);
  }

  async ask(ensemble: string, parts: Partial<ClientRequest>, node = "n1"): Promise<ClientResponse> {
    const request = await this.request(ensemble, parts, node);
    this.send(node, request);
    for (;;) {
      const response = this.responses.find(({ id }) => id === request.id);
      // A stall of the node counts against this user's share of its time. Nothing was done, so it asks again.
      if (response?.code === "UNAVAILABLE") return this.ask(ensemble, parts, node);
      if (response !== undefined) return response;
      await new Promise((resolve) => setTimeout(resolve, 2));
    }
  }
}

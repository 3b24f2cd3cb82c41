/** The nodes that have answered through one NATS server, among those that they know. */
import { membersOf } from "#protocol/consensus/fact";
import { type NodeName, nodeOf } from "#protocol/identifiers";
import type { Located } from "#protocol/messages";

export class Reach {
  readonly nodes = new Set<NodeName>();
  readonly #members = new Set<NodeName>();

  add({ node, membership, peers }: Located): void {
    this.nodes.add(node);
    // Nodes outside a cluster know each other only as the fixed members of their ensembles.
    const members = membership?.nodes ?? peers.flatMap(({ views }) => [...membersOf(views)].map(nodeOf));
    for (const member of members) this.#members.add(member);
  }

  /** Whether no answer has said which nodes there are. */
  get isUnbounded(): boolean {
    return this.#members.size === 0;
  }

  get isMajority(): boolean {
    return 2 * this.#answered > this.#members.size;
  }

  get isComplete(): boolean {
    return !this.isUnbounded && this.#answered === this.#members.size;
  }

  get #answered(): number {
    return [...this.#members].filter((member) => this.nodes.has(member)).length;
  }
}

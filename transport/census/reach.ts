/** The nodes that have answered through one NATS server, among those that they know. */
import type { NodeName } from "#protocol/identifiers";
import type { Located } from "#protocol/messages";

export class Reach {
  readonly nodes = new Set<NodeName>();
  readonly #members = new Set<NodeName>();

  add({ node, membership }: Located): void {
    this.nodes.add(node);
    for (const member of membership?.nodes ?? []) this.#members.add(member);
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

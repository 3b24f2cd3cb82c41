/**
 * Follows the addresses that a NATS server advertises, which come and go with its routes. Both sides of a cut lose
 * addresses, and so do the neighbours of a stopped server. A loss is therefore a hint, and no proof of a cut.
 */
import type { ServerInfo } from "@nats-io/transport-node";

const maxNamedRoutes = 5;

export class Routes {
  #advertised: readonly string[] = [];
  /** A server may return under another address, so each new address replaces the oldest lost one. */
  #lost: readonly string[] = [];

  /** Takes the addresses of an `INFO`. @returns by how many they have grown, which is negative after a loss. */
  note(urls: readonly unknown[] = []): number {
    const before = this.#advertised;
    const now = urls.filter((url): url is string => typeof url === "string" && /^[\w.:[\]%-]{1,260}$/.test(url));
    const missing = Math.max(0, before.length + this.#lost.length - now.length);
    const lost = [...this.#lost, ...before].filter((url) => !now.includes(url));
    this.#lost = lost.slice(Math.max(0, lost.length - missing));
    this.#advertised = now;
    return now.length - before.length;
  }

  /** Says which routes the server lacks, or returns undefined if it is not known to lack any. */
  describe(server: string, info: ServerInfo | undefined): string | undefined {
    if (this.#lost.length > 0)
      return `the NATS server ${server} has lost its route to ${this.#lost.slice(-maxNamedRoutes).join(", ")}`;
    const isAlone = info?.cluster !== undefined && this.#advertised.length === 1;
    return isAlone ? `the NATS server ${server} has no route to another server of its cluster` : undefined;
  }
}

/** Tracks the callers of pending membership changes. The peer's chart holds no callbacks, so it refers to each caller by a number. */
import { nodeOf, type EnsembleName, type NodeName, type PeerId } from "#protocol/identifiers";
import type { MembersCode } from "#protocol/messages";
import type { ChangeAnswer } from "#machines/peer/types";

export interface MembersOutcome {
  readonly code: MembersCode;
  readonly message: string;
  /** The leader as far as this peer knows, or "" if it knows none. */
  readonly leader: PeerId | "";
}

export function noPeer(node: NodeName, ensemble: EnsembleName): MembersOutcome {
  return { code: "NO_SUCH_ENSEMBLE", message: `${node} runs no peer of ${ensemble}`, leader: "" };
}

export function notInCluster(peer: PeerId, leader: PeerId | ""): MembersOutcome {
  return { code: "NOT_IN_CLUSTER", message: `${nodeOf(peer)} is not in the cluster: let it join first`, leader };
}

export class MemberChanges {
  readonly #waiting = new Map<number, (outcome: MembersOutcome) => void>();
  readonly #leader: () => PeerId | "";
  #last = 0;

  constructor(leader: () => PeerId | "") {
    this.#leader = leader;
  }

  /** Registers a caller. @returns the id under which the chart reports the outcome. */
  open(answer: (outcome: MembersOutcome) => void): number {
    this.#last += 1;
    this.#waiting.set(this.#last, answer);
    return this.#last;
  }

  /** Passes an outcome to its caller. The id 0 has no caller: it marks a change that an earlier leader began. */
  answer({ id, code, message }: ChangeAnswer): void {
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    waiting?.({ code, message, leader: this.#leader() });
  }

  /** Ends all pending changes with an unknown outcome, because the peer has stopped. */
  close(): void {
    const message = "the peer stopped while the change was under way: look at the views";
    for (const id of [...this.#waiting.keys()]) this.answer({ id, code: "UNKNOWN_OUTCOME", message });
  }
}

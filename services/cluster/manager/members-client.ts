/**
 * Sends membership changes to the leader of an ensemble, which may be this node or another. A request is resent until
 * it gets a response. That is safe, because the receiver executes it only once (router.ts).
 */
import { ensemblesIn, find, placesOf } from "#protocol/cluster/cluster-state";
import { QuorateError } from "#common/errors";
import { nodeOf, type EnsembleName, type NodeName } from "#protocol/identifiers";
import type { Bus, Clock, Subscription } from "#protocol/ports";
import type { ViewChange } from "#protocol/consensus/views";
import type { MembersOutcome } from "../../consensus/member-changes.ts";
import type { CallOptions } from "../../types/public-types.ts";
import { PendingCalls } from "../../rpc/pending-calls.ts";
import type { Manager } from "./manager.ts";
import type { PeerMembership } from "./membership.ts";

export interface MembersPorts {
  readonly self: NodeName;
  readonly bus: Bus;
  readonly clock: Clock;
  manager(): Manager | undefined;
  timeoutMs(): number;
  local(ensemble: EnsembleName, changes: readonly ViewChange[], respond: (outcome: MembersOutcome) => void): void;
}

type MembersResult = Omit<MembersOutcome, "leader"> & { readonly leader: NodeName | "" };

/** A request is resent until its deadline has passed or its signal has fired. */
interface RequestLimit {
  readonly deadline: number;
  readonly signal: AbortSignal | undefined;
}

const unanswered = (node: NodeName): string => `${node} did not say how the change ended: look at the views`;

/** The delay before an unanswered request is resent, and before another node is tried. */
const retryMs = 250;

export class MembersClient implements PeerMembership {
  readonly #ports: MembersPorts;
  readonly #pending = new PendingCalls<NodeName, MembersResult>();
  readonly #subscription: Subscription;
  #isClosed = false;

  constructor(ports: MembersPorts) {
    this.#ports = ports;
    this.#subscription = ports.bus.subscribe({ kind: "reply", id: ports.bus.address }, (batch) => {
      for (const message of batch.messages)
        if (message.type === "membersDone") this.#pending.resolve(message.id, message);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#subscription.close();
  }

  async updateMembers(ensemble: EnsembleName, changes: readonly ViewChange[], options: CallOptions): Promise<void> {
    const { clock } = this.#ports;
    const deadline = clock.now() + (options.timeoutMs ?? this.#ports.timeoutMs());
    let target: NodeName | "" = "";
    let lastError = `nobody who leads ${ensemble} was found in time`;
    for (let attempt = 0; clock.now() < deadline; attempt += 1) {
      if (options.signal?.aborted === true)
        throw new QuorateError("CANCELLED", "the change was given up before it began");
      if (this.#isClosed) throw new QuorateError("CLOSED", `${this.#ports.self} is stopped`);
      const node: NodeName | "" = target === "" ? this.#pickNode(ensemble, attempt) : target;
      if (node === "") throw new QuorateError("NO_SUCH_ENSEMBLE", `there is no ensemble ${ensemble}`);
      const outcome = await this.#request(node, ensemble, changes, { deadline, signal: options.signal });
      if (outcome.code === "ok") return;
      lastError = outcome.message;
      const isElsewhere = outcome.code === "redirect" || outcome.code === "NO_SUCH_ENSEMBLE";
      if (!isElsewhere) throw new QuorateError(outcome.code as "UNAVAILABLE", outcome.message);
      target = outcome.leader === node ? "" : outcome.leader;
      if (target === "") await this.#pause(retryMs);
    }
    throw new QuorateError("UNAVAILABLE", `${lastError}; ask again`);
  }

  /** Picks the node for an attempt: first the leader according to gossip, then each member in turn. */
  #pickNode(ensemble: EnsembleName, attempt: number): NodeName | "" {
    const state = this.#ports.manager()?.state ?? null;
    const info = state === null ? undefined : find(ensemblesIn(state), ensemble);
    if (state === null || info === undefined) return "";
    const places = placesOf(state, info).map(nodeOf);
    const all = info.leader === "" ? places : [nodeOf(info.leader), ...places];
    return all[attempt % all.length] ?? "";
  }

  #request(
    node: NodeName,
    ensemble: EnsembleName,
    changes: readonly ViewChange[],
    limit: RequestLimit,
  ): Promise<MembersResult> {
    const { self, clock, local } = this.#ports;
    if (node !== self) return this.#requestRemote(node, ensemble, changes, limit);
    return new Promise((resolve) => {
      const late = (): void => resolve({ code: "UNKNOWN_OUTCOME", message: unanswered(node), leader: "" });
      const timer = clock.setTimer(late, limit.deadline - clock.now());
      local(ensemble, changes, ({ code, message, leader }) => {
        clock.clearTimer(timer);
        resolve({ code, message, leader: leader === "" ? "" : nodeOf(leader) });
      });
    });
  }

  #requestRemote(
    node: NodeName,
    ensemble: EnsembleName,
    changes: readonly ViewChange[],
    limit: RequestLimit,
  ): Promise<MembersResult> {
    const { bus, clock } = this.#ports;
    let isSent = false;
    const send = (id: number): void => {
      if (this.#pending.get(id) === undefined) return;
      if (this.#isClosed || clock.now() >= limit.deadline || limit.signal?.aborted === true) {
        const code = isSent ? "UNKNOWN_OUTCOME" : "UNAVAILABLE";
        this.#pending.resolve(id, { code, message: unanswered(node), leader: "" });
        return;
      }
      bus.publish({ kind: "admin", node }, [{ type: "members", id, ensemble, changes }]);
      isSent = true;
      clock.setTimer(() => send(id), retryMs);
    };
    return this.#pending.start(node, send);
  }

  #pause(ms: number): Promise<void> {
    return new Promise((resolve) => this.#ports.clock.setTimer(resolve, ms));
  }
}

/** Runs the chart of one move, and sends its change to the leader of the ensemble. */
import type { Actor } from "xstate";
import { QuorateError } from "#common/errors";
import { type MoveEvent, moveEffects, moveMachine, type MoveStage } from "#machines/move/machine";
import type { Move } from "#protocol/cluster/placement";
import type { NodeName } from "#protocol/identifiers";
import type { Clock, Log } from "#protocol/ports";
import { hosted, makeChart } from "../../runtime/actors.ts";
import type { Tracer } from "../../runtime/tracer.ts";
import { moveTimeoutMs } from "../cluster-arguments.ts";
import type { PeerMembership } from "../manager/membership.ts";
import { changesOf } from "./surveyed-layout.ts";

export interface MovePorts {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly log: Log;
  readonly tracer: Tracer;
  readonly membership: PeerMembership;
}

export class MoveHost {
  readonly move: Move;
  readonly #ports: MovePorts;
  readonly #actor: Actor<typeof moveMachine>;
  readonly #unfollow: () => void;
  #request: AbortController | null = null;

  /** @param ended is called when the move is done or abandoned. */
  constructor(ports: MovePorts, move: Move, ended: (isDone: boolean) => void) {
    const { self, clock, log, tracer } = ports;
    const { name: ensemble, ...parts } = move;
    this.move = move;
    this.#ports = ports;
    const id = `move:${ensemble}/${self}`;
    const actions = { request: () => this.#sendAfterStep(), withdraw: () => this.#request?.abort() };
    this.#actor = makeChart(hosted(moveMachine, moveEffects, { actions }), {
      id,
      clock,
      ended: () => {
        const { value } = this.#actor.getSnapshot();
        if (value === "stopped") return;
        log.write("info", value === "done" ? "a move is done" : "a move was abandoned", { ensemble, ...parts });
        ended(value === "done");
      },
      crashed: (error) => log.write("error", "a move has failed", { ensemble, error: String(error) }),
    });
    this.#unfollow = tracer.follow(id, "move", this.#actor, () => ({ ensemble, ...parts }));
    this.#actor.start();
  }

  get hasEnded(): boolean {
    return this.#actor.getSnapshot().status !== "active";
  }

  surveyed(stage: MoveStage): void {
    this.#tell({ type: "surveyed", stage });
  }

  stop(): void {
    this.#tell({ type: "stop" });
    this.#unfollow();
  }

  #tell(event: MoveEvent): void {
    if (!this.hasEnded) this.#actor.send(event);
  }

  /** A local leader takes the change by a step of its own chart, which must not run inside an action (decision 0001). */
  #sendAfterStep(): void {
    this.#request = new AbortController();
    const { signal } = this.#request;
    this.#ports.clock.defer(() => {
      if (!signal.aborted) this.#send(signal);
    });
  }

  #send(signal: AbortSignal): void {
    const answered = (type: "changed" | "refused" | "unanswered"): void => {
      if (!signal.aborted) this.#tell({ type });
    };
    this.#ports.membership
      .updateMembers(this.move.name, changesOf(this.move), { timeoutMs: moveTimeoutMs, signal })
      .then(
        () => answered("changed"),
        (error: unknown) => answered(isInDoubt(error) ? "unanswered" : "refused"),
      );
  }
}

/** A request can meet its own change, which an earlier leader of the root ensemble has sent. */
function isInDoubt(error: unknown): boolean {
  return error instanceof QuorateError && (error.code === "UNKNOWN_OUTCOME" || error.code === "CHANGE_IN_PROGRESS");
}

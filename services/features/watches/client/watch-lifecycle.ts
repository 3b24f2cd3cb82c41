/** Runs the chart of one watch, and performs its effects. */
import type { Actor } from "quorate-xstate";
import { renewMs, watchEffects, type WatchLifecycleEvent, watchMachine } from "#machines/watch/machine";
import { classOf } from "../../../rpc/call-errors.ts";
import { splitMs } from "../../../rpc/discovery/cluster-pin.ts";
import { hosted, makeChart } from "../../../runtime/actors.ts";
import { CatchUp } from "./catch-up.ts";
import type { Renewal } from "./open-watches.ts";
import type { ClientWatchPorts } from "./subscription.ts";
import type { WatchDelivery } from "./watch-delivery.ts";

/**
 * How long after its last renewal a watch retries a doubtful error. Calls are refused for `splitMs` after a second
 * cluster's last reply, so this must be longer.
 */
const maxDoubtMs = splitMs + 4000;

export class WatchLifecycle {
  readonly #ports: ClientWatchPorts;
  readonly #delivery: WatchDelivery;
  readonly #catchUp: CatchUp;
  readonly #actor: Actor<typeof watchMachine>;
  /** The renewal with which the current check began. */
  #renewal!: Renewal;
  /** The numbers of the last check that has begun, and of the last one for which `checkSoon` was called. */
  #begunCheck = 0;
  #wantedCheck = 0;
  /** The number of the last check after which the watch had all writes that were acknowledged before that check began. */
  passedCheck = 0;
  /** The count of the last change that the watch had at the end of the last check. */
  #countAtCheck = 0;
  /** The time at which the last effect had its outcome. */
  #idleSinceMs = 0;
  /** The time of the last renewal before a doubtful error, or null if a check has succeeded since. */
  #doubtSinceMs: number | null = null;
  /** The time of the last renewal at which no change was missing. */
  contactAtMs = 0;

  constructor(delivery: WatchDelivery, ports: ClientWatchPorts) {
    const { clock } = ports;
    const catchUp = new CatchUp(delivery, ports);
    this.#ports = ports;
    this.#delivery = delivery;
    this.#catchUp = catchUp;
    const chart = hosted(watchMachine, watchEffects, {
      actions: {
        renew: () => this.#await(this.#renew()),
        recheck: () => this.#await(Promise.resolve(this.#judge("behind"))),
        holdChanges: () => catchUp.begin(this.#renewal),
        inherit: () => this.#await(catchUp.inherit(this.#renewal)),
        replay: () => this.#await(catchUp.replay(this.#renewal)),
        compareAll: () => this.#await(catchUp.compareAll(this.#renewal)),
        findOldWrites: () => this.#await(catchUp.findOldWrites(this.#renewal)),
        settle: () => this.#await(catchUp.settle(this.#renewal)),
        passChanges: () => delivery.goLive(),
        endCheck: () => this.#endCheck(),
        listVersions: () => this.#await(this.#listVersions()),
        stopWaiting: () => catchUp.stopWaiting(),
      },
      delays: { restOfInterval: () => Math.max(0, renewMs - (clock.now() - this.#idleSinceMs)) },
    });
    const crashed = (error: unknown): void => delivery.fail(error as Error);
    this.#actor = makeChart(chart, { id: `watch:${delivery.subscription.id}`, clock, crashed });
    this.#actor.start();
  }

  send(event: WatchLifecycleEvent): void {
    if (this.#actor.getSnapshot().status === "active") this.#actor.send(event);
  }

  /** Begins a check as soon as none is running. @returns the number of that check. */
  checkSoon(): number {
    this.#wantedCheck = this.#begunCheck + 1;
    this.send({ type: "due" });
    return this.#wantedCheck;
  }

  /** Sends the chart the outcome of an effect. An error that will not pass ends the watch. */
  #await(outcome: Promise<WatchLifecycleEvent>): void {
    const report = (event: WatchLifecycleEvent): void => {
      this.#idleSinceMs = this.#ports.clock.now();
      this.send(event);
    };
    outcome.then(report, (error: unknown) =>
      this.#mayRetry(error) ? report({ type: "failed" }) : this.#delivery.fail(error as Error),
    );
  }

  /** A watch that has reached a leader outlasts a doubtful error of a few seconds. One that has not reports it at once. */
  #mayRetry(error: unknown): boolean {
    const errorClass = classOf(error);
    if (errorClass !== "doubtful") return errorClass === "transient";
    this.#doubtSinceMs ??= this.#catchUp.renewedAtMs;
    return this.#delivery.subscription.passed.epoch !== -1 && this.#ports.clock.now() - this.#doubtSinceMs < maxDoubtMs;
  }

  async #renew(): Promise<WatchLifecycleEvent> {
    this.#begunCheck += 1;
    this.#renewal = await this.#catchUp.renew();
    const { subscription, known } = this.#delivery;
    // No catch-up is needed while changes keep arriving and only wait for the rate limiter in open-watches.ts. The
    // subscription will detect any gap between them.
    const isPaced = subscription.passed.count > this.#countAtCheck && this.#ports.watches.hasBacklog(subscription);
    if (isPaced && this.#isLive && known.isComplete) return { type: "confirmed", mustList: false };
    return this.#judge("late");
  }

  /** Whether the leader of the current renewal has pushed its changes without a gap. */
  get #isLive(): boolean {
    return this.#delivery.subscription.isLive && this.#catchUp.isSameLeader(this.#renewal);
  }

  /** Compares the renewal with the changes that have arrived. `ifMissing` is the outcome if only the last ones have not. */
  #judge(ifMissing: "late" | "behind"): WatchLifecycleEvent {
    const delivery = this.#delivery;
    const renewal = this.#renewal;
    this.#ports.watches.deliver(delivery.subscription);
    if (!this.#isLive) return { type: "behind" };
    if (delivery.subscription.passed.count < renewal.count) return { type: ifMissing };
    delivery.advanceTo(renewal.position);
    delivery.confirm(renewal);
    return { type: "confirmed", mustList: !delivery.known.isComplete };
  }

  #endCheck(): void {
    const { subscription, known } = this.#delivery;
    this.#countAtCheck = subscription.passed.count;
    if (subscription.isLive) this.contactAtMs = this.#catchUp.renewedAtMs;
    if (known.isComplete) this.#doubtSinceMs = null;
    if (this.#wantedCheck > this.passedCheck) this.#passCheck();
    this.#delivery.advanceCursor();
  }

  /** Records the check as passed if all changes up to its renewal are queued, and wakes the reader, which is a mirror. */
  #passCheck(): void {
    const { subscription } = this.#delivery;
    this.#ports.watches.deliver(subscription);
    if (!subscription.isLive || subscription.passed.count < this.#renewal.count) return;
    this.passedCheck = this.#begunCheck;
    this.#delivery.notify();
  }

  async #listVersions(): Promise<WatchLifecycleEvent> {
    // The listed versions count only after a further renewal.
    if (await this.#catchUp.listVersions()) this.send({ type: "due" });
    this.#doubtSinceMs = null;
    return { type: "listed" };
  }
}

/** Runs the handoff chart for one other node, and remembers how much that node has acknowledged. */
import type { Actor } from "xstate";
import { invariant, InvariantError } from "#common/errors";
import { type HandoffContext, type HandoffEvent, handoffEffects, handoffMachine } from "#machines/handoff/machine";
import type { NodeName } from "#protocol/identifiers";
import type { RingTransfer } from "#protocol/ring/ring-status";
import { hosted, makeChart } from "../../runtime/actors.ts";
import type { Tracer } from "../../runtime/tracer.ts";
import { changedRanges, nothingAcknowledged, Pass } from "./pass.ts";
import type { HandoffPorts } from "./ports.ts";

export interface HandoffHost extends HandoffPorts {
  readonly tracer: Tracer;
  /** Deletes what all owners have acknowledged. */
  release(): Promise<void>;
  countSent(entries: number): void;
}

export class Handoff {
  /**
   * The other node has on disk all that it owns of the entries which this node had when its tree's count of changes was
   * this.
   */
  acknowledgedUpTo = nothingAcknowledged;
  readonly #host: HandoffHost;
  readonly #to: NodeName;
  /** The actor is created when there is something to compare, so a ring that is not used has none. */
  #actor: Actor<typeof handoffMachine> | undefined;
  #unfollow: () => void = () => undefined;
  /** The current attempt. The results of an earlier one are dropped. */
  #pass: Pass | undefined;
  /** What the attempts since the last complete one have found: see `Pass.missed`. */
  #missed = 0;

  constructor(host: HandoffHost, to: NodeName) {
    this.#host = host;
    this.#to = to;
  }

  /** Null while the chart is idle. */
  get transfer(): RingTransfer | null {
    const snapshot = this.#actor?.getSnapshot();
    if (snapshot === undefined || snapshot.value === "idle") return null;
    const { total, checked } = snapshot.context;
    return { to: this.#to, state: snapshot.value, total, checked, ...(this.#missed > 0 && { missed: this.#missed }) };
  }

  /** Starts a handoff if entries have changed since the last one. */
  sync(): void {
    const { replica, view } = this.#host;
    if (this.transfer !== null) return;
    if (changedRanges(this.#host, view(), this.#to, this.acknowledgedUpTo).length > 0) this.#start("due");
    else this.acknowledgedUpTo = replica.tree.changes;
  }

  /** Forgets all acknowledgements, and starts again. */
  restart(): void {
    this.acknowledgedUpTo = nothingAcknowledged;
    this.repeat();
  }

  /** Starts again even if nothing has changed, so that the last step runs. */
  repeat(): void {
    if (this.#actor === undefined && this.#host.replica.tree.isEmpty) this.sync();
    else this.#start("outdated");
  }

  stop(): void {
    this.#pass = undefined;
    this.#actor?.send({ type: "stop" });
    this.#unfollow();
  }

  #start(type: "due" | "outdated"): void {
    this.#actor ??= this.#makeActor();
    this.#actor.send({ type });
  }

  #makeActor(): Actor<typeof handoffMachine> {
    const { self, clock, tracer, replica } = this.#host;
    const actions = {
      compare: () => {
        this.#pass = new Pass(this.#host, this.#to, this.acknowledgedUpTo);
        this.#run(async (pass) => ({ type: "compared", total: await pass.compare() }));
      },
      sendBatch: () => this.#run((pass) => this.#sendBatch(pass)),
      release: () =>
        this.#run(async ({ upTo }) => {
          invariant(upTo >= this.acknowledgedUpTo, "a pass covers all that earlier passes have covered");
          this.acknowledgedUpTo = upTo;
          this.#missed = 0;
          await this.#host.release();
          return { type: "released" };
        }),
    };
    const id = `handoff:to-${this.#to}/${self}`;
    const actor = makeChart(hosted(handoffMachine, handoffEffects, { actions }), {
      id,
      clock,
      crashed: (error) => replica.fail(error),
    });
    this.#unfollow = tracer.follow(id, "handoff", actor, (snapshot) => {
      const { total, checked, sent, failures } = (snapshot as { readonly context: HandoffContext }).context;
      return { from: self, to: this.#to, checked, total, sent, failures };
    });
    return actor.start();
  }

  async #sendBatch(pass: Pass): Promise<HandoffEvent> {
    const { missed } = pass;
    const step = await pass.step();
    if (pass === this.#pass) this.#missed += pass.missed - missed;
    if (step === null) return { type: "exhausted" };
    const { checked, sent, cost } = step;
    this.#host.countSent(sent);
    return { type: "acknowledged", checked, sent, pauseMs: this.#host.throttle.book(cost) };
  }

  #run(work: (pass: Pass) => Promise<HandoffEvent>): void {
    const pass = this.#pass;
    if (pass === undefined) return;
    const report = (event: HandoffEvent): void => {
      if (this.#pass === pass) this.#actor?.send(event);
    };
    work(pass).then(report, (error: unknown) =>
      error instanceof InvariantError ? this.#host.replica.fail(error) : report({ type: "failed" }),
    );
  }
}

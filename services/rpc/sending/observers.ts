/** Notifies metrics and traces of a client's calls. Without observers, a call has no extra cost. Exceptions from an observer are ignored. */
import type { QuorateError } from "#common/errors";
import type { NodeName } from "#protocol/identifiers";
import type { RingTerm } from "#protocol/ring/ring-key";
import type { RingCallKind } from "#protocol/ring/ring-messages";
import type { Command } from "../command.ts";

/** A call to an ensemble, or to a bucket of the ring. */
export type ObservedCall = Command | { readonly op: RingCallKind | "keys"; readonly bucket: RingTerm };

/** Receives the events of one call. */
export interface RequestObserver {
  /** A request was sent to `leader`, or to the ring's coordinator. Each retry calls this method again. */
  sent(leader: NodeName): void;
  /** The call has ended. `error` is null if it succeeded. */
  ended(error: QuorateError | null): void;
}

/** Called at the start of each call. Returns undefined if the call is not to be observed. */
export type Observe = (command: ObservedCall) => RequestObserver | undefined;

export class Observers {
  #all: readonly Observe[];

  constructor(first?: Observe) {
    this.#all = first === undefined ? [] : [first];
  }

  add(observe: Observe): void {
    this.#all = [...this.#all, observe];
  }

  begin(command: ObservedCall): RequestObserver | undefined {
    if (this.#all.length === 0) return undefined;
    const observers: RequestObserver[] = [];
    for (const observe of this.#all)
      ignoringErrors(() => {
        const observer = observe(command);
        if (observer !== undefined) observers.push(observer);
      });
    if (observers.length === 0) return undefined;
    const notify = (call: (observer: RequestObserver) => void): void => {
      for (const observer of observers) ignoringErrors(() => call(observer));
    };
    return {
      sent: (leader) => notify((observer) => observer.sent(leader)),
      ended: (error) => notify((observer) => observer.ended(error)),
    };
  }
}

function ignoringErrors(run: () => void): void {
  try {
    run();
  } catch {
    // An observer runs the application's code, such as a trace exporter, whose errors must not fail the call.
  }
}

/**
 * Whoever watches a client's requests: metrics and traces. While there is nobody, a request costs nothing more. What an observer throws is ignored: the
 * request goes on.
 */
import type { QuorateError } from "#machines/protocol/errors";
import type { NodeName } from "#machines/protocol/identifiers";
import type { Command } from "../command.ts";

/** Sees one request. */
export interface RequestObserver {
  /** It is on its way to that leader, which asks its quorum. A refused one is sent again. */
  sent(leader: NodeName): void;
  /** @param error null when it was answered. */
  ended(error: QuorateError | null): void;
}

/** Undefined: nobody watches this request. */
export type Observe = (command: Command) => RequestObserver | undefined;

export class Observers {
  #all: readonly Observe[];

  constructor(first?: Observe) {
    this.#all = first === undefined ? [] : [first];
  }

  add(observe: Observe): void {
    this.#all = [...this.#all, observe];
  }

  begin(command: Command): RequestObserver | undefined {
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
    // It is the application's, such as an exporter of traces.
  }
}

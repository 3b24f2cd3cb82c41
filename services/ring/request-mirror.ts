/**
 * Shows a request to the tracer, which follows actors. The actor is created only when the tracer looks at it. It gets
 * the request's events, earlier ones included, and so takes the same transitions, but has no effects and no timers.
 */
import { type Actor, type AnyActorRef, createActor, type InspectionEvent } from "quorate-xstate";
import { type RequestMachine, requestMachine } from "#machines/request/machine";
import type { RequestEvent, RequestInput } from "#machines/request/types";

const stoppedClock = { setTimeout: (): number => 0, clearTimeout: (): void => undefined };

export class RequestMirror {
  readonly #input: () => RequestInput;
  readonly #earlier: RequestEvent[] = [];
  #actor: Actor<RequestMachine> | undefined;

  constructor(input: () => RequestInput) {
    this.#input = input;
  }

  /** The tracer uses only `getSnapshot` and `system.inspect` of an actor. */
  get ref(): AnyActorRef {
    return this as unknown as AnyActorRef;
  }

  get system(): { inspect(observe: (event: InspectionEvent) => void): { unsubscribe(): void } } {
    return {
      inspect: (observe) => this.#started().system.inspect((event) => observe({ ...event, actorRef: this.ref })),
    };
  }

  getSnapshot(): unknown {
    return this.#started().getSnapshot();
  }

  send(event: RequestEvent): void {
    if (this.#actor === undefined) this.#earlier.push(event);
    else this.#actor.send(event);
  }

  #started(): Actor<RequestMachine> {
    if (this.#actor !== undefined) return this.#actor;
    const actor = createActor(requestMachine, { input: this.#input(), clock: stoppedClock });
    // The request itself reports an exception of the chart.
    actor.subscribe({ error: () => undefined });
    this.#actor = actor.start();
    for (const event of this.#earlier.splice(0)) actor.send(event);
    return actor;
  }
}

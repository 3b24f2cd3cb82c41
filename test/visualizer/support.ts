/** What the inspector's tests share: a bus in memory, real ports, and a fake node that sends a trace. */
import { randomInt } from "node:crypto";
import type { AnyStateMachine } from "xstate";
import { systemClock } from "#api/wiring/system-ports";
import type { Message, TraceBatch } from "#protocol/messages";
import type { Batch, Bus, BusEvents, Channel, Clock, Random } from "#protocol/ports";
import type { TraceRecord } from "#protocol/trace";
import { chartDefinition } from "#visualizer/chart/definition";

export const clock: Clock = { ...systemClock, defer: (callback) => queueMicrotask(callback) };

export const random: Random = { below: (bound) => randomInt(bound) };

/** The inspector's end of a bus: tests hand it trace batches and look at what it publishes. */
export class ScriptedBus implements Bus {
  readonly address = "any.r1";
  readonly maxFrameBytes = 1_000_000;
  readonly maxMessageBytes = 8_388_608;
  readonly published: { channel: Channel; messages: readonly Message[] }[] = [];
  readonly #traces = new Set<(batch: Batch) => void>();
  readonly #listeners = new Set<Partial<BusEvents>>();
  #frame = 0;

  subscribe() {
    return { close: () => {}, drain: async () => {} };
  }

  subscribeTraces(onBatch: (batch: Batch) => void) {
    this.#traces.add(onBatch);
    return { close: () => void this.#traces.delete(onBatch) };
  }

  publish(channel: Channel, messages: readonly Message[]) {
    this.published.push({ channel, messages });
    this.#frame += 1;
    return { frame: this.#frame, frames: 1 };
  }

  listen(events: Partial<BusEvents>) {
    this.#listeners.add(events);
    return { close: () => void this.#listeners.delete(events) };
  }

  identify() {}

  flush() {
    return Promise.resolve();
  }

  close() {
    return Promise.resolve();
  }

  get isListenedTo(): boolean {
    return this.#traces.size + this.#listeners.size > 0;
  }

  receive(trace: TraceBatch, sender = trace.node): void {
    this.#frame += 1;
    const batch: Batch = {
      cluster: "",
      sender,
      boot: trace.boot,
      user: "",
      replyTo: "",
      frame: this.#frame,
      messages: [trace],
    };
    for (const onBatch of this.#traces) onBatch(batch);
  }

  emit(run: (events: Partial<BusEvents>) => void): void {
    for (const listener of this.#listeners) run(listener);
  }
}

/** A fake node that sends the trace of its peer, with the machine's own names for transitions. */
export class TracingNode {
  readonly name: string;
  readonly boot: string;
  readonly #bus: ScriptedBus;
  readonly #machine: AnyStateMachine;
  #n = 0;
  #at: readonly string[];

  constructor(bus: ScriptedBus, machine: AnyStateMachine, name: string, at: readonly string[], boot = `${name}-boot`) {
    this.#bus = bus;
    this.#machine = machine;
    this.name = name;
    this.boot = boot;
    this.#at = at;
  }

  record(part: Partial<TraceRecord>): TraceRecord {
    this.#n += 1;
    return {
      node: this.name,
      boot: this.boot,
      n: this.#n,
      at: Date.now(),
      actor: `peer:demo/${this.name}`,
      machine: "peer",
      kind: "step",
      event: "",
      data: {},
      transitions: [],
      before: this.#at,
      after: this.#at,
      effects: [],
      cause: "",
      context: {
        epoch: 7,
        candidate: "n1",
        fact: { epoch: 7, seq: this.#n, leader: "n1" },
        leader: "n1",
        trusted: true,
      },
      ...part,
    };
  }

  send(records: readonly TraceRecord[], gap = 0): void {
    this.#bus.receive({ type: "trace", node: this.name, boot: this.boot, records, gap });
  }

  snapshot(): void {
    this.send([this.record({ kind: "snapshot" })]);
  }

  heartbeat(): void {
    this.send([]);
  }

  /** Takes the transition of that id. */
  step(id: string, after: readonly string[]): void {
    const transition = chartDefinition(this.#machine).transitions.find((each) => each.id === id);
    if (transition === undefined) throw new Error(`the machine has no transition ${id}`);
    const record = this.record({ event: transition.eventType, transitions: [id], after });
    this.#at = after;
    this.send([record]);
  }
}

/**
 * A bus that injects faults, for the nodes of `quorate up --controls`. The inspector's controls use it to cut links,
 * and to delay and drop messages between nodes. Clients and inspectors are not affected.
 */
import type { Batch, Bus, Channel, Clock, Random } from "#protocol/ports";
import type { NodeOptions, QuorateNode } from "#services/types/public-types";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import type { MakeBus } from "#api/wiring/assemble-client";
import { natsBus } from "#api/wiring/client-wiring";
import { assembleNode } from "#api/wiring/node-wiring";

export interface NodeFaults {
  /** Nodes that this one neither hears nor reaches. */
  readonly cut: readonly string[];
  /** The delay of each message to another node. */
  readonly delayMs: number;
  /** The percentage of messages to other nodes that are dropped. */
  readonly dropPercent: number;
}

export const noFaults: NodeFaults = { cut: [], delayMs: 0, dropPercent: 0 };

/** The receipt for a dropped frame. It has no frame number that an `undelivered` report could name. */
const neverSent = { frame: 0, frames: 0 };

/** Wraps a bus. `faults` is called for each message, so a change takes effect at once. */
export function faultBus(bus: Bus, faults: () => NodeFaults, clock: Clock, random: Random): Bus {
  const isCut = (channel: Channel): boolean => channel.kind === "peer" && faults().cut.includes(channel.node);
  const withFaults = (onBatch: (batch: Batch) => void) => (batch: Batch) => {
    if (!faults().cut.includes(batch.sender)) onBatch(batch);
  };
  return {
    address: bus.address,
    maxMessageBytes: bus.maxMessageBytes,
    denied: () => bus.denied?.() ?? [],
    get maxFrameBytes() {
      return bus.maxFrameBytes;
    },
    subscribe: (channel, onBatch) =>
      bus.subscribe(channel, channel.kind === "peer" || channel.kind === "gossip" ? withFaults(onBatch) : onBatch),
    subscribeTraces: (onBatch) => bus.subscribeTraces(onBatch),
    publish: (channel, messages) => {
      if (channel.kind !== "peer") return bus.publish(channel, messages);
      const { delayMs, dropPercent } = faults();
      if (isCut(channel) || (dropPercent > 0 && random.below(100) < dropPercent)) return neverSent;
      if (delayMs <= 0) return bus.publish(channel, messages);
      clock.setTimer(() => {
        if (!isCut(channel)) bus.publish(channel, messages);
      }, delayMs);
      return neverSent;
    },
    flowTo: (channel) => bus.flowTo?.(channel),
    listen: (events) => bus.listen(events),
    identify: (cluster) => bus.identify(cluster),
    flush: () => bus.flush(),
    close: () => bus.close(),
  };
}

/** `quorate up` sets this variable for a node that it starts while the cluster runs. */
export const traceStartVariable = "_QUORATE_TRACE_START";
/** An open page asks all nodes for their traces each second, so its own request takes over within this time. */
const startTraceMs = 3000;

/** Makes a node trace its start. It would otherwise have joined and copied its data before a page first asks it. */
function tracingStart(bus: Bus): Bus["subscribe"] {
  const subscribe = bus.subscribe.bind(bus);
  return (channel, onBatch) => {
    const messages = [{ type: "watch", id: "start", ms: startTraceMs } as const];
    if (channel.kind === "watch")
      onBatch({ cluster: "", sender: "up", boot: "", user: "", replyTo: "", frame: 0, messages });
    return subscribe(channel, onBatch);
  };
}

/** Starts a node whose parent process can set its network faults. */
export function startNodeWithFaults(options: NodeOptions): Promise<QuorateNode> {
  let faults = noFaults;
  process.on("message", (message: { readonly type?: unknown; readonly faults?: NodeFaults }) => {
    if (message.type === "faults" && message.faults !== undefined) faults = message.faults;
  });
  const plain = natsBus(options);
  const makeBus: MakeBus = async (...args) => {
    const bus = faultBus(await plain(...args), () => faults, systemClock, systemRandom);
    return process.env[traceStartVariable] === undefined ? bus : Object.assign(bus, { subscribe: tracingStart(bus) });
  };
  return assembleNode(options, makeBus);
}

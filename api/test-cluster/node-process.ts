/** One boot of a node of a test cluster. It stands for a process: it can be killed at any instant, and only its disks outlive it. */
import { debuglog } from "node:util";
import { QuorateError } from "#common/errors";
import { type NodeName, nodesUser } from "#protocol/identifiers";
import type { Bus, Clock, Log } from "#protocol/ports";
import type { QuorateNode } from "#services/types/public-types";
import type { Settings } from "#protocol/settings";
import { createNode } from "#services/node/node";
import type { RunningNode } from "#services/node/types";
import type { AttachedDisk, MemoryDisk } from "#services/storage/disk/memory-disk";
import { Store } from "#services/storage/store";
import { MemoryVnodeStore, type VnodeDisk } from "#services/ring/store/vnode-memory";
import type { MemoryNetwork } from "#transport/memory-bus";
import { toPublicNode } from "../wiring/public-node.ts";
import { makeId, systemRandom } from "../wiring/system-ports.ts";
import { HaltableClock } from "./clocks.ts";
import type { NodeFunctions } from "./options.ts";
import { withNoMoreNodes } from "./no-more-nodes.ts";

/** What a node keeps from one boot to the next. */
export interface Host {
  readonly name: NodeName;
  readonly members: readonly NodeName[];
  readonly settings: Settings;
  readonly functions: NodeFunctions;
  readonly clock: Clock;
  readonly network: MemoryNetwork;
  readonly disk: MemoryDisk;
  readonly vnodeDisk: VnodeDisk;
  skippedMs(): number;
}

const debug = debuglog("quorate");

/** A node logs to stderr only with NODE_DEBUG=quorate, because the faults that tests inject would fill their output with warnings. */
function logOf(name: NodeName): Log {
  return { write: (level, message, fields = {}) => debug("%s %s: %s %j", name, level, message, fields) };
}

export class NodeProcess {
  /** The node as a test sees it. Its pending and later calls fail with CLOSED when it is killed. */
  readonly node: QuorateNode;
  readonly #host: Host;
  readonly #clock: HaltableClock;
  readonly #bus: Bus;
  readonly #disk: AttachedDisk;
  readonly #running: RunningNode;
  /** One function for each pending call, which rejects that call when the node is killed. */
  readonly #onKill = new Set<() => void>();
  readonly #leaders = new Set<() => boolean>();
  #isStopping = false;
  #isKilled = false;

  constructor(host: Host) {
    const { name, members, settings, network, disk, vnodeDisk } = host;
    const { cluster } = network.options;
    this.#clock = new HaltableClock(host.clock);
    const { defer } = this.#clock;
    const boot = makeId("b", systemRandom);
    this.#host = host;
    this.#bus = network.bus(name, boot, nodesUser);
    this.#disk = disk.attach(() => new Promise((resolve) => defer(resolve)));
    const storage = new Store(this.#disk, { cluster, node: name });
    this.#running = createNode({
      name,
      cluster,
      boot,
      members,
      settings,
      ensembles: {},
      log: logOf(name),
      stopsAtOnce: true,
      clock: this.#clock,
      random: systemRandom,
      bus: this.#bus,
      storage,
      ...host.functions,
      timeSkips: { skippedMs: host.skippedMs, leaders: this.#leaders },
      vnodes: new MemoryVnodeStore({ disk: vnodeDisk, defer }),
    });
    const node = toPublicNode(this.#running, this.#bus, () => (this.#isStopping = true));
    this.node = this.#killable({ ...node, ...withNoMoreNodes(node) });
  }

  get isRunning(): boolean {
    return !this.#isKilled && !this.#isStopping;
  }

  /**
   * Starts the node. If that fails, the node is killed.
   * @throws QuorateError NOT_A_MEMBER (the node was removed), CLOSED (it was killed meanwhile).
   */
  async start(): Promise<void> {
    try {
      await this.#untilKilled(() => this.#running.start());
    } catch (error) {
      this.kill();
      throw error;
    }
  }

  /** Lets the node's leaders delete the entries that are due. @returns whether none is left. */
  catchUp(): boolean {
    return [...this.#leaders].map((catchUp) => catchUp()).every(Boolean);
  }

  /** Kills the node at once: it sends nothing more, and writes nothing more to its disk. */
  kill(): void {
    if (this.#isKilled) return;
    this.#isKilled = true;
    this.#disk.cutOff();
    this.#clock.halt();
    void this.#bus.close();
    for (const end of this.#onKill) end();
  }

  #killable({ name, status, stop, ...calls }: QuorateNode): QuorateNode {
    const guarded = Object.entries<(...args: never[]) => Promise<unknown>>(calls).map(([method, call]) => [
      method,
      (...args: never[]) => this.#untilKilled(() => call(...args)),
    ]);
    return {
      ...(Object.fromEntries(guarded) as typeof calls),
      name,
      status: () => {
        if (this.#isKilled) throw this.#killedError();
        return status();
      },
      // If the node is killed during a graceful stop, `stop` resolves, because the node is down either way.
      stop: () =>
        this.#untilKilled(stop).catch((error: unknown) => {
          if (!this.#isKilled) throw error;
        }),
      // This promise stays pending after a kill, as it does on a stopped node, because programs do not expect it to reject.
      whenRemoved: calls.whenRemoved,
    };
  }

  /** The timeouts of a killed node never fire, so its pending calls have to be rejected from outside. */
  #untilKilled<T>(call: () => Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const end = (): void => reject(this.#killedError());
      if (this.#isKilled) return end();
      const result = call().finally(() => this.#onKill.delete(end));
      this.#onKill.add(end);
      return void result.then(resolve, reject);
    });
  }

  #killedError(): QuorateError {
    return new QuorateError("CLOSED", `${this.#host.name} was killed`);
  }
}

/** Supervises the node processes of `quorate up`, and restarts one that exits by itself. */
import { existsSync, renameSync, rmSync } from "node:fs";
import { setTimeout as delay } from "node:timers/promises";
import { type ErrorCode, QuorateError } from "#common/errors";
import { messageOf } from "#common/realms";
import { faultless, type Faults, faultsText, withCut } from "#visualizer/cluster/faults";
import { commandFor, type NodePlan, type NodeProcess, startNodeProcess } from "./children.ts";
import { type NodeFaults, noFaults, traceStartVariable } from "../node/fault-bus.ts";
import type { LocalControls } from "../inspect/inspector-commands.ts";
import type { UpNode } from "../input/up-file.ts";
import type { UpNetwork } from "./network.ts";
import type { UpReporter } from "./reporter.ts";

export interface NodeProcessesOptions {
  readonly firstMembers: readonly string[];
  /** The nodes that the page has added in earlier runs. */
  readonly added: readonly string[];
  readonly planOf: (name: string) => NodePlan;
  readonly saveAdded: (names: readonly string[]) => void;
  readonly network: UpNetwork;
  readonly reporter: UpReporter;
  /** Called when a node has another pid. */
  readonly changed: (nodes: readonly UpNode[]) => void;
}

/** The initial delay before a restart. It doubles while the node keeps exiting soon after its start. */
const shortestPauseMs = 500;
const longestPauseMs = 30_000;

/** A node that fails with one of these codes is not restarted, because it would fail again. */
const lastErrors: ReadonlySet<ErrorCode> = new Set<ErrorCode>([
  ...(["LOCKED", "CORRUPT", "NOT_A_MEMBER"] as const),
  ...(["DUPLICATE_NODE", "STALE_DATA", "SPLIT_CLUSTER"] as const),
]);

export class NodeProcesses {
  readonly #options: NodeProcessesOptions;
  readonly #running = new Map<string, NodeProcess>();
  /** The processes that were killed from the inspector. Only the inspector starts their nodes again. */
  readonly #killed = new Set<NodeProcess>();
  readonly #starting = new Map<string, Promise<void>>();
  /** The delay before the next restart of each node. */
  readonly #pauses = new Map<string, number>();
  readonly #stopping = new AbortController();
  readonly #paused = new Set<NodeProcess>();
  readonly #ended = new WeakSet<NodeProcess>();
  /** The ended processes whose nodes somebody has started by hand. */
  readonly #superseded = new WeakSet<NodeProcess>();
  #network: Pick<Faults, "cuts" | "delayMs" | "dropPercent"> = faultless;
  #onFaults: ((faults: Faults) => void) | undefined;
  #added: readonly string[];

  constructor(options: NodeProcessesOptions) {
    this.#options = options;
    this.#added = options.added;
  }

  get added(): readonly string[] {
    return this.#added;
  }

  /** Whether a node is down or paused, or the network has faults. The cluster's health shows that only after a timeout. */
  get hasFaults(): boolean {
    return this.#starting.size > 0 || faultsText(this.#faults) !== "";
  }

  get #faults(): Faults {
    const nodes = [...this.#running.values()];
    const { cuts, delayMs, dropPercent } = this.#network;
    return {
      dead: nodes.filter((node) => this.#isDown(node) && !this.#superseded.has(node)).map(({ name }) => name),
      paused: nodes.filter((node) => this.#paused.has(node) && !this.#isDown(node)).map(({ name }) => name),
      cuts,
      delayMs,
      dropPercent,
    };
  }

  /** Calls `listener` with the faults in force, now and whenever they may have changed. */
  reportFaultsTo(listener: (faults: Faults) => void): void {
    this.#onFaults = listener;
    this.#applyFaults();
  }

  /** Cuts a node off from all others. Every other fault stays in force. */
  isolate(name: string): void {
    this.#find(name);
    const others = this.#cutsWithout(name);
    this.#network = { ...this.#network, cuts: [...others, [name]] };
    this.#applyFaults();
  }

  /** A name that no node has had. The log of a removed node stays, and so keeps its name taken. */
  get freeName(): string {
    for (let number = 1; ; number += 1) {
      const name = `n${number}`;
      if (!this.#running.has(name) && !existsSync(this.#options.planOf(name).logFile)) return name;
    }
  }

  get list(): UpNode[] {
    return [...this.#running.values()].map(({ name, pid, dataDir }) => ({ name, pid, dataDir }));
  }

  /**
   * Starts all nodes.
   * @returns for each node, a promise that resolves when it is ready.
   * @throws the error of the first node that fails. The other nodes keep running.
   */
  async start(): Promise<Promise<void>[]> {
    const { firstMembers, planOf } = this.#options;
    const unlessRemoved =
      (name: string) =>
      async (error: unknown): Promise<undefined> => {
        if (!this.#wasRemoved(name, error)) throw error;
        await this.forget(name);
      };
    const results = await Promise.allSettled(
      [...firstMembers, ...this.#added].map((name) => startNodeProcess(planOf(name)).catch(unlessRemoved(name))),
    );
    for (const result of results)
      if (result.status === "fulfilled" && result.value !== undefined) this.#add(result.value);
    for (const result of results) if (result.status === "rejected") throw result.reason;
    return [...this.#running.values()].map((node) => node.ready.catch(unlessRemoved(node.name)));
  }

  /** Starts a further node. Its name is saved first, so that the cluster never has a member that `up` does not start. */
  async add(name: string): Promise<void> {
    this.#setAdded([...this.#added, name]);
    await this.#replace(name);
  }

  /** Stops an added node that the cluster has removed, and deletes its data. */
  async forget(name: string): Promise<void> {
    await this.#starting.get(name)?.catch(() => undefined);
    const node = this.#running.get(name);
    this.#running.delete(name);
    this.#network = { ...this.#network, cuts: this.#cutsWithout(name) };
    this.#applyFaults();
    this.#setAdded(this.#added.filter((other) => other !== name));
    await node?.stop();
    erase(this.#options.planOf(name).dataDir);
    if (!this.#stopping.signal.aborted) this.#options.changed(this.list);
  }

  /** Starts a node again with an empty directory. The caller has checked that `hasFaults` is false. */
  wipe(name: string): Promise<void> {
    const { dataDir } = this.#findRunning(name);
    return this.#replace(name, () => erase(dataDir));
  }

  /** Ends the faults of the network, and brings back each node that is paused or down. */
  async heal(): Promise<void> {
    this.controls.faults(noFaults);
    for (const name of this.#faults.paused) this.controls.resume(name);
    const down = [...this.#running.values()].filter((node) => this.#isDown(node));
    await Promise.all(down.map((node) => this.#bringBack(node)));
  }

  /** A locked directory means that the node runs already, in a process that somebody else has started. */
  async #bringBack(node: NodeProcess): Promise<void> {
    try {
      await this.#replace(node.name);
    } catch (error) {
      if (!(error instanceof QuorateError) || error.code !== "LOCKED") throw error;
      this.#superseded.add(node);
      this.#applyFaults();
    }
  }

  /** Turns on the restart of nodes that exit. */
  watch(): void {
    for (const node of this.#running.values()) this.#watch(node);
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.allSettled(this.#starting.values());
    await Promise.all([...this.#running.values()].map((node) => node.stop()));
  }

  /** @throws QuorateError INVALID_ARGUMENT for a node that is not one of these. */
  get controls(): LocalControls {
    return {
      pause: (name) => {
        this.#findRunning(name).signal("SIGSTOP");
        this.#paused.add(this.#find(name));
        this.#applyFaults();
      },
      resume: (name) => {
        const node = this.#findRunning(name);
        if (!this.#paused.delete(node)) throw new QuorateError("INVALID_ARGUMENT", `${name} is not paused`);
        node.signal("SIGCONT");
        this.#applyFaults();
      },
      kill: (name) => {
        const node = this.#findRunning(name);
        this.#killed.add(node);
        node.signal("SIGKILL");
        this.#applyFaults();
      },
      restart: async (name) => {
        this.#find(name);
        await this.#replace(name);
      },
      faults: ({ cut, delayMs, dropPercent }) => {
        for (const name of cut) this.#find(name);
        this.#network = { cuts: withCut(this.#network.cuts, cut), delayMs, dropPercent };
        this.#applyFaults();
      },
    };
  }

  #isDown(node: NodeProcess): boolean {
    return this.#killed.has(node) || this.#ended.has(node);
  }

  #wasRemoved(name: string, error: unknown): boolean {
    return this.#added.includes(name) && error instanceof QuorateError && error.code === "NOT_A_MEMBER";
  }

  #setAdded(names: readonly string[]): void {
    this.#options.saveAdded(names);
    this.#added = names;
  }

  #find(name: string): NodeProcess {
    const node = this.#running.get(name);
    if (node === undefined) throw new QuorateError("INVALID_ARGUMENT", `there is no node ${name} here`);
    return node;
  }

  #findRunning(name: string): NodeProcess {
    const node = this.#find(name);
    if (this.#isDown(node)) throw new QuorateError("UNAVAILABLE", `quorate up runs no process of ${name}`);
    return node;
  }

  #cutsWithout(name: string): Faults["cuts"] {
    const { cuts } = this.#network;
    return withCut(
      cuts,
      cuts.flat().filter((other) => other !== name),
    );
  }

  #add(node: NodeProcess): void {
    const { network } = this.#options;
    this.#running.set(node.name, node);
    network.nodeStarted(node.pid);
    void node.ended.then(() => {
      this.#ended.add(node);
      network.nodeEnded(node.pid);
      this.#applyFaults();
    });
  }

  /** Tells the nodes and the listener of the faults in force. */
  #applyFaults(): void {
    if (this.#stopping.signal.aborted) return;
    const { cuts, delayMs, dropPercent } = this.#network;
    const names = [...this.#running.keys()];
    for (const [name, node] of this.#running)
      node.setFaults({ cut: cuts.flatMap((cut) => otherSide(names, name, { cut })), delayMs, dropPercent });
    this.#onFaults?.(this.#faults);
  }

  /** Starts the node in a new process. Concurrent calls share one start. */
  #replace(name: string, whileStopped?: () => void): Promise<void> {
    const under = this.#starting.get(name);
    if (under !== undefined) return under;
    const starting = this.#startAgain(name, whileStopped).finally(() => this.#starting.delete(name));
    this.#starting.set(name, starting);
    return starting;
  }

  async #startAgain(name: string, whileStopped?: () => void): Promise<void> {
    const { planOf, reporter, changed } = this.#options;
    await this.#running.get(name)?.stop();
    if (this.#stopping.signal.aborted) return;
    whileStopped?.();
    const plan = planOf(name);
    const environment = { ...plan.environment, [traceStartVariable]: "1" };
    // The earlier process has ended, so no lock is about to be released.
    const node = await startNodeProcess({ ...plan, environment }, false);
    this.#add(node);
    this.#applyFaults();
    this.#watch(node);
    changed(this.list);
    void node.ready.then(
      () => reporter.nodeReady(node),
      () => undefined,
    );
  }

  #watch(node: NodeProcess): void {
    const startedMs = performance.now();
    void node.ended.then((how) => {
      if (performance.now() - startedMs > longestPauseMs) this.#pauses.delete(node.name);
      return this.#revive(node, how);
    });
  }

  async #pause(name: string): Promise<void> {
    const pauseMs = this.#pauses.get(name) ?? shortestPauseMs;
    this.#pauses.set(name, Math.min(2 * pauseMs, longestPauseMs));
    await delay(pauseMs, undefined, { signal: this.#stopping.signal }).catch(() => undefined);
  }

  async #revive(node: NodeProcess, how: string): Promise<void> {
    const { reporter, planOf } = this.#options;
    const { name } = node;
    const plan = planOf(name);
    const isOurs = (): boolean =>
      !this.#stopping.signal.aborted && this.#running.get(name) === node && !this.#starting.has(name);
    if (!isOurs()) return;
    let error = node.failure();
    if (this.#wasRemoved(name, error))
      return this.forget(name).catch((reason: unknown) =>
        reporter.progress(`${name} was removed, but its data remains: ${messageOf(reason)}`),
      );
    if (this.#killed.has(node)) return reporter.nodeKilled(node, how, commandFor(plan));
    const isLast = (): boolean => error !== undefined && lastErrors.has(error.code);
    if (!isLast()) reporter.nodeEnded(node, how, commandFor(plan), true);
    while (!isLast()) {
      await this.#pause(name);
      if (!isOurs()) return;
      try {
        return await this.#replace(name);
      } catch (reason) {
        error = reason instanceof QuorateError ? reason : undefined;
      }
    }
    if (isOurs()) reporter.nodeEnded(node, error?.message ?? how, commandFor(plan), false);
  }
}

/** The directory is renamed first, so that a crash cannot leave a node with half of its files. */
function erase(directory: string): void {
  const doomed = `${directory}.deleted`;
  rmSync(doomed, { recursive: true, force: true });
  if (existsSync(directory)) renameSync(directory, doomed);
  rmSync(doomed, { recursive: true, force: true });
}

/** Returns the nodes that `name` cannot reach, if the nodes in `cut` are one side of a partition. */
export function otherSide(names: readonly string[], name: string, { cut }: Pick<NodeFaults, "cut">): string[] {
  return names.filter((other) => cut.includes(other) !== cut.includes(name));
}

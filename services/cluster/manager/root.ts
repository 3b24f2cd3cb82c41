/**
 * Both sides of the root ensemble: the modifier that its leader runs, and the client that managers use.
 * Source: riak_ensemble_root; "Root ensemble".
 */
import type { ClusterState } from "#protocol/cluster/cluster-state";
import { emptyState, fenceOf, validateState, rootEnsemble, rootModifierName } from "#protocol/cluster/cluster-state";
import { invariant, QuorateError } from "#common/errors";
import { applyRootCommand, type RootCommand } from "#protocol/cluster/root-operations";
import type { Batch, Bus, Clock, Random, TreeReader, Subscription } from "#protocol/ports";
import { Deadlines } from "../../rpc/timeouts/deadlines.ts";
import { commandOf, throwFailure } from "../../rpc/command.ts";
import { Locator } from "../../rpc/discovery/locator.ts";
import { Requests } from "../../rpc/requests.ts";
import { StoreFailures } from "../../rpc/discovery/store-failures.ts";
import { Discovery } from "../../rpc/discovery/discovery.ts";
import { versionOf } from "../../consensus/leader/results.ts";
import type { Gate } from "../../consensus/gate.ts";
import { encodeModification, type ByteModifier } from "../../consensus/leader/modifiers.ts";
import { keepHistory } from "../../features/history/client/calls.ts";
import type { CallOptions } from "../../types/public-types.ts";
import { decodeRequest, decodeState, encodeRequest, encodeState } from "./state-codec.ts";

/** The only key of the root ensemble. Its value is the cluster state. */
const clusterKey = "cluster";

/**
 * Applies a command to the cluster state, on the root ensemble's leader.
 * @throws QuorateError if `applyRootCommand` rejects the command.
 */
export const rootModifier: ByteModifier = (value, argument, vsn) => {
  const { cluster, command } = decodeRequest(argument);
  const state = decodeState(value);
  if (state.id !== cluster)
    throw new QuorateError(
      "NOT_IN_CLUSTER",
      `the root ensemble that answered is of cluster ${state.id}, not ${cluster}: two clusters of one name share this NATS server`,
    );
  const outcome = applyRootCommand(state, command, vsn);
  if (!outcome.ok) throw new QuorateError(outcome.code, outcome.message);
  if (outcome.state === state) return value;
  invariant(
    state.features.every((feature) => outcome.state.features.includes(feature)),
    "no command disables a feature",
  );
  invariant(
    state.removed.every(({ name, incarnation }) => fenceOf(outcome.state, name) >= incarnation),
    "no command admits a removed data directory again",
  );
  // Validate the result of every command, so that the stored state can always be decoded again.
  const fault = validateState(outcome.state);
  if (fault !== null) throw new QuorateError("INVALID_ARGUMENT", `the cluster state would not be sound: ${fault}`);
  return encodeState(outcome.state);
};

/**
 * Returns a token that changes with each write of the cluster state and with each new leader. Null unless this node is
 * the serving leader of the root ensemble.
 */
export function rootBallotOf(gate: Gate | undefined, storage: TreeReader): string | null {
  if (gate?.serving !== true) return null;
  try {
    const leaf = storage.leaf(rootEnsemble, clusterKey);
    return `${gate.epoch} ${leaf.kind === "found" ? versionOf(leaf.entry.ballot) : leaf.kind}`;
  } catch {
    // The store has failed. The error can be ignored here, because the store's supervisor handles the failure.
    return null;
  }
}

export interface RootPorts {
  readonly cluster: string;
  readonly bus: Bus;
  readonly clock: Clock;
  readonly random: Random;
  timeoutMs(): number;
  clientMemoryMs(): number;
}

/**
 * A node's client of the root ensemble. It uses the admin channel, because ordinary clients may not change the cluster.
 */
export class RootClient {
  /** Queries all nodes for the status of their peers. */
  readonly discovery: Discovery;
  readonly #ports: RootPorts;
  readonly #deadlines: Deadlines;
  readonly #failures: StoreFailures;
  readonly #locator: Locator;
  readonly #requests: Requests;
  readonly #subscriptions: Subscription[];

  constructor(ports: RootPorts) {
    const { cluster, bus, clock, random } = ports;
    this.#ports = ports;
    this.#deadlines = new Deadlines(clock);
    let lastId = 0;
    const nextId = (): number => (lastId += 1);
    this.#failures = new StoreFailures(clock);
    const failures = this.#failures;
    this.#locator = new Locator({ cluster, bus, clock, random, deadlines: this.#deadlines, failures, nextId });
    this.discovery = new Discovery({
      cluster,
      bus,
      clock,
      deadlines: this.#deadlines,
      failures,
      nextId,
      timeoutMs: ports.timeoutMs(),
      refusal: () => null,
    });
    this.#requests = new Requests({
      bus,
      clock,
      random,
      deadlines: this.#deadlines,
      locator: this.#locator,
      timeoutMs: ports.timeoutMs(),
      inbox: "admin",
      clientMemoryMs: () => ports.clientMemoryMs(),
    });
    this.#subscriptions = [
      bus.subscribe({ kind: "reply", id: bus.address }, (batch) => this.#receive(batch)),
      bus.listen({
        undelivered: (channel, frame) => this.#requests.undelivered(channel, frame),
        withheld: (channel, message, why) => this.#requests.withheld(channel, message, why),
        status: (status) => {
          this.#requests.connection(status === "connected");
          this.#locator.connection(status === "connected");
        },
      }),
    ];
  }

  /**
   * Sends a command to the root ensemble.
   * @param known the initial state, used if the root ensemble stores none yet.
   * @returns the cluster state after the command.
   * @throws QuorateError the root ensemble's rejection; UNAVAILABLE, UNKNOWN_OUTCOME, CANCELLED.
   */
  change(known: ClusterState, cluster: string, command: RootCommand, options: CallOptions = {}): Promise<ClusterState> {
    const value = encodeModification({
      name: rootModifierName,
      argument: encodeRequest({ cluster, command }),
      // A command with a `known` field already carries the sender's cluster state, which the leader merges. So an empty initial state is enough.
      initial: encodeState("known" in command ? emptyState(known.id, true) : known),
    });
    const call = { ...options, timeoutMs: options?.timeoutMs ?? this.#ports.timeoutMs() };
    return this.#requests.call(commandOf(rootEnsemble, "modify", clusterKey, { value }), call, (response) => {
      throwFailure(response);
      if (response.value === null) throw new QuorateError("CORRUPT", "the root ensemble answered without a state");
      return decodeState(response.value);
    });
  }

  readonly keepHistory = (ensemble: string, count: number, options: CallOptions): Promise<number> =>
    keepHistory(this.#requests, ensemble, count, options);

  /** Makes the next command search for the leader. */
  forgetLeader(): void {
    const leader = this.#locator.leaderOf(rootEnsemble);
    if (leader !== undefined) this.#locator.invalidateLeader(rootEnsemble, leader);
  }

  close(): void {
    for (const subscription of this.#subscriptions) subscription.close();
    this.#requests.close();
    this.discovery.close();
    this.#locator.close();
    this.#deadlines.close();
  }

  #receive(batch: Batch): void {
    for (const message of batch.messages) {
      if (message.type === "response") this.#requests.receive(batch, message);
      else if (message.type === "storeFailed") this.#failures.note(batch.sender, message.reason);
      else if (message.type === "located" && message.node === batch.sender) {
        this.#locator.receive(batch, message);
        this.discovery.receive(message);
      }
    }
  }
}

/** A client over a map, for what the command line does with answers and errors; the real one is tested in test/services. */
import { onlySingleKeys } from "#test/support/single-keys";
import { QuorateError } from "#common/errors";
import { ownVersions } from "#protocol/cluster/features";
import { type ClientInternals, withInternals } from "#services/cluster/client-internals";
import type { ClientOptions, ClusterStatus, EnsembleClient, Entry, QuorateClient } from "#services/types/public-types";

export interface FakeCluster {
  readonly entries: Map<string, Entry<unknown>>;
  /** Every call, as `name ensemble key`. */
  readonly calls: string[];
  connected: ClientOptions | undefined;
  closed: number;
  /** The next call rejects with it. */
  failure: Error | undefined;
}

export const status: ClusterStatus = {
  cluster: "demo",
  enabled: true,
  nodes: ["n1", "n2"],
  ensembles: {
    demo: {
      leader: "n2",
      epoch: 3,
      views: [["n1", "n2"]],
      peers: [
        { id: "demo/n1", node: "n1", state: "following", epoch: 3, trusted: true },
        { id: "demo/n2", node: "n2", state: "leading", epoch: 3, trusted: false },
      ],
    },
  },
  versions: { n1: ownVersions, n2: null },
  heldBack: ["expiry"],
  leaderChanges: [],
};

export function fakeCluster(): FakeCluster {
  return { entries: new Map(), calls: [], connected: undefined, closed: 0, failure: undefined };
}

export function fakeConnect(cluster: FakeCluster): (options: ClientOptions) => Promise<QuorateClient> {
  return async (options) => {
    cluster.connected = options;
    const client: QuorateClient = {
      ensemble: <T>(name: string) => fakeEnsemble(cluster, name) as EnsembleClient<T>,
      keyspace: () => {
        throw new Error("no keyspace here");
      },
      ring: () => {
        throw new Error("no ring here");
      },
      ensembles: async () => ["demo"],
      leader: async () => "n2",
      pingQuorum: async () => ({ leader: "n2", epoch: 3 }),
      checkQuorum: async () => true,
      countQuorum: async () => 2,
      stableViews: async () => true,
      backup: () => Promise.reject(new Error("no backup here")),
      restore: () => Promise.reject(new Error("no restore here")),
      watchConnection: () => () => undefined,
      metrics: async () => "",
      admin: {
        enable: async (node) => note(cluster, "enable", node),
        join: async (node, other) => note(cluster, "join", `${node} ${other}`),
        remove: async (node, call) =>
          note(cluster, "remove", call?.timeoutMs === undefined ? node : `${node} within ${call.timeoutMs}`),
        createEnsemble: async (name, config) => note(cluster, "createEnsemble", `${name} ${JSON.stringify(config)}`),
        ensureEnsemble: async (name) => note(cluster, "ensureEnsemble", name),
        place: async (name, count) => note(cluster, "place", `${name} ${count.replicas}`),
        deleteEnsemble: async (name) => note(cluster, "deleteEnsemble", name),
        ensureKeyspace: async (name) => note(cluster, "ensureKeyspace", name),
        deleteKeyspace: async (name) => note(cluster, "deleteKeyspace", name),
        updateMembers: async (name, changes) => note(cluster, "updateMembers", `${name} ${JSON.stringify(changes)}`),
        access: async () => ({}),
        finalize: async () => ["expiry"],
        setAccess: async (user, rights) => {
          note(cluster, "setAccess", `${user} ${JSON.stringify(rights)}`);
          return { [user]: rights ?? {} };
        },
        openAccess: async () => note(cluster, "openAccess", ""),
        stepDown: async (name) => note(cluster, "stepDown", name),
        recover: async (name, node) => note(cluster, "recover", `${name} ${node}`),
      },
      status: async () => {
        if (cluster.failure !== undefined) throw cluster.failure;
        return status;
      },
      health: async () => ({
        healthy: false,
        problems: [{ kind: "node-down", node: "n9", message: "node n9 does not answer" }],
        warnings: [],
      }),
      watchLeader: () => () => undefined,
      close: async () => void (cluster.closed += 1),
    };
    return withInternals(client, { isKeyspace: async () => false } as unknown as ClientInternals);
  };
}

function note(cluster: FakeCluster, call: string, what: string): void {
  cluster.calls.push(`${call} ${what}`);
  if (cluster.failure !== undefined) throw cluster.failure;
}

function fakeEnsemble(cluster: FakeCluster, name: string): EnsembleClient {
  const note = (call: string, key: string): void => {
    cluster.calls.push(`${call} ${name} ${key}`);
    const { failure } = cluster;
    if (failure !== undefined) throw failure;
  };
  const write = (key: string, value: unknown): Entry<unknown> => {
    const entry = { key, value, version: `1.${cluster.calls.length}` };
    cluster.entries.set(key, entry);
    return entry;
  };
  const compare = (key: string, version: string): void => {
    if (cluster.entries.get(key)?.version !== version) throw new QuorateError("PRECONDITION_FAILED", "another version");
  };
  return {
    ...onlySingleKeys,
    name,
    get: async (key, options) => {
      note(options?.readRepair === true ? "repair" : "get", key);
      return cluster.entries.get(key);
    },
    settle: async (key) => {
      note("settle", key);
      return cluster.entries.get(key);
    },
    put: async (key, value) => {
      note("put", key);
      return write(key, value);
    },
    create: async (key, value) => {
      note("create", key);
      if (cluster.entries.has(key)) throw new QuorateError("PRECONDITION_FAILED", "the key exists");
      return write(key, value);
    },
    update: async (key, version, value) => {
      note("update", key);
      compare(key, version);
      return write(key, value);
    },
    modifyWith: async (key, _modifier, parts) => write(key, parts?.argument),
    modify: async (key: string, change: unknown) =>
      write(key, (change as (value: unknown) => unknown)(cluster.entries.get(key)?.value)),
    delete: async (key) => {
      note("delete", key);
      cluster.entries.delete(key);
    },
    safeDelete: async (key, version) => {
      note("safeDelete", key);
      compare(key, version);
      cluster.entries.delete(key);
    },
  };
}

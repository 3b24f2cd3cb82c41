/** Quorate nodes, a process each, over one nats-server unless proxies lie between them. */
import type { ChildProcess } from "node:child_process";
import { join } from "node:path";
import { forEachOf } from "#cli/bench/load";
import { findNatsServer, startNatsServer } from "#cli/up/nats-server";
import type { EnsembleClient, QuorateClient, QuorateError } from "#api/quorate";
import type { Checkout } from "../checkout.ts";
import { firstPutAfter } from "../writer.ts";
import type { Links } from "./links.ts";
import { Member, profileFlags, startProcess } from "./member.ts";
import { startServers } from "./nats-routes.ts";
import {
  requestTimeoutMs,
  untilItWorks,
  untilTrue,
  value,
  versionOf,
  type Cluster,
  type NearClient,
  type Running,
  type System,
} from "./system.ts";

export const clusterName = "bench";

export interface QuorateOptions {
  /** Default 3. */
  readonly nodes?: number;
  /** The number of ensembles, each on all nodes, over which the keys are spread. The default is 1. */
  readonly ensembles?: number;
  /** Further arguments of each `quorate node`. */
  readonly nodeArgs?: readonly string[];
  /** Gives each of three nodes its own nats-server, and carries the routes between those. */
  readonly links?: Links | undefined;
}

interface Nats {
  /** Returns the server of a node, by default that of the first one. */
  urlOf(node?: string): string;
  readonly pids: readonly number[];
  stop(): Promise<unknown>;
}

async function startNats(dir: string, links: Links | undefined): Promise<Nats> {
  if (links === undefined) {
    const bin = (await findNatsServer({ fetch: false })) ?? "nats-server";
    const nats = await startNatsServer({ bin, diesWithParent: true });
    return { urlOf: () => nats.url, pids: [nats.pid], stop: () => nats.stop() };
  }
  const { members, servers } = await startServers(dir, links);
  const { connect } = await import("@nats-io/transport-node");
  for (const server of servers) await (await untilItWorks(() => connect({ servers: server }))).close();
  return {
    urlOf: (node = "") => `nats://${servers[namesOf(servers.length).indexOf(node)] ?? servers[0]}`,
    pids: pidsOf(members),
    stop: () => Promise.all(members.map((member) => member.end("SIGKILL"))),
  };
}

class Watch implements Cluster {
  readonly members: readonly Member[];
  readonly #client: QuorateClient;
  readonly #ensembles: readonly string[];
  readonly #connectAt: (node: string) => Promise<QuorateClient>;

  constructor(
    members: readonly Member[],
    client: QuorateClient,
    ensembles: readonly string[],
    connectAt: (node: string) => Promise<QuorateClient>,
  ) {
    this.#connectAt = connectAt;
    this.members = members;
    this.#client = client;
    this.#ensembles = ensembles;
  }

  readonly put = (key: string): Promise<unknown> => this.#client.ensemble(this.#ensembles[0] ?? "").put(key, value);

  async leader(): Promise<Member> {
    return untilItWorks(async () => {
      const name = await this.#client.leader(this.#ensembles[0] ?? "");
      const member = this.members.find((one) => one.name === name);
      if (member === undefined) throw new Error("nobody leads");
      return member;
    }, 50);
  }

  async besideLeader(): Promise<NearClient> {
    const [name = ""] = this.#ensembles;
    const client = await this.#connectAt((await this.leader()).name);
    const store = client.ensemble(name);
    return {
      put: (key, bytes) => store.put(key, bytes),
      term: async () => (await untilItWorks(() => client.pingQuorum(name))).epoch,
      close: () => client.close(),
    };
  }

  async settled(): Promise<void> {
    await untilTrue(
      "one peer leads and all others follow",
      async () => {
        const { ensembles } = await this.#client.status({ timeoutMs: 30_000 });
        return this.#ensembles.every((name) => {
          const one = ensembles[name];
          const inPlace =
            one?.peers.filter(({ state, trusted }) => trusted && /^(leading|following)/.test(state)) ?? [];
          return one?.leader !== null && inPlace.length === this.members.length;
        });
      },
      50 + this.#ensembles.length,
    );
  }

  async startAgain(): Promise<number> {
    const began = performance.now();
    for (const member of this.members) member.startAgain();
    return firstPutAfter(began, () => this.put("ready"));
  }
}

function namesOf(count: number): string[] {
  return Array.from({ length: count }, (_, n) => `n${n + 1}`);
}

/** @returns when it began to create them. */
async function create(
  client: QuorateClient,
  ensembles: readonly string[],
  members: readonly string[],
): Promise<number> {
  await untilTrue("all nodes have joined", async () => {
    const { nodes, enabled } = await client.status();
    return enabled && nodes.length === members.length;
  });
  const began = performance.now();
  await forEachOf(0, ensembles.length, 64, (n) =>
    untilItWorks(() =>
      client.admin.createEnsemble(ensembles[n] ?? "", { members }, { timeoutMs: 30_000 }).catch(unlessItExists),
    ),
  );
  return began;
}

/** A creation with an unknown outcome is repeated. */
function unlessItExists(error: unknown): void {
  if ((error as QuorateError).code !== "ENSEMBLE_EXISTS") throw error;
}

export interface RunningQuorate extends Running {
  readonly cluster: Watch;
  readonly client: QuorateClient;
  /** The folder that has the data directory of each node, under its name. */
  readonly dir: string;
  /** Of its NATS server. */
  readonly url: string;
  /** When the nodes had formed their cluster, and the first ensemble was asked for: `performance.now()`. */
  readonly formedAtMs: number;
  /** Of the ensembles. */
  readonly names: readonly string[];
  /** The first ensemble. */
  readonly ensemble: EnsembleClient<Uint8Array>;
  /** Starts one more node, which joins the cluster. */
  addNode(): void;
  /** Starts a command of `quorate` that connects to this cluster. */
  startCommand(command: string, ...args: string[]): ChildProcess;
}

export async function startQuorate(
  dir: string,
  checkout: Checkout,
  options: QuorateOptions = {},
): Promise<RunningQuorate> {
  const { nodes = 3, ensembles = 1 } = options;
  const { connect } = await checkout.load<typeof import("#api/quorate")>(".");
  const nats = await startNats(dir, options.links);
  const connectAt = (node?: string): Promise<QuorateClient> =>
    connect({ cluster: clusterName, servers: nats.urlOf(node), timeoutMs: requestTimeoutMs });
  // The client connects before the nodes start, like an application that is already running.
  const client = await connectAt();
  const spawn = (name: string, args: readonly string[]): ChildProcess =>
    startProcess(process.execPath, [
      ...profileFlags(name),
      checkout.command,
      ...args,
      "--nats",
      nats.urlOf(name),
      "--cluster",
      clusterName,
    ]);
  const startNode = (name: string): Member => {
    const args = ["node", "--name", name, "--data", join(dir, name), "--members", namesOf(nodes).join(",")];
    return new Member(name, () => spawn(name, [...args, ...(options.nodeArgs ?? []), "--log-level", "error"]));
  };
  const names = Array.from({ length: ensembles }, (_, n) => `bench${n}`);
  const began = performance.now();
  const members = namesOf(nodes).map(startNode);
  const watch = new Watch(members, client, names, connectAt);
  const stop = async () => {
    await client.close();
    // Only a profile needs a clean exit, which takes long with many ensembles.
    await Promise.all(
      members.map((member) => member.end(profileFlags(member.name).length > 0 ? "SIGTERM" : "SIGKILL")),
    );
    await nats.stop();
  };
  try {
    const formedAtMs = await create(client, names, namesOf(nodes));
    return {
      firstPutMs: await firstPutAfter(began, () => watch.put("ready")),
      store: {
        ...storeOf(names.map((name) => client.ensemble<Uint8Array>(name))),
        keeping: async (history) => {
          await client.admin.ensureEnsemble("revisions", { members: namesOf(nodes), history });
          const revised = client.ensemble("revisions");
          return (key) => revised.put(key, value);
        },
      },
      cluster: watch,
      client,
      dir,
      url: nats.urlOf(),
      formedAtMs,
      names,
      ensemble: client.ensemble<Uint8Array>(names[0] ?? ""),
      addNode: () => void members.push(startNode(`n${members.length + 1}`)),
      startCommand: (command, ...args) => spawn(command, [command, ...args]),
      pids: () => [...nats.pids, ...pidsOf(members)],
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

function pidsOf(members: readonly Member[]): number[] {
  return members.map(({ pid }) => pid);
}

/** A key is always in the same ensemble. */
function storeOf(stores: readonly EnsembleClient<Uint8Array>[]): Running["store"] {
  const [only] = stores as [EnsembleClient<Uint8Array>];
  const of = (key: string) =>
    stores.length === 1 ? only : (stores[Number(/\d+$/.exec(key)?.[0] ?? 0) % stores.length] ?? only);
  return {
    put: (key, bytes = value) => of(key).put(key, bytes),
    get: async (key) => (await of(key).get(key))?.version ?? "",
    list: async (prefix) => (await only.list({ prefix }).toArray()).length,
    count: (prefix) => only.count({ prefix }),
    acquire: (name) => only.acquire(name),
    update: async (key, version) => (await of(key).update(key, String(version), value)).version,
    commit: async ([first, firstVersion], [second, secondVersion]) => {
      const checked = of(first).atomic().check(first, String(firstVersion)).check(second, String(secondVersion));
      const { versions } = await checked.put(first, value).put(second, value).commit();
      return [versions.get(first) ?? "", versions.get(second) ?? ""];
    },
  };
}

export const quorate: System = {
  name: "quorate",
  title: "Quorate",
  operations: ["put", "insert", "get", "update", "commit"],
  missing: async () =>
    (await findNatsServer({ fetch: false })) === null
      ? "no nats-server: apt-get install nats-server, or set NATS_SERVER_BIN"
      : null,
  version: async () => `nats-server ${await versionOf(await findNatsServer({ fetch: false }))}`,
  start: (dir, checkout, links) => startQuorate(dir, checkout, { links }),
};

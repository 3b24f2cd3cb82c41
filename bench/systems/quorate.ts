/** Quorate nodes, a process each, over one nats-server. */
import { join, resolve } from "node:path";
import { forEachOf } from "#cli/bench/load";
import { findNatsServer, startNatsServer } from "#cli/up/nats-server";
import { connect, QuorateError, type EnsembleClient, type QuorateClient } from "#api/quorate";
import { firstPutAfter } from "../writer.ts";
import { Member, startProcess } from "./member.ts";
import { requestTimeoutMs, untilItWorks, untilTrue, value, type Cluster, type Running, type System } from "./system.ts";

const cluster = "bench";
export const ensemble = "bench";

export interface QuorateOptions {
  /** Default 3. */
  readonly nodes?: number;
  /**
   * So many ensembles on all nodes, made by the cluster itself; keys are spread over them. Without it the nodes are given one
   * of fixed members.
   */
  readonly ensembles?: number;
}

class Watch implements Cluster {
  readonly members: readonly Member[];
  readonly #client: QuorateClient;
  readonly #ensembles: readonly string[];

  constructor(members: readonly Member[], client: QuorateClient, ensembles: readonly string[]) {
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

/** `entrance`: what `quorate node` is told of its cluster, of the n-th node. */
function startNodes(count: number, dir: string, url: string, entrance: (n: number) => readonly string[]): Member[] {
  const main = resolve(import.meta.dirname, "../../cli/main.js");
  const profile = process.env["BENCH_PROFILE"];
  // A node that is killed during its start leaves a temporary folder, so that has to lie in the folder that the run removes.
  const env = { ...process.env, TMPDIR: dir };
  return namesOf(count).map((name, n) => {
    const args = [
      ...(profile === undefined ? [] : ["--cpu-prof", `--cpu-prof-dir=${join(profile, name)}`]),
      ...[main, "node", "--name", name, "--nats", url, "--cluster", cluster, "--data", join(dir, name)],
      ...["--log-level", "error", ...entrance(n)],
    ];
    return new Member(name, () => startProcess(process.execPath, args, env));
  });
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
  if (!(error instanceof QuorateError) || error.code !== "ENSEMBLE_EXISTS") throw error;
}

export interface RunningQuorate extends Running {
  readonly cluster: Watch;
  readonly client: QuorateClient;
  /** Of its NATS server. */
  readonly url: string;
  /** When the nodes had formed their cluster, and the first ensemble was asked for: `performance.now()`. */
  readonly formedAtMs: number;
  /** Of the ensembles. */
  readonly names: readonly string[];
}

export async function startQuorate(dir: string, options: QuorateOptions = {}): Promise<RunningQuorate> {
  const { nodes = 3, ensembles = 0 } = options;
  const bin = (await findNatsServer({ fetch: false })) ?? "nats-server";
  const nats = await startNatsServer({ bin, diesWithParent: true });
  // Before the nodes: as the programs of a NATS user, which are there already.
  const client = await connect({ cluster, servers: nats.url, timeoutMs: requestTimeoutMs });
  const names = ensembles === 0 ? [ensemble] : Array.from({ length: ensembles }, (_, n) => `${ensemble}${n}`);
  const fixed = ["--ensemble", `${ensemble}=${namesOf(nodes).join(",")}`];
  const began = performance.now();
  const members = startNodes(nodes, dir, nats.url, () => {
    if (ensembles === 0) return fixed;
    return ["--members", namesOf(nodes).join(",")];
  });
  const watch = new Watch(members, client, names);
  const stop = async () => {
    await client.close();
    await Promise.all(members.map((member) => member.end("SIGTERM")));
    await nats.stop();
  };
  try {
    const formedAtMs = ensembles > 0 ? await create(client, names, namesOf(nodes)) : began;
    const firstPutMs = await firstPutAfter(began, () => watch.put("ready"));
    const stores = names.map((name) => client.ensemble<Uint8Array>(name));
    const pids = () => [nats.pid, ...pidsOf(members)];
    return { store: storeOf(stores), firstPutMs, cluster: watch, client, url: nats.url, formedAtMs, names, pids, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

function pidsOf(members: readonly Member[]): number[] {
  return members.map(({ pid }) => pid);
}

/** A key is always in the same ensemble. */
function storeOf(stores: readonly EnsembleClient<Uint8Array>[]): Required<Running["store"]> {
  const [only] = stores as [EnsembleClient<Uint8Array>];
  const of = (key: string) =>
    stores.length === 1 ? only : (stores[Number(/\d+$/.exec(key)?.[0] ?? 0) % stores.length] ?? only);
  return {
    put: (key, bytes = value) => of(key).put(key, bytes),
    get: async (key) => (await of(key).get(key))?.version ?? "",
    list: async (prefix) => (await only.list({ prefix }).toArray()).length,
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
  durable: "fsynced by two of three",
  operations: ["put", "insert", "get", "update", "commit"],
  elects: true,
  missing: async () =>
    (await findNatsServer({ fetch: false })) === null
      ? "no nats-server: apt-get install nats-server, or set NATS_SERVER_BIN"
      : null,
  start: (dir) => startQuorate(dir, { ensembles: 1 }),
};

/**
 * NATS's own key/value store: a stream with three replicas on three nats-servers. By default they fsync every two
 * minutes. With `sync_interval: always`, which came with version 2.10, a put is fsynced before it is acknowledged.
 */
import { join } from "node:path";
import { jetstream as jetstreamClient, jetstreamManager } from "@nats-io/jetstream";
import { Kvm, type KV } from "@nats-io/kv";
import { connect, type NatsConnection } from "@nats-io/transport-node";
import { firstPutAfter } from "../writer.ts";
import type { Links } from "./links.ts";
import type { Member } from "./member.ts";
import { type Servers, startServers } from "./nats-routes.ts";
import {
  findProgram,
  untilItWorks,
  untilTrue,
  value,
  versionOf,
  type Cluster,
  type NearClient,
  type Running,
  type System,
} from "./system.ts";

const bucket = "bench";

function startMembers(dir: string, syncs: boolean, links: Links | undefined): Promise<Servers> {
  const options = `max_file_store: 4GB, max_memory_store: 1GB${syncs ? ", sync_interval: always" : ""}`;
  return startServers(dir, links, (name) => `jetstream { store_dir: ${JSON.stringify(join(dir, name))}, ${options} }`);
}

class Watch implements Cluster {
  readonly members: readonly Member[];
  readonly #servers: readonly string[];
  #connection: NatsConnection | undefined;
  #kv: KV | undefined;

  constructor({ members, servers }: Servers) {
    this.members = members;
    this.#servers = servers;
  }

  /** Of three replicas, made if it is not there. */
  async open(): Promise<KV> {
    this.#connection ??= await connect({
      servers: this.#servers,
      ...{ noAsyncTraces: true, noRandomize: true, maxReconnectAttempts: -1, reconnectTimeWait: 100, timeout: 2000 },
    } as never);
    if (this.#kv !== undefined) return this.#kv;
    // Servers without a leader drop a request. With the default timeout, each start would seem to take five seconds.
    const impatient = new Kvm(jetstreamClient(this.#connection, { timeout: 250 }));
    await impatient.create(bucket, { replicas: 3, history: 1, timeout: 250 });
    this.#kv = await new Kvm(this.#connection).create(bucket, { replicas: 3, history: 1 });
    return this.#kv;
  }

  async keeping(history: number): Promise<KV> {
    return new Kvm(this.#connection as NatsConnection).create("revisions", { replicas: 3, history });
  }

  readonly put = async (key: string): Promise<unknown> => {
    if (this.#kv === undefined) throw new Error("no bucket yet");
    return this.#kv.put(key, value);
  };

  async leader(): Promise<Member> {
    return untilItWorks(async () => {
      const name = (await this.#info())?.leader;
      const member = this.members.find((one) => one.name === name);
      if (member === undefined) throw new Error("the stream has no leader");
      return member;
    }, 50);
  }

  async besideLeader(): Promise<NearClient> {
    const servers = this.#servers[this.members.indexOf(await this.leader())] ?? "";
    const connection = await connect({ servers, noAsyncTraces: true });
    const kv = await new Kvm(connection).open(bucket);
    let elections = 0;
    connection.subscribe(`$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.KV_${bucket}`, {
      callback: () => void (elections += 1),
    });
    return {
      put: (key, bytes) => kv.put(key, bytes),
      term: () => this.leader().then(() => elections),
      close: () => connection.close(),
    };
  }

  async settled(): Promise<void> {
    await untilTrue("every replica of the stream is current", async () => {
      const info = await this.#info();
      const replicas = info?.replicas ?? [];
      const isCurrent = replicas.every(({ current, offline, lag }) => current && offline !== true && (lag ?? 0) === 0);
      return info?.leader !== undefined && replicas.length === 2 && isCurrent;
    });
  }

  async startAgain(): Promise<number> {
    const began = performance.now();
    for (const member of this.members) member.startAgain();
    await this.close();
    return this.firstPut(began);
  }

  /** Connects, makes the bucket, and puts, as soon as each is possible. */
  async firstPut(began: number): Promise<number> {
    let opening: Promise<unknown> | undefined;
    return firstPutAfter(began, async () => {
      opening ??= this.open().finally(() => (opening = undefined));
      await opening;
      await this.put("ready");
    });
  }

  async close(): Promise<void> {
    const connection = this.#connection;
    this.#connection = undefined;
    this.#kv = undefined;
    await connection?.close();
  }

  async #info() {
    if (this.#connection === undefined) throw new Error("not connected");
    return (await (await jetstreamManager(this.#connection, { timeout: 2000 })).streams.info(`KV_${bucket}`)).cluster;
  }
}

async function start(dir: string, syncs: boolean, links?: Links): Promise<Running> {
  const began = performance.now();
  const cluster = new Watch(await startMembers(dir, syncs, links));
  const { members } = cluster;
  const stop = async () => {
    await cluster.close();
    await Promise.all(members.map((member) => member.end("SIGKILL")));
  };
  try {
    const firstPutMs = await cluster.firstPut(began);
    const kv = () => cluster.open();
    return {
      store: {
        put: async (key, bytes = value) => (await kv()).put(key, bytes),
        get: async (key) => (await (await kv()).get(key))?.revision ?? 0,
        list: async (prefix) => {
          const entries = [];
          for await (const entry of await (await kv()).history({ key: `${prefix}>` })) entries.push(entry);
          return entries.length;
        },
        keeping: async (revisions) => {
          const revised = await cluster.keeping(revisions);
          return (key) => revised.put(key, value);
        },
        update: async (key, version) => (await kv()).update(key, value, Number(version)),
      },
      firstPutMs,
      cluster,
      pids: () => members.map(({ pid }) => pid),
      stop,
    };
  } catch (error) {
    await stop();
    throw error;
  }
}

async function serverVersion(): Promise<string> {
  return versionOf(await findProgram("nats-server", "NATS_SERVER_BIN"));
}

export const jetstream: System = {
  name: "jetstream",
  title: "JetStream, not syncing",
  operations: ["put", "insert", "get", "update"],
  missing: async () =>
    (await findProgram("nats-server", "NATS_SERVER_BIN")) === null
      ? "no nats-server: apt-get install nats-server, or set NATS_SERVER_BIN"
      : null,
  version: async () => `nats-server ${await serverVersion()}`,
  start: (dir, _, links) => start(dir, false, links),
};

/** Whether a nats-server of this version knows `sync_interval`. */
export function canSync(version: string): boolean {
  const [major = 0, minor = 0] = version.split(".").map(Number);
  return major > 2 || (major === 2 && minor >= 10);
}

export const syncingJetstream: System = {
  ...jetstream,
  name: "jetstream-sync",
  title: "JetStream, syncing",
  missing: async () => {
    const version = await serverVersion();
    if (canSync(version)) return null;
    return (await jetstream.missing()) ?? `nats-server ${version} cannot sync: set NATS_SERVER_BIN to 2.10 or later`;
  },
  start: (dir, _, links) => start(dir, true, links),
};

/** Three members of etcd, through the client that a Node program would use (gRPC). */
import { createRequire } from "node:module";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Etcd3, IOptions, Lock } from "etcd3";
import { firstPutAfter } from "../writer.ts";
import type { Links } from "./links.ts";
import { Member, startProcess } from "./member.ts";
import {
  findProgram,
  freePorts,
  lockTtlMs,
  requestTimeoutMs,
  untilItWorks,
  untilTrue,
  value,
  versionOf,
  type Cluster,
  type NearClient,
  type System,
} from "./system.ts";

/** The client is loaded on first use, because gRPC would delay the turns of all other systems. */
const library = (): typeof import("etcd3") => createRequire(import.meta.url)("etcd3") as typeof import("etcd3");

/**
 * Of a client that tries at once, and every time: by default it leaves a member alone for five seconds after three failures,
 * which would be counted as an outage of etcd's.
 */
const eager = {
  grpcOptions: {
    "grpc.initial_reconnect_backoff_ms": 50,
    "grpc.min_reconnect_backoff_ms": 50,
    "grpc.max_reconnect_backoff_ms": 100,
    "grpc.use_local_subchannel_pool": 1,
  },
  defaultCallOptions: () => ({ deadline: Date.now() + requestTimeoutMs }),
  faultHandling: {
    host: () => ({ execute: async (run: (context: unknown) => unknown) => run({}) }),
  },
} as unknown as Omit<IOptions, "hosts">;

async function startMembers(
  dir: string,
  links?: Links,
): Promise<{ readonly members: Member[]; readonly hosts: string[] }> {
  const bin = (await findProgram("etcd", "ETCD_BIN")) ?? "etcd";
  const ports = await freePorts(6);
  const url = (index: number) => `http://127.0.0.1:${ports[index]}`;
  const names = [0, 1, 2];
  const peerUrls = await Promise.all(
    ports.slice(3).map(async (port) => `http://127.0.0.1:${(await links?.proxy(port)) ?? port}`),
  );
  const all = names.map((n) => `e${n}=${peerUrls[n]}`).join(",");
  const argsOf = (n: number) => [
    ...["--name", `e${n}`, "--data-dir", join(dir, `e${n}`), "--log-level", "fatal", "--logger", "zap"],
    ...["--listen-client-urls", url(n), "--advertise-client-urls", url(n)],
    ...["--listen-peer-urls", url(n + 3), "--initial-advertise-peer-urls", peerUrls[n] ?? ""],
    ...["--initial-cluster", all, "--initial-cluster-token", "bench", "--initial-cluster-state", "new"],
  ];
  const members = names.map((n) => new Member(`e${n}`, () => startProcess(bin, argsOf(n))));
  return { members, hosts: names.map(url) };
}

/** The members, asked one by one. */
class Watch implements Cluster {
  readonly members: readonly Member[];
  readonly #hosts: readonly string[];
  readonly #each: readonly Etcd3[];
  #all: Etcd3;

  constructor(members: readonly Member[], hosts: readonly string[]) {
    this.members = members;
    this.#hosts = hosts;
    this.#each = hosts.map((host) => new (library().Etcd3)({ ...eager, hosts: host }));
    this.#all = this.#connect();
  }

  readonly put = (key: string): Promise<unknown> => this.#all.put(key).value(value).exec();

  async leader(): Promise<Member> {
    return untilItWorks(async () => {
      const all = await this.#statuses();
      const leading = all.findIndex(({ header, leader }) => header.member_id === leader);
      const member = this.members[leading];
      if (member === undefined) throw new Error("etcd has no leader");
      return member;
    }, 50);
  }

  async besideLeader(): Promise<NearClient> {
    const hosts = this.#hosts[this.members.indexOf(await this.leader())] ?? "";
    const client = new (library().Etcd3)({ ...eager, hosts });
    return {
      // The deadline is given with the call, so that the client's retries do not extend it.
      put: (key, bytes) =>
        client
          .put(key)
          .value(Buffer.from(bytes))
          .options({ deadline: Date.now() + requestTimeoutMs })
          .exec(),
      term: async () => Math.max(...(await this.#statuses()).map(({ raftTerm }) => Number(raftTerm))),
      close: async () => client.close(),
    };
  }

  async settled(): Promise<void> {
    await this.leader();
    const most = Math.max(...(await this.#statuses()).map(({ raftIndex }) => Number(raftIndex)));
    await untilTrue("every member of etcd has what the others have", async () =>
      (await this.#statuses()).every((one) => one.leader !== "0" && Number(one.raftAppliedIndex) >= most),
    );
  }

  async startAgain(): Promise<number> {
    const began = performance.now();
    for (const member of this.members) member.startAgain();
    // A new one: the old one waits longer and longer before it tries to connect.
    this.#all.close();
    this.#all = this.#connect();
    return firstPutAfter(began, () => this.put("ready"));
  }

  close(): void {
    for (const client of [this.#all, ...this.#each]) client.close();
  }

  #connect(): Etcd3 {
    return new (library().Etcd3)({ ...eager, hosts: [...this.#hosts] });
  }

  #statuses() {
    return untilItWorks(() => Promise.all(this.#each.map((client) => client.maintenance.status())), 50);
  }
}

/** A lock of `etcd3` does not wait by itself, so this retries with the mean pause of `redlock`. */
async function acquire(client: Etcd3, name: string): Promise<Lock> {
  for (;;) {
    try {
      return await client
        .lock(name)
        .ttl(lockTtlMs / 1000)
        .acquire();
    } catch (error) {
      if (!(error instanceof library().EtcdLockFailedError)) throw error;
      await delay(100 + 200 * Math.random());
    }
  }
}

export const etcd: System = {
  name: "etcd",
  title: "etcd",
  operations: ["put", "insert", "get", "update", "commit"],
  missing: async () =>
    (await findProgram("etcd", "ETCD_BIN")) === null ? "no etcd: apt-get install etcd-server, or set ETCD_BIN" : null,
  version: async () => `etcd ${await versionOf(await findProgram("etcd", "ETCD_BIN"))}`,
  start: async (dir, _, links) => {
    library();
    const began = performance.now();
    const { members, hosts } = await startMembers(dir, links);
    const cluster = new Watch(members, hosts);
    const client = new (library().Etcd3)({ hosts, grpcOptions: { "grpc.max_receive_message_length": -1 } });
    const stop = async () => {
      client.close();
      cluster.close();
      // After SIGTERM, the leader would try for seven seconds to hand over to members that are gone.
      await Promise.all(members.map((member) => member.end("SIGKILL")));
    };
    try {
      const firstPutMs = await firstPutAfter(began, () => cluster.put("ready"));
      await untilItWorks(() => client.put("ready").value(value).exec());
      return {
        store: {
          put: (key, bytes = value) => client.put(key).value(Buffer.from(bytes)).exec(),
          get: async (key) => (await client.get(key).exec()).kvs[0]?.mod_revision ?? "0",
          list: async (prefix) => (await client.getAll().prefix(prefix).exec()).kvs.length,
          count: (prefix) => client.getAll().prefix(prefix).count(),
          putMany: (keys) =>
            client.kv.txn({ success: keys.map((key) => ({ request_put: { key: Buffer.from(key), value } })) }),
          acquire: (name) => acquire(client, name),
          update: async (key, version) => {
            const change = client.put(key).value(value);
            const { succeeded, header } = await client.if(key, "Mod", "==", Number(version)).then(change).commit();
            if (!succeeded) throw new Error("another version");
            return header.revision;
          },
          commit: async ([first, firstVersion], [second, secondVersion]) => {
            const { succeeded, header } = await client
              .if(first, "Mod", "==", Number(firstVersion))
              .and(second, "Mod", "==", Number(secondVersion))
              .then(client.put(first).value(value), client.put(second).value(value))
              .commit();
            if (!succeeded) throw new Error("another version");
            return [header.revision, header.revision];
          },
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
  },
};

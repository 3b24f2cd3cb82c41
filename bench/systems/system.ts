/** What is measured: a store of three members that a bench's worker process has started for itself, on loopback. */
import { execFile } from "node:child_process";
import { constants } from "node:fs";
import { access } from "node:fs/promises";
import { createServer } from "node:net";
import { delimiter, join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { bytesOf } from "#cli/bench/load";
import type { Checkout } from "../checkout.ts";
import type { Links } from "./links.ts";
import type { Member } from "./member.ts";

/** An `insert` is a put of a key that does not exist yet. */
export type Operation = "put" | "insert" | "get" | "update" | "commit";
export type Version = string | number;

/** A key, and the version that it must have. */
export type Versioned = readonly [key: string, version: Version];

export interface Store {
  /** @param bytes 128 of them unless given. */
  readonly put?: (key: string, bytes?: Uint8Array) => Promise<unknown>;
  /** Answers the key's version, for `update`. */
  readonly get?: (key: string) => Promise<Version>;
  /** Compare and swap. Answers the new version. */
  readonly update?: (key: string, version: Version) => Promise<Version>;
  /** Checks the versions of two keys and puts both, atomically. Resolves with their new versions. */
  readonly commit?: (first: Versioned, second: Versioned) => Promise<readonly [Version, Version]>;
  /** Reads all entries with a prefix that ends in a dot. Answers their number. */
  readonly list?: (prefix: string) => Promise<number>;
  /** Counts the keys with a prefix. */
  readonly count?: (prefix: string) => Promise<number>;
  /** Returns the `put` of a store that keeps so many revisions of each key. */
  readonly keeping?: (revisions: number) => Promise<(key: string) => Promise<unknown>>;
  /** Puts up to 100 keys with one request. A system has it if filling it with single puts would take too long. */
  readonly putMany?: (keys: readonly string[]) => Promise<unknown>;
  /** Waits until it holds the lock. */
  readonly acquire?: (name: string) => Promise<{ release(): Promise<unknown> }>;
}

/** A client that is connected to one member's machine, with no proxy in between. */
export interface NearClient {
  readonly put: (key: string, bytes: Uint8Array) => Promise<unknown>;
  /** Returns a number that grows with each election. */
  term(): Promise<number>;
  close(): Promise<void>;
}

/** What can be done to a system whose members elect a leader. */
export interface Cluster {
  /** As the store's, by a client that holds nothing back after a failure. */
  readonly put: (key: string) => Promise<unknown>;
  readonly members: readonly Member[];
  /** As the system's own API says. */
  leader(): Promise<Member>;
  besideLeader(): Promise<NearClient>;
  /** Resolves when one leads and all others follow and have what it has. */
  settled(): Promise<void>;
  /** Starts all members, which have been ended, and resolves with the time until the first put is answered. */
  startAgain(): Promise<number>;
}

export interface Running {
  readonly store: Store;
  /** From the start of its processes until the first put was answered, with nothing on the disks. */
  readonly firstPutMs: number;
  readonly cluster?: Cluster;
  /** Of all its processes, but for the client. */
  pids(): readonly number[];
  stop(): Promise<void>;
}

export interface System {
  readonly name: string;
  readonly title: string;
  readonly operations: readonly Operation[];
  /** What is not installed, and how to install it; null when all is here. */
  missing(): Promise<string | null>;
  /** The name and version of its server program, if that is not Node.js. */
  version?(): Promise<string>;
  /**
   * @param dir an empty folder for its data.
   * @param links carries the traffic between the members of a system that has a `cluster`.
   */
  start(dir: string, checkout: Checkout, links?: Links): Promise<Running>;
}

/** What is put unless a part says otherwise. */
export const value = Buffer.from(bytesOf(128));

/** How long one request may take, of any system. */
export const requestTimeoutMs = 5000;

/** The lifetime of a lock in etcd and Redis. */
export const lockTtlMs = 10_000;

/** The path of a program: named by an environment variable, or on the PATH or where Debian puts servers. */
export async function findProgram(name: string, variable: string): Promise<string | null> {
  const named = process.env[variable];
  const dirs = [...(process.env["PATH"] ?? "").split(delimiter), "/usr/sbin", "/usr/local/sbin", "/usr/local/bin"];
  for (const path of named === undefined ? dirs.map((dir) => join(dir, name)) : [named])
    if (
      await access(path, constants.X_OK).then(
        () => true,
        () => false,
      )
    )
      return path;
  return null;
}

/** The first version number that `program --version` prints, or "" if the program is missing or prints none. */
export async function versionOf(program: string | null): Promise<string> {
  if (program === null) return "";
  const { stdout } = await promisify(execFile)(program, ["--version"]).catch(() => ({ stdout: "" }));
  return /\d+\.\d+\.\d+/.exec(stdout)?.[0] ?? "";
}

/** Ports that were free a moment ago, all of them different. */
export async function freePorts(count: number): Promise<number[]> {
  const servers = await Promise.all(
    Array.from({ length: count }, async () => {
      const server = createServer();
      await new Promise<void>((resolve, reject) => server.once("error", reject).listen(0, "127.0.0.1", resolve));
      return server;
    }),
  );
  const ports = servers.map((server) => (server.address() as { readonly port: number }).port);
  await Promise.all(servers.map((server) => new Promise((resolve) => server.close(resolve))));
  return ports;
}

/** Tries until it succeeds. @throws the last failure, when it has not after a minute. */
export async function untilItWorks<T>(attempt: () => Promise<T>, pauseMs = 100): Promise<T> {
  const until = performance.now() + 60_000;
  for (;;) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > until) throw error;
      await delay(pauseMs);
    }
  }
}

/** @throws when `look` has not found it after a minute. */
export async function untilTrue(what: string, look: () => Promise<boolean>, pauseMs = 50): Promise<void> {
  await untilItWorks(async () => {
    if (!(await look())) throw new Error(`not within a minute: ${what}`);
  }, pauseMs);
}

/**
 * What callers without types may hand to each public call of a client and of a node: refused with INVALID_ARGUMENT, never an error of
 * another kind, never taken.
 */
// Loaded by the first call about locks: that takes time which is not virtual.
import "#services/features/locks/client/locks";
import "#services/features/transactions/client/transaction";
import { beforeAll, describe, expect, test } from "vitest";
import { QuorateError } from "#common/errors";
import type { QuorateClient } from "#services/types/public-types";
import type { RunningNode } from "#services/node/types";
import { TestCluster } from "../node/cluster.ts";

const long = "x".repeat(10_000);
const noText = [7, Number.NaN, null, undefined, true, {}, [], ["n1"], Symbol("n1"), 10n, () => "n1", new Date(0)];

/** What each kind of argument must not be, and one that it may be. */
const kinds = {
  name: {
    good: "n2",
    bad: [
      ...noText,
      "",
      long,
      "a b",
      "a.b",
      "*",
      ">",
      "a\u0000b",
      "a\nb",
      "\u001b[2J",
      "é",
      "-a",
      "a/../b",
      "__proto__ ",
    ],
  },
  key: { good: "k", bad: [...noText, "", long, "a\ud800"] },
  value: { good: 1, bad: [undefined, () => 1, Symbol("1")] },
  ttlMs: { good: 1000, bad: [undefined, null, 0, -1, -0.5, Number.NaN, Infinity, "5", {}] },
  version: { good: "1.1", bad: [...noText, "", long, "a b", "a\u0000b", "é"] },
  change: { good: (value: unknown) => value, bad: [7, null, undefined, "x", {}] },
  listener: { good: () => undefined, bad: [7, null, undefined, "x", {}] },
  config: {
    good: { members: ["n1"] },
    bad: [
      ...[
        7,
        null,
        undefined,
        "n1",
        ["n1"],
        {},
        { members: "n1" },
        { members: [] },
        { members: [7] },
        { members: [""] },
      ],
      ...[{ members: [long] }, { members: ["n1", "n1"] }, { members: Array.from({ length: 31 }, (_, at) => `n${at}`) }],
      ...[-1, 1.5, 2 ** 31, "1", null, 10n].map((firstEpoch) => ({ members: ["n1"], firstEpoch })),
      { members: ["n1"], backend: "sql" },
      { members: ["n1"], options: [] },
    ],
  },
  shards: {
    good: { shards: 2 },
    bad: [7, null, "x", [], { shards: 0 }, { shards: 257 }, { replicas: 16 }, { shard: 2 }],
  },
  changes: {
    good: [{ add: "n2" }],
    bad: [
      ...[7, null, undefined, "n1", {}, [], [null], [7], [{}], [[]], [{ add: "" }], [{ add: 7 }], [{ add: long }]],
      ...[[{ drop: "n1" }], [{ add: "n2", remove: "n1" }], Array.from({ length: 70 }, (_, at) => ({ add: `n${at}` }))],
    ],
  },
  rights: {
    good: { read: ["a/*"], write: [] },
    bad: [
      ...[7, undefined, "x", [], { read: "a" }, { write: [7] }, { read: [""] }, { write: ["a b/"] }],
      ...[{ read: [`a/${long}`.repeat(9)] }, { write: Array.from({ length: 999 }, () => "accounts/") }],
    ],
  },
  selector: {
    good: { prefix: "a/" },
    bad: [
      ...[
        7,
        null,
        "x",
        { keys: "a" },
        { key: "a", prefix: "b" },
        { key: "" },
        { key: 7 },
        { prefix: null },
        { start: 7 },
      ],
      ...[{ start: "b", end: "a" }, { prefix: long }, { end: "a\ud800" }],
    ],
  },
  keys: { good: ["k"], bad: [7, null, undefined, "k", [7], [""]] },
  options: {
    good: undefined,
    bad: [
      ...[7, null, "x", true, { timeoutMs: 0 }, { timeoutMs: -1 }, { timeoutMs: Number.NaN }, { timeoutMs: "5" }],
      ...[
        { timeoutMs: Number.POSITIVE_INFINITY },
        { timeoutMs: 1e12 },
        { timeoutMs: null },
        { signal: {} },
        { signal: 7 },
        { timeout: 5 },
      ],
    ],
  },
} as const;
type Kind = keyof typeof kinds;

const storeCalls: Readonly<Record<string, readonly Kind[]>> = {
  get: ["key", "options"],
  put: ["key", "value", "options"],
  create: ["key", "value", "options"],
  update: ["key", "version", "value", "options"],
  modify: ["key", "change", "options"],
  modifyWith: ["key", "name"],
  touch: ["key", "ttlMs", "options"],
  delete: ["key", "options"],
  safeDelete: ["key", "version", "options"],
  settle: ["key", "options"],
  session: ["options"],
  keepAlive: ["key", "value", "options"],
  acquire: ["key", "options"],
  list: ["selector", "options"],
  clear: ["selector", "options"],
  count: ["selector", "options"],
  history: ["key", "options"],
  purge: ["key", "options"],
  revoke: ["key", "options"],
  watch: ["selector", "options"],
  mirror: ["selector", "options"],
  getMany: ["keys", "options"],
  transaction: ["change", "options"],
  election: ["key"],
  counter: ["key"],
};

const calls: Readonly<
  Record<"client" | "admin" | "ensemble" | "keyspace" | "node", Readonly<Record<string, readonly Kind[]>>>
> = {
  client: {
    ensemble: ["name"],
    keyspace: ["name"],
    ensembles: ["options"],
    leader: ["name", "options"],
    pingQuorum: ["name", "options"],
    checkQuorum: ["name", "options"],
    countQuorum: ["name", "options"],
    stableViews: ["name", "options"],
    status: ["options"],
    health: ["options"],
    watchLeader: ["name", "listener"],
    watchConnection: ["listener"],
  },
  admin: {
    enable: ["name", "options"],
    join: ["name", "name", "options"],
    remove: ["name", "options"],
    createEnsemble: ["name", "config", "options"],
    ensureEnsemble: ["name", "config", "options"],
    place: ["name", "config", "options"],
    deleteEnsemble: ["name", "options"],
    ensureKeyspace: ["name", "shards", "options"],
    deleteKeyspace: ["name", "options"],
    updateMembers: ["name", "changes", "options"],
    stepDown: ["name", "options"],
    recover: ["name", "name", "options"],
    access: ["options"],
    finalize: ["options"],
    openAccess: ["options"],
    setAccess: ["name", "rights", "options"],
  },
  ensemble: { ...storeCalls, snapshot: ["options"] },
  keyspace: { ...storeCalls, shardOf: ["key", "options"] },
  node: {
    enable: ["options"],
    join: ["name", "options"],
    remove: ["name", "options"],
    createEnsemble: ["name", "config", "options"],
    ensureEnsemble: ["name", "config", "options"],
    place: ["name", "config", "options"],
    deleteEnsemble: ["name", "options"],
    ensureKeyspace: ["name", "shards", "options"],
    deleteKeyspace: ["name", "options"],
    updateMembers: ["name", "changes", "options"],
    whenJoined: ["options"],
    ready: ["name", "options"],
  },
};
/** Take nothing, or are told in tests of their own. */
const others = {
  client: ["admin", "backup", "close", "metrics", "restore", "ring"],
  admin: [],
  ensemble: ["name", "lock", "semaphore", "atomic"],
  keyspace: ["name", "lock", "semaphore", "atomic"],
  node: ["name", "status", "metrics", "whenRemoved", "stop"],
} as const;

const nodeCalls = new Set(["start", "configure", "isTrusted", "failStore", "want", "changeMembers", "constructor"]);

let cluster: TestCluster;
let client: QuorateClient;
let node: RunningNode;

beforeAll(async () => {
  cluster = new TestCluster(["n1", "n2", "n3"], { ensembles: [] });
  cluster.start();
  client = cluster.client("caller", { timeoutMs: 3000 });
  await cluster.clock.advance(50);
  node = cluster.member("n1").node;
  const enabled = node.enable();
  await cluster.clock.advance(2000);
  await enabled;
});

const holders = (): Record<keyof typeof calls, object> => ({
  client,
  admin: client.admin,
  ensemble: client.ensemble("a"),
  keyspace: client.keyspace("a"),
  node,
});

function endOf(call: () => unknown): Promise<unknown> {
  // Some throw, the others reject.
  const made = async (): Promise<unknown> => call();
  const ended = made().then(
    () => "nothing was refused",
    (error: unknown) => error,
  );
  return cluster.result(ended, 20_000);
}

describe.each(Object.entries(calls))("%s", (holder, all) => {
  const it = holder as keyof typeof calls;

  test("has no other calls", () => {
    const object = holders()[it];
    const names = new Set([
      ...Object.keys(object),
      ...(it === "node" ? Object.getOwnPropertyNames(Object.getPrototypeOf(object)) : []),
    ]);
    const known = new Set([...Object.keys(all), ...others[it], ...(it === "node" ? nodeCalls : [])]);
    expect([...names].filter((name) => !known.has(name))).toEqual([]);
  });

  test.each(Object.entries(all))("%s refuses what it cannot take", async (name, takes) => {
    const object = holders()[it] as Record<string, (...args: unknown[]) => unknown>;
    const wrong: string[] = [];
    for (const [at, kind] of takes.entries()) {
      for (const bad of kinds[kind].bad) {
        const args = takes.map((one, index) => (index === at ? bad : kinds[one].good));
        const error = await endOf(() => object[name]?.(...args));
        const isRefused = error instanceof QuorateError && error.code === "INVALID_ARGUMENT";
        // What is told is fit for a terminal: short, and without control characters of the caller's.
        const isFit = isRefused && error.message.length < 400 && !/\p{Cc}/u.test(error.message);
        if (!isFit) wrong.push(`${kind} ${describeValue(bad)}: ${String(error)}`);
      }
    }
    expect(wrong).toEqual([]);
  });
});

function describeValue(value: unknown): string {
  if (typeof value === "string") return JSON.stringify(value.slice(0, 20));
  if (typeof value === "object" && value !== null)
    return JSON.stringify(value, (_, inner: unknown) => (typeof inner === "bigint" ? `${inner}n` : inner)).slice(0, 60);
  return String(value);
}

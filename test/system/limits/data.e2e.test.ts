/** The rows "Keys and values" and "Many keys" of docs/reference/LIMITS.md. */
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { connect, startNode } from "#api/quorate";
import { encodeCommit } from "#protocol/operations/commit";
import { toJsonBytes } from "#protocol/operations/lock";
import type { Selector } from "#services/types/public-types";
import { atom } from "#protocol/ring/ring-key";
import { encodeValue } from "#services/rpc/values/values";
import { describeLong } from "#test/support/long";
import { startTestNats } from "#test/support/nats-server";
import { settings } from "#test/support/test-cluster";
import { oneNode, times } from "./one-node.ts";
import { limit } from "./rows.ts";

/** A text of so many bytes of UTF-8, which has fewer characters. */
const textOf = (bytes: number): string => "é".repeat(100) + "k".repeat(bytes - 200);
const bufferOf = (encodedBytes: number): Buffer =>
  Buffer.alloc(2 * encodedBytes - encodeValue(Buffer.alloc(encodedBytes), Infinity).length);

limit("name of a cluster", async ({ figure, at, past }) => {
  const nats = await startTestNats();
  onTestFinished(() => nats.stop());
  const [name, long] = ["n".repeat(figure()), "n".repeat(figure() + 1)];
  const target = { cluster: name, servers: nats.url };
  const dataDir = mkdtempSync(join(tmpdir(), "quorate-limits-"));
  onTestFinished(() => rmSync(dataDir, { recursive: true }));
  const options = { ...target, name, members: [name], dataDir, settings, logLevel: "silent" } as const;
  const node = await startNode(options);
  onTestFinished(() => node.stop());
  const client = await connect({ ...target, user: name });
  onTestFinished(() => client.close());
  await at(client.admin.ensureEnsemble(name, { members: [name] }));
  await at(client.ensemble(name).put("k", 1));
  await at(client.admin.setAccess(name, { write: ["*"] }));
  await past(() => client.admin.createEnsemble(long, { members: [name] }));
  await past(() => client.admin.createEnsemble("e", { members: [long] }));
  await past(() => client.admin.setAccess(long, { write: ["*"] }));
  await past(() => client.ensemble(long).get("k"));
  await past(connect({ ...target, cluster: long }), figure(), "CONFIG");
  await past(connect({ ...target, user: long }), figure(), "CONFIG");
  await past(startNode({ ...options, name: long }), figure(), "CONFIG");
});

limit("key, prefix or bound", async ({ figure, at, past }) => {
  const { client, store, end } = await oneNode();
  const selectors = (key: string): Selector[] => [{ key }, { prefix: key }, { start: key }, { end: key }];
  const calls = (key: string): (() => Promise<unknown>)[] => [
    () => store.put(key, 1),
    () => store.atomic().put(key, 1).commit(),
    ...selectors(key).flatMap((selector) => [() => store.list(selector).toArray(), () => store.mirror(selector)]),
    () => client.ring(key).put("k", 1, { w: 1 }),
    () => client.ring("b").put(key, 1, { w: 1 }),
  ];
  for (const call of calls(textOf(figure()))) await at(() => end(call()));
  for (const call of calls(textOf(figure() + 1))) await past(() => end(call()));
});

limit("atom in a key", async ({ figure, at, past }) => {
  const { client, end } = await oneNode();
  const put = (length: number) => end(client.ring("b").put(atom("a".repeat(length)), 1, { w: 1 }));
  await at(() => put(figure()));
  await past(() => put(figure() + 1));
});

limit("encoded value", async ({ figure, at, past }) => {
  for (const [bytes, settings] of [
    [figure(0), {}],
    [figure(1), { maxValueBytes: figure(1) + 1 }],
  ] as const) {
    const { store, end } = await oneNode({ settings });
    const key = "k".repeat(1024);
    await at(end(store.put(key, bufferOf(bytes), { ttlMs: 600_000 })));
    await at(end(store.get(key)));
    await past(end(store.put(key, bufferOf(bytes + 1))), bytes);
  }
});

limit("nesting of a value", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const nested = (levels: number): unknown => (levels === 1 ? 1 : [nested(levels - 1)]);
  await at(end(store.put("k", nested(figure())).then(() => store.get("k"))));
  await past(end(store.put("k", nested(figure() + 1))));
});

limit("bigint", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const bound = 2n ** BigInt(8 * figure() - 1);
  await at(end(store.put("k", [bound - 1n, -bound]).then(() => store.get("k"))));
  for (const value of [bound, -bound - 1n]) await past(end(store.put("k", value)));
});

limit("`ttlMs` of an entry", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const ttlMs = figure() * 365 * 86_400_000;
  await at(end(store.put("k", 1, { ttlMs })));
  await at(end(store.touch("k", ttlMs)));
  await past(end(store.put("k", 1, { ttlMs: ttlMs + 1 })), `${ttlMs}|${figure()} years`);
  await past(end(store.touch("k", ttlMs + 1)), `${ttlMs}|${figure()} years`);
});

limit("`timeoutMs`", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  await at(end(store.put("k", 1, { timeoutMs: figure() })));
  await past(end(store.put("k", 1, { timeoutMs: figure() + 1 })));
});

describeLong(() => {
  limit("keys of `getMany`", async ({ figure, at, past }) => {
    const { store, end } = await oneNode();
    await at(end(store.getMany(times(figure(), String))));
    await past(end(store.getMany(times(figure() + 1, String))));
  });
});

limit("checks and writes", async ({ figure, at, past }) => {
  const { store, end } = await oneNode();
  const half = times(figure() / 2, (n) => `absent${n}`);
  const commit = (parts: number) => {
    const atomic = store.atomic();
    for (const key of half) atomic.check(key, undefined);
    times(parts - half.length, (n) => atomic.put(`k${n}`, n));
    return end(atomic.commit());
  };
  const transact = (parts: number) =>
    end(store.transaction((tx) => tx.getMany(half).then(() => times(parts - half.length, (n) => tx.put(`k${n}`, n)))));
  for (const call of [commit, transact]) {
    await at(call(figure()));
    await past(call(figure() + 1));
  }
});

limit("size of a commit", async ({ at, past }) => {
  const maxValueBytes = 600_000;
  const { store, end } = await oneNode({ settings: { maxValueBytes } });
  const value = new Uint8Array(maxValueBytes);
  const overhead = encodeCommit({ checks: [], writes: [{ key: "k", value }] }).length - value.length;
  const commit = (bytes: number) =>
    end(
      store
        .atomic()
        .put("k", bufferOf(bytes - overhead))
        .commit(),
    );
  await at(commit(maxValueBytes));
  await past(commit(maxValueBytes + 1), maxValueBytes);
});

limit("revisions of a key", async ({ figure, at, past }) => {
  const { client, store, end } = await oneNode({ settings: { maxValueBytes: 2 * figure(1) } });
  await at(end(client.admin.ensureEnsemble("demo", { history: figure(0) })));
  await past(end(client.admin.ensureEnsemble("demo", { history: figure(0) + 1 })), figure(0));
  await at(end(store.put("k", bufferOf(figure(1)))));
  await past(end(store.put("k", bufferOf(1.1 * figure(1)))), "\\d+");
});

limit("watches and mirrors", async ({ figure, at, past }) => {
  const { store, end, flood } = await oneNode();
  const watch = (n: number) => toJsonBytes({ id: `w${n}`, start: "", end: "", values: true, isOver: false });
  await flood(figure() - 1, (n) => ({ op: "watch", key: `p${n}`, value: watch(n) }));
  await at(end(store.mirror({ prefix: "last" })));
  await at(end(store.mirror({ prefix: "last" })));
  await past(end(store.watch({ prefix: "more" })[Symbol.asyncIterator]().next()));
});

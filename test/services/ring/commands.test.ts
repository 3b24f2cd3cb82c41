/** RING.md, "Your own commands". */
import { expect, it } from "vitest";
import { connect } from "#api/client";
import { startTestCluster } from "#api/testing";
import type { VnodeCommandHandler } from "#services/types/public-types";
import { codeOf, settings } from "#test/support/test-cluster";
import { startRing } from "./ring-cluster.ts";
import { three } from "./simulated-ring.ts";

async function started(handler: VnodeCommandHandler, names = three) {
  const cluster = await startRing(names, { vnodeCommands: { own: handler, other: () => 1 } });
  const ring = cluster.client().ring("b");
  const run = <T>(call: Promise<T>): Promise<T> => cluster.result(call, 20_000);
  await run(ring.put("k", { bytes: Buffer.from("stored") }, { w: 3 }));
  return { cluster, ring, run };
}

it("runs on n vnodes with one request id, and returns w replies", async () => {
  const seen: Parameters<VnodeCommandHandler>[0][] = [];
  const { ring, run } = await started(async (request) => seen.push(request) && request.argument);
  const replies = await run(ring.command("k", "own", new Date(5)));
  expect(replies.map(({ result }) => result)).toEqual([new Date(5), new Date(5)]);
  expect(seen.map(({ node }) => node).toSorted()).toEqual(three);
  for (const { node, partition } of replies)
    expect(seen.find((one) => one.node === node)).toMatchObject({
      bucket: "b",
      key: "k",
      partition,
      fallback: false,
      value: { bytes: Buffer.from("stored") },
    });
  expect(await run(ring.command("none", "own", undefined, { w: 1 }))).toMatchObject([
    { status: "ok", result: undefined },
  ]);
  expect(seen.at(-1)?.value).toBeUndefined();
  expect(new Set(seen.map(({ requestId }) => requestId)).size).toBe(2);
});

it("a handler cannot change the stored value", async () => {
  const { ring, run } = await started(({ value }) => (value as { bytes: Buffer }).bytes.fill(0));
  await run(ring.command("k", "own"));
  expect(await run(ring.read("k"))).toEqual({ bytes: Buffer.from("stored") });
});

it.each<[string, () => unknown, string]>([
  ["throws", () => JSON.parse("{"), "n2: handler: .*JSON"],
  ["rejects without a text", () => Promise.reject(Object.create(null) as Error), "n2: handler"],
  ["returns too much", () => "x".repeat(2 ** 21), "too large"],
  ["returns a function", () => () => 1, "function"],
  ["hangs", () => new Promise(() => {}), "no reply from"],
])("a handler that %s fails only its own reply", async (_, misbehave, message) => {
  const { ring, run } = await started(({ node }) => (node === "n2" ? misbehave() : node));
  expect((await run(ring.command<string>("k", "own"))).map(({ result }) => result).toSorted()).toEqual(["n1", "n3"]);
  await expect(run(ring.command("k", "own", null, { w: 3, timeoutMs: 200 }))).rejects.toMatchObject({
    code: "UNKNOWN_OUTCOME",
    message: expect.stringMatching(message),
  });
  expect(await run(ring.command("k", "other", null, { w: 3 }))).toHaveLength(3);
});

it("aborts the signal at the deadline, and when the node stops", async () => {
  const reasons: string[] = [];
  const { cluster, ring, run } = await started(({ node, signal }) =>
    node === "n2" ? new Promise(() => signal.addEventListener("abort", () => reasons.push(signal.reason.code))) : 1,
  );
  for (const timeoutMs of [100, 60_000]) await run(ring.command("k", "own", null, { timeoutMs }));
  expect(reasons).toEqual([]);
  await cluster.clock.advance(100);
  await run(cluster.member("n2").node.stop());
  expect(reasons).toEqual(["TIMEOUT", "CLOSED"]);
});

it("a fallback runs the handler for a node that is down, and unknown names are still refused", async () => {
  const { cluster, ring, run } = await started(({ fallback }) => fallback, [...three, "n4"]);
  const [first] = await run(ring.command("k", "own"));
  await run(cluster.member(first!.node).node.stop());
  const replies = await run(ring.command("k", "own", null, { w: 3 }));
  expect(replies.filter(({ result }) => result)).toMatchObject([{ partition: first!.partition, fallback: true }]);
  expect(await run(ring.command("k", "own"))).toMatchObject([{ fallback: false }, { fallback: false }]);
  for (const name of ["missing", "constructor", "no name", 5 as never])
    expect(await run(codeOf(ring.command("k", name)))).toBe("INVALID_ARGUMENT");
});

it("a test cluster takes commands and modifiers, and commands and lists need the right to their bucket", async () => {
  expect(await codeOf(startTestCluster({ vnodeCommands: { own: 1 as never } }))).toBe("CONFIG");
  await using cluster = await startTestCluster({
    settings,
    vnodeCommands: { own: () => 1 },
    modifiers: { add: (value, by) => Number(value) + Number(by) },
  });
  const client = await cluster.connect();
  expect(await client.ensemble("test").modifyWith("k", "add", { argument: 2 })).toMatchObject({ value: 2 });

  await client.admin.setAccess("app", { read: ["ring:read/*"], write: ["ring:write/*", "ring:part/k"] });
  const app = await connect({ ...cluster.clientOptions, user: "app" });
  const codesOf = (bucket: string) =>
    Promise.all([
      codeOf(app.ring(bucket).command("k", "own")),
      codeOf(app.ring(bucket).keys()[Symbol.asyncIterator]().next()),
    ]);
  await expect
    .poll(() => Promise.all(["write", "read", "part"].map(codesOf)), { timeout: 60_000 })
    .toEqual([
      ["ok", "ok"],
      ["FORBIDDEN", "ok"],
      ["FORBIDDEN", "FORBIDDEN"],
    ]);
});

it.each([
  [new Error("plain"), "plain"],
  [{ code: 42, message: "plain" }, "plain"],
  [{ code: 42, token: "secret" }, "it has thrown an object without a message, with the code 42"],
  [{ token: "secret" }, "it has thrown an object without a message"],
])("the error begins with what the handlers have thrown: %j", async (thrown, text) => {
  const { ring, run } = await started(() => Promise.reject(thrown as Error));
  const { message } = (await run(ring.command("k", "own").catch((error: unknown) => error))) as Error;
  expect(message).toMatch(new RegExp(`^command own of "k" in bucket "b": n\\d: handler: ${text};`));
  expect(message).not.toContain("no reply");
});

it.each(["_a", "countAllVisits!"])("the refusal of the name %s has the name and the whole rule", async (name) => {
  const { ring, run } = await started(() => 1);
  const message = new RegExp(`"${name}".*a letter or digit`);
  await expect.soft(run(ring.command("k", name))).rejects.toThrow(message);
  await expect(startTestCluster({ vnodeCommands: { [name]: () => 1 } })).rejects.toThrow(message);
});

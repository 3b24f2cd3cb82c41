// @module-tag slow
/** No flag and no line of a script is ignored silently: it does its work, is refused, or gets a warning. */
import { devNull } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable } from "node:stream";
import { beforeEach, expect, it } from "vitest";
import type { UpOptions } from "#cli/up/options";
import { runCli } from "#cli/program";
import { QuorateError } from "#common/errors";
import type { NodeOptions } from "#services/types/public-types";
import { type FakeCluster, fakeCluster, fakeConnect } from "./fake-client.ts";

const target = ["--nats", "nats://127.0.0.1:1", "--cluster", "demo"];
let cluster: FakeCluster;
let started: NodeOptions[];
let ups: UpOptions[];

beforeEach(() => {
  cluster = fakeCluster();
  started = [];
  ups = [];
});

async function run(args: readonly string[], env: Record<string, string> = {}, script = "") {
  let [out, err] = ["", ""];
  const terminal = { out: (text: string) => void (out += text), err: (text: string) => void (err += text), env };
  const code = await runCli(args, "0", terminal, {
    connect: fakeConnect(cluster),
    startNode: async (options) => {
      started.push(options);
      throw new QuorateError("LOCKED", "somebody else");
    },
    up: async (options) => void ups.push(options),
    input: { stream: Readable.from([script]), isTerminal: false, echo: new PassThrough() },
  });
  return { code, out, err };
}

it.each([
  [["nats-config", "--users", "nodes,ops", "--operators", "opps"], "opps, which is not one of --users"],
  [["simulate", "--seed", "1", "--seeds", "2"], "--seeds cannot be used with --seed"],
  [["coverage", "--merge", "d", "--threshold", "100"], "--threshold cannot be used with --merge"],
  [["coverage", "--merge", "d", "--recording", "r"], "--recording cannot be used with --merge"],
  [["coverage", "door.js", "--init", "--out", "d"], "--out cannot be used with --init"],
  [["coverage", "door.js", "--counts", "c"], "--counts cannot be used without"],
  [["coverage", "door.js", "--recording", "r"], "takes no file"],
  [["coverage", "--recording", devNull], "nothing was recorded"],
  [["cluster", "access", "bob", "--clear", "--read", "*", ...target], "cannot be used with"],
  [["restore", "f", "--as", "a=b", "--as", "a=c"], "two names"],
  [["inspect", "--host", ""], "--host takes an address"],
])("%j is refused", async (args, says) => {
  expect(await run(args)).toEqual({ code: 2, out: "", err: expect.stringContaining(says) });
});

it.each([
  [["up", "--no-inspector", "--port", "1"], "--port has no effect with --no-inspector"],
  [["nats-config", "--users", "nodes,app"], "no user is an operator"],
])("%j works with a warning", async (args, says) => {
  expect(await run(args)).toMatchObject({ code: 0, err: expect.stringContaining(says) });
});

it("a repeated list adds to the first", async () => {
  await run(["cluster", "members", "a", "--add", "n4", "--add", "n5", ...target]);
  await run(["cluster", "access", "bob", "--read", "a/*", "--read", "b/*", ...target]);
  expect(cluster.calls).toEqual([
    'updateMembers a [{"add":"n4"},{"add":"n5"}]',
    'setAccess bob {"read":["a/*","b/*"],"write":[]}',
  ]);
});

it("--min-score measures the score", async () => {
  const file = join(import.meta.dirname, "../coverage/kinds/session.mjs");
  const { out } = await run(["coverage", file, "--min-score", "0", "--json"]);
  expect(JSON.parse(out)).toMatchObject({ mutation: { score: expect.any(Number) } });
});

it("up and node take the cluster and the servers of --config, whatever the environment says", async () => {
  const config = JSON.stringify({ cluster: "shop", servers: "nats://file" });
  const env = { NATS_URL: "nats://env", QUORATE_CLUSTER: "env" };
  await run(["up", "--config", config], env);
  await run(["node", "--name", "n1", "--data", "d", "--config", config], env);
  expect([ups[0]?.cluster, started[0]?.cluster, started[0]?.servers]).toEqual(["shop", "shop", "nats://file"]);
});

it.each([
  ["ring:put({b, k}, v)", "ends inside a statement"],
  ["kv put demo k 1 --nats nats://other", "cannot name another connection"],
  ["kv put demo k 1 --cluster other", "cannot name another connection"],
])("a script with the line %s fails", async (line, says) => {
  expect(await run(["shell", ...target], {}, `${line}\n`)).toMatchObject({
    code: 1,
    err: expect.stringContaining(says),
  });
  expect(cluster.calls).toEqual([]);
});

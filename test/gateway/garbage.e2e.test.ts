// @module-tag repeats
/**
 * Malformed, huge and deeply nested requests each get a coded error, and the gateway keeps no memory for them (G7).
 * `QUORATE_SEED` selects other requests.
 */
import { fork } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import fc from "fast-check";
import { expect, it, onTestFinished } from "vitest";
import { startNode } from "#api/quorate";
import { percentile, round } from "#cli/bench/load";
import type { CallName } from "#gateway/schema";
import { startTestNats } from "#test/support/nats-server";
import { sized } from "#test/support/short-run";
import { settings } from "#test/support/test-cluster";
import { type Ask, connectCaller, orThrow } from "./support.ts";

const seed = Number(process.env["QUORATE_SEED"] ?? 54);
const numRuns = sized(100, 1000);
const maxBytes = 1_000_000;

type Garbage = readonly [call: string, body: string | Uint8Array];

const [key, name, value, lock] = ["k", "n", { a: [1] }, "damaged"];
const requests: Record<CallName, object> = {
  ...{ get: { key }, put: { key, value }, create: { key, value }, update: { key, value, version: "1.1" } },
  ...{ delete: { key }, list: { prefix: key }, changes: { prefix: key }, commit: { writes: [{ key, value }] } },
  ...{ acquire: { name, ttlMs: 3000 }, renew: { lock }, release: { lock }, add: { name } },
  ...{ "actor-send": { name, id: key, event: { type: "A" } }, "actor-get": { name, id: key } },
  ...{ touch: { key, ttlMs: 3000 }, "actor-start": { name, id: key } },
  ...{ history: { key }, purge: { key }, count: { prefix: key }, revoke: { name }, "delete-counter": { name } },
  "actor-list": { name, index: key },
};
const request = fc.constantFrom(...Object.entries(requests)).map(([call, fields]) => {
  return { call, fields: { ensemble: "demo", ...fields } as Record<string, unknown> };
});

/** Repeats a text to a length of up to `maxBytes`. */
const repeated = (parts: readonly string[], minBytes: number): fc.Arbitrary<string> =>
  fc
    .tuple(fc.constantFrom(...parts), fc.integer({ min: minBytes, max: maxBytes }))
    .map(([part, bytes]) => part.repeat(bytes / Buffer.byteLength(part)));

/** JSON that no field admits. */
const badJson = fc.oneof(
  fc.integer({ min: 320, max: maxBytes / 2 }).map((depth) => "[".repeat(depth) + "]".repeat(depth)),
  fc.integer({ min: 320, max: maxBytes / 8 }).map((depth) => `${'{"a":'.repeat(depth)}1${"}".repeat(depth)}`),
  repeated(["x", "é", "😀"], 600_000).map((text) => `"${text}"`),
  repeated(["\\\\", '\\"', "\\u0000"], 1000).map((text) => `["${text}",1e999]`),
  repeated(["[],", "{},", "1e1,", "0.30000000000000004,", "12345678901234567890,"], 100).map(
    (text) => `[${text}1e-999]`,
  ),
  repeated(['"a":1,'], 100).map((text) => `{${text}"b":1}`),
  repeated(["9"], 2501),
);

const withField = (fields: object, field: string, json: string): string =>
  `${JSON.stringify({ ...fields, [field]: undefined }).slice(0, -1)},${JSON.stringify(field)}:${json}}`;

const garbage: fc.Arbitrary<Garbage> = fc.oneof(
  fc.tuple(request, fc.uint8Array({ maxLength: 200 })).map(([{ call }, bytes]): Garbage => [call, bytes]),
  fc.tuple(request, fc.json()).map(([{ call }, text]): Garbage => [call, text]),
  fc.tuple(request, fc.nat()).map(([{ call, fields }, at]): Garbage => {
    const text = JSON.stringify(fields);
    return [call, text.slice(0, at % text.length)];
  }),
  fc
    .tuple(request, repeated(["[", "{", '{"a":', '"', '"\\', ":", "-", "1e", "]", " ", '{"\\u0041"::'], 1))
    .map(([{ call }, text]): Garbage => [call, text]),
  fc.tuple(request, fc.nat(), badJson).map(([{ call, fields }, at, json]): Garbage => {
    const names = Object.keys(fields);
    return [call, withField(fields, names[at % names.length] as string, json)];
  }),
  fc
    .tuple(request, fc.oneof(fc.string({ unit: "binary" }), repeated(["k"], 1)), fc.json())
    .map(([{ call, fields }, field, json]): Garbage => [call, withField(fields, `${field}?`, json)]),
  fc
    .tuple(request, fc.constantFrom("cursor", "guard", "lock"), fc.oneof(fc.string(), repeated(["W1tb"], 4)))
    .map(([{ call, fields }, field, text]): Garbage => [call, JSON.stringify({ ...fields, [field]: text })]),
  fc.stringMatching(/^[a-z.-]{0,30}[A-Z]$/).map((call): Garbage => [call.replaceAll(/^\.+|\.(?=\.)/g, ""), "{}"]),
  repeated(['{"key":"k","version":null},'], 30_000).map((text): Garbage => [
    "commit",
    `{"ensemble":"demo","checks":[${text.slice(0, -1)}]}`,
  ]),
  repeated(["7"], 3000).map((digits): Garbage => [
    "put",
    JSON.stringify({ ensemble: "demo", key, type: "tagged", value: { $bigint: digits } }),
  ]),
);

/** Each unknown ensemble starts a search for its leader, which must leave nothing behind. */
async function askUnknownEnsembles(ask: Ask, turn: number): Promise<void> {
  const names = Array.from({ length: 40 }, (_, at) => `unknown-${turn}-${at}`);
  const replies = await Promise.all(names.map((ensemble) => ask("get", { ensemble, key })));
  expect(new Set(replies.map(({ error }) => error?.code))).toEqual(new Set(["NO_SUCH_ENSEMBLE"]));
}

it(`${4 * numRuns} bad requests of the seed ${seed} get coded errors, and leave the memory flat`, async () => {
  const dataDir = await mkdtemp(join(tmpdir(), "quorate-gateway-"));
  onTestFinished(() => rm(dataDir, { recursive: true, force: true }));
  const nats = await startTestNats();
  onTestFinished(() => nats.stop());
  const target = { cluster: "demo", servers: nats.url };
  const node = await startNode({ ...target, name: "n1", members: ["n1"], dataDir, settings, logLevel: "silent" });
  onTestFinished(() => node.stop());
  const gateway = fork(join(import.meta.dirname, "measured-gateway.mjs"), [nats.url], { execArgv: ["--expose-gc"] });
  onTestFinished(() => void gateway.kill());
  await Promise.all([once(gateway, "message"), node.ensureEnsemble("demo", { members: ["n1"] })]);
  // A parser that is quadratic in any of these inputs would take minutes.
  const { ask, connection } = await connectCaller({ ...target, timeoutMs: 30_000 });
  onTestFinished(() => connection.close());

  // The encoder of values keeps one buffer, which grows to fit the largest value so far.
  await ask("put", { key, value: "x".repeat(maxBytes) });
  const [tookMs, keptMiB]: [number[], number[]] = [[], []];
  let sentBytes = 0;
  const refused = fc.asyncProperty(garbage, async ([call, body]) => {
    const beganMs = performance.now();
    const { error } = await ask(call, body);
    tookMs.push(performance.now() - beganMs);
    sentBytes += body.length;
    expect(error).toEqual({ code: "INVALID_ARGUMENT", message: expect.stringMatching(/^.{10,600}$/s) });
  });
  for (const turn of [0, 1, 2, 3]) {
    const unknown = askUnknownEnsembles(ask, turn);
    await Promise.all([unknown, fc.assert(refused, { seed: seed + turn, numRuns, endOnFailure: true })]);
    await orThrow(ask("put", { key: "alive", value: turn }));
    gateway.send("measure");
    keptMiB.push(round((await once(gateway, "message"))[0] / 2 ** 20));
  }
  const [p50, p99, max] = [0.5, 0.99, 1].map((share) => round(percentile(tookMs, share)));
  console.log({ sentMiB: Math.round(sentBytes / 2 ** 20), replyMs: { p50, p99, max }, keptMiB });
  // The first turn loads and compiles the code. The others send more than 50 MiB.
  expect(Math.max(...keptMiB) - (keptMiB[0] as number)).toBeLessThan(3);
  expect((await ask("list", { prefix: "" })).entries).toMatchObject([{ key: "alive" }]);
});

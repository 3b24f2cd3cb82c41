/** The calls of an import to a NATS server: a passing failure is tried again, and a lasting one is named. */
import { JetStreamApiError, type JetStreamManager } from "@nats-io/jetstream";
import { errors, headers, type NatsConnection } from "@nats-io/transport-node";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { natsTarget } from "#api/wiring/nats-target";
import { BucketConnection } from "#api/nats-kv/bucket-connection";
import { BucketReader } from "#api/nats-kv/bucket-reader";
import { bucketEntries, lifeMsOf } from "#api/nats-kv/bucket-source";
import { QuorateError } from "#common/errors";
import { startTestNats, type TestNats } from "#test/support/nats-server";
import { Dialer } from "#transport/nats/dialer";
import { Steps, stoppedClock } from "#test/services/backup/steps";
import { collect, listening, streamOf } from "#test/services/transfer/sources";

let server: TestNats;
beforeAll(async () => void (server = await startTestNats()));
afterAll(() => server.stop());

const addressOf = (timeoutMs: number) => ({ bucket: "b", target: natsTarget({ servers: server.url }, {}), timeoutMs });
const linkOf = (manager: JetStreamManager) => (manager as unknown as { nc: NatsConnection }).nc;
const apiError = (code: number, number: number) => new JetStreamApiError({ code, err_code: number, description: "no" });
const notEnabled = Object.assign(new Error("not enabled"), { name: "JetStreamNotEnabled" });

function connected(timeoutMs: number) {
  const clock = stoppedClock();
  const connection = new BucketConnection(addressOf(timeoutMs));
  onTestFinished(() => connection.close());
  return { clock, connection };
}

it.each<[Error, string, RegExp, number]>([
  [
    new QuorateError("CONFIG", "wrong."),
    "CONFIG",
    /^the bucket b at .* cannot be read: wrong\. Nothing was written$/,
    1,
  ],
  [
    new errors.PermissionViolationError("denied", "publish", "s"),
    "FORBIDDEN",
    /denied\. The NATS user must publish/,
    1,
  ],
  [
    new Error("request", { cause: new errors.PermissionViolationError("denied", "publish", "s") }),
    "FORBIDDEN",
    /denied/,
    1,
  ],
  [notEnabled, "CONFIG", /not enabled\. .*--source-nats/, 1],
  [apiError(404, 10_059), "CONFIG", /this account has no KV bucket b\./, 1],
  [apiError(499, 10_003), "CONFIG", /the server says "no" \(JetStream error 10003\)/, 1],
  [apiError(500, 10_008), "UNAVAILABLE", /the server says "no"/, 3],
  [new errors.TimeoutError(), "UNAVAILABLE", /leader does not answer within --timeout/, 3],
  [new Error("other"), "UNAVAILABLE", /cannot be read: other\./, 3],
])("%s gives %s", async (error, code, message, attempts) => {
  const { connection } = connected(600);
  const work = vi.fn(() => Promise.reject(error));
  await expect(connection.call(work)).rejects.toMatchObject({ code, message: expect.stringMatching(message) });
  expect([work.mock.calls.length, connection.drops]).toEqual([attempts, 0]);
});

it("each attempt has a new connection, and a request that was late gets twice the time, within the timeout", async () => {
  const { connection, clock } = connected(7000);
  const faults = [new Error("other"), new errors.TimeoutError(), new errors.TimeoutError()];
  const [timeouts, links]: [unknown[], NatsConnection[]] = [[], []];
  clock.nowMs = 1000;
  await connection.call(async (manager) => {
    timeouts.push(manager.getOptions().timeout);
    links.push(linkOf(manager));
    if (faults.length > 0) throw faults.shift() as Error;
  });
  expect(timeouts).toEqual([2000, 2000, 4000, 6400]);
  expect(links.map((link) => link.isClosed())).toEqual([true, true, true, false]);
  await connection.close();
  expect(links[3]?.isClosed()).toBe(true);
});

it("a call gives up when the server has closed ten connections, and then waits for JetStream to start", async () => {
  const { connection } = connected(60_000);
  const dropped = (manager: JetStreamManager) =>
    linkOf(manager)
      .close()
      .then(() => Promise.reject(new Error("closed")));
  await expect(connection.call(dropped)).rejects.toThrow("Its max_pending must exceed");
  expect(connection.drops).toBe(10);
  await connection.close();
  expect(await connection.call(vi.fn().mockRejectedValueOnce(notEnabled).mockResolvedValue("up"))).toBe("up");
});

it("a server that was never reached is not tried again", async () => {
  const { connection } = connected(60_000);
  vi.spyOn(Dialer.prototype, "connect").mockRejectedValueOnce(new QuorateError("UNAVAILABLE", "refused"));
  await expect(connection.call(async () => "up")).rejects.toThrow("cannot be read: refused");
});

describe("the messages of a bucket", () => {
  const serverMs = 1_000_000;

  /** The message is `ageMs` old on the server's clock, while `performance.now()` is 50. */
  async function read(info: object, fields: Record<string, string>, ageMs: number, tellsTime = true) {
    stoppedClock().nowMs = 50;
    const header = headers();
    for (const [name, value] of Object.entries(fields)) header.set(name, value);
    const message = { subject: "$KV.b.a.b", seq: 4, header, data: Uint8Array.of(1), time: new Date(serverMs - ageMs) };
    const steps = new Steps();
    vi.spyOn(Date, "now").mockReturnValue(serverMs + 300);
    vi.spyOn(BucketConnection.prototype, "close").mockImplementation(steps.of("close", async () => undefined));
    vi.spyOn(BucketReader.prototype, "currentInfo").mockResolvedValue({ config: { max_age: 0 }, ...info } as never);
    vi.spyOn(BucketReader.prototype, "serverTime").mockResolvedValue(tellsTime ? serverMs : undefined);
    vi.spyOn(BucketReader.prototype, "messages").mockReturnValue(streamOf([message as never]));
    const { options, said } = listening();
    const [entry] = await collect(bucketEntries(addressOf(1000), options));
    expect(steps.done).toEqual(["close"]);
    return { entry, said };
  }

  const entry = { place: 'key "a.b"', key: "a.b", revision: 4, value: Buffer.of(1) };
  const expiring = { config: { max_age: 9e9 } };

  it.each<[object, Record<string, string>, number, object]>([
    [{}, { "Nats-TTL": "2" }, 0, {}],
    [{}, { "KV-Operation": "DEL" }, 0, { value: undefined }],
    [{}, { "KV-Operation": "PURGE" }, 0, { value: undefined, removal: "purge" }],
    [{}, { "Nats-Marker-Reason": "MaxAge" }, 0, { value: undefined, removal: "expire" }],
    [expiring, {}, 1000, { ttlMs: 9000, endMs: 8050 }],
    [expiring, {}, -1000, { ttlMs: 9000, endMs: 9050 }],
    [{ config: { max_age: 0, allow_msg_ttl: true } }, { "Nats-TTL": "2" }, 1000, { ttlMs: 2000, endMs: 1050 }],
  ])("in the stream %j, with the headers %j and the age %d ms, give %j", async (info, fields, ageMs, expected) => {
    expect(await read(info, fields, ageMs)).toEqual({
      entry: { ...entry, atMs: serverMs - ageMs, ...expected },
      said: [],
    });
  });

  it("expire by this machine's clock, with a warning, if the server tells no time", async () => {
    expect(await read(expiring, {}, 0, false)).toEqual({
      entry: { ...entry, atMs: serverMs, ttlMs: 9000, endMs: 8750 },
      said: [expect.stringContaining("does not tell its time")],
    });
  });

  it("come with a warning if they are copies, and need no time without a TTL", async () => {
    const { said } = await read({ mirror: { name: "m" }, sources: [{ name: "s" }] }, {}, 0, false);
    expect(said).toEqual(["m", "s"].map((name) => expect.stringContaining(`f copies the stream ${name},`)));
  });

  it("live for the whole seconds of their own TTL, and at most for the bucket's", () => {
    const lives = [
      lifeMsOf("1m1.9s", 0),
      lifeMsOf("3", 5000),
      lifeMsOf("1h", 5000),
      lifeMsOf("", 0),
      lifeMsOf("Never", 5000),
    ];
    expect(lives).toEqual([61_000, 3000, 5000, Infinity, Infinity]);
  });
});

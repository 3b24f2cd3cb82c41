// @module-tag slow
/** `client.backup` and `client.restore`: what they save and restore, and how they treat the program's streams. */
import { createReadStream, createWriteStream, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { PassThrough, Readable, Writable } from "node:stream";
import { buffer } from "node:stream/consumers";
import { fileURLToPath } from "node:url";
import { createGunzip, createGzip, gzipSync } from "node:zlib";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { type BackupOptions, type BackupProgress, connect, type QuorateClient } from "#api/client";
import { startTestCluster, type TestCluster } from "#api/testing";
import { type ErrorCode, QuorateError } from "#common/errors";

const patient = { timeoutMs: 60_000 };
const directory = mkdtempSync(join(tmpdir(), "quorate-client-backup-"));
let cluster: TestCluster;
let client: QuorateClient;
/** A backup of the ensemble `main` and the ring. */
let saved: Buffer;

async function bytesOf(from: QuorateClient, options?: BackupOptions): Promise<Buffer> {
  const out = new PassThrough();
  return (await Promise.all([buffer(out), from.backup(out, options)]))[0];
}

async function ownCluster(nodes: number, ensembles: readonly string[]): Promise<[TestCluster, QuorateClient]> {
  const own = await startTestCluster({ nodes, ensembles });
  onTestFinished(() => own.stop());
  return [own, await own.connect()];
}

async function expectFailure(call: Promise<unknown>, code: ErrorCode, text: string): Promise<void> {
  const error = await call.catch((thrown: unknown) => thrown);
  expect(error).toBeInstanceOf(QuorateError);
  expect(error).toMatchObject({ code, message: expect.stringContaining(text) });
  expect((error as Error).message).not.toMatch(/--[a-z]/);
}

const sink = (): Writable => new Writable({ write: (_chunk, _encoding, done) => done() });
const stalledSink = (onWrite = (): void => undefined): Writable => new Writable({ write: () => onWrite() });

beforeAll(async () => {
  cluster = await startTestCluster({ nodes: 1, ensembles: ["main"] });
  client = await cluster.connect();
  const main = client.ensemble("main");
  await main.put("é", new Map([[1n, new Date(0)]]));
  await main.put("expiring", "x", { ttlMs: 3_600_000 });
  await main.counter("visits").add(7);
  await client.ring("bucket").put("k", "ring");
  saved = await bytesOf(client);
});
afterAll(async () => {
  await cluster.stop();
  rmSync(directory, { recursive: true });
});

describe("a round trip", () => {
  it("goes through a file, which is complete and closed when backup resolves", async () => {
    const [path, stages]: [string, BackupProgress[]] = [join(directory, "all.backup"), []];
    const out = createWriteStream(path, "utf16le");
    const report = await client.backup(out, { onProgress: (progress) => stages.push(progress) });
    const omits = ["locks", "sessions"];
    expect(report).toEqual({ ensembles: ["main"], entries: 3, ringEntries: 1, accessRules: [], omits });
    expect(out.closed).toBe(true);
    expect(stages.findLast(({ stage }) => stage === "writing main")).toMatchObject({ entries: 3 });
    const [, other] = await ownCluster(1, []);
    expect(await other.restore(path)).toMatchObject({ ensembles: ["main"], entries: 3, ringEntries: 1 });
    expect((await other.ensemble("main").get("é"))?.value).toEqual(new Map([[1n, new Date(0)]]));
    expect((await other.ensemble("main").get("expiring"))?.expiresInMs).toBeGreaterThan(0);
    expect(await other.ensemble("main").counter("visits").get()).toBe(7);
    expect((await other.ring("bucket").get("k"))[0]).toMatchObject({ value: "ring" });
  });

  it("goes through gzip, under fake timers, and despite a listener that throws", async () => {
    vi.useFakeTimers();
    onTestFinished(() => void vi.useRealTimers());
    const gzip = createGzip();
    const onProgress = (): never => {
      throw new Error("a bug of the program");
    };
    const [, report] = await Promise.all([
      client.backup(gzip, { ensembles: ["main"], onProgress }),
      client.restore(gzip.pipe(createGunzip()), { as: { main: "zipped" }, onProgress }),
    ]);
    expect(report).toMatchObject({ ensembles: ["zipped"], entries: 3 });
  });

  it("loses nothing of a source that another listener has set flowing", async () => {
    const source = Readable.from([...saved].map((byte) => Buffer.of(byte)));
    let seen = 0;
    source.on("data", () => (seen += 1));
    const report = await client.restore(source, { as: { main: "flowing" }, ring: false });
    expect(report.notRestored).toContain("the ring, because of the option ring: false");
    expect([report.entries, seen]).toEqual([3, saved.length]);
  });

  it("survives the loss of the leader in both directions", async () => {
    const [own, caller] = await ownCluster(3, ["main"]);
    await caller.ensemble("main").put("k", 1, patient);
    const leader = await own.leader("main");
    const onProgress = ({ stage }: BackupProgress): void => void (stage === "reading main" && own.isolate(leader));
    const bytes = await bytesOf(caller, { ensembles: ["main"], onProgress });
    own.heal();
    await caller.ensemble("main").delete("k", patient);
    const next = await own.leader("main");
    await caller.restore(Readable.from(bytes), {
      onProgress: ({ stage }) => void (stage === "restoring" && own.isolate(next)),
    });
    expect(await caller.ensemble("main").list({}, patient).toArray()).toMatchObject([{ key: "k", value: 1 }]);
  });

  it("obeys access rules, and saves them", async () => {
    const [own, admin] = await ownCluster(1, ["main"]);
    const { user = "any" } = own.clientOptions;
    await admin.admin.setAccess(user, { read: [], write: ["*"] });
    await admin.admin.setAccess("operator", { read: [], write: ["*"] });
    const [operator, guest] = await Promise.all([
      connect({ ...own.clientOptions, user: "operator" }),
      connect({ ...own.clientOptions, user: "guest" }),
    ]);
    await expectFailure(guest.backup(sink()), "FORBIDDEN", "guest");
    await expectFailure(guest.restore(Readable.from(saved)), "FORBIDDEN", "guest");
    const [, other] = await ownCluster(1, []);
    await other.restore(Readable.from(await bytesOf(operator)), { access: true });
    expect(await other.admin.access()).toEqual(await operator.admin.access());
  });

  it.each(["format-3/main.backup", "format-5/all.backup"])("restores the released file %s", async (name) => {
    const path = fileURLToPath(new URL(`../../fixtures/releases/${name}`, import.meta.url));
    const count = (pattern: RegExp): number => readFileSync(path, "utf8").match(pattern)?.length ?? 0;
    const [, other] = await ownCluster(1, []);
    const { entries, ringEntries = 0 } = await other.restore(createReadStream(path), { access: false });
    expect([entries, ringEntries]).toEqual([count(/^\{"(key|counter)"/gm), count(/^\{"ring"/gm)]);
    expect(await other.ensemble("main").counter("visits").get()).toBe(42);
  });
});

describe("backup", () => {
  const failing = (_chunk: unknown, _encoding: unknown, done: (error: Error) => void): void => done(new Error("full"));
  const failingLast = (done: (error: Error) => void): void => done(new Error("not flushed"));

  it.each<[string, () => unknown, ErrorCode, string]>([
    ["a path", () => "a.backup", "INVALID_ARGUMENT", "takes a Writable"],
    ["nothing", () => undefined, "INVALID_ARGUMENT", "takes a Writable"],
    ["a Readable", () => Readable.from([]), "INVALID_ARGUMENT", "takes a Writable"],
    ["object mode", () => new PassThrough({ objectMode: true }), "INVALID_ARGUMENT", "object mode"],
    ["an ended stream", () => sink().end(), "INVALID_ARGUMENT", "closed already"],
    ["a destroyed stream", () => sink().destroy(new Error("gone")), "CONFIG", "gone"],
    ["a missing directory", () => createWriteStream(join(directory, "no/file")), "CONFIG", "ENOENT"],
    ["a failed write", () => new Writable({ write: failing }), "CONFIG", "full"],
    ["a failed flush", () => Object.assign(sink(), { _final: failingLast }), "CONFIG", "not flushed"],
  ])("fails for %s", (_, make, code, text) => expectFailure(client.backup(make() as Writable), code, text));

  it("fails if the stream is closed or ended under it", async () => {
    const closing: Writable = stalledSink(() => closing.destroy());
    await expectFailure(client.backup(closing), "CONFIG", "closed before its end");
    const ending = sink();
    await expectFailure(client.backup(ending, { onProgress: () => ending.end() }), "CONFIG", "before the backup");
  });

  it("destroys its stream when it fails, so that the reader sees no end", async () => {
    const out = new PassThrough();
    const read = expectFailure(buffer(out), "NO_SUCH_ENSEMBLE", "missing");
    await expectFailure(client.backup(out, { ensembles: ["main", "missing"] }), "NO_SUCH_ENSEMBLE", "missing");
    await read;
  });

  it("stops waiting for a stalled stream when it is cancelled, or when the client closes", async () => {
    const [abort, other] = [new AbortController(), await cluster.connect()];
    const [cancelling, closing] = [stalledSink(() => abort.abort()), stalledSink(() => void other.close())];
    await expectFailure(client.backup(cancelling, { signal: abort.signal }), "CANCELLED", "backup was cancelled");
    await expectFailure(client.backup(sink(), { signal: abort.signal }), "CANCELLED", "backup was cancelled");
    await expectFailure(other.backup(closing), "CLOSED", "closed");
    await expectFailure(other.backup(sink()), "CLOSED", "closed");
    await expectFailure(other.restore(Readable.from(saved)), "CLOSED", "closed");
  });

  it.each<[unknown, string]>([
    [null, "must be an object"],
    [{ out: "a" }, 'no option "out"'],
    [{ timeoutMs: 0 }, "timeoutMs"],
    [{ ensembles: [] }, "at least one name"],
    [{ ensembles: "main" }, "must be an array"],
    [{ ensembles: ["root"] }, "cluster's own state"],
    [{ ring: "no" }, "ring must be true or false"],
    [{ onProgress: true }, "must be a function"],
  ])("refuses the options %j, and leaves the stream open", async (options, text) => {
    const out = sink();
    await expectFailure(client.backup(out, options as never), "INVALID_ARGUMENT", text);
    expect(out.writable).toBe(true);
  });
});

describe("restore", () => {
  const as = { main: "untouched" };
  const changed = (): Buffer => Buffer.from(saved.toString().replace('"count":7', '"count":8'));
  /** The stream gives a whole backup, and is then destroyed instead of ended. */
  const broken = (error?: Error): Readable => {
    const chunks = [saved];
    return new Readable({
      read() {
        if (chunks.length > 0) this.push(chunks.pop());
        else this.destroy(error);
      },
    });
  };

  it.each<[string, () => unknown, ErrorCode, string]>([
    ["a Buffer", () => saved, "INVALID_ARGUMENT", "takes a path or a Readable"],
    ["content as a path", () => saved.toString(), "INVALID_ARGUMENT", "names the file"],
    ["a missing file", () => join(directory, "missing"), "CONFIG", "ENOENT"],
    ["a missing file with the name -", () => "-", "CONFIG", "ENOENT"],
    ["a URL", () => new URL(import.meta.url), "INVALID_ARGUMENT", "fileURLToPath"],
    ["a directory", () => directory, "CONFIG", "EISDIR"],
    ["a stream of a missing file", () => createReadStream(join(directory, "missing")), "CONFIG", "ENOENT"],
    ["an encoding", () => new PassThrough().setEncoding("hex"), "INVALID_ARGUMENT", "encoding hex"],
    ["objects", () => Readable.from([{}]), "INVALID_ARGUMENT", "object mode"],
    ["a closed stream", () => new PassThrough().destroy(), "INVALID_ARGUMENT", "closed already"],
    ["an error at the end", () => broken(new Error("reset")), "CONFIG", "reset"],
    ["an early close", () => broken(), "CONFIG", "closed before its end"],
    ["an empty stream", () => Readable.from([]), "CORRUPT", "not complete"],
    ["a truncated backup", () => Readable.from(saved.subarray(0, -10)), "CORRUPT", "not complete"],
    ["a changed backup", () => Readable.from(changed()), "CORRUPT", "damaged"],
    ["a compressed backup", () => Readable.from(gzipSync(saved)), "CONFIG", "createGunzip"],
    ["another file", () => Readable.from("key,value\n"), "CONFIG", "no backup"],
  ])("writes nothing for %s", async (_, make, code, text) => {
    await expectFailure(client.restore(make() as Readable, { as }), code, text);
    expect(await client.ensembles()).not.toContain(as.main);
  });

  it("gives up on a silent stream, and destroys it", async () => {
    const source = new PassThrough();
    await expectFailure(client.restore(source, { timeoutMs: 1 }), "TIMEOUT", "has given no data");
    expect(source.destroyed).toBe(true);
  });

  it.each<[unknown, string]>([
    [{ force: true }, 'no option "force"'],
    [{ as: new Map() }, "plain object"],
    [{ as: { main: "a b" } }, "not a name"],
    [{ as: { other: "b" } }, "the source stream has no ensemble other"],
    [{ members: ["n1", "n1"] }, "twice"],
    [{ ringOnly: true, ring: false }, "the option ringOnly contradicts the option ring: false"],
  ])("refuses the options %j", (options, text) =>
    expectFailure(client.restore(Readable.from(saved), options as never), "INVALID_ARGUMENT", text),
  );

  it("refuses an ensemble that has data", () =>
    expectFailure(client.restore(Readable.from(saved)), "ENSEMBLE_EXISTS", "another name with the option as"));

  it("can be continued after it was cancelled", async () => {
    const [abort, options] = [new AbortController(), { as: { main: "resumed" } }];
    const onProgress = ({ stage }: BackupProgress): void => void (stage === "restoring" && abort.abort());
    const cancelled = client.restore(Readable.from(saved), { ...options, signal: abort.signal, onProgress });
    await expectFailure(cancelled, "CANCELLED", "repeat the call with the option continue");
    await expectFailure(client.restore(Readable.from(saved), options), "ENSEMBLE_EXISTS", "the option continue");
    await client.restore(Readable.from(saved), { ...options, continue: true });
    const entries = await client.ensemble("resumed").list({}).toArray();
    expect(entries.map(({ key }) => key)).toEqual(["expiring", "é"]);
  });
});

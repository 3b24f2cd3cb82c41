/** The `tx` of one attempt: what it checks and writes, its limits, and how it notices unfinished work (X2, X8). */
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import { Attempt } from "#services/features/transactions/client/attempt";
import { watchUnhandledRejections } from "#services/features/transactions/client/unhandled-rejections";
import { absent, found, promiseJobs, scriptedClient } from "../scripted-requests.ts";

const keysOf = (count: number, prefix = "k") => Array.from({ length: count }, (_, at) => `${prefix}${at}`);
const watches = () => process.listenerCount("unhandledRejection") - 1;
const report = (reason: unknown) => process.emit("unhandledRejection", reason, Promise.resolve());

/** A listener of the tests stands in for those of vitest, which would fail the run. */
const listener = vi.fn();
let ofVitest: NodeJS.UnhandledRejectionListener[];
const attempts: Attempt<unknown>[] = [];

beforeEach(() => {
  ofVitest = process.listeners("unhandledRejection");
  process.removeAllListeners("unhandledRejection").on("unhandledRejection", listener.mockClear());
});

afterEach(() => {
  for (const attempt of attempts.splice(0)) attempt.end();
  process.removeAllListeners("unhandledRejection");
  for (const one of ofVitest) process.on("unhandledRejection", one);
});

function start() {
  const client = scriptedClient();
  const attempt = new Attempt<unknown>("demo", client.ports, () => ({ timeoutMs: 7 }));
  attempts.push(attempt);
  const ended = async (work: Promise<unknown>) => {
    const seen = client.follow(work);
    await client.clock.settle();
    return seen;
  };
  return { ...client, attempt, tx: attempt.tx, ended };
}

describe("reads", () => {
  it("become checks of their versions, and each key is read once", async () => {
    const { attempt, tx, sent, ended } = start();
    const read = tx.getMany(["a", "b", "a"]);
    expect([attempt.pendingReads, sent.map(({ options }) => options?.timeoutMs)]).toEqual([2, [7, 7]]);
    sent[0]?.answer(found(1));
    sent[1]?.answer(absent);
    const a = { key: "a", value: 1, version: "1.1" };
    const seen = vi.fn();
    void read.then(seen);
    await promiseJobs();
    expect(seen).toHaveBeenCalledWith([a, undefined, a]);
    expect([(await ended(tx.get("a"))).result, sent.length, attempt.pendingReads]).toEqual([a, 2, 0]);
    expect(attempt.checks).toEqual([
      { key: "a", version: "1.1@" },
      { key: "b", version: "" },
    ]);
    expect((await ended(attempt.finish())).code).toBe("ok");
  });

  it("see the last own write, and need no check for it", async () => {
    const { attempt, tx, sent, ended } = start();
    for (const key of ["a", "b"]) tx.put(key, 1);
    tx.put("a", 2);
    tx.delete("b");
    expect((await ended(tx.getMany(["a", "b"]))).result).toEqual([{ key: "a", value: 2, version: "" }, undefined]);
    expect([sent, attempt.checks, attempt.writes.map(({ value }) => value === null)]).toEqual([[], [], [false, true]]);
  });

  it("that fail are no absent keys, and the first error is kept", async () => {
    const { attempt, tx, answer, follow } = start();
    const first = follow(tx.get("a"));
    await answer({ code: "CORRUPT" });
    follow(tx.get("b"));
    await answer("TIMEOUT");
    expect([first.code, attempt.readError, attempt.checks, attempt.pendingReads]).toEqual([
      "CORRUPT",
      first.result,
      [],
      0,
    ]);
  });

  it("that end after the attempt add no check", async () => {
    const { attempt, tx, answer } = start();
    void tx.get("a");
    attempt.end();
    await answer(found(1));
    expect(attempt.checks).toEqual([]);
  });
});

describe("an attempt refuses", () => {
  it("the 1001st read or write, but not another one of a key that it has (X8)", async () => {
    for (const last of ["read", "write"]) {
      const { tx, sent, ended } = start();
      void tx.getMany(keysOf(500));
      for (const key of keysOf(499, "w")) tx.put(key, 1);
      if (last === "read") void tx.get("last");
      else tx.delete("last");
      tx.put("w0", 2);
      expect(() => tx.put("more", 1)).toThrow("at most 1000");
      expect([(await ended(tx.get("more"))).code, sent.length]).toEqual([
        "INVALID_ARGUMENT",
        last === "read" ? 501 : 500,
      ]);
    }
  });

  it("a getMany of no array, or of more than 1000 distinct keys, before it reads any", async () => {
    const { tx, sent, ended } = start();
    for (const keys of ["ab" as never, keysOf(1001)])
      expect((await ended(tx.getMany(keys))).code).toBe("INVALID_ARGUMENT");
    expect(sent).toEqual([]);
    void tx.getMany(Array<string>(1001).fill("a"));
    expect(sent).toHaveLength(1);
  });

  it("a surplus argument, which could be meant as a condition", () => {
    const { attempt, tx } = start();
    expect(() => Reflect.apply(tx.put, tx, ["a", 1, {}, { guard: 1 }])).toThrow("has too many arguments");
    expect(() => Reflect.apply(tx.delete, tx, ["a", "1.1"])).toThrow("has too many arguments");
    expect(attempt.writes).toEqual([]);
  });

  it("every call after its end, at once", async () => {
    const { attempt, tx, sent, follow } = start();
    attempt.end();
    expect(() => tx.put("a", 1)).toThrow("this tx has ended");
    const read = follow(tx.get("a"));
    await promiseJobs();
    expect([read.code, sent, attempt.writes, watches()]).toEqual(["INVALID_ARGUMENT", [], [], 0]);
  });
});

describe("an attempt fails if its function has left behind", () => {
  it.each([
    ["a request", "other"],
    ["a read that needs none", "own"],
    ["a read with a bad key", ""],
  ])("%s", async (_, key) => {
    const { attempt, tx, follow } = start();
    tx.put("own", 1);
    follow(tx.get(key));
    await promiseJobs();
    const finished = follow(attempt.finish());
    await promiseJobs();
    expect(finished.code).toBe("INVALID_ARGUMENT");
  });

  it.each(["get", "put"] as const)("a %s that comes later in the turn", async (call) => {
    const { attempt, tx, follow, ended } = start();
    const finished = attempt.finish();
    await promiseJobs();
    follow((async () => (call === "get" ? tx.get("a") : tx.put("a", 1)))());
    expect((await ended(finished)).code).toBe("INVALID_ARGUMENT");
  });

  it.each([true, false])("a failed call, if a rejection has gone unhandled since (%s)", async (isUnhandled) => {
    const { attempt, tx, ended } = start();
    const failed = await ended(tx.get(""));
    expect(() => tx.delete("")).toThrow(/key/);
    if (isUnhandled) report(failed.result);
    expect((await ended(attempt.finish())).result).toBe(isUnhandled ? failed.result : undefined);
    attempt.end();
    expect(watches()).toBe(0);
  });
});

describe("the watch for unhandled rejections", () => {
  it("has one listener for as long as anybody watches", () => {
    const stops = [vi.fn(), vi.fn()].map((notice) => watchUnhandledRejections(new Set(), notice));
    expect([watches(), ...stops.map((stop) => (stop(), watches()))]).toEqual([1, 1, 0]);
  });

  it.each<[string, (own: Error, foreign: Error) => unknown, boolean]>([
    ["its second error", (own) => own, true],
    ["a wrapper of it", (own) => new AggregateError([new Error("outer", { cause: own })]), true],
    ["a quotation of it", (own) => new Error(`failed: ${own.message}`), true],
    ["the equal error of another attempt", (_, foreign) => foreign, false],
    ["no reason", () => undefined, false],
  ])("after a foreign rejection, judges %s", async (_, reasonOf, fails) => {
    const [{ attempt, tx, ended }, other] = [start(), start()];
    expect(() => tx.put("k", undefined)).toThrow(/undefined/);
    const own = (await ended(tx.get(""))).result as Error;
    const foreign = (await other.ended(other.tx.get(""))).result as Error;
    report(new Error("another request"));
    report(reasonOf(own, foreign));
    expect((await ended(attempt.finish())).result).toBe(fails ? own : undefined);
    expect(listener).toHaveBeenCalledTimes(2);
  });

  it("raises the rejection again in a process without a listener", async () => {
    process.off("unhandledRejection", listener);
    const stop = watchUnhandledRejections(new Set(), vi.fn());
    report("reason");
    stop();
    process.on("unhandledRejection", listener);
    await new Promise(setImmediate);
    expect(listener.mock.calls.map(([reason]) => reason)).toEqual(["reason"]);
  });
});

/** The requests of one `transaction` call, and the error that it ends with (X4, X7). Its timeout is 1000 ms. */
import { describe, expect, it, vi } from "vitest";
import { rootEnsemble } from "#protocol/cluster/cluster-state";
import { lockKey } from "#protocol/operations/lock";
import { OpenClaims } from "#services/features/transactions/client/open-claims";
import { registerLock } from "#services/features/locks/client/guarded-write";
import type { CommitOptions, Lock, Transaction } from "#services/types/public-types";
import { accepted, type Answer, conflict, found, scriptedClient } from "../scripted-requests.ts";

type Work = (tx: Transaction<unknown>, run: number) => unknown;

const hang = (): Promise<never> => new Promise(() => undefined);
const write: Work = (tx) => tx.put("k", 1);
const writeThenHang: Work = (tx, run) => (run === 1 ? tx.put("k", 1) : hang());
const queued = (pauseMs = 0) => conflict({ pauseMs, isQueued: true });

function start(work: Work, options: CommitOptions = {}, ensemble = "demo") {
  const client = scriptedClient(ensemble);
  const stop = new AbortController();
  let runs = 0;
  const call = client.follow(client.transaction((tx) => work(tx, (runs += 1)), { signal: stop.signal, ...options }));
  return { ...client, call, stop, runs: () => runs };
}

it("commits its reads and writes in the time that is left, and leaves nothing behind", async () => {
  const { call, clock, ports, sent, stop, kinds, answer } = start(async (tx) => {
    tx.put("b", (await tx.get("a"))?.value);
    return "result";
  });
  await clock.advance(100);
  await answer(found(1), accepted("2.1"));
  expect(sent.map(({ options }) => options)).toEqual(
    [1000, 900].map((timeoutMs) => ({ timeoutMs, signal: stop.signal })),
  );
  const contender = { attemptMs: 100, step: "attempt" };
  expect(sent[1]?.commit).toMatchObject({ checks: [{ key: "a", version: "1.1@" }], writes: [{ key: "b" }], contender });
  void ports.claims.close();
  expect([call.result, kinds(), clock.armed]).toEqual(["result", "get commit", 0]);
});

it("without reads and writes sends nothing", async () => {
  const { call, sent, answer } = start(() => 1);
  await answer();
  expect([call.result, sent]).toEqual([1, []]);
});

it.each<[string, CommitOptions, string, string]>([
  ["an unknown option", { retries: 1 } as never, "demo", "INVALID_ARGUMENT"],
  ["the root ensemble", {}, rootEnsemble, "INVALID_ARGUMENT"],
  ["a signal that has fired", { signal: AbortSignal.abort() }, "demo", "CANCELLED"],
])("with %s does not run its function", async (_, options, ensemble, code) => {
  const { call, runs, answer } = start(write, options, ensemble);
  await answer();
  expect([call.code, runs()]).toEqual([code, 0]);
});

it("writes nothing if its function has not awaited a read", async () => {
  const { call, kinds, answer } = start((tx) => void (tx.get("a"), tx.put("b", 1)));
  await answer();
  expect([call.code, kinds()]).toEqual(["INVALID_ARGUMENT", "get"]);
});

it("runs again after an error from stale reads, and sends writes and guard only if the function returns", async () => {
  const guard = { isHeld: true } as Lock;
  const claim = { ensemble: "demo", key: lockKey("lock", "job"), id: "claim" };
  registerLock(guard, claim);
  const work: Work = async (tx, run) => {
    await tx.get("a");
    tx.put("b", 1);
    if (run !== 2) throw new Error(`run ${run}`);
  };
  const { call, sent, kinds, answer } = start(work, { guard });
  await answer(found(1), conflict(), found(2), conflict(), found(3), accepted());
  expect([call.code, kinds()]).toEqual(["run 3", "get check get commit get check"]);
  expect([1, 3].map((at) => sent[at]?.commit?.guard)).toEqual([undefined, { lock: claim.key, id: claim.id }]);
});

it("pauses as the leader says, and asks for its turn while it is queued", async () => {
  const { call, clock, sent, kinds, runs, answer } = start(write);
  await answer(conflict({ pauseMs: 50 }));
  await clock.advance(49);
  expect(runs()).toBe(1);
  await clock.advance(1);
  await answer(queued(), queued(), accepted(), accepted("2.1"));
  expect([call.code, kinds(), runs()]).toEqual(["ok", "commit commit ask ask commit", 3]);
  expect(sent[2]?.commit).toMatchObject({ checks: [{ key: "k" }], contender: { id: sent[0]?.commit?.contender?.id } });
});

describe("at its timeout", () => {
  it("ends its tx, and ignores what its function does later", async () => {
    const warn = vi.spyOn(console, "warn");
    let [leaked, resume] = [undefined as Transaction<unknown> | undefined, (): void => undefined];
    const { call, clock, sent } = start((tx) => new Promise<void>((resolve) => ([leaked, resume] = [tx, resolve])));
    await clock.advance(2000);
    expect(() => leaked?.put("k", 1)).toThrow("this tx has ended");
    resume();
    await clock.settle();
    expect([call.code, call.atMs, sent, warn.mock.calls]).toEqual(["TIMEOUT", 1000, [], []]);
  });

  it.each<[string, number | null, string, number]>([
    ["that never ends for 50 ms", null, "TIMEOUT", 1050],
    ["and reports its error", 1010, "UNAVAILABLE", 1011],
    ["not if another has failed", 10, "UNAVAILABLE", 1000],
  ])("waits for a read %s", async (_, failsAtMs, code, atMs) => {
    const { call, clock, answer } = start((tx) => Promise.allSettled([tx.get("a"), tx.get("b")]));
    await clock.advance(failsAtMs ?? 0);
    if (failsAtMs !== null) await answer("UNAVAILABLE");
    await clock.advance(2000);
    expect([call.code, call.atMs]).toEqual([code, atMs]);
  });

  it("sends no commit, although its timer has not fired", async () => {
    const run = start((tx) => {
      run.ports.timeoutMs = 0;
      tx.put("k", 1);
    });
    await run.answer();
    expect([run.call.code, run.sent]).toEqual(["TIMEOUT", []]);
  });

  it("follows a default timeout that has grown", async () => {
    const { call, clock, ports } = start(hang);
    await clock.advance(500);
    ports.timeoutMs = 3000;
    await clock.advance(5000);
    expect(call.atMs).toBe(3000);
  });

  it.each([
    [499, "TIMEOUT"],
    [500, "PRECONDITION_FAILED"],
  ])("after a last conflict at %i ms reports %s, and leaves its claim to run out", async (ms, code) => {
    const { call, clock, ports, kinds, answer } = start(writeThenHang);
    await clock.advance(ms);
    await answer(conflict());
    await clock.advance(2000);
    void ports.claims.close();
    expect([call.code, call.atMs, kinds()]).toEqual([code, 1000, "commit"]);
  });

  it.each<[Answer, string]>([
    [accepted("2.1"), "ok"],
    ["UNKNOWN_OUTCOME", "UNKNOWN_OUTCOME"],
    [conflict({ pauseMs: 100 }), "PRECONDITION_FAILED"],
  ])("leaves the outcome to a commit that is on its way (%#)", async (response, code) => {
    const { call, clock, runs, answer } = start(write);
    await clock.advance(1100);
    await answer(response);
    expect([call.code, runs()]).toEqual([code, 1]);
  });
});

it.each<[Answer, number, string]>([
  ["TIMEOUT", 100, "PRECONDITION_FAILED"],
  ["UNAVAILABLE", 100, "PRECONDITION_FAILED"],
  ["UNAVAILABLE", 401, "UNAVAILABLE"],
  ["FORBIDDEN", 100, "FORBIDDEN"],
  [accepted(), 600, "TIMEOUT"],
])("a request for a turn, from 400 ms on, that ends with %j after %i ms gives %s", async (response, ms, code) => {
  const { call, clock, runs, answer } = start(write);
  await clock.advance(400);
  await answer(queued());
  await clock.advance(ms);
  await answer(response);
  expect([call.code, runs()]).toEqual([code, 1]);
});

describe("its claim", () => {
  it.each<[string, Answer[], string]>([
    ["does not exist after a first attempt that has failed", ["UNAVAILABLE"], "commit"],
    ["is ended after a later one", [conflict(), "UNAVAILABLE"], "commit commit end"],
  ])("%s", async (_, answers, expected) => {
    const { call, kinds, answer } = start(write);
    await answer(...answers);
    expect([call.code, kinds()]).toEqual(["UNAVAILABLE", expected]);
  });

  it.each<[string, Answer[], string]>([
    ["its first commit", [], "commit end"],
    ["a request for its turn", [queued()], "commit ask end"],
    ["its function", [conflict()], "commit end"],
  ])("is ended if the signal fires during %s", async (during, answers, expected) => {
    const { call, stop, sent, kinds, answer } = start(writeThenHang);
    await answer(...answers);
    stop.abort();
    await (during === "its function" ? answer() : answer("CANCELLED"));
    expect([call.code, kinds(), sent.at(-1)?.options]).toEqual(["CANCELLED", expected, { timeoutMs: 1000 }]);
    if (answers.length > 0) expect(String(call.result)).toContain("nothing was written");
  });

  it.each([accepted(), "TIMEOUT" as const])(
    "is ended once by a client that closes, which waits for that (%#)",
    async (response) => {
      const { ports, stop, kinds, answer, follow } = start(writeThenHang);
      const forgotten = vi.spyOn(ports.claims, "delete");
      await answer(conflict());
      const closed = follow(ports.claims.close());
      await answer();
      expect([closed.code, kinds()]).toEqual([undefined, "commit end"]);
      stop.abort();
      await answer(response);
      expect([closed.code, kinds(), forgotten.mock.calls.length]).toEqual(["ok", "commit end", 1]);
    },
  );
});

it("a client that closes ends only the claims that are still open", async () => {
  const claims = new OpenClaims();
  const [ended, open] = [vi.fn(async () => undefined), vi.fn(async () => undefined)];
  for (const end of [ended, open]) claims.add(end);
  claims.delete(ended);
  await claims.close();
  expect([ended.mock.calls.length, open.mock.calls.length]).toEqual([0, 1]);
});

/** The order of a commit's writes: first the record, then the keys (X1, decision 0028). */
import { describe, expect, it } from "vitest";
import { commitRecordKey, emptyRecordVersion, encodeCommitRecord } from "#protocol/operations/commit";
import { fromJsonBytes } from "#protocol/operations/lock";
import { corrupt, inDoubt, type Result, steppedDown, unavailable } from "#services/consensus/leader/results";
import { CommitRecord, holdTimeoutMs } from "#services/features/transactions/commit-record";
import { ScriptedLeader } from "./scripted-leader.ts";

function start({ hasRecord = true, maxReplyBytes = 1000 } = {}) {
  const leader = new ScriptedLeader();
  if (hasRecord) leader.store(commitRecordKey, encodeCommitRecord([]), emptyRecordVersion);
  const published: string[][] = [];
  const record = new CommitRecord({
    ...{ clock: leader.clock, leader, maxReplyBytes: () => maxReplyBytes },
    publish: (objects) => void published.push(objects.map(({ key }) => key)),
  });
  /** Adds a commit that writes these keys. By default it deletes them. */
  const add = (keys: string[], { bytes = 10, mayBegin = true, value = null as Uint8Array | null } = {}) => {
    const seen = { results: [] as Result[], releases: 0 };
    record.add({
      ...{ writes: keys.map((key) => ({ key, value })), bytes, mayBegin: () => mayBegin },
      respond: (result) => void seen.results.push(result),
      release: () => void (seen.releases += 1),
    });
    return seen;
  };
  return { leader, record, published, add, turn: () => leader.clock.settle() };
}

describe("a commit", () => {
  it("is invisible until its record has a quorum, and holds its keys until each of them has one", async () => {
    const { leader, published, add, turn } = start();
    const commit = add(["a", "b"]);
    await turn();
    expect([leader.sentKeys, leader.sentRecord]).toEqual([[commitRecordKey], ["a", "b"]]);
    expect([commit.results, published]).toEqual([[], []]);
    expect(leader.sent(commitRecordKey)?.version).not.toBe(emptyRecordVersion);
    expect(leader.waitsMs.get(commitRecordKey)).toBe(holdTimeoutMs);

    leader.endRound(commitRecordKey);
    expect([leader.sentKeys, published, leader.heldKeys]).toEqual([["a", "b"], [["a", "b"]], []]);
    const versions = ["a", "b"].map((key) => leader.sent(key)?.version);
    expect(commit.results.map(({ code, value }) => [code, fromJsonBytes(value)])).toEqual([["ok", versions]]);
    leader.endRound("a");
    expect(commit.releases).toBe(0);
    leader.waitsMs.clear();
    leader.endRound("b");
    await turn();
    expect([commit.releases, leader.waitsMs.size]).toEqual([1, 0]);
  });

  it("stays in each later record until all its keys have a quorum", async () => {
    const { leader, add, turn } = start();
    add(["a", "b"]);
    await turn();
    for (const key of [commitRecordKey, "a"]) leader.endRound(key);
    add(["c"]);
    await turn();
    expect(leader.sentRecord).toEqual(["a", "b", "c"]);
    await leader.endRounds();
    add(["d"]);
    await turn();
    expect(leader.sentRecord).toEqual(["d"]);
  });

  it("shares a record with those of its turn, and later ones follow in the next record", async () => {
    const { leader, add, turn } = start();
    const commits = [add(["a"]), add(["refused"], { mayBegin: false }), add(["b"])];
    await turn();
    commits.push(add(["c"]));
    await turn();
    expect(leader.sentRecord).toEqual(["a", "b"]);
    leader.endRound(commitRecordKey);
    expect(leader.sentRecord).toEqual(["a", "b", "c"]);
    await leader.endRounds();
    expect(commits.map(({ results, releases }) => results.length + releases)).toEqual([2, 0, 2, 2]);
    expect(leader.heldKeys).toEqual([]);
  });

  it("is in doubt, and writes no key, if its record gets no quorum (X4)", async () => {
    const { leader, published, add, turn } = start();
    const commit = add(["a"]);
    await turn();
    add(["b"]);
    leader.endRound(commitRecordKey, false);
    expect([commit, leader.sentKeys, published]).toEqual([{ results: [inDoubt], releases: 0 }, [], []]);
  });

  it("keeps its keys if one of them gets no quorum", async () => {
    const { leader, add, turn } = start();
    const commit = add(["a", "b"]);
    await turn();
    for (const key of [commitRecordKey, "a"]) leader.endRound(key);
    leader.endRound("b", false);
    expect(commit.releases).toBe(0);
  });
});

it("the keys of both records that a later leader may find keep their tombstones", async () => {
  const { leader, record, add, turn } = start();
  const named = () => [...record.namedKeys()];
  add(["a"]);
  await turn();
  expect(named()).toEqual(["a"]);
  await leader.endRounds();
  expect(named()).toEqual(["a"]);
  add(["b"]);
  await turn();
  expect([leader.sentRecord, named()]).toEqual([["b"], ["a", "b"]]);
  await leader.endRounds();
  expect(named()).toEqual(["b"]);
  add(["c"]);
  await turn();
  leader.endRound(commitRecordKey, false);
  expect(named()).toEqual(["b", "c"]);
});

it.each([true, false])("the first record is empty, and writes follow only its quorum (%s)", async (hasQuorum) => {
  const { leader, add, turn } = start({ hasRecord: false });
  add(["a"]);
  await turn();
  expect([leader.sentRecord, leader.sent(commitRecordKey)?.version]).toEqual([[], emptyRecordVersion]);
  leader.endRound(commitRecordKey, hasQuorum);
  expect(leader.sentRecord).toEqual(hasQuorum ? ["a"] : undefined);
});

describe("the size of a record", () => {
  it.each([
    [1000, 1000],
    [10_000_000, 256 * 1024],
  ])("with messages of %i bytes is at most %i, and the rest waits for room", async (maxReplyBytes, limit) => {
    const { leader, add, turn } = start({ maxReplyBytes });
    add(["a"], { bytes: limit - 1 });
    add(["b"], { bytes: 1 });
    add(["c"], { bytes: 1 });
    await turn();
    expect(leader.sentRecord).toEqual(["a", "b"]);
    leader.endRound(commitRecordKey);
    expect(leader.sentKeys).toEqual(["a", "b"]);
    leader.endRound("b");
    await turn();
    expect(leader.sentRecord).toEqual(["a", "c"]);
  });

  it("is exceeded by a single large commit", async () => {
    const { leader, add, turn } = start();
    add(["a"], { bytes: 5000 });
    await turn();
    expect(leader.sentRecord).toEqual(["a"]);
  });
});

describe("a record that cannot be held", () => {
  it("is overwritten if it is damaged", async () => {
    const { leader, add, turn } = start();
    leader.failures.set(commitRecordKey, corrupt("damaged"));
    add(["a"]);
    await turn();
    expect(leader.sentRecord).toEqual(["a"]);
  });

  it.each(["no quorum", "a full queue"])("for %s refuses the waiting commits, but not later ones", async (cause) => {
    const { leader, add, turn } = start();
    const refusal = cause === "no quorum" ? unavailable(cause) : steppedDown;
    if (cause === "no quorum") leader.failures.set(commitRecordKey, refusal);
    else leader.fullQueues.add(commitRecordKey);
    const commit = add(["a"]);
    await turn();
    expect([commit, leader.heldKeys, leader.sentKeys]).toEqual([{ results: [refusal], releases: 1 }, [], []]);
    leader.failures.clear();
    leader.fullQueues.clear();
    add(["b"]);
    await turn();
    expect(leader.sentRecord).toEqual(["b"]);
  });
});

it("a leader that stops refuses the commits without ballots, keeps their keys, and publishes nothing", async () => {
  const { leader, record, published, add, turn } = start();
  const recorded = add(["a"]);
  await turn();
  const waiting = add(["b"]);
  record.close();
  const refused = { results: [steppedDown], releases: 0 };
  expect([waiting, add(["c"])]).toEqual([refused, refused]);
  leader.endRound(commitRecordKey);
  expect([recorded.results[0]?.code, published, leader.heldKeys]).toEqual(["ok", [], [commitRecordKey]]);
});

describe("a record that no commit follows", () => {
  const many = Array.from({ length: 33 }, (_, index) => `k${index}`);

  it.each([
    ["many keys", many, null],
    ["a large value", ["a"], new Uint8Array(100_000)],
  ])("is emptied once if it has %s", async (_, keys, value) => {
    const { leader, record, add } = start();
    add(keys, { value });
    await leader.endRounds();
    await leader.clock.advance(1000);
    expect([leader.sentRecord, leader.sent(commitRecordKey)?.version]).toEqual([[], emptyRecordVersion]);
    expect([...record.namedKeys()]).toEqual(keys);
    await leader.endRounds();
    await leader.clock.advance(10_000);
    expect([record.namedKeys().size, leader.sentKeys, leader.heldKeys]).toEqual([0, [], []]);
  });

  it.each(["it is small", "a small one has replaced it", "the leader has stopped"])("stays if %s", async (why) => {
    const { leader, record, add } = start();
    add(why === "it is small" ? many.slice(1) : many);
    await leader.endRounds();
    if (why === "the leader has stopped") record.close();
    else if (why !== "it is small") add(["a"]);
    await leader.endRounds();
    await leader.clock.advance(10_000);
    expect(leader.sentKeys).toEqual([]);
  });

  it("stays while a key has no quorum", async () => {
    const { leader, add, turn } = start();
    add(many);
    add(["slow"]);
    await turn();
    for (const key of [commitRecordKey, ...many]) leader.endRound(key);
    await leader.clock.advance(10_000);
    expect(leader.sentKeys).toEqual(["slow"]);
  });

  it("takes a commit that arrives while it is emptied", async () => {
    const { leader, add, turn } = start();
    add(many);
    await leader.endRounds();
    await leader.clock.advance(1000);
    add(["next"]);
    await turn();
    leader.endRound(commitRecordKey);
    expect(leader.sentRecord).toEqual(["next"]);
  });
});

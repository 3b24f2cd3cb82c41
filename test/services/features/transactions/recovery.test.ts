/** How a new leader completes the commits of its predecessor, also from a damaged disk (X1, decision 0028). */
import { describe, expect, it } from "vitest";
import type { LeafEntry } from "#protocol/consensus/object";
import { commitRecordKey, emptyRecordVersion, encodeCommitRecord } from "#protocol/operations/commit";
import { ballotOf } from "#protocol/operations/watch";
import { corrupt, damagedForGood, type Result, unavailable } from "#services/consensus/leader/results";
import { holdTimeoutMs } from "#services/features/transactions/commit-record";
import { Recovery } from "#services/features/transactions/recovery";
import { bytesOf, objectOf, ScriptedLeader } from "./scripted-leader.ts";

const value = bytesOf("recorded");
const other = bytesOf("other");
const noCopyYet = corrupt("no member that answers has a copy");
const refusedWith = (text: string, code = "redirect") => ({ code, message: expect.stringContaining(text) });

/** A leader whose record lists a write of each key, with the version 5.5. */
function start(...keys: string[]) {
  const leader = new ScriptedLeader();
  leader.store(commitRecordKey, encodeCommitRecord(keys.map((key) => ({ key, value, version: "5.5" }))), "5.9");
  const lost = new Map<string, LeafEntry>();
  const recovery = new Recovery({
    ...{ clock: leader.clock, leader },
    objects: {
      leaf: (key) => {
        const entry = lost.get(key) ?? leader.stored.get(key);
        return entry === undefined ? { kind: "absent" } : { kind: "found", entry };
      },
      read: (key) => {
        const object = leader.stored.get(key);
        if (lost.has(key)) return { kind: "damaged" } as never;
        return object === undefined ? { kind: "absent" } : { kind: "found", object };
      },
    },
  });
  const damage = (entry: LeafEntry, failure: Result): void => {
    lost.set(entry.key, entry);
    leader.failures.set(entry.key, failure);
  };
  return { leader, damage, refusal: () => recovery.refusal() };
}

it.each(["no record", "an empty record"])("with %s the leader serves at once, and looks only once", (state) => {
  const { leader, refusal } = start();
  if (state === "no record") leader.stored.clear();
  expect([refusal(), leader.sentKeys, leader.heldKeys]).toEqual([null, [], []]);
  leader.store(commitRecordKey, encodeCommitRecord([{ key: "own", value, version: "6.1" }]), "6.2");
  expect([refusal(), leader.sentKeys]).toEqual([null, []]);
});

it("writes the keys that are older or absent, then empties the record, and only then serves", () => {
  const { leader, refusal } = start("absent", "older", "same", "newer");
  for (const [key, version] of Object.entries({ older: "5.4", same: "5.5", newer: "5.6" }))
    leader.store(key, other, version);
  expect(refusal()).toMatchObject(refusedWith("completing"));
  expect([leader.sentKeys, ...new Set(leader.waitsMs.values())]).toEqual([["absent", "older"], holdTimeoutMs]);
  expect(leader.sent("older")).toMatchObject({ value, version: "5.5" });
  leader.waitsMs.clear();
  leader.endRound("absent");
  expect([refusal()?.code, leader.sentKeys, leader.waitsMs.size]).toEqual(["redirect", ["older"], 0]);
  leader.endRound("older");
  expect([leader.sentRecord, leader.sent(commitRecordKey)?.version]).toEqual([[], emptyRecordVersion]);
  expect(refusal()?.code).toBe("redirect");
  leader.endRound(commitRecordKey);
  expect([refusal(), leader.heldKeys]).toEqual([null, []]);
});

describe("the record stays, and the next request tries again", () => {
  it.each(["a", commitRecordKey])("if the round of %j gets no quorum", (key) => {
    const { leader, refusal } = start("a", "b");
    refusal();
    leader.endRound("a", key !== "a");
    leader.endRound("b");
    if (key === commitRecordKey) leader.endRound(key, false);
    expect([leader.sentKeys, leader.heldKeys]).toEqual([[], []]);
    expect([refusal()?.code, leader.sentKeys]).toEqual(["redirect", [key]]);
  });

  it.each(["a", commitRecordKey])("if %j cannot be settled, or its queue is full", (key) => {
    const { leader, refusal } = start("a");
    leader.failures.set(key, unavailable("no quorum"));
    expect(refusal()).toMatchObject(refusedWith("no quorum"));
    leader.failures.clear();
    leader.fullQueues.add(key);
    expect([refusal()?.code, leader.sentKeys, leader.heldKeys]).toEqual(["redirect", [], []]);
    leader.fullQueues.clear();
    expect([refusal()?.code, leader.sentKeys]).toEqual(["redirect", ["a"]]);
  });

  it("if a key turns out to be damaged only while it is held", () => {
    const { leader, refusal } = start("a");
    leader.store("a", other, "5.4");
    leader.failures.set("a", noCopyYet);
    expect([refusal(), leader.sentKeys]).toMatchObject([refusedWith(noCopyYet.message), []]);
  });
});

describe("a damaged key", () => {
  const restamped = ballotOf("6.0");
  it.each([
    ["is rewritten if it was older", objectOf("a", other, "5.4"), noCopyYet, ["a"], 0],
    ["is rewritten if it was this write", objectOf("a", value, "5.5", restamped), noCopyYet, ["a"], 0],
    ["is left if it was written later", objectOf("a", other, "5.6"), noCopyYet, [commitRecordKey], 0],
    ["is left if it has other content under this ballot", objectOf("a", other, "5.5"), noCopyYet, [commitRecordKey], 0],
    [
      "of unknown age is left if it has no copy",
      objectOf("a", other, "5.4", restamped),
      damagedForGood,
      [commitRecordKey],
      holdTimeoutMs,
    ],
    ["of unknown age waits for a copy", objectOf("a", other, "5.4", restamped), noCopyYet, [], holdTimeoutMs],
    ["is not rewritten without a quorum", objectOf("a", other, "5.4"), unavailable("no quorum"), [], 0],
  ])("%s", (_, entry, failure, sent, waitMs) => {
    const { leader, damage, refusal } = start("a");
    damage(entry, failure);
    expect([refusal()?.code, leader.sentKeys, leader.waitsMs.get("a")]).toEqual(["redirect", sent, waitMs]);
  });
});

describe("a damaged record", () => {
  it.each([emptyRecordVersion, "5.9"])("is replaced at once if its hash proves it empty (version %s)", (version) => {
    const { leader, damage, refusal } = start();
    damage(objectOf(commitRecordKey, encodeCommitRecord([]), version, ballotOf("5.9")), noCopyYet);
    refusal();
    expect([leader.sentRecord, leader.waitsMs.get(commitRecordKey)]).toEqual([[], 0]);
    leader.endRound(commitRecordKey);
    expect(refusal()).toBeNull();
  });

  it.each([
    [noCopyYet, refusedWith("start the other members")],
    [damagedForGood, refusedWith("no other member has a copy", "CORRUPT")],
  ])("that may have listed writes stops all requests (%#)", (failure, expected) => {
    const { leader, damage, refusal } = start("a");
    damage(leader.stored.get(commitRecordKey) as LeafEntry, failure);
    expect(refusal()).toMatchObject(expected);
    expect([leader.sentKeys, leader.heldKeys, leader.waitsMs.get(commitRecordKey)]).toEqual([[], [], holdTimeoutMs]);
  });

  it("that cannot be decoded stops all requests", () => {
    const { leader, refusal } = start();
    leader.store(commitRecordKey, other, "5.9");
    expect([refusal()?.code, leader.sentKeys]).toEqual(["CORRUPT", []]);
  });
});

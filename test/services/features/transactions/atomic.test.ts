/** What `atomic()` sends, what it refuses to send, and how it reads the response (X3, X8). */
import { describe, expect, it } from "vitest";
import { encodeCommit } from "#protocol/operations/commit";
import { expiryIn } from "#protocol/operations/expiry";
import type { Atomic } from "#services/types/public-types";
import { accepted, conflict, scriptedClient } from "./scripted-requests.ts";

/** The builder as a program without types may call it. */
type Untyped = Record<"check" | "put" | "delete", (...args: unknown[]) => Untyped> & Pick<Atomic<unknown>, "commit">;

const keysOf = (count: number) => Array.from({ length: count }, (_, at) => `k${at}`);

it("sends its checks and writes, and returns the version of each put", async () => {
  const { atomic, sent, answer, follow } = scriptedClient();
  const commit = atomic().check("a", "1.1").check("b", undefined).delete("c").put("d", 1, { ttlMs: 5000 }).put("e", 2);
  const call = follow(commit.commit());
  await answer(accepted("2.1", "2.2", "2.3"));
  const checks = [
    { key: "a", version: "1.1" },
    { key: "b", version: "" },
  ];
  const writes = [{ key: "c", value: null }, { key: "d" }, { key: "e" }];
  expect(sent).toMatchObject([{ kind: "commit", key: "c", commit: { checks, writes, guard: undefined } }]);
  expect(sent[0]?.commit?.writes.map(({ value }) => expiryIn(value)?.ttlMs)).toEqual([undefined, 5000, undefined]);
  expect(call.result).toEqual({ versions: new Map(Object.entries({ d: "2.2", e: "2.3" })) });
});

it("without writes sends a check, and passes the leader's error on", async () => {
  const { atomic, kinds, answer, follow } = scriptedClient();
  const call = follow(atomic().check("a", undefined).commit());
  await answer({ code: "LOCK_LOST" });
  expect([kinds(), call.code]).toEqual(["check", "LOCK_LOST"]);
});

it.each([
  [0, /a check failed$/],
  [5, /a check failed: "k0", "k1", "k2", "k3", "k4"$/],
  [7, /"k4" and 2 more$/],
])("names %i failed checks", async (count, message) => {
  const { atomic, answer, follow } = scriptedClient();
  const call = follow(
    keysOf(7)
      .reduce((commit, key) => commit.check(key, undefined), atomic())
      .commit(),
  );
  await answer(conflict({ failed: [...keysOf(count).keys()] }));
  expect(call.result).toMatchObject({
    code: "PRECONDITION_FAILED",
    keys: keysOf(count),
    message: expect.stringMatching(message),
  });
});

describe("sends nothing", () => {
  it.each<[string, (commit: Untyped) => Untyped]>([
    ["the commit is empty", (commit) => commit],
    ["check takes undefined, not null", (commit) => commit.check("a", null)],
    ["is none that get", (commit) => commit.check("a", "no version")],
    ["check(key, version) has too many", (commit) => commit.check("a", "1.1", {})],
    ["put(key, value, options) has too many", (commit) => commit.put("a", 1, {}, {})],
    ["delete(key) has too many", (commit) => commit.delete("a", "1.1")],
    ["must be an object, not null", (commit) => commit.put("a", 1, null)],
    ["the options must be an object", (commit) => commit.put("a", 1, 5)],
    ['has no option "guard"', (commit) => commit.put("a", 1, { ttlMs: 1000, session: undefined, guard: {} })],
    ["a session", (commit) => commit.put("a", 1, { session: {} })],
    ['writes the key "a" twice', (commit) => commit.put("a", 1).delete("a").check("b", null).put("c", 1)],
  ])("if %s", async (message, build) => {
    const { atomic, sent, answer, follow } = scriptedClient();
    const call = follow(build(atomic() as unknown as Untyped).commit());
    await answer();
    expect([call.result, sent]).toMatchObject([
      { code: "INVALID_ARGUMENT", message: expect.stringContaining(message) },
      [],
    ]);
  });

  it("above 1000 checks and writes", async () => {
    const { atomic, sent, answer, follow } = scriptedClient();
    const commit = atomic();
    for (const key of keysOf(500)) commit.check(key, undefined).delete(key);
    const calls = [follow(commit.commit()), follow(commit.delete("more").commit())];
    await answer(accepted());
    expect([calls.map(({ code }) => code), sent.length]).toEqual([["ok", "INVALID_ARGUMENT"], 1]);
  });

  it("above maxValueBytes", async () => {
    const { atomic, ports, sent, answer, follow } = scriptedClient();
    ports.maxValueBytes = encodeCommit({ checks: [], writes: [{ key: "a", value: null }] }).length;
    const calls = ["a", "ab"].map((key) => follow(atomic().delete(key).commit()));
    await answer(accepted());
    expect([calls.map(({ code }) => code), sent.length]).toEqual([["ok", "INVALID_ARGUMENT"], 1]);
  });

  it("if its guard is no lock", async () => {
    const { atomic, sent, answer, follow } = scriptedClient();
    const call = follow(
      atomic()
        .delete("a")
        .commit({ guard: {} as never }),
    );
    await answer();
    expect([call.code, sent]).toEqual(["INVALID_ARGUMENT", []]);
  });
});

it("tolerates the index that forEach passes", () => {
  const { atomic, sent } = scriptedClient();
  void (atomic() as unknown as Untyped).delete("a", 0, ["a"]).commit();
  expect(sent).toHaveLength(1);
});

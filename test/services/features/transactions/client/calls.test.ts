// @module-tag slow
// @module-tag keyspace
/** `atomic` and `transaction` as callers see them. The rules X1 to X9 are those of docs/reference/GUARANTEES.md. The keys share a tag, so that the tests run on a keyspace too. */
import { describe, expect, it } from "vitest";
import { commitRecordKey } from "#protocol/operations/commit";
import type { Transaction } from "#services/types/public-types";
import { secured } from "../../../node/access/secured.ts";
import { serving } from "../../locks/clients.ts";
import { bank, puts, transfer } from "../bank.ts";

describe("atomic", () => {
  it("applies all writes, and returns the versions of its puts", async () => {
    const { end, store } = await bank("{t}");
    const a = await end(store.get("{t}a"));
    const commit = store.atomic().check("{t}a", a?.version).check("{t}c", undefined);
    const { versions } = await end(commit.delete("{t}b").put("{t}a", 1).put("\u0000{t}c", 2).commit());
    const found = await end(store.getMany(["{t}a", "\u0000{t}c", "{t}b"]));
    expect(found.map((entry) => entry?.value)).toEqual([1, 2, undefined]);
    expect([...versions]).toEqual(found.slice(0, 2).map((entry) => [entry?.key, entry?.version]));
  });

  it("writes nothing if a check fails, and names the failed checks (X3, X4)", async () => {
    const { end, store, balances } = await bank("{t}");
    const b = await end(store.get("{t}b"));
    const checked = store.atomic().check("{t}a", undefined).check("{t}b", b?.version).check("{t}c", "1.1");
    await expect(end(checked.put("{t}b", 0).commit())).rejects.toMatchObject({
      code: "PRECONDITION_FAILED",
      keys: ["{t}a", "{t}c"],
    });
    expect(await balances()).toEqual([100, 100]);
  });

  it("treats an expired entry as absent, and lets its own entries expire under the next leader (X3, X6)", async () => {
    const { cluster, end, store, codeOf } = await bank("{t}");
    const session = await end(store.session({ ttlMs: 60_000 }));
    await end(store.atomic().put("{t}t", 1, { ttlMs: 1000 }).put("{t}s", 2, { session }).commit());
    const ifAbsent = (key: string) => codeOf(store.atomic().check(key, undefined).commit());
    expect([await ifAbsent("{t}t"), await ifAbsent("{t}s")]).toEqual(["PRECONDITION_FAILED", "PRECONDITION_FAILED"]);
    cluster.kill((await cluster.serving()).name);
    await cluster.clock.advance(5000);
    await end(session.end());
    expect([await ifAbsent("{t}t"), await ifAbsent("{t}s")]).toEqual(["ok", "ok"]);
  });

  it("is refused if its guard's lock is lost on the way (X6)", async () => {
    const { cluster, end, store, codeOf, balances } = await bank("{t}");
    const guard = await end(store.acquire("{t}job"));
    expect(await codeOf(store.atomic().put("{t}a", 1).put("{t}b", 2).commit({ guard }))).toBe("ok");
    cluster.meddle = (_, __, { messages }) => [messages.some((one) => "op" in one && one.op === "commit") ? 200 : 0];
    const late = codeOf(store.atomic().put("{t}a", 3).put("{t}b", 4).commit({ guard }));
    void guard.release();
    expect([await late, await balances()]).toEqual(["LOCK_LOST", [1, 2]]);
  });

  it("refuses bad input, and writes nothing (X8)", async () => {
    const { store, codeOf, balances } = await bank("{t}");
    const many = store.atomic();
    for (let n = 0; n < 1000; n += 1) many.put(`{t}k${n}`, n);
    expect(await codeOf(many.commit())).toBe("ok");
    const first = () => store.atomic().put("{t}a", 0);
    const large = "x".repeat(300_000) as never;
    for (const commit of [
      store.atomic(),
      first().delete("{t}a"),
      many.put("{t}a", 0),
      first().put("{t}b", large).put("{t}c", large),
      first().put("", 1),
      first().put("{t}b", undefined as never),
      first().put("{t}b", 1, { ttlMs: -1 }),
      first().put("{t}b", 1, { guard: {} } as never),
      first().check("{t}b", ""),
      Reflect.apply(first().delete, first(), ["{t}b", { guard: {} }]),
      first().check("{t}b", null as never),
    ])
      expect(await codeOf(commit.commit())).toBe("INVALID_ARGUMENT");
    expect(await codeOf(first().commit({ ttlMs: 5 } as never))).toBe("INVALID_ARGUMENT");
    expect(await balances()).toEqual([100, 100]);
  });

  it("is refused by the leader if its bytes are malformed", async () => {
    const { cluster, balances } = await bank("{t}");
    const request = (op: "commit" | "check", header: string, ...values: number[]) => {
      const value = Buffer.concat([
        Buffer.of(0, 0, 0, Buffer.byteLength(header)),
        Buffer.from(header),
        Buffer.of(...values),
      ]);
      return cluster.request({ op, key: "{t}a", value });
    };
    const responses = [
      await request("commit", '{"checks":[],"writes":[["{t}a",2]]}', 1),
      await request("commit", '{"checks":[],"writes":[["{t}a",1],["{t}a",1]]}', 1, 2),
      await request("commit", '{"checks":[],"writes":[["\\u0000commits",-1]]}'),
      await request("commit", '{"checks":[null],"writes":[["{t}a",-1]]}'),
      await request("commit", '{"checks":[],"writes":[["{t}a",-1]],"guard":null}'),
      await request("commit", "null"),
      await request("check", '{"checks":[],"writes":[["{t}a",-1]]}'),
    ];
    expect(new Set(responses.map(({ code }) => code))).toEqual(new Set(["INVALID_ARGUMENT"]));
    expect(await balances()).toEqual([100, 100]);
  });

  it("needs the right to read each checked key, and to write each written one (X6)", async () => {
    const { end, clientOf, store } = await secured({ ada: { read: ["demo/rates/"], write: ["demo/ada/"] } });
    const own = () => clientOf("ada").ensemble("demo").atomic().put("ada/x", 1);
    await expect(end(own().put("rates/x", 1).commit())).rejects.toMatchObject({ code: "FORBIDDEN" });
    await expect(end(own().check("bob/x", undefined).commit())).rejects.toThrow(/may not read .*bob\/x/);
    expect(await end(store.get("ada/x"))).toBeUndefined();
    await end(own().check("rates/x", undefined).commit());
    expect(await end(store.get("ada/x"))).toMatchObject({ value: 1 });
  });

  it("leaves no record in an ensemble that has not committed (X9)", async () => {
    const cluster = await serving();
    const store = cluster.client().ensemble("demo");
    let records = 0;
    cluster.loses = (_, batch) => (records += Number(puts(batch, commitRecordKey))) < 0;
    await cluster.result(store.put("{t}a", 1));
    cluster.kill((await cluster.serving()).name);
    await cluster.result(store.transaction((tx) => tx.get("{t}a")));
    expect(records).toBe(0);
  });
});

describe("transaction", () => {
  it("sees its own writes, reads each key once, and returns the function's result", async () => {
    const { end, store, balances } = await bank("{t}");
    const seen = await end(
      store.transaction(async ({ get, put, delete: remove }) => {
        const before = await get("{t}a");
        put("{t}a", 1);
        put("{t}a", 2);
        remove("{t}b");
        return [before?.value, await get("{t}a"), await get("{t}b")];
      }),
    );
    expect(seen).toEqual([100, { key: "{t}a", value: 2, version: "" }, undefined]);
    expect(await balances()).toEqual([2, undefined]);
  });

  it("passes an error on only if the reads were current", async () => {
    const { end, store, balances } = await bank("{t}");
    let runs = 0;
    const failing = store.transaction(async (tx) => {
      const a = await tx.get("{t}a");
      tx.put("{t}b", 0);
      if ((runs += 1) === 1) await store.put("{t}a", 7);
      throw new Error(`saw ${a?.value}`);
    });
    await expect(end(failing)).rejects.toThrow("saw 7");
    expect([runs, await balances()]).toEqual([2, [7, 100]]);
  });

  it("refuses a tx after its end, and a call without a function", async () => {
    const { end, store, codeOf, balances } = await bank("{t}");
    const tx = await end(store.transaction((own): Transaction<number> => own));
    expect(() => tx.put("{t}a", 0)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
    expect(await codeOf(tx.get("{t}a"))).toBe("INVALID_ARGUMENT");
    expect(await codeOf(store.transaction(7 as never))).toBe("INVALID_ARGUMENT");
    expect(await balances()).toEqual([100, 100]);
  });

  it("writes nothing if its timeout or its signal ends the function's run", async () => {
    const { cluster, store, codeOf, balances } = await bank("{t}");
    const slow = async (tx: Transaction<number>) => {
      tx.put("{t}a", 0);
      await new Promise<void>((resolve) => cluster.clock.setTimer(resolve, 500));
    };
    expect(await codeOf(store.transaction(slow, { timeoutMs: 100 }))).toBe("TIMEOUT");
    const stop = new AbortController();
    cluster.clock.setTimer(() => stop.abort(), 100);
    expect(await codeOf(store.transaction(slow, { signal: stop.signal }))).toBe("CANCELLED");
    await cluster.clock.advance(1000);
    expect(await balances()).toEqual([100, 100]);
  });

  it("refuses a generator function, whose body would never run", async () => {
    const { store, codeOf } = await bank("{t}");
    async function* work() {
      yield 1;
    }
    expect(await codeOf(store.transaction(work))).toBe("INVALID_ARGUMENT");
    expect(await codeOf(store.lock("{t}job", work as never))).toBe("INVALID_ARGUMENT");
  });

  it("writes nothing if the function has misplaced an option, or has not awaited a read", async () => {
    const { store, codeOf, balances } = await bank("{t}");
    expect(() => Reflect.apply(store.atomic, store, [{ guard: {} }])).toThrow(/too many arguments/);
    const misplaced = store.transaction((tx) => Reflect.apply(tx.delete, tx, ["{t}a", { guard: {} }]));
    expect(await codeOf(misplaced)).toBe("INVALID_ARGUMENT");
    const forgetful = store.transaction((tx) => {
      tx.put("{t}a", 80);
      tx.get("{t}b")
        .then((b) => tx.put("{t}b", b!.value + 20))
        .catch(() => undefined);
    });
    expect([await codeOf(forgetful), await balances()]).toEqual(["INVALID_ARGUMENT", [100, 100]]);
  });

  it("reports an outage as such, also after a conflict", async () => {
    const { cluster, store, codeOf } = await bank("{t}");
    let runs = 0;
    const interrupted = store.transaction(async (tx) => {
      if ((runs += 1) === 2) for (const name of ["n1", "n2", "n3"]) cluster.kill(name);
      await tx.get("{t}a");
      if (runs === 1) await store.put("{t}a", 1);
    });
    expect([await codeOf(interrupted), runs]).toEqual(["UNAVAILABLE", 2]);
  });

  it("is not repeated after an unknown outcome", async () => {
    const { cluster, store, codeOf, balances } = await bank("{t}");
    let runs = 0;
    cluster.loses = (channel) => channel.kind === "reply" && runs > 0;
    const lost = store.transaction((tx) => tx.put("{t}a", (runs += 1)), { timeoutMs: 2000 });
    expect([await codeOf(lost), runs]).toEqual(["UNKNOWN_OUTCOME", 1]);
    cluster.loses = () => false;
    expect(await balances()).toEqual([1, 100]);
  });

  it("gets a slow caller through while fast ones write the same keys without a pause (X7)", async () => {
    const { cluster, end, store, storeOf, balances } = await bank("{t}");
    let isOver = false;
    let transfers = 0;
    const fast = Array.from({ length: 12 }, async (_, n) => {
      for (const own = storeOf(`fast${n}`); !isOver; transfers += 1) await transfer(own, 1, {}, "{t}");
    });
    await cluster.clock.advance(50);
    const sum = store.transaction(async (tx) => {
      const a = await tx.get("{t}a");
      await new Promise<void>((resolve) => cluster.clock.setTimer(resolve, 200));
      return a!.value + (await tx.get("{t}b"))!.value;
    });
    expect(await end(sum)).toBe(200);
    isOver = true;
    await end(Promise.all(fast));
    expect(await balances()).toEqual([100 - transfers, 100 + transfers]);
  });
});

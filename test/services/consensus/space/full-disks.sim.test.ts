/** docs/operations/RECOVERY.md "A disk fills up", and decision 0035. */
import { describe, expect, it } from "vitest";
import { mebibyte, SmallDisks, value } from "./small-disks.ts";

const all = ["n1", "n2", "n3"];

describe("when the disks of all members fill", () => {
  it("fast writers get NO_SPACE at the reserve, and deleting a part of the data ends that", async () => {
    const disks = await SmallDisks.start();
    const { cluster, client, store } = disks;
    const kinds = async () => {
      const { problems, warnings } = await disks.result(client.health());
      return [...new Set([...problems, ...warnings].map(({ kind }) => kind))];
    };
    expect(await kinds()).toEqual([]);
    await disks.leaveFree(23, ...all);
    expect(await disks.result(client.health())).toMatchObject({ healthy: true, warnings: { length: 3 } });
    expect(await kinds()).toEqual(["disk-filling"]);

    const [leader] = await disks.roles();
    const { keys, codes } = await disks.write(100);
    expect(codes).toEqual(["NO_SPACE"]);
    expect(keys.length * value.length).toBeGreaterThan(6 * mebibyte);
    expect(Math.min(...disks.lowestBytes.values())).toBeGreaterThan(15 * mebibyte);
    await cluster.clock.advance(10_000);
    expect(await disks.write(1)).toEqual({ keys: [], codes: ["NO_SPACE"] });
    expect(all.map((name) => disks.keysOn(name))).toEqual(all.map(() => keys.length));
    expect(await kinds()).toEqual(["disk-full"]);
    expect(await cluster.member(leader).node.metrics()).toMatch(
      /^quorate_disk_free_bytes 16\d{6}$[\s\S]*^quorate_errors_total\{code="NO_SPACE"\} [1-9]/m,
    );

    // Every log file keeps more than half of its values.
    await disks.result(Promise.all(keys.filter((_, at) => at % 5 < 2).map((key) => store.delete(key))));
    await disks.untilReady(...all);
    expect((await disks.write(2)).codes).toEqual([]);
    expect((await disks.result(store.get(keys[2] ?? "")))?.value).toEqual(value);
    expect((await disks.roles())[0]).toBe(leader);
  });

  it("every growing write is refused, and everything else goes on", async () => {
    const disks = await SmallDisks.start();
    const { client, store } = disks;
    const ring = client.ring("bucket");
    const { version } = await disks.result(store.put("old", 1));
    for (const key of ["a", "b", "c/1", "c/2"]) await disks.result(store.put(key, 1));
    await disks.result(Promise.all([store.counter("old").add(), ring.put("old", 1)]));
    await disks.result(store.put("brief", 1, { ttlMs: 6000 }));
    await disks.leaveFree(5, ...all);

    const growing = {
      put: () => store.put("new", 1),
      overwrite: () => store.put("old", 2),
      create: () => store.create("new", 1),
      update: () => store.update("old", version, 2),
      modify: () => store.modify("old", () => 2),
      guarded: () => store.lock("lock", (guard) => store.put("new", 1, { guard })),
      commit: () => store.atomic().put("new", 1).delete("a").commit(),
      transaction: () => store.transaction((tx) => tx.put("new", 1)),
      counter: () => store.counter("new").add(),
      once: () => store.counter("old").add(1, { once: "id" }),
      ring: () => ring.put("new", 1),
      ensemble: () => client.admin.createEnsemble("other", { members: all }),
    };
    for (const [name, call] of Object.entries(growing))
      expect([name, await disks.endOf(call())]).toEqual([name, "NO_SPACE"]);

    const others = {
      delete: () => store.delete("a"),
      commit: () => store.atomic().delete("b").commit(),
      clear: () => store.clear({ prefix: "c/" }),
      touch: () => store.touch("old", 3_600_000),
      counter: () => store.counter("old").add(),
      lock: () => store.lock("another lock", () => undefined),
      ringGet: () => ring.get("old"),
      ringDelete: () => ring.delete("old"),
      ensure: () => client.admin.ensureEnsemble("demo", { members: all }),
      access: () => client.admin.setAccess("any", { read: ["*"], write: ["*"] }),
      stepDown: () => client.admin.stepDown("demo"),
    };
    for (const [name, call] of Object.entries(others)) expect([name, await disks.endOf(call())]).toEqual([name, "ok"]);
    await disks.cluster.clock.advance(7000);
    expect(await disks.result(store.list().toArray())).toMatchObject([{ key: "old", value: 1 }]);
    expect(await disks.endOf(client.admin.createEnsemble("demo", { members: all }))).toBe("ENSEMBLE_EXISTS");
    expect(await disks.endOf(client.admin.deleteEnsemble("demo"))).toBe("ok");
  });

  it("a write that was in flight is settled, and restarted nodes serve reads", async () => {
    const disks = await SmallDisks.start();
    const { cluster, store } = disks;
    await disks.result(store.put("before", 1));
    cluster.loses = (_, { messages }) => messages.some(({ type }) => type === "put");
    expect(await disks.endOf(store.put("late", value, { timeoutMs: 200 }))).toBe("UNKNOWN_OUTCOME");
    await disks.leaveFree(4, ...all);
    cluster.loses = () => false;
    expect((await disks.result(store.get("late")))?.value).toEqual(value);

    for (const name of all) cluster.kill(name);
    cluster.start();
    expect(await disks.result(store.list().toArray())).toMatchObject([{ key: "before" }, { key: "late" }]);
    expect((await disks.write(1)).codes).toEqual(["NO_SPACE"]);
  });
});

describe("when one disk fills alone", () => {
  it("a follower stays behind, applies deletions, and catches up when it has room", async () => {
    const disks = await SmallDisks.start();
    const [, , small] = await disks.roles();
    await disks.leaveFree(17, small);
    const { keys, codes } = await disks.write(50);
    expect(codes).toEqual([]);
    await disks.cluster.clock.advance(12_000);
    expect(disks.lowestBytes.get(small)).toBeGreaterThan(11.5 * mebibyte);
    expect(disks.keysOn(small)).toBeLessThan(30);
    expect(disks.problemsOf(small)).toMatch(/demo still copies its data[\s\S]*the disk of n\d is full/);

    await disks.result(Promise.all(keys.slice(0, 5).map((key) => disks.store.delete(key))));
    await disks.leaveFree(40, small);
    await disks.untilReady(small);
    expect(disks.keysOn(small)).toBe(45);
  });

  it("a follower that has missed deletions makes room with them", async () => {
    const disks = await SmallDisks.start();
    const { cluster, store } = disks;
    const [, , small] = await disks.roles();
    const { keys } = await disks.write(50);
    await disks.leaveFree(11, small);
    cluster.kill(small);
    await disks.write(5);
    await disks.result(Promise.all(keys.map((key) => store.delete(key))));
    cluster.start([small]);
    await disks.untilReady(small);
    expect(disks.keysOn(small)).toBe(5);
  });

  it("a leader hands over, and no write fails", async () => {
    const disks = await SmallDisks.start();
    const [small] = await disks.roles();
    await disks.leaveFree(17, small);
    expect((await disks.write(50)).codes).toEqual([]);
    expect((await disks.roles())[0]).not.toBe(small);
    expect(disks.lowestBytes.get(small)).toBeGreaterThan(11.5 * mebibyte);
  });

  it("the loss of another member stops growing writes, but neither reads nor deletions", async () => {
    const disks = await SmallDisks.start();
    const [leader, other, small] = await disks.roles();
    await disks.leaveFree(11, small);
    const { keys } = await disks.write(40);
    disks.cluster.kill(leader);
    await disks.cluster.until(() => disks.cluster.leader()?.name === other);
    await disks.cluster.clock.advance(1000);
    expect((await disks.write(1)).codes).toEqual(["UNAVAILABLE"]);
    expect((await disks.result(disks.store.get(keys[39] ?? "")))?.value).toEqual(value);
    expect(await disks.endOf(disks.store.delete(keys[0] ?? ""))).toBe("ok");
    expect(disks.lowestBytes.get(small)).toBeGreaterThan(6 * mebibyte);
  });

  it("the ring goes on, and hands the missed values over when there is room", async () => {
    const disks = await SmallDisks.start();
    const ringKeys = () => disks.cluster.member("n3").node.status().ring?.keys;
    await disks.leaveFree(11, "n3");
    expect((await disks.write(10, disks.client.ring("bucket"))).codes).toEqual([]);
    await disks.cluster.clock.advance(12_000);
    expect(ringKeys()).toBe(0);
    expect(await disks.endOf(disks.client.ring("bucket", { w: 3 }).put("all", 1))).toBe("NO_SPACE");
    await disks.leaveFree(40, "n3");
    await disks.cluster.until(() => ringKeys() === 10, 60_000);
  });

  it("its node becomes no member of another ensemble", async () => {
    const disks = await SmallDisks.start([...all, "n4"]);
    await disks.leaveFree(11, "n4");
    expect(await disks.endOf(disks.client.admin.updateMembers("demo", [{ add: "n4" }]))).toBe("NO_SPACE");
  });
});

/** docs/reference/RING_RULES.md: the pace of a move, its traffic, and how long a removal waits for it. All times are simulated. */
import { describe, expect, it } from "vitest";
import type { Settings } from "#protocol/settings";
import { form, three } from "./simulated-ring.ts";

async function filled(keys: number, settings: Partial<Settings> = {}, value = "v") {
  const formed = await form({ ringPartitions: 8, ...settings });
  const { cluster, ring, run, pass, asked, clock } = formed;
  await run(() => Promise.all(Array.from({ length: keys }, (_, key) => ring.put(`k${key}`, value, { w: 3 }))));
  await pass(6000);
  asked.length = 0;
  const ringOf = (name: string) => cluster.node(name)?.status().ring;
  /** Starts reads that reach every node several times a second. Their keys are absent, so read repair moves nothing. */
  const keepBusy = async (perSecond = 10): Promise<void> => {
    const read = (key: number): void => {
      clock.enter(() => void ring.read(`absent${key}`).catch(() => undefined));
      cluster.time.after(1_000_000 / perSecond, () => read(key + 1));
    };
    read(0);
    await pass(500);
  };
  /** @returns the duration of the move. */
  const join = async (meanwhile = async (): Promise<void> => undefined): Promise<number> => {
    const until = async (state: string): Promise<void> => {
      const holds = (): boolean => [...three, "n4"].every((name) => ringOf(name)?.state === state);
      for (const endMs = cluster.nowMs + 120_000; !holds(); await pass(2)) expect(cluster.nowMs).toBeLessThan(endMs);
    };
    const beganMs = cluster.nowMs;
    cluster.start("n4");
    while (ringOf("n1")?.state !== "moving") await pass(2);
    await meanwhile();
    await until("settled");
    return cluster.nowMs - beganMs;
  };
  const count = (kind: "offer" | "store", from: (name: string) => boolean = () => true): number =>
    asked
      .filter((one) => one.body.kind === kind && from(one.from))
      .reduce(
        (sum, { body }) => sum + ("versions" in body ? body.versions : "entries" in body ? body.entries : []).length,
        0,
      );
  return { ...formed, ringOf, keepBusy, join, count };
}

describe("a move under requests", () => {
  it.each([
    { what: "small values", keys: 1200, bytes: 1, entriesPerKey: 1 },
    { what: "large values", keys: 120, bytes: 80_000, entriesPerKey: 10 },
  ])("keeps to ringHandoffRate with $what", async ({ keys, bytes, entriesPerKey }) => {
    const { keepBusy, join, asked, ringOf } = await filled(keys, { ringHandoffRate: 50 }, "v".repeat(bytes));
    await keepBusy();
    await join();
    const times = asked.filter(({ body }) => body.kind === "store").map(({ atMs }) => atMs);
    const perSecond = (1000 * entriesPerKey * (ringOf("n4")?.keys ?? 0)) / (Math.max(...times) - Math.min(...times));
    expect(perSecond).toBeGreaterThan(0.5 * three.length * 50);
    expect(perSecond).toBeLessThan(1.2 * three.length * 50);
  });

  it("yields in proportion to the load", async () => {
    const durationMs = async (perSecond: number): Promise<number> => {
      const { keepBusy, join } = await filled(4000);
      if (perSecond > 0) await keepBusy(perSecond);
      return join();
    };
    const [idle, nearlyIdle, loaded] = [await durationMs(0), await durationMs(2), await durationMs(200)];
    expect(nearlyIdle).toBeLessThan(2 * idle);
    expect(loaded).toBeGreaterThan(3 * idle);
  });

  it("sends most entries once, without an offer, and the new node offers none back", async () => {
    const { keepBusy, join, count, ringOf } = await filled(2400, { ringSyncMs: 300, ringHandoffRate: 250 });
    await keepBusy();
    await join();
    const moved = ringOf("n4")?.keys ?? 0;
    expect(moved).toBeGreaterThan(1200);
    expect(count("store")).toBeLessThan(1.3 * moved);
    expect(count("offer")).toBeLessThan(0.7 * moved);
    expect(count("offer", (name) => name === "n4")).toBeLessThan(0.1 * moved);
  });

  it("does not make the former owners offer their entries again, when the new ones have got later writes", async () => {
    const { keepBusy, join, count, ringOf, ring, run, pass, asked } = await filled(2400, { ringHandoffRate: 50 });
    await keepBusy();
    await join();
    asked.length = 0;
    const foreign = three.reduce((sum, name) => sum + (ringOf(name)?.toHandOff ?? 0), 0);
    await run(() => Promise.all(Array.from({ length: 400 }, (_, key) => ring.put(`k${key}`, "w", { w: 3 }))));
    await pass(60_000);
    expect(foreign).toBeGreaterThan(1000);
    expect(three.map((name) => ringOf(name)?.toHandOff)).toEqual([0, 0, 0]);
    expect(count("offer")).toBeLessThan(0.1 * foreign);
  });

  it("spreads a write that only the new owner has got", async () => {
    const { cluster, api, keepBusy, join, pass, run, ring, copies } = await filled(1200, {
      ringHandoffRate: 50,
      ringSyncMs: 300,
    });
    await keepBusy();
    await join(async () => {
      // The new node's own first handoffs end within this time.
      await pass(8000);
      const end = cluster.network.rules.add({
        pick: { kinds: ["ringRequest", "vnodeCommand"], to: three },
        act: "lose",
      });
      await run(() => api.status());
      for (const name of "abcdefghijkl")
        await run(() => ring.put(`${name}k`, "v", { timeoutMs: 50 }).catch(() => undefined));
      end();
      expect(three.flatMap(copies)).toEqual([]);
      expect(copies("n4")).not.toEqual([]);
    });
    await pass(20_000);
    expect(three.flatMap(copies)).toHaveLength(2 * copies("n4").length);
  });
});

describe("a move without requests", () => {
  it("has no limit", async () => {
    const { join } = await filled(1200, { ringHandoffRate: 50 });
    expect(await join()).toBeLessThan(3000);
  });
});

describe("a removal", () => {
  async function slow() {
    const formed = await filled(240, { ringHandoffRate: 50 }, "v".repeat(500_000));
    await formed.join();
    await formed.keepBusy();
    return formed;
  }

  it("without a timeout lasts as long as the data moves", async () => {
    const { cluster, api, run, ringOf } = await slow();
    const beganMs = cluster.nowMs;
    await expect(run(() => api.admin.remove("n4", { timeoutMs: 2000 }))).rejects.toMatchObject({
      code: "CHANGE_IN_PROGRESS",
    });
    await run(() => api.admin.remove("n4"));
    expect(cluster.nowMs - beganMs).toBeGreaterThan(65_000);
    expect(three.map((name) => ringOf(name)?.keys)).toEqual([240, 240, 240]);
  });

  it.each([false, true])(
    "sends no request to the node, which will stop without answering (status polls: %s)",
    async (polls) => {
      const { cluster, api, ring, run, join, clock, pass } = await filled(20, { ringHandoffRate: 250 });
      await join();
      await run(() => api.status());
      const sentAtMs: number[] = [];
      const seen = () => void sentAtMs.push(cluster.nowMs);
      cluster.network.rules.add({ pick: { kinds: ["ringRequest"], to: ["n4"] }, act: "notice", seen });
      const request = (count: number): void => {
        clock.enter(() => void ring.put("k", "v").catch(() => undefined));
        if (polls && count % 4 === 0) clock.enter(() => void api.status());
        cluster.time.after(10_000, () => request(count + 1));
      };
      request(0);
      await pass(200);
      const beganMs = cluster.nowMs;
      await run(() => api.admin.remove("n4"));
      expect(cluster.nowMs - beganMs).toBeGreaterThan(1000);
      expect(sentAtMs).not.toEqual([]);
      expect(sentAtMs.filter((atMs) => atMs > beganMs + 500)).toEqual([]);
    },
  );

  it("names the ring as the reason if its timeout cuts a repeated step short", async () => {
    const { cluster, api, run, join } = await filled(20);
    await join();
    cluster.crash("n3");
    await expect(run(() => api.admin.remove("n4", { timeoutMs: 5000 }))).rejects.toThrow("still moving");
    // The removal repeats its step in the root ensemble after about 2,450 ms, and that step gets no answer in time.
    const pick = { from: ["n1"], to: ["n2", "n4"] };
    cluster.time.after(2_400_000, () => cluster.time.after(200_000, cluster.network.rules.add({ pick, act: "lose" })));
    await expect(run(() => api.admin.remove("n4", { timeoutMs: 2550 }))).rejects.toThrow("still moving");
  });

  it("goes on if a node misses one survey", async () => {
    const { cluster, api, run } = await slow();
    const pick = { kinds: ["located"], from: ["n3"] } as const;
    cluster.time.after(59_000_000, () =>
      cluster.time.after(1_300_000, cluster.network.rules.add({ pick, act: "lose" })),
    );
    await expect(run(() => api.admin.remove("n4"))).resolves.toBeUndefined();
  });

  it("gives up after the default timeout if another node is down", async () => {
    const { cluster, api, run, join } = await filled(20);
    await join();
    cluster.crash("n3");
    const beganMs = cluster.nowMs;
    await expect(run(() => api.admin.remove("n4"))).rejects.toThrow("The move waits for n3:");
    expect(await run(() => api.status())).toMatchObject({ leaving: ["n4"] });
    expect(cluster.nowMs - beganMs).toBeLessThan(65_000);
  });
});

/** RING_RULES.md, "Conflicts": a wrong clock stops a client's writes only while it is wrong, and a write after a read or an acknowledged write wins. */
import { expect, it } from "vitest";
import type { Clock } from "#protocol/ports";
import type { Ring } from "#services/types/public-types";
import { startRing } from "./ring-cluster.ts";

const hourMs = 3_600_000;
const three = ["n1", "n2", "n3"];

async function started() {
  const cluster = await startRing(three);
  /** How far the wall clock of each node and client is ahead. All begin at a late time, so that they can go back. */
  const aheadMs: Record<string, number> = {};
  const wallOf = (name: string) => (): number => cluster.clock.wall() + 24 * hourMs + (aheadMs[name] ?? 0);
  for (const name of three) cluster.member(name).clock.wall = wallOf(name);
  const ringOf = (name: string): Ring => {
    const clock: Clock = {
      wall: wallOf(name),
      now: () => cluster.clock.now(),
      setTimer: (callback, ms) => cluster.clock.setTimer(callback, ms),
      clearTimer: (handle) => cluster.clock.clearTimer(handle),
      defer: (callback) => cluster.clock.defer(callback),
    };
    return cluster.client(name, { clock }).ring("b");
  };
  const run = <T>(call: Promise<T>): Promise<T> => cluster.result(call);
  const [ring, other] = [ringOf("c"), ringOf("other")];
  /** Writes a key, and checks that its newest value on all replicas is that write. @returns how far its stamp is ahead. */
  const expectWrite = async (key: string): Promise<number> => {
    await run(ring.put(key, "last"));
    const [newest] = await run(ringOf(`reader${cluster.clock.now()}`).get(key, { r: 3 }));
    expect(newest).toMatchObject({ value: "last" });
    return (newest?.status === "found" ? newest.stamp.ms : NaN) - wallOf("")();
  };
  return { cluster, aheadMs, ring, other, run, expectWrite };
}

it.each(["put", "delete"] as const)("a refused %s does not outlast the wrong clock", async (op) => {
  const { aheadMs, ring, run, expectWrite } = await started();
  aheadMs["c"] = 2 * hourMs;
  const calls = ["a", "b", "c"].map((key) => (op === "put" ? ring.put(key, 1) : ring.delete(key)).catch(String));
  for (const end of await run(Promise.all(calls))) expect(end).toContain("check the clocks");
  aheadMs["c"] = 0;
  for (const key of ["a", "fresh"]) expect(await expectWrite(key)).toBeLessThanOrEqual(0);
});

it.each(["is still in flight", "has timed out"])(
  "a write succeeds after one with a wrong clock that %s",
  async (how) => {
    const { cluster, aheadMs, ring, run, expectWrite } = await started();
    aheadMs["c"] = 2 * hourMs;
    cluster.loses = (_, { sender }) => how === "has timed out" && sender === "c";
    const wrong = ring.put("a", 1).catch(() => undefined);
    if (how === "has timed out") await run(wrong);
    cluster.loses = () => false;
    aheadMs["c"] = 0;
    expect(await expectWrite("fresh")).toBeLessThanOrEqual(0);
  },
);

it("a stamp from the future that a client reads blocks only its own key, and is never overwritten in vain", async () => {
  const { aheadMs, ring, other, run, expectWrite } = await started();
  [aheadMs["n1"], aheadMs["other"]] = [2 * hourMs, 2 * hourMs];
  await run(other.put("k", "future", { w: 1 }));
  expect(await run(ring.read("k", { r: 3 }))).toBe("future");
  expect(await expectWrite("fresh")).toBeLessThanOrEqual(0);
  await expect(run(ring.put("k", "lost"))).rejects.toThrow("the key's last writer");
  expect(await expectWrite("fresh")).toBeLessThanOrEqual(0);
});

it("a client writes again after the clocks of all machines were ahead", async () => {
  const { aheadMs, ring, run, expectWrite } = await started();
  for (const name of [...three, "c"]) aheadMs[name] = 2 * hourMs;
  await run(ring.put("k", "future"));
  for (const name of [...three, "c"]) aheadMs[name] = 0;
  expect(await expectWrite("fresh")).toBeLessThanOrEqual(0);
  await expect(run(ring.put("k", "lost"))).rejects.toThrow("check the clocks");
});

it.each([10, 50])("a write after a read of a stamp %i minutes ahead wins, also after a refusal", async (minutes) => {
  const { aheadMs, ring, other, run, expectWrite } = await started();
  // Two nodes refuse the write and its read repair, so that only the client's memory can make its own write win.
  [aheadMs["n2"], aheadMs["n3"], aheadMs["other"]] = [-hourMs, -hourMs, minutes * 60_000];
  await run(other.put("k", "planted", { w: 1 }));
  expect(await run(ring.read("k", { r: 3 }))).toBe("planted");
  aheadMs["c"] = 2 * hourMs;
  await expect(run(ring.put("k", 1))).rejects.toThrow("check the clocks");
  [aheadMs["n2"], aheadMs["n3"], aheadMs["c"]] = [0, 0, 0];
  await expectWrite("k");
});

it("a write wins over the client's acknowledged one at its first attempt, after its clock was refused and then went back", async () => {
  const { cluster, aheadMs, ring, run, expectWrite } = await started();
  await run(ring.put("k", "first"));
  aheadMs["c"] = 2 * hourMs;
  await run(ring.put("k", 1).catch(() => undefined));
  aheadMs["c"] = -2 * hourMs;
  let attempts = 0;
  cluster.meddle = (from, _, { messages }) => {
    if (from === "c") attempts += messages.filter(({ type }) => type === "ringRequest").length;
    return [0];
  };
  await expectWrite("k");
  expect(attempts).toBe(1);
});

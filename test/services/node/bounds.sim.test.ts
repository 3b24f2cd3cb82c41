/** What one user can take up at a node. */
import { expect, it } from "vitest";
import type { Clock } from "#protocol/ports";
import type { ClientRequest, ClientResponse } from "#protocol/messages";
import { PerUserLimit } from "#services/runtime/per-user-limit";
import { Quota } from "#services/runtime/quota";
import { RequestMemories, RequestDedup } from "#services/node/request-dedup";

/** Time that passes when the test says so. */
class Time {
  ms = 0;
  readonly clock = { now: () => this.ms } as Clock;
}

const limits = () => ({ maxClients: 10_000, clientMemoryMs: 30_000 });
const write = (id: number, nodeTime: number) => ({ id, floor: 0, nodeTime, ensemble: "e", key: "k" }) as ClientRequest;

it("100,000 short-lived clients write once each within ten minutes: none is refused, and few are remembered", () => {
  const time = new Time();
  const memory = new RequestDedup(time.clock, limits);
  let [most, run, again] = [0, 0, 0];
  for (let n = 0; n < 100_000; n += 1) {
    time.ms += 6;
    const request = write(1, Math.floor(time.ms / 1000));
    if (memory.admit(`c${n}`, request).kind === "run") run += 1;
    memory.record(`c${n}`, { type: "response", id: 1, code: "ok", value: null } as ClientResponse);
    // A copy that the network delivers up to 42 seconds late.
    const late = n - (n % 7000);
    if (memory.admit(`c${late}`, write(1, Math.floor((6 * (late + 1)) / 1000))).kind === "run") again += 1;
    most = Math.max(most, memory.size);
  }
  expect([run, again]).toEqual([100_000, 0]);
  expect(most).toBeLessThanOrEqual(10_000);
});

it("a user with a flood of clients is refused at once, nothing of it runs later, and others write on", () => {
  const time = new Time();
  const memories = new RequestMemories(
    () => new RequestDedup(time.clock, () => ({ maxClients: 10, clientMemoryMs: 30_000 })),
  );
  time.ms += 5000;
  const kinds = Array.from({ length: 200 }, (_, n) => memories.of("eve").admit(`c${n}`, write(1, 5)).kind);
  expect(kinds.filter((kind) => kind === "run")).toHaveLength(100);
  expect(kinds[100]).toBe("refused");
  expect(memories.of("alice").admit("a", write(1, 5)).kind).toBe("run");
  time.ms += 3000;
  expect(memories.of("eve").admit("new", write(1, 8)).kind).toBe("run");
  for (let n = 0; n < 200; n += 1) expect(memories.of("eve").admit(`c${n}`, write(1, 5)).kind).not.toBe("run");
});

it("large answers are not kept", () => {
  const memory = new RequestDedup(new Time().clock, limits);
  const answer = (id: number, bytes: number) =>
    memory.record("c", { type: "response", id, code: "ok", value: new Uint8Array(bytes) } as ClientResponse);
  for (const id of [1, 2]) memory.admit("c", write(id, 0));
  answer(1, 10);
  answer(2, 100_000);
  expect(memory.admit("c", write(1, 0)).kind).toBe("answered");
  expect(memory.admit("c", write(2, 0)).kind).toBe("ignore");
});

it("a quota is of each user, and full again after a while or when requests end", () => {
  const time = new Time();
  const quota = new Quota(time.clock);
  const value = new Uint8Array(32 * 1024 * 1024);
  const peer = {};
  const ends = [quota.begin(peer, "eve", value), quota.begin(peer, "eve", value)];
  expect(quota.begin(peer, "eve", value)).toBeNull();
  expect(quota.begin(peer, "alice", value)).not.toBeNull();
  expect(quota.begin({}, "eve", value)).not.toBeNull();
  ends[0]?.();
  expect(quota.begin(peer, "eve", value)).not.toBeNull();

  const answered = [1, 2, 3, 4].map(() => quota.mayRespond("eve", value.length));
  expect(answered).toEqual([true, true, false, false]);
  const located = Array.from({ length: 3000 }, () => quota.mayLocate("eve")).filter(Boolean);
  expect(located).toHaveLength(1000);
  expect(quota.mayLocate("alice")).toBe(true);
  time.ms += 100;
  expect([quota.mayRespond("eve", value.length), quota.mayLocate("eve")]).toEqual([true, true]);
});

it("a user who keeps a node busy is refused for a moment, if others ask for something too", () => {
  const time = new Time();
  const quota = new Quota(time.clock);
  quota.worked("eve", 80);
  expect(quota.begin({}, "eve", null)).not.toBeNull();
  quota.worked("alice", 1);
  expect(quota.begin({}, "eve", null)).toBeNull();
  expect(quota.begin({}, "alice", null)).not.toBeNull();
  time.ms += 100;
  expect(quota.begin({}, "eve", null)).not.toBeNull();
});

it("a write of a client that was forgotten does not run again when the memory is made longer", () => {
  const time = new Time();
  let clientMemoryMs = 1000;
  const memory = new RequestDedup(time.clock, () => ({ maxClients: 1, clientMemoryMs }));
  expect(memory.admit("c", write(1, 0)).kind).toBe("run");
  time.ms += 3000;
  expect(memory.admit("d", write(1, 3)).kind).toBe("run");
  clientMemoryMs = 60_000;
  expect(memory.admit("c", write(1, 0)).kind).toBe("ignore");
});

it("users who have left make room, so that later users get limits of their own", () => {
  const time = new Time();
  const [quota, places] = [new Quota(time.clock), new PerUserLimit(1)];
  const memories = new RequestMemories(() => new RequestDedup(time.clock, limits));
  const [peer, value] = [{}, new Uint8Array(64 * 2 ** 20)];
  for (let n = 0; n < 300; n += 1) {
    quota.begin(peer, `u${n}`, value)?.();
    quota.mayLocate(`u${n}`);
    places.acquire(`u${n}`);
    places.release(`u${n}`);
    memories.of(`u${n}`).admit("c", write(1, 0));
  }
  time.ms += 60_000;
  for (let n = 0; n < 1000; n += 1) quota.mayLocate("eve");
  expect.soft(quota.mayLocate("alice")).toBe(true);
  expect.soft(["eve", "alice"].map((user) => quota.begin(peer, user, value))).not.toContain(null);
  expect.soft(["eve", "alice"].map((user) => places.acquire(user))).toEqual([true, true]);
  expect.soft(memories.of("eve")).not.toBe(memories.of("alice"));
});

it("no write runs twice when the table of its user is evicted, or is no longer shared", () => {
  const time = new Time();
  let clientMemoryMs = 30_000;
  const memories = new RequestMemories(
    () => new RequestDedup(time.clock, () => ({ maxClients: 1000, clientMemoryMs })),
  );
  const admit = (user: string, nodeTime: number) => memories.of(user).admit(user, write(1, nodeTime)).kind;
  for (let n = 0; n < 256; n += 1) admit(`u${n}`, 0);
  time.ms = 20_000;
  expect(admit("late", 20)).toBe("run");
  time.ms = 40_000;
  expect(admit("late", 20)).toBe("ignore");
  time.ms = 100_000;
  expect(admit("new", 100)).toBe("run");
  clientMemoryMs = 600_000;
  expect([admit("u1", 0), admit("late", 20)]).toEqual(["ignore", "ignore"]);
});

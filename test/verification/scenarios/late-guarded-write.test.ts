/** GUARANTEES L6: a guarded write with an unknown outcome does not appear after the next holder has read its key. */
import "#services/features/locks/client/locks";
import "#services/features/transactions/client/transaction";
import { expect, test } from "vitest";
import type { Message } from "#protocol/messages";
import { loadWatches } from "#services/features/watches/client/watch";
import type { EnsembleClient, Lock } from "#services/types/public-types";
import { Script } from "../planted/script.ts";
import { beginStory } from "./story.ts";

await loadWatches();

type Store = EnsembleClient<string>;
const brief = { timeoutMs: 200 };

const writes: Record<string, (store: Store, guard: Lock) => Promise<unknown>> = {
  put: (store, guard) => store.put("k", "late", { guard, ...brief }),
  create: (store, guard) => store.create("k", "late", { guard, ...brief }),
  "put with a TTL": (store, guard) => store.put("k", "late", { guard, ttlMs: 3_600_000, ...brief }),
  modify: (store, guard) => store.modify("k", () => "late", { guard, ...brief }),
  commit: (store, guard) =>
    store
      .atomic()
      .put("k", "late")
      .commit({ guard, ...brief }),
};
const pasts: Record<string, (store: Store) => Promise<unknown>> = {
  absent: async () => undefined,
  deleted: (store) => store.put("k", "old").then(() => store.delete("k")),
  present: (store) => store.put("k", "old"),
};
const cases = Object.keys(writes)
  .flatMap((write) => Object.keys(pasts).map((past) => [write, past] as const))
  .filter(([write, past]) => write !== "create" || past !== "present");

test.each(cases)("a %s of a key that is %s, which only one follower has", async (write, past) => {
  const s = beginStory(`late guarded write: ${write}, ${past}`);
  const script = new Script(s.cluster);
  const [alice, bob] = [s.client(), s.client(30_000)];
  await s.settle(alice.ensemble.put("other", "x", { ttlMs: 3_600_000 }));
  const lock = await s.settle(alice.ensemble.acquire("job"));
  await s.settle(pasts[past]!(alice.ensemble));
  const leader = await s.leader();
  const [holder = "", third = ""] = s.cluster.nodeNames.filter((name) => name !== leader);
  await s.wait(100);

  // The leader's disk is put back to the moment before the user's value left it.
  let before = s.cluster.host(leader).disk.copy();
  let hasLeft = false;
  const isLate = (message: Message): boolean => {
    if (!hasLeft) before = s.cluster.host(leader).disk.copy();
    return (hasLeft ||= message.type === "put" && Buffer.from(message.object.value ?? []).includes("late"));
  };
  script.lose({ from: [leader], to: [third], holding: isLate });
  script.lose({ from: [holder], to: [leader], holding: () => hasLeft });
  await s.settle(writes[write]!(alice.ensemble, lock).catch(() => undefined));
  expect(hasLeft).toBe(true);
  for (const name of [leader, holder]) s.cluster.crash(name);
  script.heal();
  s.cluster.host(leader).disk.replace(before);
  s.cluster.start(leader);

  await s.settle(lock.release({ timeoutMs: 30_000 }));
  await s.settle(bob.ensemble.acquire("job"));
  const seen = await bob.get("k");
  expect(seen).toBe(past === "present" ? "old" : undefined);
  s.cluster.start(holder);
  await s.wait(2000);
  // Whoever leads next reads the member that has the write.
  for (const name of [leader, third]) s.cluster.crash(name);
  s.cluster.start(third);
  expect(await bob.get("k")).toBe(seen);
});

test.each(Object.keys(writes).filter((write) => write !== "commit"))(
  "a %s of a new key that fails in its first round shows no deletion to a watch",
  async (write) => {
    const s = beginStory(`failed guarded write: ${write}`);
    const script = new Script(s.cluster);
    const alice = s.client();
    const lock = await s.settle(alice.ensemble.acquire("job"));
    const live = alice.ensemble.watch({}, { changes: "every" })[Symbol.asyncIterator]();
    const { cursor } = (await s.settle(live.next())).value!;
    const leader = await s.leader();
    const others = s.cluster.nodeNames.filter((name) => name !== leader);
    script.lose({ from: [leader], to: others, holding: (message) => message.type === "put" });
    await s.settle(writes[write]!(alice.ensemble, lock).catch(() => undefined));
    await s.wait(100);
    script.heal();
    expect(await alice.get("k")).toBeUndefined();
    await alice.put("last", "x");

    const seen: string[] = [];
    const resumed = async (): Promise<void> => {
      for await (const event of alice.ensemble.watch({}, { from: { cursor }, changes: "every" })) {
        if (event.type !== "synced") seen.push(event.type);
        if (event.type === "put") return;
      }
    };
    await s.settle(resumed());
    expect(seen).toEqual(["put"]);
  },
);

/** PROTOCOL R34: a recovery keeps the writes of every running survivor, or refuses. */
import { expect, test } from "vitest";
import { loseKey } from "#test/support/stored";
import { beginStory, type Story } from "./story.ts";

/** Five members, of which n1 and n2 will survive. */
async function begin(seed: string) {
  const s = beginStory(`survivors: ${seed}`, { nodes: 5 });
  const alice = s.client();
  await alice.put("both", "first");
  await s.wait(500);
  const recover = (node: string) => s.settle(alice.client.api.admin.recover("demo", node, { timeoutMs: 8000 }));
  return { s, alice, recover, erase: (key: string) => s.settle(alice.ensemble.delete(key)) };
}

async function loseMajority(s: Story, ...restarted: readonly string[]): Promise<void> {
  await s.wait(300);
  for (const name of ["n3", "n4", "n5"]) s.cluster.crash(name);
  await s.wait(1500);
  for (const name of restarted) s.cluster.start(name);
  await s.wait(1500);
}

test.each(["n1", "n2"])("%s gets the values and deletions of a survivor that is far ahead", async (node) => {
  const { s, alice, recover, erase } = await begin("far ahead");
  s.cluster.crash("n1");
  await s.leader("n1");
  const keys = Array.from({ length: 600 }, (_, n) => `k${n}`);
  await s.settle(Promise.all(keys.map((key) => alice.ensemble.put(key, key))));
  for (const n of [0, 1, 2]) await alice.put(`large${n}`, "x".repeat(400_000));
  await erase("both");
  await loseMajority(s, "n1");
  await recover(node);
  const entries = await s.settle(alice.ensemble.list().toArray());
  expect(entries.map(({ key }) => key)).toEqual([...keys, "large0", "large1", "large2"].sort());
});

test.each(["n1", "n2"])("%s keeps what two survivors have left after each has lost data", async (node) => {
  const { s, alice, recover } = await begin("both damaged");
  for (const key of ["a", "b"]) await alice.put(key, key);
  await loseMajority(s);
  for (const [name, key] of Object.entries({ n1: "a", n2: "b" })) {
    s.cluster.crash(name);
    loseKey(s.cluster.host(name).disk, "demo", key);
    s.cluster.start(name);
  }
  await s.wait(2000);
  expect([s.isTrusted("n1"), s.isTrusted("n2")]).toEqual([false, false]);
  await recover(node);
  expect([await alice.get("a"), await alice.get("b")]).toEqual(["a", "b"]);
});

test("a survivor that does not send its copy stops the recovery, until it is stopped", async () => {
  const { s, alice, recover } = await begin("silent");
  await loseMajority(s);
  s.cluster.network.cut("n2", "n1");
  const epoch = s.epochOf("n1");
  const message = expect.stringMatching(/n2 has not sent its copy.*stop it first/);
  await expect(recover("n1")).rejects.toMatchObject({ code: "UNAVAILABLE", message });
  expect(s.epochOf("n1")).toBe(epoch);
  s.cluster.crash("n2");
  await recover("n1");
  expect(await alice.get("both")).toBe("first");
});

/** n1 is removed while it is down, so the others reap the tombstone of a key that it still has. */
async function reapWithoutN1(seed: string, changesLeader: boolean) {
  const story = await begin(seed);
  const { s, alice, erase } = story;
  s.cluster.crash("n1");
  await s.leader("n1");
  if (!changesLeader) {
    s.cluster.start("n1");
    await s.wait(1000);
  }
  await alice.put("gone", "old");
  await s.wait(300);
  s.cluster.crash("n1");
  expect(await s.change("-n1")).toBe("ok");
  await erase("both");
  await erase("gone");
  if (changesLeader) await s.settle(alice.client.api.admin.stepDown("demo"));
  await s.until("the tombstones are reaped", () => !["both", "gone"].some((key) => s.holders(key).includes("n2")));
  await s.wait(1000);
  await loseMajority(s);
  // A removed member that meets one of the others would learn of its removal.
  s.cluster.network.rules.add({ pick: { to: ["n1"], kinds: ["probed"] }, act: "lose" });
  s.cluster.start("n1");
  await s.wait(1500);
  return story;
}

test("a key of a former member stays deleted, if a survivor has copied a later leader", async () => {
  const { alice, recover } = await reapWithoutN1("later leader", true);
  await recover("n2");
  expect(await alice.get("both")).toBeUndefined();
});

test("a recovery is refused if a key of a former member may have been missed or deleted", async () => {
  const { s, alice, recover } = await reapWithoutN1("same leader", false);
  const message = expect.stringContaining("Stop n1");
  await expect(recover("n2")).rejects.toMatchObject({ code: "CORRUPT", message });
  expect(s.holders("gone")).toEqual(["n1"]);
  s.cluster.crash("n1");
  await recover("n2");
  expect(await alice.get("gone")).toBeUndefined();
});

test("a recovery is refused while the other members can elect a leader without the recovered one", async () => {
  const { s, recover } = await begin("majority");
  s.cluster.network.rules.add({ pick: { kinds: ["prepare", "commit", "beat"] }, act: "lose" });
  await s.wait(3000);
  const message = expect.stringContaining("n2, n3, n4, n5 are a majority");
  await expect(recover("n1")).rejects.toMatchObject({ code: "INVALID_ARGUMENT", message });
});

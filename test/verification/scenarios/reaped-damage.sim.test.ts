/** A reaped key stays away, even if it returns to one member as a damaged object. Source: PROTOCOL R23. */
import { expect, test } from "vitest";
import { ensembleName } from "#simulation/cluster";
import { copyOf, Script } from "#test/verification/planted/script";
import { heldAt } from "./damage.ts";
import { beginStory } from "./story.ts";

const cases = [3, 5].flatMap((nodes) =>
  ["value", "tombstone"].flatMap((object) => ["the same", "a later"].map((epoch) => ({ nodes, object, epoch }))),
);

test.each(cases)("a damaged $object, reaped in $epoch epoch by $nodes members", async ({ nodes, object, epoch }) => {
  const s = beginStory(`reaped ${nodes} ${object} ${epoch}`, { nodes });
  const alice = s.client();
  const names = s.cluster.nodeNames;
  const leader = await s.leader();
  const rolled = names.find((name) => name !== leader)!;
  await alice.put("gone", "old");
  await alice.put("kept", "here");
  const allowReaps = new Script(s.cluster).lose({ from: [leader], holding: ({ type }) => type === "reapCheck" });
  if (object === "tombstone") await s.settle(alice.ensemble.delete("gone"));
  await s.wait(100);
  const copy = copyOf(s.cluster, rolled);
  allowReaps();
  await s.settle(alice.ensemble.delete(object === "value" ? "gone" : "kept"));
  await alice.put("kept", "again");
  await s.until("all have reaped it", () => names.every((name) => heldAt(s, name, "gone") === "absent"));

  s.cluster.crash(rolled);
  if (epoch === "a later") await s.settle(alice.client.api.admin.stepDown(ensembleName));
  copy.restore("all");
  for (const key of ["gone", "kept"]) expect(s.cluster.host(rolled).disk.rot(ensembleName, key)).toBe(true);
  s.cluster.start(rolled);
  await s.until("it is back, untrusted", () => s.stateOf(rolled) !== "down" && !s.isTrusted(rolled));
  await s.until("it is trusted again", () => s.stateOf(rolled) === "following" && s.isTrusted(rolled));
  expect.soft(heldAt(s, rolled, "gone")).toBe("absent");

  // The next leader has to read the member that was rolled back.
  for (const name of new Set([await s.leader(), ...names.filter((one) => one !== rolled)]))
    if (names.filter((one) => s.stateOf(one) !== "down").length > (nodes + 1) / 2) s.cluster.crash(name);
  expect(await s.client(20_000).get("gone")).toBeUndefined();
  expect(await s.settle(alice.ensemble.list({ prefix: "" }).toArray())).toMatchObject([
    { key: "kept", value: "again" },
  ]);
});

const missedReaps = [3, 5].flatMap((nodes) => [1, 2, 3, 4].map((seed) => ({ nodes, seed })));

test.each(missedReaps)("a damaged tombstone that the others have reaped is rebuilt: %j", async ({ nodes, seed }) => {
  const s = beginStory(`missed reap ${seed}`, { nodes });
  const alice = s.client();
  const leader = await s.leader();
  const [missing, other, ...rest] = s.cluster.nodeNames.filter((name) => name !== leader);
  await alice.put("gone", "old");
  new Script(s.cluster).lose({ to: [missing], holding: ({ type }) => type === "reap" });
  await s.settle(alice.ensemble.delete("gone"));
  await s.until("the others have reaped it", () => heldAt(s, other, "gone") === "absent");
  await s.wait(300);
  expect(s.cluster.host(missing).disk.rot(ensembleName, "gone")).toBe(true);
  // The next leader has to read the damaged member, or is that member.
  for (const name of [leader, ...rest.slice(1)]) s.cluster.crash(name);
  expect(await s.client(20_000).get("gone")).toBeUndefined();
  await s.until("the disk is repaired", () => heldAt(s, missing, "gone") !== "damaged");
  expect(s.log.map(({ message }) => message)).toContain("damage found");
});

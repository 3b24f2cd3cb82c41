/** Disks that return to older states, and how much may be lost at a time. */
import { storedObject } from "#test/support/stored";
import { describe, expect, it } from "vitest";
import { ensembleName } from "#simulation/cluster";
import { DataLossBudget } from "#simulation/data-loss-budget";
import { Story } from "../verification/scenarios/story.ts";

async function withValues(): Promise<{ readonly s: Story; readonly follower: string }> {
  const s = new Story("losses");
  const alice = s.client(20_000);
  for (const value of ["one", "two"]) await alice.put("k", value);
  await s.until("all hold it", () => s.holders("k").length === 3);
  await s.wait(200);
  const leader = await s.leader();
  return { s, follower: s.cluster.nodeNames.find((name) => name !== leader) ?? "" };
}

const valueAt = (s: Story, node: string): string =>
  Buffer.from(storedObject(s.cluster.host(node).disk, ensembleName, "k")?.value ?? []).toString("latin1");

describe("a disk", () => {
  it("that has lost its newest commits is noticed by its node, and mended by the others", async () => {
    const { s, follower } = await withValues();
    s.cluster.crash(follower);
    for (let times = 0; times < 20 && valueAt(s, follower).includes("two"); times += 1)
      s.cluster.host(follower).disk.loseNewest(1);
    expect(valueAt(s, follower)).not.toContain("two");
    s.cluster.start(follower);
    const label = `${ensembleName}/${follower}`;
    await s.until("it has noticed", () => s.cluster.host(follower).disk.record(label)?.trusted === false);
    await s.until("it has the value again", () => valueAt(s, follower).includes("two"));
  });

  it("that is an old copy of all files looks whole to its node", async () => {
    const { s, follower } = await withValues();
    const { disk } = s.cluster.host(follower);
    const copy = disk.copy();
    await s.client().put("k", "three");
    await s.until("it is everywhere", () => valueAt(s, follower).includes("three"));
    s.cluster.crash(follower);
    s.cluster.replaceDisk(follower, copy);
    expect(valueAt(s, follower)).toContain("two");
    s.cluster.start(follower);
    await s.until("it is back", () => s.stateOf(follower) === "following");
    expect(s.isTrusted(follower)).toBe(true);
  });

  it("that is an old copy from before the last start is refused", async () => {
    const { s, follower } = await withValues();
    const copy = s.cluster.host(follower).disk.copy();
    s.cluster.crash(follower);
    s.cluster.start(follower);
    await s.until("it is back", () => s.stateOf(follower) === "following");
    s.cluster.crash(follower);
    s.cluster.replaceDisk(follower, copy);
    s.cluster.start(follower);
    await s.until("it is refused", () => s.cluster.host(follower).isRefused);
  });

  it("that was copied runs one process: the second one of that name is refused", async () => {
    const { s, follower } = await withValues();
    s.cluster.startTwin(follower);
    await s.wait(500);
    const boots = new Set<string>();
    const { network } = s.cluster;
    const send = network.send.bind(network);
    network.send = (from, channel, batch) => {
      if (from.sender === follower) boots.add(batch.boot);
      send(from, channel, batch);
    };
    await s.wait(500);
    expect(boots.size).toBe(1);
    s.cluster.crash(follower);
    s.cluster.replaceDisk(follower, s.cluster.endTwin(follower));
    s.cluster.start(follower);
    await s.until("it goes on with the copy", () => s.stateOf(follower) === "following");
  });
});

it("no other disk may lose anything while a running node's stored index is beyond repair", async () => {
  const { s, follower } = await withValues();
  const losses = new DataLossBudget(s.cluster);
  const other = s.cluster.nodeNames.find((name) => name !== follower) ?? "";
  const { disk } = s.cluster.host(follower);
  expect(losses.begin(follower)).toBe(true);
  while (!disk.hasRuinedIndex) disk.rotPage();
  losses.end(follower);
  await s.wait(200);
  expect([s.isTrusted(follower), losses.begin(other)]).toEqual([true, false]);
  s.cluster.crash(follower);
  s.cluster.start(follower);
  await s.until("a start has repaired it", () => losses.begin(other));
});

it("another disk may lose something only when the first has got back what it had", async () => {
  const { s, follower } = await withValues();
  const losses = new DataLossBudget(s.cluster);
  const other = s.cluster.nodeNames.find((name) => name !== follower) ?? "";
  expect(losses.begin(follower)).toBe(true);
  s.cluster.crash(follower);
  s.cluster.host(follower).disk.loseObjects(1);
  losses.end(follower);
  expect(losses.begin(other)).toBe(false);
  expect(losses.expect([[ensembleName, [follower, other]]])).toBeNull();
  s.cluster.start(follower);
  await s.until("it has got it back", () => {
    const end = losses.expect([[ensembleName, [follower, other]]]);
    end?.();
    return end !== null;
  });
  expect(valueAt(s, follower)).toContain("two");
  await s.until("its disk says so", () => losses.begin(other));
});

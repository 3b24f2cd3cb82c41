/** A node deletes a copy only when it does not own it, and every owner has acknowledged it (RING_DESIGN.md). */
import { describe, expect, it } from "vitest";
import { release } from "#services/ring/handoff/release";
import { entryOf, keyIn, keysBetween, keysIn, OneNode, viewOf } from "./one-node.ts";

const all = (): number => Infinity;
const foreign = [keyIn(0), keyIn(4)];

describe("a copy stays", () => {
  it.each("bcd".split(""))("while the owner %s has not acknowledged its last change", async (late) => {
    const node = await OneNode.start();
    await node.store([keyIn(0)]);
    const { changes } = node.replica.tree;
    await node.end(release(node.ports, (owner) => (owner === late ? changes - 1 : changes)));
    expect(node.held(foreign)).toEqual([keyIn(0)]);
    await node.end(release(node.ports, () => changes));
    expect(node.held(foreign)).toEqual([]);
  });

  it("if this node owns it, also beside one with fewer replicas", async () => {
    const node = await OneNode.start();
    const [withThree = "", withFour = ""] = keysBetween(0, 16, 2);
    await node.store([withThree, keyIn(1), keyIn(4)]);
    await node.store([withFour], { n: 4 });
    await node.end(release(node.ports, all));
    expect(node.held([withThree, withFour, keyIn(1), keyIn(4)])).toEqual([withFour, keyIn(1)]);
  });

  it.each([
    ["while data moves", { former: "abcdabcd" }],
    ["if the ring has no owners", { owners: " ".repeat(8) }],
  ])("%s", async (_, ring) => {
    const node = await OneNode.start();
    node.view = viewOf(ring);
    await node.store(foreign);
    await node.end(release(node.ports, all));
    expect(node.held(foreign)).toEqual(foreign);
  });

  it.each(["a write", "a move"])("if %s arrives while the release reads it", async (event) => {
    const node = await OneNode.start();
    await node.store([keyIn(0)]);
    const { changes } = node.replica.tree;
    const released = release(node.ports, () => changes);
    if (event === "a write") node.replica.merge(keyIn(0), entryOf(keyIn(0), { ms: 2 }));
    else node.view = viewOf({ former: "abcdabcd" });
    await node.end(released);
    expect(node.held(foreign)).toEqual([keyIn(0)]);
  });
});

it("a release ends only when its deletions are durable", async () => {
  const node = await OneNode.start();
  await node.store(foreign);
  const resume = node.stallDisk();
  const released = node.follow(release(node.ports, all));
  await node.clock.advance(100);
  await resume();
  expect([released.endedAtMs, node.held(foreign)]).toEqual([100, []]);
});

it("under load, each batch of a release waits for the disk and for the throttle", async () => {
  const node = await OneNode.start();
  const keys = keysIn(4, 70);
  await node.store(keys);
  node.isBusy = true;
  const resume = node.stallDisk();
  const released = node.follow(release(node.ports, all));
  await node.clock.advance(100);
  expect(node.held(keys)).toHaveLength(70 - 32);
  await resume();
  await node.clock.advance(100);
  // A batch of 32 deletions costs as much as 4 entries, which is 16 ms.
  expect([released.endedAtMs, node.held(keys)]).toEqual([100 + 2 * 16, []]);
});

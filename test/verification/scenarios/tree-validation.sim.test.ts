/** The setting `treeValidation: "always"`: after every start a peer checks all that it holds. */
import { describe, expect, test } from "vitest";
import { simulate } from "#simulation/run";
import { sized } from "#test/support/short-run";
import { beginStory, type Story } from "./story.ts";

const begin = (seed: string): Story => beginStory(seed, { settings: { treeValidation: "always" } });

const others = (s: Story, ...not: string[]): string[] => s.cluster.nodeNames.filter((name) => !not.includes(name));

describe('treeValidation: "always"', () => {
  test.each(["stopped", "killed"])("a node that was %s checks all its data, and stays trusted", async (how) => {
    const s = begin(`always: ${how}`);
    const alice = s.client();
    await alice.put("k", "one");
    const [restarted = ""] = others(s, await s.leader());
    if (how === "killed") s.cluster.crash(restarted);
    else s.cluster.stop(restarted);
    await s.until("it is down", () => !s.cluster.isUp(restarted));
    s.cluster.start(restarted);
    const isChecked = () => s.log.some(({ message }) => message === "checked the data of a peer");
    await s.until("it has checked its data", () => isChecked() && s.stateOf(restarted) === "following");
    expect(s.isTrusted(restarted)).toBe(true);
    expect(await alice.get("k")).toBe("one");
  });

  test("a power cut of all: they serve every value", async () => {
    const s = begin("always: power cut");
    const alice = s.client();
    for (let n = 0; n < 10; n += 1) await alice.put(`k${n}`, `value ${n}`);
    await s.wait(50);
    for (const name of s.cluster.nodeNames) s.cluster.crash(name);
    await s.wait(1000);
    for (const name of s.cluster.nodeNames) s.cluster.start(name);
    for (let n = 0; n < 10; n += 1) expect(await alice.get(`k${n}`)).toBe(`value ${n}`);
    expect(s.cluster.nodeNames.filter((name) => !s.isTrusted(name))).toEqual([]);
  });

  test("random faults: nothing is violated, and each ensemble comes back", { timeout: 600_000 }, async () => {
    for (let seed = 1; seed <= sized(1, 6); seed += 1) {
      const { violations } = await simulate({ seed, minutes: 0.1, settings: { treeValidation: "always" } });
      expect(violations, `seed ${seed}`).toEqual([]);
    }
  });
});

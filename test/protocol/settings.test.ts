/** The settings refuse unknown names, bad numbers and broken relations. Source: PROTOCOL P5, P22. */
import { describe, expect, it } from "vitest";
import { defaultSettings, makeSettings, settingRelations } from "#protocol/settings";

describe("settings", () => {
  it("satisfy all relations by default, and are refused if they break one", () => {
    expect(makeSettings()).toEqual(defaultSettings);
    const broken: Partial<typeof defaultSettings>[] = [
      { clockDrift: 0.2 },
      { leaseMs: 150 },
      { leaseMs: 445 },
      { followerTimeoutMs: 320, tickMs: 120 },
      { quorumTimeoutMs: 99 },
      { probeDelayMs: 0 },
      { diskReserveBytes: 256 },
      { memoryLimitBytes: 256 },
      { gossipMs: 50 },
      { rootPeers: 2.5 },
      { restartMinMs: 20_000 },
      { treeValidation: "sometimes" as "always" },
      { ringPartitions: 48 },
      { ringReplicas: 0 },
      { ringPingMs: 5 },
      { ringSyncMs: 5 },
      { ringHandoffRate: 49 },
    ];
    expect(broken).toHaveLength(settingRelations.length);
    for (const [index, partial] of broken.entries()) {
      const failing = settingRelations.filter((relation) => !relation.holds({ ...defaultSettings, ...partial }));
      expect(failing).toEqual([settingRelations[index]]);
      expect(() => makeSettings(partial)).toThrow(settingRelations[index]?.text);
    }
    for (const name of [
      "tickMs",
      "electionJitterMs",
      "prefollowTimeoutMs",
      "pendingTimeoutMs",
      "exchangeTimeoutMs",
      "restartMinMs",
    ])
      expect(() => makeSettings({ [name]: 0 })).toThrow("settings must satisfy");
  });
  it("are refused with an unknown name or an invalid number", () => {
    expect(() => makeSettings({ nonsense: 1 } as never)).toThrow(/unknown setting "nonsense"/);
    for (const value of [Number.NaN, Number.POSITIVE_INFINITY, -1, "100", null])
      expect(() => makeSettings({ tickMs: value as never })).toThrow(/tickMs/);
    expect(makeSettings({ leaseMs: 0 }).leaseMs).toBe(0);
  });
});

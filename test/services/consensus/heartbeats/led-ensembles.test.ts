/** A node tracks the ensembles in which it leads another node. Source: PROTOCOL R11, R22; decision 0018. */
import { describe, expect, it } from "vitest";
import { FollowedEnsembles, type Follower } from "#services/consensus/heartbeats/followed-ensembles";
import { LedEnsembles } from "#services/consensus/heartbeats/led-ensembles";
import { VirtualClock } from "#test/support/virtual-clock";
import { commitOf } from "./commits.ts";

describe("what a node leads", () => {
  function pair() {
    const clock = new VirtualClock();
    const led = new LedEnsembles(clock);
    const due: string[] = [];
    const leader = (ensemble: string) => ({ ensemble, commitDue: () => void due.push(ensemble) });
    const followed = new FollowedEnsembles();
    const follower = (ensemble: string): Follower => ({
      ensemble,
      commitAt: () => clock.now(),
      askedAt: () => 0,
      leaderSilent: () => undefined,
    });
    return { clock, led, due, leader, followed, follower };
  }

  it("a beat grants a lease from its sending on, and only for what was in the set by then", async () => {
    const { clock, led, leader, followed, follower } = pair();
    const first = led.beat(1);
    led.set(leader("e"), commitOf("e"), 2);
    led.answered(1, 300, followed.compare(first, clock.now(), 300));
    expect(led.grantOf("e")).toBeNull();
    followed.add(follower("e"), commitOf("e"));
    const sent = clock.now();
    const second = led.beat(2);
    await clock.advance(50);
    led.answered(2, 300, followed.compare(second, clock.now(), 300));
    expect(led.grantOf("e")).toMatchObject({ sent: { now: sent }, leaseMs: 300 });
    led.set(leader("e"), null, 3);
    expect(led.grantOf("e")).toBeNull();
  });

  it("leaders whose member follows another fact are told, and get no lease", () => {
    const { clock, led, leader, followed, follower } = pair();
    for (const ensemble of ["e", "f"]) led.set(leader(ensemble), commitOf(ensemble, 2), 1);
    followed.add(follower("e"), commitOf("e", 1));
    followed.add(follower("f"), commitOf("f", 2));
    const told = led.answered(1, 300, followed.compare(led.beat(1), clock.now(), 300));
    expect(told.map(({ ensemble }) => ensemble)).toEqual(["e"]);
    expect(led.grantOf("e")).toBeNull();
    expect(led.grantOf("f")).not.toBeNull();
  });

  it("an answer that comes twice, or after a newer one, changes nothing", () => {
    const { clock, led, leader, followed, follower } = pair();
    led.set(leader("e"), commitOf("e"), 1);
    followed.add(follower("e"), commitOf("e"));
    const equal = followed.compare(led.beat(1), clock.now(), 300);
    led.beat(2);
    led.answered(2, 300, equal);
    led.answered(1, 999, equal);
    led.answered(2, 999, equal);
    expect(led.grantOf("e")?.leaseMs).toBe(300);
  });
});

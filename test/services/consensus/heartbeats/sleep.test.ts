/** A node that only follows leaves out ticks, and nobody can tell. Source: docs/internals/decisions/0018. */
import fc from "fast-check";
import { expect, it, vi } from "vitest";
import { initialFact } from "#protocol/consensus/fact";
import { defaultSettings } from "#protocol/settings";
import { bucketOf, Buckets, textOf } from "#services/consensus/heartbeats/commit-sums";
import { NodeHeartbeats } from "#services/consensus/heartbeats/node-heartbeats";
import { DiskWatch } from "#services/runtime/disk-watch";
import { Tracer } from "#services/runtime/tracer";
import { VirtualClock } from "#test/support/virtual-clock";

const fact = initialFact(["a", "b", "c"]);
const commitOf = (leader: string) => ({ ensemble: leader, leader, member: "a", ballot: fact });
const rareEvents = ["follow", "unfollow", "lead", "resign", "undelivered", "restart", "mismatch"];

/** Returns what the node `a` does, and when. A running write keeps it awake. */
async function play(events: readonly (readonly [number, string, string])[], isAwake: boolean) {
  const clock = new VirtualClock();
  const done: string[] = [];
  const note = (what: string) => void done.push(`${Math.round(clock.now())} ${what}`);
  const disk = new DiskWatch(clock);
  const tick = vi.spyOn(disk, "tick");
  if (isAwake) disk.began();
  const node = new NodeHeartbeats({
    name: "a",
    boot: "1",
    clock,
    crashed: (error) => expect.fail(String(error)),
    link: { measure: () => note("measure"), extensionMs: () => 0 },
    tracer: new Tracer({ node: "a", boot: "1", clock, publish: () => undefined }),
    settings: () => defaultSettings,
    outbox: () => ({ disk, sendBeat: (to, { type }) => note(`${type} ${to}`) }) as never,
  });
  const beat = (sender: string, leader = sender) => {
    const buckets = new Buckets();
    buckets.toggle(bucketOf(leader), textOf(commitOf(leader)));
    node.receive({ sender, boot: "1" } as never, { type: "beat", number: 1, sums: buckets.sums });
  };
  const actions = {
    beat,
    mismatch: (other) => beat(other, "d"),
    follow: (other) => {
      const leaderSilent = () => (note(`silent ${other}`), node.unfollow(other));
      node.follow({ ensemble: other, leaderSilent, commitAt: () => 0, askedAt: () => 0 }, commitOf(other));
    },
    unfollow: (other) => node.unfollow(other),
    lead: () => node.lead({ ensemble: "a", commitDue: () => note("due") }, "a", fact, []),
    resign: () => node.resign("a"),
    undelivered: (other) => node.undelivered(other),
    restart: (sender) => node.seen({ sender, boot: String(clock.now()) }),
  };
  node.open();
  actions.follow("b");
  // No event falls on a tick, where either order would be right.
  await clock.advance(0.25);
  for (const [pauseMs, event, other] of events) {
    actions[event](other);
    await clock.advance(pauseMs);
  }
  const ticks = tick.mock.calls.length;
  await clock.advance(1000);
  return { done, ticks };
}

it("does the same at the same times as a node that stays awake", async () => {
  const event = fc.tuple(
    fc.nat(240),
    fc.oneof({ weight: 3, arbitrary: fc.constant("beat") }, fc.constantFrom(...rareEvents)),
    fc.constantFrom("b", "b", "b", "c"),
  );
  await fc.assert(
    fc.asyncProperty(fc.array(event, { minLength: 8 }), async (events) => {
      expect((await play(events, false)).done).toEqual((await play(events, true)).done);
    }),
    { numRuns: 200 },
  );
});

it("needs no tick while the beats arrive", async () => {
  const beats = Array.from({ length: 50 }, () => [100, "beat", "b"] as const);
  expect([(await play(beats, true)).ticks, (await play(beats, false)).ticks]).toEqual([50, 1]);
});

/** Several keys are held together, or the caller learns of a failure. */
import { expect, it } from "vitest";
import { type Held, type Hold, holdAll, type HoldCallback } from "#services/consensus/leader/operation";
import { unavailable } from "#services/consensus/leader/results";

const busy = { failed: unavailable("busy") };
const corrupt: Held = { failed: { ...busy.failed, code: "CORRUPT" } };

function eventsOf(outcomes: Record<string, Held | "full">): unknown[] {
  const events: unknown[] = [];
  const waiting = new Map<string, HoldCallback>();
  const hold: Hold = (key, _, take) => outcomes[key] !== "full" && waiting.set(key, take).has(key);
  holdAll(hold, Object.keys(outcomes), 0, (held) =>
    events.push("failed" in held ? `${held.key} failed` : [...held.keys()]),
  );
  for (const [key, take] of waiting) take(outcomes[key] as Held, () => events.push(`${key} released`));
  return events;
}

it("releases the keys only after their use", () => {
  expect(eventsOf({ x: { object: null }, y: { object: null } })).toEqual([["x", "y"], "x released", "y released"]);
  expect(eventsOf({})).toEqual([[]]);
});

it("fails if one queue is full, and releases the other keys", () => {
  expect(eventsOf({ x: "full", y: { object: null } })).toEqual(["x failed", "y released"]);
});

it("reports damage before other failures", () => {
  expect(eventsOf({ x: busy, y: corrupt, z: busy })[0]).toBe("y failed");
});

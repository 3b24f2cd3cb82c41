/** Breaches of both bounds of a TTL (T1, T4). */
import { alone, type Edit, type Plant, seedsFrom } from "../plant.ts";

const clock = "services/features/expiry/expiry-clock.ts";
const search = { run: alone("expiry"), seeds: seedsFrom(1, 60), isFirst: true };

function plant(end: "early" | "late", what: string, edits: Edit[]): Plant {
  return { name: `expiry ${end}`, what, edits, ...search, judge: new RegExp(`ms ${end}$`) };
}

export const unstoredClock = plant("late", "a leader hands over without storing the clock", [
  ["services/features/expiry/expiries.ts", "handOver(): void {", "$& return;"],
]);

export const expiry: readonly Plant[] = [
  plant("late", "a new leader starts each TTL again", [[clock, "stamp === undefined ||", "true ||"]]),
  unstoredClock,
  plant("late", "a leader does not store the clock while it leads", [[clock, "const termMs =", "return; $&"]]),
  plant("late", "a leader takes every TTL for a long one", [[clock, "shortestTtlMs / 100", "86_400_000 / 100"]]),
  plant("late", "keepTtl starts the TTL again", [
    [
      "services/features/expiry/expiries.ts",
      "return this.#withPresentDeadline(key, withoutKeepMark(value));",
      'value = key.startsWith("\\0") ? this.#withPresentDeadline(key, withoutKeepMark(value)) : this.stamp(key, withoutKeepMark(value)); if (value) return value;',
    ],
  ]),
  plant("late", "each addition prolongs the window of a counter", [
    [
      "services/features/locks/lock-operations.ts",
      "if (isExpiring(present))",
      "if (isExpiring(present) && ttlMs === undefined)",
    ],
    // An addition that sets a deadline may join no chain.
    ["services/features/locks/lock-operations.ts", " || isExpiring(last.value);", ";"],
  ]),
  plant("early", "a leader counts 50 ms that have not passed", [[clock, "this.#origin.atMs + (stamp", "-50 + $&"]]),
];

/** The breaks of the rules in GUARANTEES.md, "Watches". */
import type { Break } from "./break.ts";

const delivery = "services/features/watches/client/watch-delivery.ts";
const catchUp = "services/features/watches/client/catch-up.ts";

export const watches: readonly Break[] = [
  {
    rule: "W1",
    what: "a write without a quorum is delivered",
    edit: [
      "services/consensus/leader/chain.ts",
      "else ports.outcomeUnknown(key);",
      "else ports.reachedQuorum(link.object, link.purpose);",
    ],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W1",
    what: "a version is delivered again, or after a later one",
    edit: [delivery, "if (isOld) return true;", ""],
    test: "test/services/features/lists/limits.test.ts",
  },
  {
    rule: "W2",
    what: "a lost change between two others goes unnoticed",
    edit: ["services/features/watches/client/subscription.ts", "count === this.#passed.count + 1", "true"],
    test: "test/services/features/lists/cursors.test.ts",
  },
  {
    rule: "W2",
    what: "a lost last change goes unnoticed",
    edit: ["services/features/watches/client/watch-lifecycle.ts", "return { type: ifMissing };", ";"],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W2",
    what: "a watch of every change skips values without a reset",
    edit: [catchUp, "|| (delivery.settings.keepsEveryChange && delivery.isSynced)", ""],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W3",
    what: "the queue of a slow reader has no limit",
    edit: [delivery, "this.#queue.size >= maxQueued && !this.#queue.replaces(key)", "false"],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W3",
    what: "a leader keeps unsent changes without a limit",
    edit: ["services/features/watches/fan-out.ts", "feed.bytes > maxUnsentBytes", "false"],
    test: "test/services/features/watches/fan-out.test.ts",
  },
  {
    rule: "W4",
    what: "the cursor of a quiet watch stands still",
    edit: [delivery, "if (this.#queue.size === 0 && !this.#isOver) this.cursor = this.#nextCursor();", ""],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W5",
    what: "a watch does not ask a new leader for the last changes",
    edit: ["machines/watch/machine.ts", 'initial: "inheriting"', 'initial: "replaying"'],
    test: "test/services/features/lists/limits.test.ts",
  },
  {
    rule: "W5",
    what: "a new leader reports no change of its predecessor",
    edit: ["services/features/watches/recent-writes.ts", "const newestOld =", "return []; $&"],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W6",
    what: "watches reconnect without a random delay",
    edit: [catchUp, "this.#ports.random.below(maxJitterMs)", "0"],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W7",
    what: "a leader keeps a silent watch",
    edit: ["services/features/watches/watches.ts", "if (untilMs < now)", "if (false)"],
    test: "test/services/features/watches/rules.test.ts",
  },
  {
    rule: "W8",
    what: "a cursor passes the events that are still queued",
    edit: [delivery, "this.#cursors.at(first.place)", "this.#nextCursor()"],
    test: "test/services/features/lists/cursors.test.ts",
  },
  {
    rule: "W8",
    what: "a cursor has a position during a comparison",
    edit: [delivery, "&& (this.place?.position ?? 0) >= this.comparedUpTo", ""],
    test: "test/services/features/watches/rules.test.ts",
  },
];

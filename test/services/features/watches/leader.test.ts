/** The leader's list of watchers. */
import { expect, it } from "vitest";
import { internalGet } from "#services/consensus/leader/operation";
import type { Result } from "#services/consensus/leader/results";
import { RecentWrites } from "#services/features/watches/recent-writes";
import { PerUserLimit } from "#services/runtime/per-user-limit";
import { Watches } from "#services/features/watches/watches";
import { VirtualClock } from "#test/support/virtual-clock";
import { objectOf } from "../../runtime/fakes.ts";

it("one user can take all its watches, and others still get theirs", () => {
  const shares = new PerUserLimit(2);
  expect(["a", "a", "a", "b"].map((user) => shares.acquire(user))).toEqual([true, true, false, true]);
  shares.release("a");
  expect([shares.acquire("a"), shares.acquire("a")]).toEqual([true, false]);
});

it.each([0, 50])(
  "who renews a watch is told of what that request selects: only its rights were checked; linger %i ms",
  (lingerMs) => {
    const watches = new Watches({
      clock: new VirtualClock(),
      leader: {
        epoch: 1,
        replication: {
          unsettled: new Map(),
          seq: () => 0,
          isSettled: () => true,
          isCopied: () => true,
          isStable: () => true,
          isServing: () => true,
        },
        respondConfirmed: (operation, result) => operation.respond(result),
        ...{
          submit: () => undefined,
          writer: {} as never,
          hold: () => false,
          repairKey: () => undefined,
        },
      },
      previousEpoch: 0,
      recent: new RecentWrites(() => true),
      maxReplyBytes: () => 0,
      visibleValue: ({ value }) => value,
    });
    const told: string[] = [];
    const answers: Result[] = [];
    const watch = (prefix: string, id = "w"): void =>
      watches.watch({
        request: {
          ...internalGet,
          key: prefix,
          value: Buffer.from(JSON.stringify({ id, start: "", end: "", values: true, isOver: false, lingerMs })),
        },
        deadline: 1000,
        respond: (answer) => void answers.push(answer),
        sendChange: ({ key }) => void told.push(`${prefix} gets ${key}`),
      });
    watch("secret/");
    watches.settled(objectOf("secret/1", 1, 1), false);
    watch("public/");
    watches.settled(objectOf("secret/2", 1, 2), false);
    watches.settled(objectOf("public/1", 1, 3), false);
    watch("other/");
    expect([told, answers.map(({ code }) => code)]).toEqual([
      ["secret/ gets secret/1", "public/ gets public/1"],
      ["ok", "ok", "ok"],
    ]);

    // A client retries UNAVAILABLE in silence, so the refusal at the limit must have a code that ends the watch.
    for (let n = 0; n < 10_000; n += 1) watch("many/", `w${n}`);
    expect(answers.slice(-2)).toMatchObject([
      { code: "ok" },
      { code: "INVALID_ARGUMENT", message: expect.stringContaining("10000") },
    ]);
  },
);

/** All requests and waits of a call share its deadline and its signal. */
import { expect, it } from "vitest";
import { Call } from "#actors/storage/call";
import { untilUncontested } from "#actors/storage/shared-key";
import { QuorateError } from "#common/errors";
import { codeOf } from "#test/support/test-cluster";
import { VirtualClock } from "#test/support/virtual-clock";

it("gives each request the time that is left, and ends its waits", async () => {
  const [clock, controller] = [new VirtualClock(), new AbortController()];
  const { signal } = controller;
  const [timed, untimed] = [new Call(clock, { timeoutMs: 100 }), new Call(clock, { signal })];
  const waits = [timed, untimed].map((call) => codeOf(call.wait(new Promise(() => undefined))));
  await clock.advance(40);
  expect([timed.next(), untimed.outOfTurn().next(), untimed.outOfTurn().leftMs]).toEqual([
    { timeoutMs: 60 },
    { signal },
    59_960,
  ]);
  await clock.advance(60);
  controller.abort();
  expect(await Promise.all([...waits, codeOf(() => timed.next())])).toEqual(["TIMEOUT", "CANCELLED", "TIMEOUT"]);
});

it.each([
  ["PRECONDITION_FAILED", [0, 1, 4, 11, 26, 57, 120, 183]],
  ["UNKNOWN_OUTCOME", [0]],
] as const)("tries a change of a shared key that fails with %s at %j", async (code, expected) => {
  const clock = new VirtualClock();
  const call = new Call(clock, { timeoutMs: 247 });
  const times: number[] = [];
  const random = { below: (limit: number) => limit - 1 } as never;
  const ended = codeOf(
    untilUncontested({ clock, random }, call, async () => {
      if (times.push(247 - call.leftMs) < 20) throw new QuorateError(code, "refused");
    }),
  );
  await clock.advance(1000);
  expect([times, await ended]).toEqual([expected, code]);
});

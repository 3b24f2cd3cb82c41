/** The calls for one key take turns. */
import { expect, it } from "vitest";
import { Queues } from "#actors/storage/queues";
import { VirtualClock } from "#test/support/virtual-clock";

it("lets no call pass a running one because another has given up, and forgets an empty queue", async () => {
  const [queues, clock] = [new Queues(), new VirtualClock()];
  const said: string[] = [];
  const join = () => queues.join("k", () => said.push("empty"));
  const [first, second, third] = [join(), join(), join()];
  void third.before?.then(() => said.push("third"));
  for (const [place, expected] of [
    [second, []],
    [first, ["third"]],
    [third, ["empty"]],
  ] as const) {
    place.leave();
    await clock.settle();
    expect(said.splice(0)).toEqual(expected);
  }
  expect(join().before).toBeUndefined();
});

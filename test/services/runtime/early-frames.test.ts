/** How much of a turn's early messages shares one frame. */
import { expect, it } from "vitest";
import { Outbox } from "#services/runtime/outbox";
import { VirtualClock } from "#test/support/virtual-clock";
import { FakeBus, FakeStorage, objectOf } from "./fakes.ts";

it("values of 4 KiB go to each of two followers 19 at a time, and to a client 10 at a time", () => {
  const bus = new FakeBus();
  const outbox = new Outbox({ bus, clock: new VirtualClock(), storage: new FakeStorage(), onSent: () => undefined });
  const object = objectOf("k", 1, 1, "v".repeat(4096));
  for (let req = 0; req < 19; req += 1)
    for (const to of ["b", "c"]) outbox.sendEarly({ type: "put", ensemble: "e", from: "a", to, req, epoch: 1, object });
  for (let id = 0; id < 10; id += 1) outbox.replyEarly("client", { type: "response", id, value: object.value });
  expect(bus.published.map(({ messages }) => messages.length)).toEqual([19, 19, 10]);
});

/** Runs the example in docs/examples/tickets. */
import { expect, it, onTestFinished } from "vitest";
import { deferred } from "#test/actors/support";
import { useTestCluster } from "#test/support/test-cluster";
import { type Bank, holdMs, openTickets, type Seat } from "../../../docs/examples/tickets/tickets.ts";

const cluster = useTestCluster("tickets");

async function open(bank: Bank) {
  const client = await cluster().connect();
  const tickets = openTickets(client.ensemble<Seat>("tickets"), bank);
  const working = tickets.orders.work({ signal: new AbortController().signal });
  onTestFinished(() => client.close().then(() => working));
  return tickets;
}

it("a hold expires although it was renamed, and a sold seat does not", async () => {
  const { hold, rename, buy } = await open(() => Promise.resolve());
  expect([await hold("1", "1A", "ann"), await hold("2", "1B", "ann"), await hold("3", "1A", "bob")]).toEqual([
    "held",
    "held",
    "taken",
  ]);
  expect([await buy("2", "1B"), await buy("2", "1B"), await buy("3", "1A")]).toEqual([
    "confirmed",
    "confirmed",
    "not held",
  ]);
  await cluster().advance(0.9 * holdMs);
  expect([await rename("1", "1A", "eve"), await rename("2", "1B", "eve")]).toEqual(["renamed", "renamed"]);
  await cluster().advance(0.2 * holdMs);
  expect([await hold("4", "1A", "bob"), await hold("5", "1B", "bob")]).toEqual(["held", "taken"]);
});

it("a guest has five requests a minute", async () => {
  const { hold } = await open(() => Promise.resolve());
  const results = await Promise.all([1, 2, 3, 4, 5, 6].map((n) => hold(`r${n}`, `2${n}`, "ida")));
  await cluster().advance(61_000);
  expect([results.filter((one) => one === "held").length, await hold("r7", "27", "ida")]).toEqual([5, "held"]);
});

it("a charge that outlasts the hold is refunded", async () => {
  const [charging, answer] = [deferred(), deferred()];
  const bookings = new Map<unknown, number>();
  const { hold, buy } = await open(({ key, cents }) => (bookings.set(key, cents), charging.resolve(), answer.promise));
  await hold("late", "3A", "kim");
  const buying = buy("late", "3A");
  await charging.promise;
  await cluster().advance(2 * holdMs);
  answer.resolve();
  expect([await buying, [...bookings.values()]]).toEqual(["refunded", [5000, -5000]]);
});

/** Runs the example in docs/examples/billing. */
import { expect, it, onTestFinished } from "vitest";
import { all, day, deferred, ensemble, operatorOf, until } from "#test/actors/support";
import { codeOf, useTestCluster } from "#test/support/test-cluster";
import { onWebhook, openSubscriptions, type Outside, reconcile } from "../../../docs/examples/billing/billing.ts";
import { addMonths, type Debit, type Verdict } from "../../../docs/examples/billing/subscription.ts";

const cluster = useTestCluster(ensemble);

/** Starts the subscription "a". The bank books each debit, and then lets `answer` decide what its caller hears. */
async function subscribe(answer: (debit: Debit) => unknown = () => undefined) {
  const client = await cluster().connect();
  const store = client.ensemble(ensemble);
  const operator = operatorOf({ store, name: "subscription" });
  const now = (): number => operator.records.clock.wall();
  const ledger = new Map<string | undefined, Debit & { at: number }>();
  const reminders = new Set<string | undefined>();
  const reversed = new Set<number>();
  const outside: Outside = {
    orderDebit: async (debit, key) => {
      ledger.set(key, { ...debit, at: now() });
      await answer(debit);
    },
    findDebit: async (key) => ledger.get(key),
    reverseDebit: async ({ debit }) => void reversed.add(debit),
    remind: async (_, key) => void reminders.add(key),
  };
  await store.clear({ prefix: "actors/subscription/" });
  const subscriptions = openSubscriptions(outside, { store, onError: () => undefined });
  const working = subscriptions.work({ signal: new AbortController().signal });
  onTestFinished(() => client.close().then(() => working));
  const startsAt = now();
  await subscriptions.start("a", { input: { customer: "a", cents: 900, startsAt } });
  const tell = (type: Verdict["type"], debit: number) =>
    onWebhook(subscriptions, { id: `${type} ${debit}`, customer: "a", verdict: { type, debit } });
  const pending = () => subscriptions.waitFor("a", (snapshot) => snapshot.matches({ collecting: "pending" }));
  return { subscriptions, outside, operator, ledger, reminders, reversed, startsAt, tell, pending };
}

it("a year has twelve charges, each in its week, although each webhook comes twice", async () => {
  const { subscriptions, ledger, startsAt, tell, pending } = await subscribe();
  for (let week = 0; week < 52; week += 1) {
    await cluster().advance(7 * day);
    if ((await subscriptions.get("a"))?.value === "active") continue;
    const { debit } = (await pending()).context;
    await Promise.all([tell("SETTLED", debit), tell("SETTLED", debit)]);
  }
  const weeksLate = Array.from(ledger.values(), ({ at }, month) => (at - +addMonths(startsAt, month)) / (8 * day));
  expect(weeksLate.map(Math.floor)).toEqual(Array.from({ length: 12 }, () => 0));
  expect((await subscriptions.get("a"))?.context.paid).toHaveLength(12);
});

it("three returned debits bring three reminders and a suspension", async () => {
  const { subscriptions, reminders, tell, pending } = await subscribe();
  for (const debit of [1, 2, 3]) {
    await pending();
    expect(await codeOf(tell("SETTLED", debit - 1))).toBe("EVENT_IGNORED");
    await tell("RETURNED", debit);
    await cluster().advance(3 * day);
  }
  await until(() => reminders.size === 3);
  expect((await subscriptions.get("a"))?.value).toBe("suspended");
});

it("the reconciliation reverses a debit that was skipped, and keeps one whose webhook was faster than the answer", async () => {
  const busy = Object.assign(new Error("try later"), { status: 503, retryAfter: 3600 });
  const { subscriptions, outside, operator, ledger, reversed, tell } = await subscribe(({ debit }) =>
    debit === 1 ? Promise.reject(busy) : deferred().promise,
  );
  await until(() => operator.resolve("skip"));
  await subscriptions.waitFor("a", (snapshot) => snapshot.matches("dunning"));
  await cluster().advance(3 * day);
  await until(() => ledger.size === 2);
  await tell("SETTLED", 2);
  expect(await all(subscriptions.drops())).toHaveLength(2);
  await reconcile(subscriptions, outside);
  expect([[...reversed], await all(subscriptions.drops())]).toEqual([[1], []]);
});

it("the reconciliation leaves the debit of a former subscription with the same id to a person", async () => {
  const { subscriptions, outside, ledger, reversed, startsAt, tell } = await subscribe(() => deferred().promise);
  await until(() => ledger.size === 1);
  await tell("SETTLED", 1);
  await subscriptions.delete("a");
  await subscriptions.start("a", { input: { customer: "a", cents: 2000, startsAt: startsAt + 30 * day } });
  await reconcile(subscriptions, outside);
  expect([reversed.size, (await all(subscriptions.drops())).length]).toEqual([0, 1]);
});

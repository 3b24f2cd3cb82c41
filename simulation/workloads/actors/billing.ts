/**
 * Runs subscriptions in the processes of the workload `actors`. It checks that no renewal precedes its date, that the
 * bank never sees more than the rate, and that each charge and each coupon is either booked or listed as a drop.
 */
import type { AnyStateMachine } from "xstate";
import { createDurable } from "#actors/calls/durable";
import type { DurableKind, DurableOptions, Effect } from "#actors/types";
import { InvariantError } from "#common/errors";
import type { Clock } from "#protocol/ports";
import type { SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { answer, dispatcherIn } from "../gateway/gateways.ts";
import { codeOf, count, type Loss, pause, type Stage } from "../stage.ts";
import type { Shop } from "./customer.ts";
import { patienceMs, type SubscriptionContext, subscriptionMachine } from "./subscription.ts";

type Subscriptions = DurableKind<AnyStateMachine>;

interface Subscription {
  readonly dates: readonly number[];
  /** The ids of the charges that have moved money, and of the acknowledged coupons. */
  readonly charges: Set<string>;
  readonly coupons: string[];
  isStarted: boolean;
  isRolledBack: boolean;
}

const rate = { limit: 3, perMs: 1000 };
/** A window is shorter by the difference between the workers' clocks, so their usual seconds would leave no check. */
const workerSkewMs = 50;
/** All dates are multiples of this, so that many charges fall due together. */
const periodMs = 3000;
/** With more open subscriptions, the backlog of a long run would outlast its end. */
const maxBacklog = 12;

export class Billing {
  readonly #shop: Shop;
  readonly #stage: Stage;
  readonly #subscriptions = new Map<string, Subscription>();
  /** The ids of the charges and coupons that a reconciliation has found in the list of drops. */
  readonly #dropped = new Set<string>();
  readonly #acknowledged = new Set<string>();
  #beginsMs: number[] = [];
  #wallAtZeroMs: number | undefined;

  constructor(shop: Shop) {
    this.#shop = shop;
    this.#stage = shop.stage;
    shop.stage.lossListeners.push({ ended: (loss) => this.#excuse(loss) });
  }

  work(client: SimulatedClient, random: SeededRandom): Promise<void> {
    const { cluster } = this.#stage;
    const own = client.clock;
    const offsetMs = (this.#wallAtZeroMs ??= own.wall() - cluster.nowMs) + random.below(workerSkewMs);
    const clock: Clock = {
      now: own.now.bind(own),
      wall: () => Math.floor(cluster.nowMs + offsetMs),
      setTimer: own.setTimer.bind(own),
      clearTimer: own.clearTimer.bind(own),
      defer: own.defer.bind(own),
    };
    return this.#open(client, random, clock).work({
      signal: new AbortController().signal,
      sessionTtlMs: 3000,
      concurrency: 4,
    });
  }

  /** Starts subscriptions, sends them coupons through a gateway, and reconciles the drops. */
  async sell(client: SimulatedClient, random: SeededRandom): Promise<void> {
    const actors = this.#open(client, random);
    // The process has a second dispatcher for the accounts, and each names its clients after the process.
    const dispatcher = dispatcherIn(this.#stage, { ...client, name: `${client.name}-billing` }, random);
    for (let round = 0; !this.#stage.isHealed; round += 1) {
      const name = `plan-${client.name}-${round}-`;
      if (this.#subscriptions.size < maxBacklog + this.#stage.cluster.nowMs / periodMs)
        await this.#start(actors, name, Math.floor(client.clock.wall() / periodMs) + random.below(2));
      const [id, { coupons }] = random.pick([...this.#subscriptions].slice(-6));
      const event = { type: "COUPON", id: `coupon of ${name}` };
      const { error } = await answer(dispatcher, "actor-send", { name: "subscription", id, event, once: event.id });
      if (error === undefined) coupons.push(event.id);
      if (random.chance(0.4)) await this.#reconcile(actors).catch(codeOf);
      await pause(client, random.exponential(700));
    }
  }

  /** Audits the subscriptions that have ended. @returns the work that is left, or "". */
  async audit(client: SimulatedClient): Promise<string> {
    const actors = this.#open(client, this.#stage.random("billing/audit"));
    for (const [id, subscription] of this.#subscriptions) {
      const snapshot = await actors.get(id);
      if (snapshot?.status === "active") return `progress: ${id} is still ${JSON.stringify(snapshot.value)}`;
      if (snapshot === undefined && subscription.isStarted && !subscription.isRolledBack) return `vanished: ${id}`;
      if (snapshot !== undefined) await this.#check(actors, id, subscription, snapshot.context as SubscriptionContext);
      this.#subscriptions.delete(id);
    }
    return "";
  }

  async #check(actors: Subscriptions, id: string, known: Subscription, { taken }: SubscriptionContext): Promise<void> {
    const found = (what: string): void => this.#stage.found("actors", what);
    const dates = [...known.dates];
    for await (const { at, event } of actors.history(id)) {
      const earlyMs = event.type.includes("renewal") ? (dates.shift() ?? Infinity) - at.getTime() : 0;
      if (earlyMs > 0) found(`date: ${id} is renewed ${earlyMs} ms early`);
    }
    await this.#reconcile(actors);
    count(this.#shop.counts, "subscriptions ended");
    if (known.isRolledBack) return;
    if (known.charges.size > known.dates.length) found(`ledger: ${id} has ${known.charges.size} charges`);
    for (const one of [...known.charges, ...known.coupons])
      if (!taken.includes(one) && !this.#dropped.has(one)) found(`drop: ${one} is neither booked by ${id} nor listed`);
    for (const coupon of known.coupons)
      if (taken.includes(coupon) && this.#dropped.has(coupon)) found(`drop: ${coupon} is both booked and listed`);
  }

  async #start(actors: Subscriptions, id: string, period: number): Promise<void> {
    const dates = [period * periodMs, (period + 1) * periodMs];
    const subscription: Subscription = {
      dates,
      charges: new Set(),
      coupons: [],
      isStarted: false,
      isRolledBack: false,
    };
    this.#subscriptions.set(id, subscription);
    subscription.isStarted = typeof (await actors.start(id, { input: dates }).catch(codeOf)) !== "string";
  }

  async #reconcile(actors: Subscriptions): Promise<void> {
    const isSameEra = this.#stage.sameEra();
    const gone = new Set(this.#acknowledged);
    for await (const { id, actor, effect, value } of actors.drops()) {
      if (gone.has(id) && isSameEra()) this.#stage.found("actors", `drop: ${id} of ${actor} is listed again`);
      this.#dropped.add(effect ?? (value as { readonly id: string }).id);
      await actors.acknowledgeDrop(id);
      if (isSameEra()) this.#acknowledged.add(id);
      count(this.#shop.counts, "drops acknowledged");
    }
  }

  async #charge(client: SimulatedClient, random: SeededRandom, { id, actor }: Effect): Promise<string> {
    const { outside, counts } = this.#shop;
    const { nowMs } = this.#stage.cluster;
    this.#beginsMs = [...this.#beginsMs.filter((atMs) => atMs > nowMs - rate.perMs + workerSkewMs), nowMs];
    if (this.#beginsMs.length === rate.limit) count(counts, "rate reached");
    if (this.#beginsMs.length > rate.limit)
      this.#stage.found("actors", `rate: charges begin at ${this.#beginsMs.join(", ")}`);
    const charges = this.#subscriptions.get(actor)?.charges;
    if (outside.has("effectThrows") && charges?.has(id) !== true && random.chance(0.6)) throw new Error("try later");
    charges?.add(id);
    if (outside.has("effectHangs") && random.chance(0.6)) await new Promise(() => undefined);
    await pause(client, outside.has("effectIsLate") ? random.below(2 * patienceMs) : random.exponential(50));
    return id;
  }

  #excuse({ keys }: Loss): void {
    const isLost = (part: string): boolean => [...keys].some((key) => key.includes(part));
    for (const [id, subscription] of this.#subscriptions) subscription.isRolledBack ||= isLost(id);
    if (isLost("subscription/rate/")) this.#beginsMs = [];
    if (isLost("subscription/drops/")) this.#acknowledged.clear();
  }

  #open(client: SimulatedClient, random: SeededRandom, clock: Clock = client.clock): Subscriptions {
    const machine = subscriptionMachine(clock, (effect) => this.#charge(client, random, effect));
    const error = (cause: unknown): void => {
      if (cause instanceof InvariantError) this.#stage.found("crash", `${client.name}: ${cause.stack}`);
    };
    const options: DurableOptions = {
      store: client.ensemble as DurableOptions["store"],
      effects: { charge: { rate, attempts: 2, timeoutMs: 4000, retryAfterMs: () => 100 } },
    };
    const reporter = { error, warn: () => undefined, log: () => undefined };
    return createDurable(machine, options, { clock, random, reporter, describe: ({ id }) => id, workers: undefined });
  }
}

/** A process that opens accounts and sends them events: directly, or as stored events, as a gateway does. */
import type { AnyMachineSnapshot, AnyStateMachine } from "xstate";
import type { DurableKind } from "#actors/types";
import type { Dispatcher } from "#gateway/dispatcher";
import type { SimulatedClient } from "../../cluster.ts";
import type { SeededRandom } from "../../random.ts";
import { answer, dispatcherIn } from "../gateway/gateways.ts";
import { codeOf, count, pause, type Stage } from "../stage.ts";
import { type AccountContext, type AccountEvent, idleMs } from "./account.ts";
import type { Account, Input } from "./audit.ts";
import type { Outside } from "./outside.ts";

/** What the customers of a run share. */
export interface Shop {
  readonly stage: Stage;
  readonly outside: Outside;
  /** The accounts that nobody has tried to delete, by id. */
  readonly accounts: Map<string, Account>;
  /** The accounts that somebody has tried to delete. */
  readonly deleted: Account[];
  readonly counts: Record<string, number>;
}

/** The wall clocks of two processes differ by less than this, unless a fault has changed one. */
const skewMs = 4100;
/** With more inputs, an account's first steps could leave its history. */
const maxInputs = 10;
const attempts = 3;

export class Customer {
  readonly #shop: Shop;
  readonly #client: SimulatedClient;
  readonly #actors: DurableKind<AnyStateMachine>;
  readonly #dispatcher: Dispatcher;
  readonly #random: SeededRandom;
  #opened = 0;

  constructor(shop: Shop, client: SimulatedClient, actors: DurableKind<AnyStateMachine>, random: SeededRandom) {
    this.#shop = shop;
    this.#client = client;
    this.#actors = actors;
    this.#random = random;
    this.#dispatcher = dispatcherIn(shop.stage, client, random);
  }

  async run(): Promise<void> {
    const { stage, accounts } = this.#shop;
    const random = this.#random;
    for (; !stage.isHealed; await pause(this.#client, random.exponential(800))) {
      // Only accounts that keep their id are shared, because a late event could reach the next account of an id.
      const shared = [...accounts.values()].filter(({ id, isStarted }) => isStarted && id.startsWith("kept")).slice(-4);
      const id = `${this.#client.name}-${this.#opened}-`;
      if (shared.length > 0 && random.chance(0.5)) await this.#use(random.pick(shared), -Infinity);
      else if (random.chance(0.8)) await this.#open(`kept-${id}`);
      else await this.#reuse(`reused-${id}`);
    }
  }

  /** Opens and uses an account, deletes it, and opens another one with the same id and the same idempotency keys. */
  async #reuse(id: string): Promise<void> {
    const { stage, accounts, deleted, counts } = this.#shop;
    if (!(await this.#open(id))) return;
    // Right after a payment has ended, its receipt is still pending.
    const hasPaid = ({ context }: AnyMachineSnapshot): boolean => (context as AccountContext).queue.length === 0;
    if (this.#random.chance(0.5)) await this.#actors.waitFor(id, hasPaid, { timeoutMs: 1000 }).catch(codeOf);
    deleted.push(accounts.get(id) as Account);
    accounts.delete(id);
    const { losses } = stage;
    if ((await this.#actors.delete(id).catch(codeOf)) !== undefined || losses !== stage.losses) return;
    count(counts, "reused ids");
    await this.#open(id);
  }

  /** @returns whether no call can still take effect. */
  async #open(id: string): Promise<boolean> {
    const { stage, accounts, counts } = this.#shop;
    const account: Account = {
      id,
      name: `${id}${(this.#opened += 1)}`,
      inputs: [],
      isStarted: false,
      isRolledBack: false,
    };
    const sentMs = stage.cluster.nowMs;
    accounts.set(id, account);
    if (typeof (await this.#actors.start(id, { input: account.name, timeoutMs: 3000 }).catch(codeOf)) === "string")
      return false;
    account.isStarted = true;
    count(counts, "accounts");
    await this.#use(account, sentMs + idleMs - skewMs);
    return account.inputs.every(({ state }) => state !== "open");
  }

  /** @param openUntilMs the time before which the account cannot have closed. */
  async #use(account: Account, openUntilMs: number): Promise<void> {
    const { stage, counts } = this.#shop;
    const random = this.#random;
    for (let left = random.between(1, 3); left > 0 && account.inputs.length < maxInputs; left -= 1) {
      const once = `input-${account.inputs.length}`;
      const event = this.#drawEvent(`${account.name}/${once}`);
      const input: Input = { event, state: "open", isInTime: false };
      const { losses } = stage;
      const wasLosing = stage.isLosing;
      account.inputs.push(input);
      const state = await this.#deliver(account.id, event, once);
      count(counts, `inputs ${state}`);
      if (losses === stage.losses && !wasLosing) input.state = state;
      input.isInTime = event.type === "PAY" && stage.cluster.nowMs < openUntilMs;
      await pause(this.#client, random.exponential(150));
    }
  }

  #drawEvent(id: string): AccountEvent {
    const { outside } = this.#shop;
    const random = this.#random;
    const type = random.pick(["NOTE", "FORWARD"] as const);
    if (outside.has("eventThrows") && random.chance(0.5)) return { type, id };
    if (random.chance(0.3)) return { type, id, text: "hello" };
    const euros = random.between(1, 99);
    const reply = random.chance(0.75) ? "confirmation" : random.pick(["refusal", "refusal", "connection"] as const);
    outside.orders.set(id, { id, euros, answer: reply, charges: new Set(), receipts: new Set(), isDisturbed: false });
    return { type: "PAY", id, euros };
  }

  /** Repeats a call with the same `once` while its outcome is unknown. */
  async #deliver(id: string, event: AccountEvent, once: string): Promise<Input["state"]> {
    for (let attempt = 1; attempt <= attempts; attempt += 1) {
      // Only a call without a timeout of its own has time left to find out whether a lost commit was stored.
      const options = this.#random.chance(0.3) ? { once, timeoutMs: 1500 } : { once };
      const code = this.#random.chance(0.5)
        ? await this.#actors.send(id, event, options).then(() => undefined, codeOf)
        : (await answer(this.#dispatcher, "actor-send", { name: "account", id, event, once })).error?.code;
      if (code === undefined) return "acknowledged";
      if (code !== "UNKNOWN_OUTCOME") return attempt === 1 ? "refused" : "open";
    }
    return "open";
  }
}

/**
 * The workload `actors`: accounts pay through a bank, while workers and callers die, effects fail, and changed code is
 * rolled out. In the end all work has finished, and the bank's ledger equals what the accounts say or report.
 * A deleted account leaves a drop for all that it still owed.
 * In half of the runs, the same processes also bill subscriptions: see billing.ts. In half, the accounts are indexed.
 */
import type { AnyStateMachine } from "xstate";
import { Call } from "#actors/storage/call";
import { createDurable } from "#actors/calls/durable";
import { checkedAddress } from "#actors/storage/operations";
import { detailsOf, failingAddresses, historyOf } from "#actors/calls/overview";
import { Records } from "#actors/storage/records";
import type { DurableKind, DurableOptions } from "#actors/types";
import { InvariantError } from "#common/errors";
import type { SimulatedClient } from "../../cluster.ts";
import { allFaultKinds, type Fault } from "../../faults.ts";
import type { SeededRandom } from "../../random.ts";
import { planApplicationFaults } from "../draws.ts";
import { Fleet } from "../fleet.ts";
import { codeOf, count, type Loss, pause, type Stage } from "../stage.ts";
import type { Workload, WorkloadKind } from "../workload.ts";
import { accountMachine, chargingStates, declinedStatus, type Edition } from "./account.ts";
import { type Account, audit, type Evidence, unfinishedWork } from "./audit.ts";
import { Billing } from "./billing.ts";
import { Customer, type Shop } from "./customer.ts";
import { auditDeletions } from "./deletion-audit.ts";
import { auditIndex, termsOf } from "./index-audit.ts";
import { loseCommits } from "./lost-commits.ts";
import { Outside } from "./outside.ts";

export const actors: WorkloadKind = {
  brings: [
    "callerDies",
    "callerPauses",
    "callerClock",
    "workerDies",
    "workerPauses",
    "effectThrows",
    "effectHangs",
    "effectIsLate",
    "eventThrows",
    "deploy",
    "lostCommits",
  ],
  tolerates: allFaultKinds,
  plan: planApplicationFaults,
  create: (stage) => new Accounts(stage),
};

const charges = ["inCents", "inEuros", "checkout"] as const;
/** The time within which the accounts must finish. It covers the longest backoff, and the report of a hung effect. */
const finishWithinMs = 120_000;
/** A timer that a caller has set follows that caller's clock, so a wrong one delays the end of the run by this much. */
const fastClockMs = 20_000;

const isPassing = (error: unknown): boolean => (error as { readonly status?: number }).status !== declinedStatus;

class Accounts implements Workload, Shop {
  readonly stage: Stage;
  readonly counts: Record<string, number> = {};
  readonly accounts = new Map<string, Account>();
  readonly deleted: Account[] = [];
  readonly outside: Outside;
  readonly #billing: Billing | undefined;
  readonly #workers: Fleet;
  readonly #customers: Fleet;
  readonly #effects: NonNullable<DurableOptions["effects"]>;
  readonly #isIndexed: boolean;
  /** The code that a starting process gets. */
  #edition: Edition;

  constructor(stage: Stage) {
    const drawn = stage.random("actors");
    const haveCallersActions = drawn.chance(0.75);
    this.stage = stage;
    this.outside = new Outside(stage, this.counts);
    this.#edition = {
      version: 1,
      charge: drawn.pick(charges),
      state: "charging",
      screens: false,
      reviews: false,
      hasFamily: drawn.chance(0.4),
    };
    const policy = { attempts: drawn.between(1, 3), timeoutMs: drawn.pick([1000, 5000]), retryIf: isPassing };
    this.#effects = drawn.chance(0.8) ? { "*": policy, receipt: { attempts: Infinity } } : {};
    this.#isIndexed = stage.random("actors/index").chance(0.5);
    this.#billing = stage.random("billing").chance(0.5) ? new Billing(this) : undefined;
    this.#workers = new Fleet(stage, {
      role: "worker",
      name: "worker",
      size: 2,
      main: (client, random) =>
        Promise.all([
          this.#open(client, random, true).work({ signal: new AbortController().signal, sessionTtlMs: 3000 }),
          this.#billing?.work(client, random),
        ]),
    });
    this.#customers = new Fleet(stage, {
      role: "caller",
      name: "customer",
      size: 2,
      main: (client, random) =>
        Promise.all([
          new Customer(this, client, this.#open(client, random, haveCallersActions), random).run(),
          this.#billing?.sell(client, random),
        ]),
    });
    stage.lossListeners.push({ ended: (loss) => this.#excuse(loss) });
  }

  begin(): void {
    this.#workers.start();
    this.#customers.start();
  }

  inflict({ id, kind, forMs }: Fault): void {
    const random = this.stage.random(`actors/${id}`);
    if (kind === "deploy") {
      const { version } = this.#edition;
      const edit = random.chance(0.4)
        ? { reviews: true }
        : { charge: random.pick(charges), version: version + random.below(2) };
      const moves = this.stage.random(`actors/${id}/move`);
      const move = moves.chance(0.3) && {
        state: moves.pick(chargingStates),
        screens: moves.chance(0.5),
        version: version + 1,
      };
      this.#edition = { ...this.#edition, ...edit, ...move };
      for (const fleet of [this.#workers, this.#customers]) fleet.roll(forMs, random);
    } else if (kind === "lostCommits") {
      const from = [...this.#workers.running, ...this.#customers.running].map(({ name }) => name);
      loseCommits(this.stage, from, random, () => count(this.counts, "commits lost"));
    } else if (kind === "callerClock") {
      const clock = this.#customers.running[0]?.clock;
      if (this.outside.has(kind)) return;
      clock?.jumpWall(fastClockMs);
      this.stage.after(forMs, () => clock?.jumpWall(-fastClockMs));
    }
    this.outside.inflict(kind, forMs);
  }

  async finish(): Promise<void> {
    const { stage } = this;
    const { cluster } = stage;
    const auditor = cluster.client("actor-auditor");
    const records = new Records(
      auditor.ensemble as DurableOptions["store"],
      "account",
      auditor.clock,
      stage.random("actors/audit"),
    );
    this.#customers.stop();
    const waiting = new Map(
      [...this.accounts.values()].map((account) => [account, `progress: ${account.id} is never read`]),
    );
    stage.run(auditor, async () => {
      for (let pauseMs = 1000; waiting.size > 0; await pause(auditor, (pauseMs *= 1.2)))
        for (const account of waiting.keys()) {
          const left = await this.#check(account, records);
          if (left === "") waiting.delete(account);
          else waiting.set(account, left);
        }
    });
    let unbilled = "progress: the subscriptions are never read";
    stage.run(auditor, async () => {
      for (let pauseMs = 1000; unbilled !== ""; await pause(auditor, (pauseMs *= 1.2)))
        unbilled =
          (await this.#billing
            ?.audit(auditor)
            .catch((error: unknown) => `vanished: the subscriptions cannot be read: ${codeOf(error)}`)) ?? "";
    });
    let unlisted = "progress: the deleted accounts are never audited";
    stage.run(auditor, async () => {
      for (let pauseMs = 1000; unlisted !== ""; await pause(auditor, (pauseMs *= 1.2)))
        unlisted = await auditDeletions(this, records).catch(
          (error: unknown) => `vanished: the drops cannot be read: ${codeOf(error)}`,
        );
    });
    await cluster.runUntil(
      cluster.nowMs + finishWithinMs,
      () => waiting.size === 0 && unbilled === "" && unlisted === "",
    );
    for (const left of [unbilled, unlisted, ...waiting.values()])
      if (left !== "") stage[left.startsWith("progress:") ? "missed" : "found"]("actors", left);
    if (this.#isIndexed) await this.#checkIndex(auditor, records);
    auditor.clock.kill();
    this.#workers.stop();
  }

  async #checkIndex(auditor: SimulatedClient, records: Records): Promise<void> {
    const { stage } = this;
    let result = "TIMEOUT" as string[] | string;
    stage.run(auditor, async () => {
      while (typeof (result = await auditIndex(records).catch(codeOf)) === "string") await pause(auditor, 1000);
    });
    await stage.cluster.runUntil(stage.cluster.nowMs + finishWithinMs, () => typeof result !== "string");
    count(this.counts, "indexes compared");
    for (const what of typeof result === "string" ? [`index: it cannot be read: ${result}`] : result)
      stage.found("actors", what);
  }

  /** Audits an account if it has finished. @returns the work that it has left, or "". */
  async #check(account: Account, records: Records): Promise<string> {
    const evidence = await evidenceOf(records, account.id).catch(codeOf);
    if (evidence === "NO_SUCH_ACTOR" && (!account.isStarted || account.isRolledBack)) return "";
    if (typeof evidence === "string") return `vanished: ${account.id} cannot be read: ${evidence}`;
    const left = unfinishedWork(evidence);
    if (left !== "") return left;
    count(this.counts, evidence.isFailing ? "reported as failing" : "closed");
    // A caller with a fast clock may fire a timer early.
    if (this.stage.nemesis.counts.callerClock > 0) for (const input of account.inputs) input.isInTime = false;
    for (const what of audit(account, evidence, this.outside.orders)) this.stage.found("actors", what);
    return "";
  }

  #excuse({ keys }: Loss): void {
    for (const account of [...this.accounts.values(), ...this.deleted]) {
      if (![...keys].some((key) => key.includes(account.id))) continue;
      account.isRolledBack = true;
      for (const input of account.inputs) input.state = "open";
    }
  }

  #open(client: SimulatedClient, random: SeededRandom, hasActions: boolean): DurableKind<AnyStateMachine> {
    const machine = accountMachine(this.#edition, this.outside.worldOf(client, random), hasActions);
    const { state } = this.#edition;
    const error = (cause: unknown): void => {
      if (cause instanceof InvariantError) this.stage.found("crash", `${client.name}: ${cause.stack}`);
      count(this.counts, "errors reported");
    };
    const options: DurableOptions = {
      store: client.ensemble as DurableOptions["store"],
      version: this.#edition.version,
      migrate: ({ value, context }) => ({
        value: chargingStates.some((one) => one === value) ? state : value,
        context,
      }),
      effects: this.#effects,
      index: this.#isIndexed ? termsOf : undefined,
    };
    const reporter = { error, warn: () => count(this.counts, "warnings"), log: () => undefined };
    return createDurable(machine, options, {
      clock: client.clock,
      random,
      reporter,
      describe: ({ id }) => id,
      workers: undefined,
    });
  }
}

async function evidenceOf(records: Records, id: string): Promise<Evidence> {
  const address = checkedAddress(id);
  const call = new Call(records.clock);
  const details = await detailsOf(records, address, call);
  const isFailing = (await failingAddresses(records)).some((failing) => failing.startsWith(address));
  const steps = details.status !== "active" || isFailing ? await historyOf(records, address, call) : [];
  return { details, steps, isFailing };
}

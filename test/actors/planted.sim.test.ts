/** The judge of the survival test finds planted bugs in the rules A1 to A4, and nothing without them. */
import { expect, it, vi } from "vitest";
import { Runtime } from "#actors/runtime";
import type { Step } from "#actors/step/step";
import { QuorateError } from "#common/errors";
import type { Atomic } from "#services/types/public-types";
import { useTestCluster } from "#test/support/test-cluster";
import { durable } from "#api/actors";
import { hasJobs, Ledger, orderMachine } from "./orders.ts";
import { ensemble, until } from "./support.ts";

const cluster = useTestCluster(ensemble);

interface Plant {
  readonly reminderMs?: number;
  /** Replaces a method of the library. */
  readonly patch?: () => void;
  /** Stands between the library and a commit whose answer is lost. */
  readonly afterLoss?: (error: QuorateError) => QuorateError;
  /** Returns whether a commit whose answer is lost has stored this key. */
  readonly stores?: (key: string) => boolean;
}

let runs = 0;

/** Runs 12 orders with two workers. Of five commits, one is lost, and one loses its answer. */
async function faultsWith(plant: Plant): Promise<string[]> {
  const { patch, afterLoss = (error) => error, stores = () => true } = plant;
  patch?.();
  const client = await cluster().connect();
  const real = client.ensemble(ensemble);
  let commits = 0;
  const atomic = (): Atomic => {
    const fate = (commits += 1) % 5;
    const commit = real.atomic();
    const [put, send] = [commit.put.bind(commit), commit.commit.bind(commit)];
    commit.put = (key, ...rest) => (fate !== 3 || stores(key) ? put(key, ...rest) : commit);
    commit.commit = async (options) => {
      if (fate !== 1 && fate !== 3) return send(options);
      if (fate === 3) await send(options);
      throw afterLoss(new QuorateError("UNKNOWN_OUTCOME", "the answer was lost"));
    };
    return commit;
  };
  const [ledger, name] = [new Ledger(), `orders${(runs += 1)}`];
  ledger.reminderMs = plant.reminderMs ?? ledger.reminderMs;
  const machine = orderMachine(ledger.record, ledger.reminderMs);
  const open = () => durable(machine, { store: { ...real, atomic }, name, onError: () => undefined });
  const workers = [open(), open()].map((orders) => orders.work({ signal: new AbortController().signal }));
  const orders = open();
  await Promise.all(Array.from({ length: 12 }, (_, n) => ledger.place(orders, String(n))));
  await until(async () => !(await hasJobs(real, name, Date.now())));
  const faults = await ledger.judge(orders);
  await client.close();
  await Promise.all(workers);
  return faults;
}

/** Replaces a method by one that gets the original, bound to its object. */
function wrap<T extends object>(
  prototype: T,
  name: keyof T & string,
  variant: (original: (...args: unknown[]) => unknown, ...args: never[]) => unknown,
): void {
  const original = prototype[name] as (...args: unknown[]) => unknown;
  vi.spyOn(prototype as Record<string, () => unknown>, name as string).mockImplementation(function (
    this: T,
    ...args: never[]
  ) {
    return variant(original.bind(this), ...args);
  });
}

const plants: Record<string, Plant> = {
  "A1: the jobs of a step are not in its commit": { stores: (key) => !/\/(steps|effects)\/.*\d$/.test(key) },
  "A2: an unknown outcome counts as a conflict": {
    afterLoss: () => new QuorateError("PRECONDITION_FAILED", "planted"),
  },
  "A3: an event fires timers that are not due": {
    // On a slow machine, the usual reminder is due before the first event arrives.
    reminderMs: 86_400_000,
    patch: () =>
      wrap(Runtime.prototype, "catchUp", (fire, step: Step, time: number, call: unknown) => {
        for (const job of step.record.jobs)
          if (job.kind === "timer") Object.assign(job, { due: Math.min(job.due, time) });
        return fire(step, time, call);
      }),
  },
  "A4: a failed effect becomes a new job": {
    patch: () =>
      wrap(
        Runtime.prototype,
        "failure",
        (fail, address: string, record: Step["record"], job: object, error: unknown) => {
          const step = { ...(fail(address, record, job, error) as object) };
          const seq = (record.seq += 1);
          Object.assign(job, { seq });
          return { ...step, payloads: new Map([[seq, { version: 1, value: "closed", context: {}, event: {} }]]) };
        },
      ),
  },
};

it("without a planted bug, the judge finds nothing", async () => {
  expect(await faultsWith({})).toEqual([]);
});

it.each(Object.entries(plants))("%s", async (name, plant) => {
  expect((await faultsWith(plant)).map((fault) => fault.slice(0, 2))).toContain(name.slice(0, 2));
});

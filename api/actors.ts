/** The entry `quorate/actors`: runs XState machines as actors whose state lives in an ensemble. See docs/guides/ACTORS.md. */
import { markClocks } from "#common/time-marks";
import "./wiring/text-globals.ts";
import process from "node:process";
import type { AnyStateMachine } from "xstate";
import { delayUntil } from "#actors/step/at";
import { framesOf } from "#actors/storage/diagnosis";
import { checkDurable, createDurable } from "#actors/calls/durable";
import { isNotice } from "#actors/errors";
import { statesWithInlineLogic } from "#actors/step/logic";
import { mergeMetrics } from "#actors/calls/metrics";
import type { Reporter } from "#actors/runtime";
import { runningEventTime, runningStepTime } from "#actors/step/step-time";
import type { DurableKind, DurableOptions } from "#actors/types";
import { isError } from "#common/realms";
import { redact } from "#common/secrets";
import { formatArgument, invalid } from "#services/rpc/arguments";
import type { CallOptions } from "#services/types/public-types";
import { chartDefinition } from "#visualizer/chart/definition";
import { actorTracer } from "./wiring/actor-spans.ts";
import { warnOnOverflow } from "./wiring/long-delays.ts";
import { systemClock, systemRandom } from "./wiring/system-ports.ts";
import { testTimeOf } from "./wiring/test-time.ts";

export { currentEffect } from "#actors/current-effect";
export type { DurableEffectName, DurableStatePath } from "#actors/machine-types";
export type {
  Dropped,
  DurableEffects,
  DurableKind,
  DurableOptions,
  Effect,
  EffectPolicy,
  ListedDrop,
  Migrate,
  SendOptions,
  WorkOptions,
} from "#actors/types";

/**
 * Returns the calls for the actors of a machine, without sending a request.
 * @throws QuorateError INVALID_ARGUMENT for a bad option, a machine of an XState before 5.31, one that needs a live
 *   process, or one with an inline action.
 * @example
 * const orders = durable(orderMachine, { store: client.ensemble("orders") });
 * void orders.work({ signal });
 * await orders.start("4711", { input: { total: 30 } });
 * await orders.send("4711", { type: "PAY" }, { once: paymentId });
 */
export function durable<M extends AnyStateMachine>(machine: M, options: DurableOptions<M>): DurableKind<M> {
  const given = options as DurableOptions;
  checkDurable(machine, given);
  const reporter = reporterOf(given);
  warnOfInlineLogic(machine, reporter);
  const time = testTimeOf(options.store);
  return createDurable(machine, given, {
    clock: time?.clock ?? systemClock,
    random: systemRandom,
    reporter,
    tracer: actorTracer(options.name ?? machine.id),
    describe: chartDefinition,
    workers: time?.workers,
    storesOutcomes: time?.storesOutcomes,
  }) as unknown as DurableKind<M>;
}

/**
 * Makes an XState delay from a point in time, which is a `Date` or milliseconds since 1970. A durable actor stores that
 * time, and `now` follows `cluster.advance`. A past time is due at once, and an invalid one fails the step. In
 * `createActor` it is an ordinary delay, so beyond the 24.8 days of `setTimeout` it fires at once, with a warning.
 * `onError` gets a CONFIG if a step moves the date of a pending `after`, or if an actor keeps returning to a past date.
 * @throws QuorateError INVALID_ARGUMENT unless `time` is a function.
 * @example
 * setup({ delays: { renewal: at(({ context }) => context.paidUntil) } });
 */
export function at<Args, Context = unknown>(
  time: (args: Args & { now: number } & { context: Context }) => Date | number,
): (args: [Context] extends [unknown] ? Args : { context: Context }) => number {
  // The result always takes `Args`. Its other branch lets TypeScript infer the context in a `setup` without
  // `types.events`, where it cannot infer `Args`.
  if (typeof time !== "function")
    throw invalid(`at takes a function, such as ({ context }) => context.paidUntil, not ${formatArgument(time)}`);
  return delayUntil(time as (args: unknown) => Date | number, systemClock, warnOnOverflow);
}

/**
 * Returns when the cause of the running step happened, in milliseconds since 1970: when its event was sent or stored,
 * its timer was due, or its promise ended. A message between actors, and the start of a child, have the time of their
 * own cause. So an outage of the workers does not change it. Use it in `assign`, guards, `input` and `at`.
 * It follows `cluster.advance`. Outside of a durable step, as in an effect or in `createActor`, it is `Date.now()`.
 * @example
 * assign({ approvedAt: () => eventTime() });
 */
export function eventTime(): number {
  return runningEventTime() ?? systemClock.wall();
}

/**
 * Returns the time of the running step in milliseconds since 1970, as `history` shows it.
 * After an outage of the workers it is later than `eventTime()`, so compute no deadline from it.
 * It follows `cluster.advance`. Outside of a durable step, as in an effect or in `createActor`, it is `Date.now()`.
 * @example
 * assign({ lagMs: () => stepTime() - eventTime() });
 */
export function stepTime(): number {
  return runningStepTime() ?? systemClock.wall();
}

markClocks(eventTime, stepTime);

/**
 * Returns the metrics of several kinds as one text for Prometheus, which refuses a concatenation of them.
 * @throws QuorateError like `DurableKind.metrics`.
 * @example
 * response.end(await metricsOf([orders, invoices]));
 */
export async function metricsOf(
  kinds: readonly Pick<DurableKind<AnyStateMachine>, "metrics">[],
  options?: CallOptions,
): Promise<string> {
  if (!Array.isArray(kinds as unknown) || kinds.some((kind) => typeof kind?.metrics !== "function"))
    throw invalid("metricsOf takes an array of the objects that durable() returns");
  return mergeMetrics(await Promise.all(kinds.map((kind) => kind.metrics(options))));
}

const examined = new WeakSet<AnyStateMachine>();

function warnOfInlineLogic(machine: AnyStateMachine, reporter: Reporter): void {
  if (examined.has(machine)) return;
  examined.add(machine);
  const states = statesWithInlineLogic(machine).map((state) => formatArgument(state));
  if (states.length > 0)
    reporter.warn(
      `the inline logic of ${states.join(", ")} is known only by its text, so a process that is bundled or minified differently cannot continue its actors: name it in setup({ actors })`,
    );
}

function reporterOf({ onError }: DurableOptions): Reporter {
  const warn = (message: string): void => process.emitWarning(redact(message), "QuorateWarning");
  const warnOf = (error: unknown, actor: string): void => {
    const text = isError(error) ? JSON.stringify(error.message) : formatArgument(error);
    const named = `the actor ${formatArgument(actor)}`;
    if (isNotice(error)) warn(`a notice about ${actor === "" ? "durable actors" : named}: ${text}`);
    else warn(`${actor === "" ? "a worker" : `a job of ${named}`} has failed: ${text}`);
  };
  return {
    warn,
    framesOf,
    error: (error, actor) => {
      if (onError === undefined) return warnOf(error, actor);
      // An exception or a rejection of the application's handler must not stop the worker.
      new Promise((resolve) => resolve(onError(error, { actor }))).catch(() => warnOf(error, actor));
    },
    // oxlint-disable-next-line no-console -- XState's action `log` writes there.
    log: (...values) => console.log(...values),
  };
}

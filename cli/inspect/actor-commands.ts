/** What the inspector's tab "Actors" may ask for. All of it is read from the store, so it needs no application's code. */
import { Call, within } from "#actors/call";
import type { StoredChart } from "#actors/durable";
import { idOf } from "#actors/keys";
import { measureJobs } from "#actors/metrics";
import { checkedAddress, checkKindName } from "#actors/operations";
import { actorsOf, detailsOf, failingAddresses, historyOf, kindsIn } from "#actors/overview";
import { statePaths } from "#actors/record";
import { Records } from "#actors/records";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { QuorateError } from "#common/errors";
import { toError } from "#common/realms";
import type { Json } from "#machines/protocol/trace";
import { storeNamed } from "#services/client/stores";
import { valueJson } from "#services/rpc/values/value-text";
import type { QuorateClient } from "#services/types/public-types";
import type { ActorCensus, ActorView, StateCensus } from "#visualizer/actor-views";
import { isChartList } from "#visualizer/application-frames";
import type { ChartDefinition } from "#visualizer/chart/definition";
import { LayoutThread } from "#visualizer/chart/layout-thread";
import { wholeView } from "#visualizer/chart/parts";
import type { CommandArgs, CommandPort } from "#visualizer/commands";

/** The number of ids that the page gets for each state. */
const listedIds = 100;
/** A count that takes longer is shown while it grows. */
const firstWaitMs = 500;
/** A count rests this many times as long as it took, so that an open page uses a fifth of the time at most. */
const restFactor = 4;
const minRestMs = 1000;
/** A count stops if no page has asked for it for this long. */
const abandonedMs = 10_000;

/** One pass over all actors of a kind. */
class Count {
  readonly states = new Map<string, { count: number; readonly ids: string[] }>();
  readonly ended: Promise<void>;
  total = 0;
  error: Error | undefined;
  /** The time at which the next pass may begin. It is undefined while this one runs. */
  nextAt: number | undefined;
  askedAt = systemClock.now();
  isAbandoned = false;

  constructor(records: Records) {
    const beganAt = systemClock.now();
    this.ended = this.#run(records)
      .catch((error: unknown) => void (this.error = toError(error)))
      .then(() => {
        const now = systemClock.now();
        this.nextAt = this.isAbandoned ? now : now + Math.max(minRestMs, restFactor * (now - beganAt));
      });
  }

  async #run(records: Records): Promise<void> {
    for await (const { id, record } of actorsOf(records)) {
      this.total += 1;
      this.isAbandoned = this.total % 1000 === 0 && systemClock.now() - this.askedAt > abandonedMs;
      if (this.isAbandoned) return;
      for (const path of ["", ...statePaths(record.value)]) {
        const state = this.states.get(path) ?? { count: 0, ids: [] };
        this.states.set(path, state);
        if ((state.count += 1) <= listedIds) state.ids.push(id);
      }
    }
  }
}

/** The passes of one kind. All pages share them, and see the last complete one while the next one runs. */
class Census {
  #current: Count | undefined;
  #complete: Count | undefined;

  async read(records: Records): Promise<Pick<ActorCensus, "states" | "isComplete">> {
    if (this.#current === undefined || systemClock.now() >= (this.#current.nextAt ?? Infinity))
      this.#current = new Count(records);
    const current = this.#current;
    current.askedAt = systemClock.now();
    await within(systemClock, firstWaitMs, undefined, current.ended);
    if (current.error !== undefined) throw current.error;
    if (current.nextAt !== undefined && !current.isAbandoned) this.#complete = current;
    const states = Array.from((this.#complete ?? current).states, ([path, state]): StateCensus => ({ path, ...state }));
    return { states, isComplete: this.#complete !== undefined };
  }
}

const asJson = (value: unknown): Json => JSON.parse(valueJson(value)) as Json;

/** `close` ends the thread that lays charts out. */
export function actorCommands(client: QuorateClient): { commands: Record<string, CommandPort>; close(): void } {
  const layouts = new LayoutThread(systemClock);
  const censuses = new Map<string, Census>();
  const storeOf = ({ ensemble }: CommandArgs) => storeNamed(client, ensemble as string);
  const recordsOf = async (args: CommandArgs): Promise<Records> => {
    const { kind } = args;
    checkKindName(kind);
    return new Records(await storeOf(args), kind, systemClock, systemRandom);
  };
  const reading = (
    args: readonly string[],
    read: (args: CommandArgs, call: Call) => Promise<unknown>,
  ): CommandPort => ({
    changes: false,
    args: ["ensemble", ...args],
    run: async (given) => asJson(await read(given, new Call(systemClock))),
  });
  const commands = {
    "actors.kinds": reading([], async (args, call) => kindsIn(await storeOf(args), call)),
    "actors.chart": reading(["kind"], async (args) => {
      const { store, keys } = await recordsOf(args);
      const { definition } = Object((await store.get(keys.chart))?.value) as Partial<StoredChart>;
      // Any writer of the ensemble can have written the key.
      if (!isChartList([{ name: "", definition }]))
        throw new QuorateError(
          "CORRUPT",
          "this kind has no chart: the next process that calls work or start stores it",
        );
      return layouts.layout(definition as ChartDefinition, wholeView);
    }),
    "actors.count": reading(["kind"], async (args, call): Promise<ActorCensus> => {
      const records = await recordsOf(args);
      const name = `${args["ensemble"] as string}/${records.keys.prefix}`;
      const census = censuses.get(name) ?? new Census();
      censuses.set(name, census);
      const [counted, jobs, failing, chart] = await Promise.all([
        census.read(records),
        measureJobs(records, call),
        failingAddresses(records, listedIds),
        records.store.get(records.keys.chart),
      ]);
      return { ...counted, ...jobs, failingIds: [...new Set(failing.map(idOf))], chartVersion: chart?.version ?? "" };
    }),
    "actors.get": reading(["kind", "id"], async (args, call) => viewOf(await recordsOf(args), args["id"], call)),
  };
  return { commands, close: () => layouts.close() };
}

async function viewOf(records: Records, id: unknown, call: Call): Promise<ActorView> {
  const address = checkedAddress(id);
  const [actor, history] = await Promise.all([detailsOf(records, address, call), historyOf(records, address, call)]);
  const family = [{ ...actor, id: "" }, ...actor.children];
  const jobs = family.flatMap(({ id: child, jobs: own }) => own.map((job) => ({ child, ...job })));
  return {
    status: actor.status,
    state: actor.state,
    children: actor.children.map(({ id: child, state, status }) => ({ id: child, state, status })),
    jobs: jobs.map(({ child, kind, name, due, failure }) => ({
      child,
      kind,
      name,
      due,
      failures: failure?.count ?? 0,
    })),
    steps: history.map(({ step, at, event, state, paths }) => ({ step, at, event: event.type, state, paths })),
    value: { context: asJson(actor.context ?? null), failures: jobs.map(({ failure }) => failure?.message ?? "") },
  };
}

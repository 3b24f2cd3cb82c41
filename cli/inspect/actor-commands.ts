/** What the inspector's tab "Actors" may ask for. All of it is read from the store, so it needs no application's code. */
import { Call } from "#actors/storage/call";
import type { StoredChart } from "#actors/storage/chart";
import { noSuchActor } from "#actors/errors";
import { measureJobs } from "#actors/calls/metrics";
import { checkedAddress, checkKindName, deleteActor, post, resolveFailing } from "#actors/storage/operations";
import { kindsIn } from "#actors/calls/overview";
import { Records } from "#actors/storage/records";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { QuorateError } from "#common/errors";
import type { Json } from "#protocol/trace";
import { storeNamed } from "#services/client/stores";
import { invalid } from "#services/rpc/arguments";
import { parseJsonValue, valueJson } from "#services/rpc/values/value-text";
import type { QuorateClient } from "#services/types/public-types";
import { type ActorCensus, actorFilters, type KindChart } from "#visualizer/cluster/actor-views";
import { chartMermaid } from "#visualizer/chart/mermaid";
import { isChartList } from "#visualizer/application/application-frames";
import type { ChartDefinition } from "#visualizer/chart/definition";
import { LayoutThread } from "#visualizer/chart/layout-thread";
import { type CommandArgs, type CommandPort, readChartView } from "#visualizer/server/commands";
import { type ActorQuery, Census } from "./actor-census.ts";
import { actorView, dropsView, familyAt, isFailing } from "./actor-view.ts";
import { failingActors } from "./failing-actors.ts";

/** The inspector keeps the lists of this many kinds and terms. */
const maxCensuses = 8;

const asJson = (value: unknown): Json => JSON.parse(valueJson(value)) as Json;
const censusName = ({ ensemble }: CommandArgs, { keys }: Records): string => `${ensemble as string}/${keys.prefix}`;

const storeOf = (client: QuorateClient, { ensemble }: CommandArgs) => storeNamed(client, ensemble as string);

async function openRecords(client: QuorateClient, args: CommandArgs): Promise<Records> {
  const { kind } = args;
  checkKindName(kind);
  return new Records(await storeOf(client, args), kind, systemClock, systemRandom);
}

/** `poller` runs the commands that only read. `close` ends the thread that lays charts out. */
export function actorCommands(
  client: QuorateClient,
  poller: QuorateClient = client,
): { commands: Record<string, CommandPort>; close(): void } {
  const layouts = new LayoutThread(systemClock);
  const censuses = new Map<string, Census>();
  const recordsOf = (args: CommandArgs): Promise<Records> => openRecords(poller, args);
  const reading = (
    args: readonly string[],
    read: (args: CommandArgs, call: Call) => Promise<unknown>,
  ): CommandPort => ({
    changes: false,
    args: ["ensemble", ...args],
    run: async (given) => asJson(await read(given, new Call(systemClock))),
  });
  const changing = (
    args: readonly string[],
    change: (records: Records, address: string, call: Call, args: CommandArgs) => Promise<unknown>,
  ): CommandPort => ({
    ...reading(["kind", "id", ...args], async (given, call) => {
      const records = await openRecords(client, given);
      await change(records, checkedAddress(given["id"]), call, given);
      for (const [name, census] of censuses) if (name.startsWith(censusName(given, records))) census.hurry();
      return {};
    }),
    changes: true,
  });
  let search: Promise<Json> | undefined;
  const commands = {
    "actors.failing": {
      changes: false,
      args: [],
      run: () =>
        (search ??= failingActors(poller)
          .then(asJson)
          .finally(() => (search = undefined))),
    },
    "actors.kinds": reading([], async (args, call) => kindsIn(await storeOf(poller, args), call)),
    "actors.chart": reading(["kind", "src"], async (args) => chartOf(await recordsOf(args), args)),
    "actors.mermaid": reading(["kind", "src"], async (args) =>
      chartMermaid((await chartOf(await recordsOf(args), args)).definition),
    ),
    "actors.layout": reading(["kind", "src", "view"], async (args) => {
      const view = readChartView(args["view"]);
      if (view === null) throw invalid("view is no view of a chart");
      return layouts.layout((await chartOf(await recordsOf(args), args)).definition, view);
    }),
    "actors.count": reading(
      ["kind", "filter", "state", "text", "index", "page"],
      async (args, call): Promise<ActorCensus> => {
        const records = await recordsOf(args);
        const query = queryOf(args);
        const name = censusName(args, records) + query.index;
        const census = censuses.get(name) ?? new Census();
        censuses.delete(name);
        censuses.set(name, census);
        for (const oldest of [...censuses.keys()].slice(0, -maxCensuses)) censuses.delete(oldest);
        const chart = await records.store.get(records.keys.chart);
        const { definition } = Object(chart?.value) as Partial<StoredChart>;
        const [counted, { due, oldestDueMs }] = await Promise.all([
          census.read(
            records,
            query,
            isChartList([{ name: "", definition }]) ? (definition as ChartDefinition) : undefined,
          ),
          measureJobs(records, call),
        ]);
        return { ...counted, due, oldestDueMs, chartVersion: chart?.version ?? "" };
      },
    ),
    "actors.get": reading(["kind", "id", "member"], async (args, call) =>
      actorView(await recordsOf(args), checkedAddress(args["id"]), args["member"], call),
    ),
    "actors.drops": reading(["kind"], async (args) => dropsView(await recordsOf(args))),
    "actors.acknowledge": changing(["drop"], (records, _, call, { drop }) => records.drops.acknowledge(drop, call)),
    "actors.send": changing(["typed"], (records, address, call, args) =>
      post(records, address, eventOf(args), call, {}),
    ),
    "actors.retry": changing(["member", "job"], resolver("retry")),
    "actors.skip": changing(["member", "job"], resolver("skip")),
    "actors.delete": changing([], async (records, address, call) => {
      if (!(await deleteActor(records, address, call))) throw noSuchActor(address);
    }),
  };
  return { commands, close: () => layouts.close() };
}

function queryOf({ filter: wanted = "all", state = "", text = "", index = "", page = 0 }: CommandArgs): ActorQuery {
  const filter = actorFilters.find((one) => one === wanted);
  if (filter === undefined) throw invalid(`filter must be one of ${actorFilters.join(", ")}`);
  if (typeof state !== "string" || typeof text !== "string") throw invalid("state and text must be strings");
  if (typeof index !== "string") throw invalid("index must be a string");
  if (!Number.isSafeInteger(page)) throw invalid("page must be a whole number");
  return { filter, state, text, index, page: page as number };
}

async function chartOf({ store, keys }: Records, { src = [] }: CommandArgs): Promise<KindChart> {
  const stored = Object((await store.get(keys.chart))?.value) as Partial<StoredChart>;
  const { definitions = [], links = [] } = stored.children ?? {};
  let at = 0;
  for (const name of [src].flat()) at = links.find((link) => link[0] === at && link[1] === name)?.[2] ?? -1;
  const definition = [stored.definition, ...definitions][at];
  // Any writer of the ensemble can have written the key.
  if (!isChartList([{ name: "", definition }]))
    throw new QuorateError("CORRUPT", "this machine has no chart: the next process that calls work or start stores it");
  return {
    definition: definition as ChartDefinition,
    machines: links.flatMap(([parent, name]) => (parent === at ? name : [])),
  };
}

function eventOf({ typed }: CommandArgs): unknown {
  if (typeof typed !== "string") throw invalid("the event is missing");
  const event = /^\s*[{["']/.test(typed) ? parseJsonValue(typed) : { type: typed.trim() };
  if (event === undefined) throw invalid('the event is no valid JSON: write {"type":"PAY"}, or only PAY');
  return event;
}

/** The page names the member of the family too, because each numbers its own jobs. */
function resolver(how: "retry" | "skip") {
  return async (records: Records, address: string, call: Call, { member, job }: CommandArgs): Promise<void> => {
    if (job !== undefined && typeof job !== "number") throw invalid("job must be a number");
    const found = (await familyAt(records, address, call)).find((one) => one.address === member && isFailing(one));
    if (found === undefined || (await resolveFailing(records, found.address, how, call, job)) === 0)
      throw new QuorateError("PRECONDITION_FAILED", "the job is not failing any more");
  };
}

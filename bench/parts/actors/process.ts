/** A caller or a worker of durable actors. It runs the code of the given checkout, and counts its requests. */
import { createRequire } from "node:module";
import { join } from "node:path";
import { forEachOf } from "#cli/bench/load";
import { Checkout } from "../../checkout.ts";
import { untilItWorks } from "../../systems/system.ts";

export type Command =
  | { readonly type: "work" | "count" }
  | { readonly type: "steps" | "orders"; readonly callers: number; readonly ms: number }
  | { readonly type: "start"; readonly input: "steps" | "timers" | "effects" | "charges"; readonly count: number }
  | { readonly type: "index"; readonly count: number; readonly hits: number }
  | { readonly type: "search"; readonly hits: number; readonly ms: number }
  | { readonly type: "verify"; readonly count: number };

/** The counts are those since the last answer. */
export interface Answer {
  calls: number;
  ms: number;
  cpuMs: number;
  commits: number;
  reads: number;
  watches: number;
  /** The times at which charges have begun. */
  chargedAt: number[];
}

const [root = "", servers = "", cluster = "", ensemble = "", name = "", options = "{}"] = process.argv.slice(2);
process.on("disconnect", () => process.exit());
const checkout = new Checkout(root);
const { connect } = await checkout.load<typeof import("#api/client")>("./client");
const { durable } = await checkout.load<typeof import("#api/actors")>("./actors");
const { assign, fromPromise, setup } = createRequire(join(root, "package.json"))("xstate") as typeof import("xstate");

const chargedAt: number[] = [];
const machine = setup({
  types: { input: {} as string, context: {} as { kind: string; count: number } },
  actors: { effect: fromPromise(async () => 1), charge: fromPromise(async () => chargedAt.push(Date.now())) },
}).createMachine({
  context: ({ input }) => ({ kind: input, count: 0 }),
  initial: "new",
  states: {
    new: {
      always: ["steps", "orders", "timers", "effects", "charges"].map((target) => ({
        target,
        guard: ({ context }: { context: { kind: string } }) => context.kind === target,
      })),
    },
    steps: { on: { ADD: { actions: assign({ count: ({ context }) => context.count + 1 }) } } },
    timers: { after: { 1: "done" } },
    orders: { invoke: { src: "effect", onDone: "reserved" } },
    reserved: { invoke: { src: "effect", onDone: "effects" } },
    effects: { invoke: { src: "effect", onDone: "done" } },
    charges: { invoke: { src: "charge", onDone: "done" } },
    done: { type: "final" },
  },
});

const client = await connect({ cluster, servers, timeoutMs: 20_000 });
const real = client.ensemble(ensemble);
const zero = { calls: 0, commits: 0, reads: 0, watches: 0 };
let counts = { ...zero };
let cpu = process.cpuUsage();
let orders = 0;
const store: typeof real = {
  ...real,
  atomic: () => ((counts.commits += 1), real.atomic()),
  get: (key, options) => ((counts.reads += 1), real.get(key, options)),
  watch: (selector, options) => ((counts.watches += 1), real.watch(selector, options)),
};
const actors = durable(machine, { store, name, ...(JSON.parse(options) as object) });

async function placeOrder(): Promise<void> {
  const id = `order${(orders += 1)}`;
  await actors.start(id, { input: "orders" });
  await actors.waitFor(id, ({ status }) => status === "done");
}

/** Checks a sample of the actors, because an empty queue alone does not prove that their jobs ran. */
async function verify(count: number): Promise<void> {
  await forEachOf(0, 100, 20, async (percent) => {
    const id = String(Math.floor((count * percent) / 100));
    if ((await actors.get(id))?.status !== "done") throw new Error(`the job of actor ${id} has not run`);
  });
}

/** Only the commands that search pass the option, so that the others do not pay for it. */
const openIndexed = (): typeof actors => durable(machine, { store, name, index: ({ context }) => [context.kind] });

async function startIndexed(count: number, hits: number): Promise<void> {
  const indexed = openIndexed();
  const termOf = (n: number): string => ((n * hits) % count < hits ? "wanted" : `other ${n % 1000}`);
  await forEachOf(0, count, 256, (n) => untilItWorks(() => indexed.start(String(n), { input: termOf(n) })));
}

async function searchUntil(end: number, hits: number): Promise<void> {
  const indexed = openIndexed();
  do {
    const found = new Set<string>();
    for await (const { id } of indexed.list({ index: "wanted" })) found.add(id);
    if (found.size !== hits) throw new Error(`the index has found ${found.size} of ${hits} actors`);
    counts.calls += 1;
  } while (performance.now() < end);
}

async function obey(command: Command): Promise<void> {
  const began = performance.now();
  if (command.type === "work") void actors.work({ signal: new AbortController().signal });
  else if (command.type === "verify") await verify(command.count);
  else if (command.type === "index") await startIndexed(command.count, command.hits);
  else if (command.type === "search") await searchUntil(began + command.ms, command.hits);
  else if (command.type === "start")
    await forEachOf(0, command.count, 256, (n) =>
      untilItWorks(() => actors.start(String(n), { input: command.input })),
    );
  else if ("ms" in command)
    await forEachOf(0, command.callers, command.callers, async (n) => {
      do {
        await (command.type === "steps" ? actors.send(String(n), { type: "ADD" }) : placeOrder());
        counts.calls += 1;
      } while (performance.now() - began < command.ms);
    });
  const { user, system } = process.cpuUsage(cpu);
  process.send?.({
    ...counts,
    ms: performance.now() - began,
    cpuMs: (user + system) / 1000,
    chargedAt: chargedAt.splice(0),
  } satisfies Answer);
  [counts, cpu] = [{ ...zero }, process.cpuUsage()];
}

process.on("message", (command: Command) => void obey(command));
process.send?.("ready");

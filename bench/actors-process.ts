/**
 * A caller or a worker for the parts `orders` and `race` of actors.ts. It takes the client and the actors from the built
 * checkout that its parent names, and counts their requests.
 */
import { join } from "node:path";
import { pathToFileURL } from "node:url";
import { assign, fromPromise, setup } from "quorate-xstate";
import type { durable as Durable } from "#api/actors";
import type { connect as Connect } from "#api/client";
import { forEachOf } from "#cli/bench/load";
import { ensemble } from "./cluster.ts";

export type Command =
  | { readonly type: "work" | "count" }
  | { readonly type: "steps" | "orders"; readonly ms: number }
  | { readonly type: "timers" | "effects"; readonly count: number };

/** The counts are those since the last answer. */
export interface Answer {
  calls: number;
  ms: number;
  cpuMs: number;
  commits: number;
  reads: number;
  watches: number;
}

const callers = 64;
const [root = "", servers = "", name = ""] = process.argv.slice(2);
const load = (entry: string): Promise<unknown> => import(pathToFileURL(join(root, "dist/api", entry)).href);
const { connect } = (await load("client.js")) as { connect: typeof Connect };
const { durable } = (await load("actors.js")) as { durable: typeof Durable };

const machine = setup({
  types: { input: {} as string, context: {} as { kind: string; count: number } },
  actors: { effect: fromPromise(async () => 1) },
}).createMachine({
  context: ({ input }) => ({ kind: input, count: 0 }),
  initial: "new",
  states: {
    new: {
      always: ["steps", "orders", "timers", "effects"].map((target) => ({
        target,
        guard: ({ context }: { context: { kind: string } }) => context.kind === target,
      })),
    },
    steps: { on: { ADD: { actions: assign({ count: ({ context }) => context.count + 1 }) } } },
    timers: { after: { 1: "done" } },
    orders: { invoke: { src: "effect", onDone: "reserved" } },
    reserved: { invoke: { src: "effect", onDone: "effects" } },
    effects: { invoke: { src: "effect", onDone: "done" } },
    done: { type: "final" },
  },
});

const client = await connect({ cluster: "bench", servers, timeoutMs: 20_000 });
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
const actors = durable(machine, { store, name });

async function placeOrder(): Promise<void> {
  const id = `order${(orders += 1)}`;
  await actors.start(id, { input: "orders" });
  await actors.waitFor(id, ({ status }) => status === "done");
}

async function obey(command: Command): Promise<void> {
  const began = performance.now();
  if (command.type === "work") void actors.work({ signal: new AbortController().signal });
  else if ("count" in command)
    await forEachOf(0, command.count, 256, (n) => actors.start(String(n), { input: command.type }));
  else if ("ms" in command)
    await forEachOf(0, callers, callers, async (n) => {
      if (command.type === "steps") await actors.start(`caller${n}`, { input: "steps" });
      for (; performance.now() - began < command.ms; counts.calls += 1)
        await (command.type === "steps" ? actors.send(`caller${n}`, { type: "ADD" }) : placeOrder());
    });
  const { user, system } = process.cpuUsage(cpu);
  process.send?.({ ...counts, ms: performance.now() - began, cpuMs: (user + system) / 1000 } satisfies Answer);
  [counts, cpu] = [{ ...zero }, process.cpuUsage()];
}

process.on("message", (command: Command) => void obey(command));
process.on("disconnect", () => void client.close());
process.send?.("ready");

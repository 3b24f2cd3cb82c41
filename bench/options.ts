/** The command line of `npm run bench`. */
import { parseArgs } from "node:util";
import { durableSystems } from "./part.ts";
import { defaultParts, extraParts, parts } from "./parts/all.ts";
import type { Sizes } from "./sizes.ts";
import { systems } from "./systems/all.ts";

const namesOf = (all: readonly { readonly name: string }[]): string[] => all.map(({ name }) => name);

const flags = {
  parts: { type: "string", default: namesOf(defaultParts).join(",") },
  systems: { type: "string" },
  against: { type: "string" },
  "against-parts": { type: "string" },
  rounds: { type: "string", default: "3" },
  seconds: { type: "string", default: "1.5" },
  timeout: { type: "string", default: "900" },
  concurrency: { type: "string", default: "1,64" },
  operations: { type: "string", default: "put,insert,get,commit" },
  bytes: { type: "string", default: "4096,65536" },
  keys: { type: "string", default: "100000,1000000" },
  overwrites: { type: "string", default: "3" },
  "store-keys": { type: "string", default: "1000000,10000000" },
  "memory-systems": { type: "string" },
  rest: { type: "string", default: "1" },
  trials: { type: "string" },
  block: { type: "string", default: "1" },
  starts: { type: "string" },
  "data-keys": { type: "string", default: "10000" },
  "idle-ensembles": { type: "string", default: "250" },
  actors: { type: "string", default: "100000" },
  timers: { type: "string", default: "20000" },
  effects: { type: "string", default: "4000" },
  quiet: { type: "string", default: "60" },
  nodes: { type: "string", default: "1,3,5" },
  ensembles: { type: "string", default: "1,16,256" },
  out: { type: "string", default: "bench.json" },
  report: { type: "boolean", default: false },
  write: { type: "boolean", default: false },
  page: { type: "string" },
  features: { type: "string" },
  readme: { type: "string" },
  pictures: { type: "string" },
  help: { type: "boolean", default: false },
} as const;

const manual = {
  page: "docs/reference/PERFORMANCE.md",
  readme: "README.md",
  pictures: "docs/reference/performance",
};

export const help = `usage: npm run bench -- [options]     L is a list, like a,b
  --parts L             default ${flags.parts.default}
                        also ${namesOf(extraParts).join(",")}
  --systems L           some of ${namesOf(systems).join(",")}; each part has its own default
                        limit: a replicated, fsynced put without logic; round-trip: one NATS request
  --against DIR         another built checkout, which takes turns with this one
  --against-parts L     the parts in which it does; default all
  --rounds N            the turns of each system, default ${flags.rounds.default}
  --seconds S           the duration of one measurement, default ${flags.seconds.default}
  --timeout S           a turn fails after this long without a figure, default ${flags.timeout.default}

sizes, with the parts that use them:
  --concurrency L       throughput: callers, default ${flags.concurrency.default}
  --operations L        throughput: default ${flags.operations.default}; also update; insert puts new keys
  --bytes L             sizes: the size of a value, default ${flags.bytes.default}
  --keys L              memory: stored keys; footprint: jobs, and a quarter as many keys; default ${flags.keys.default}
  --overwrites N        memory: how often each key of this checkout is overwritten, default ${flags.overwrites.default}
  --store-keys L        store: default ${flags["store-keys"].default}
  --memory-systems L    memory: its systems
  --rest S              memory, ensembles: the rest before a reading, default ${flags.rest.default}
  --trials N            failover, stop: outages of each system, default --rounds
  --block N             failover, stop: outages in one turn, default ${flags.block.default}
  --starts N            start: its rounds, default --rounds
  --data-keys N         start, lists, ring, ring-keys: stored keys, default ${flags["data-keys"].default}
  --idle-ensembles L    ensembles: default ${flags["idle-ensembles"].default}
  --actors N            search: actors of the large kind, default ${flags.actors.default}
  --timers N            workers: timers that are due at once, default ${flags.timers.default}
  --effects N           workers: effects that are due at once (rate: half as many), default ${flags.effects.default}
  --quiet S             quiet: the duration of its puts, default ${flags.quiet.default}
  --nodes L             scale: default ${flags.nodes.default}
  --ensembles L         scale: default ${flags.ensembles.default}

results:
  --out FILE            each figure is added to this file, default ${flags.out.default}; pages show the last run of each part
  --report              measure nothing, and use the results in that file
  --page FILE           write the tables into this page
  --features FILE       write the tables into this second page too
  --readme FILE         write the headline table into this page
  --pictures DIR        write pictures as SVG
  --write               short for --page ${manual.page} --readme ${manual.readme} --pictures ${manual.pictures}
  --help

a short run: npm run bench -- --parts throughput --systems quorate,jetstream --rounds 1 --concurrency 64`;

export interface BenchOptions {
  readonly parts: readonly string[];
  /** Null leaves the choice to each part. */
  readonly systems: readonly string[] | null;
  readonly memorySystems: readonly string[] | null;
  readonly against: string | null;
  readonly againstParts: readonly string[];
  readonly timeoutMs: number;
  readonly sizes: Sizes;
  readonly out: string;
  readonly isReport: boolean;
  readonly page: string | null;
  readonly features: string | null;
  readonly readme: string | null;
  readonly pictures: string | null;
}

/** Returns null for `--help`. @throws Error that names the wrong option. */
export function readOptions(args: readonly string[]): BenchOptions | null {
  const { values } = parseArgs({ args: [...args], options: flags });
  if (values.help) return null;
  if (values["against-parts"] !== undefined && values.against === undefined)
    throw new Error("--against-parts needs --against");
  const selected = (option: "systems" | "memory-systems" | "against-parts", known: string[]): string[] | null =>
    values[option] === undefined ? null : choices(option, values[option], known);
  const target = (option: keyof typeof manual): string | null =>
    values[option] ?? (values.write ? manual[option] : null);
  return {
    parts: choices("parts", values.parts, namesOf(parts)),
    systems: selected("systems", namesOf(systems)),
    memorySystems: selected("memory-systems", [...durableSystems, "jetstream"]),
    against: values.against ?? null,
    againstParts: selected("against-parts", namesOf(parts)) ?? namesOf(parts),
    // A longer timer of Node.js would fire at once.
    timeoutMs: Math.min(2 ** 31 - 1, 1000 * number("timeout", values.timeout, 0.001)),
    sizes: {
      ms: 1000 * number("seconds", values.seconds, Number.MIN_VALUE),
      rounds: whole("rounds", values.rounds),
      levels: wholes("concurrency", values.concurrency),
      operations: choices("operations", values.operations, ["put", "insert", "get", "update", "commit"]),
      bytes: wholes("bytes", values.bytes),
      keys: wholes("keys", values.keys),
      overwrites: Math.ceil(number("overwrites", values.overwrites, 0)),
      storeKeys: wholes("store-keys", values["store-keys"]),
      restMs: 1000 * number("rest", values.rest, 0.1),
      trials: whole("trials", values.trials ?? values.rounds),
      block: whole("block", values.block),
      starts: whole("starts", values.starts ?? values.rounds),
      dataKeys: whole("data-keys", values["data-keys"]),
      idleEnsembles: wholes("idle-ensembles", values["idle-ensembles"]),
      actors: whole("actors", values.actors),
      timers: whole("timers", values.timers),
      effects: whole("effects", values.effects),
      quietMs: 1000 * number("quiet", values.quiet, 0.1),
      nodes: wholes("nodes", values.nodes),
      ensembles: wholes("ensembles", values.ensembles),
    },
    out: values.out,
    isReport: values.report,
    page: target("page"),
    features: values.features ?? null,
    readme: target("readme"),
    pictures: target("pictures"),
  };
}

function choices<T extends string>(option: string, list: string, known: readonly T[]): T[] {
  const chosen = list.split(",");
  const unknown = chosen.find((one) => !(known as readonly string[]).includes(one));
  if (unknown !== undefined) throw new Error(`--${option} takes some of ${known.join(",")}, not ${unknown}`);
  return known.filter((one) => chosen.includes(one));
}

function number(option: string, text: string, least: number): number {
  const value = Number(text);
  if (text.trim() === "" || !(value >= least) || value === Infinity)
    throw new Error(`--${option} takes a number, not ${text}`);
  return value;
}

function whole(option: string, text: string): number {
  const value = number(option, text, 1);
  if (!Number.isInteger(value)) throw new Error(`--${option} takes a whole number, not ${text}`);
  return value;
}

/** In ascending order. */
function wholes(option: string, list: string): number[] {
  return list
    .split(",")
    .map((one) => whole(option, one))
    .toSorted((a, b) => a - b);
}

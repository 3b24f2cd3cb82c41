/** The command `node test/verification/models/run.mjs --help`. It prints progress to stderr, and results to stdout. */
import { type ChainOptions, type ChainPart, chainParts, defaultChain, exploreChain } from "./chain/chain-model.ts";
import { type ClockOptions, type ClockPart, clockParts, defaultClock, exploreClock } from "./clock/clock-model.ts";
import { commitParts, type CommitOptions, type CommitPart } from "./commits/commit-rules.ts";
import { defaultCommits, describeCommits, exploreCommits } from "./commits/commits.ts";
import { defaultData, describeData, ensembles, exploreData } from "./data/data.ts";
import { parts, type DataOptions, type RulePart } from "./data/data-rules.ts";
import { allRules, rules, type Rule } from "./elections/rules.ts";
import { defaultOptions, explore, type ExploreOptions } from "./elections/explore.ts";
import { describeExploration } from "./elections/report.ts";
import { describeSearch } from "./search/report.ts";
import type { SearchProgress, SearchOptions } from "./search/search.ts";
import {
  defaultWitnesses,
  exploreWitnesses,
  witnessChanges,
  type WitnessOptions,
  type WitnessPart,
  witnessParts,
} from "./witnesses/witness-model.ts";

const help = `Explores every world of three peers that run the real peer chart, breadth first.

  --epochs N       highest epoch that anybody asks for, 1 to 6 (${defaultOptions.epochs})
  --in-flight N    most messages in flight, 1 to 16, each delivered once; or "any": no bound, each any number of times (any)
  --crashes N      crashes with restart, 0 to 3 (${defaultOptions.crashes})
  --step-downs N   leaders asked to step down, 0 to 3 (${defaultOptions.stepDowns})
  --damages N      trees found damaged, 0 to 3 (${defaultOptions.damages})
  --rested         start when the lease promises from before the start have ended
  --no-symmetry    keep worlds that differ by the peers' names only
  --no-prune       keep messages that can do nothing any more
  --max-states N   end there with what there is (${defaultOptions.maxStates})
  --rules A,B      judge these only: ${allRules.join(", ")}
  --help

"run.mjs data" explores the data of one key instead, while disks, members and leaders change: see "run.mjs data --help".
"run.mjs commits" explores transactions on two keys: see "run.mjs commits --help".
"run.mjs clock" explores the expiry clock: see "run.mjs clock --help".
"run.mjs chain" explores the overlapping writes of one key: see "run.mjs chain --help".
"run.mjs witnesses" explores a get with witnesses: see "run.mjs witnesses --help".

Ends with 0 when nothing was violated (it says whether everything within the bounds was seen), 1 when something was, with
the shortest way there, 2 when an option is wrong.

Rules:
${allRules.map((rule) => `  ${rule.padEnd(17)}${rules[rule]}`).join("\n")}
`;

const dataHelp = `Explores every state of one key under the rule of trust (docs/internals/decisions/0015-trust.md), breadth first.

  --ensemble NAME  ${Object.keys(ensembles).join(", ")} (three)
  --epochs N       changes of leader, 1 to 6 (${defaultData.epochs})
  --writes N       writes and deletions of clients, 1 to 7 (${defaultData.writes})
  --losses N       disks that lose their newest records, 0 to 3 (${defaultData.losses})
  --damages N      objects that are damaged, 0 to 3 (${defaultData.damages})
  --slow-copies N  copies during which other things happen, 0 to 3 (${defaultData.slowCopies})
  --settle         clients settle the key when they read it: no earlier write may appear afterwards
  --without A,B    leave out these parts of the rules
  --max-states N   end there with what there is (${defaultData.maxStates})

Parts of the rules:
${Object.entries(parts)
  .map(([part, what]) => `  ${part.padEnd(13)}${what}`)
  .join("\n")}
`;

const commitsHelp = `Explores every state of two keys and the commit record (docs/internals/decisions/0028-transactions.md), breadth first.

  --commits N      commits of the two keys, 1 to 3 (${defaultCommits.commits})
  --writes N       single-key puts, deletes and expirations, 0 to 3 (${defaultCommits.writes})
  --disk-faults    any number of objects are lost or damaged
  --without A,B    leave out these parts of the design
  --max-states N   stop at this number of states (${defaultCommits.maxStates})

Parts of the design, with the numbers of their steps:
${Object.entries(commitParts)
  .map(([part, what]) => `  ${part.padEnd(10)}${what}`)
  .join("\n")}
`;

const clockHelp = `Explores every state of the expiry clock and one entry (docs/internals/decisions/0020-expiry.md), breadth first.

  --epochs N       leaders, 1 to 6 (${defaultClock.epochs})
  --readings N     the highest reading of the clock, 1 to 6 (${defaultClock.readings})
  --without A,B    leave out these parts of the design

Parts of the design:
${Object.entries(clockParts)
  .map(([part, what]) => `  ${part.padEnd(11)}${what}`)
  .join("\n")}
`;

const chainHelp = `Explores every state of one key's chain and a watcher (docs/internals/decisions/0043-write-chains.md), breadth first.

  --writes N       puts and deletes, 1 to 6 (${defaultChain.writes})
  --without A,B    leave out these parts of the design

Parts of the design:
${Object.entries(chainParts)
  .map(([part, what]) => `  ${part.padEnd(10)}${what}`)
  .join("\n")}
`;

const witnessesHelp = `Explores every state of one witnessed get (docs/internals/decisions/0046-witnesses.md), breadth first.

  --epochs N       leaders, 1 to 6 (${defaultWitnesses.epochs})
  --change NAME    the change of members: ${Object.keys(witnessChanges).join(", ")} (${defaultWitnesses.change})
  --without A,B    leave out these parts of the design

Parts of the design:
${Object.entries(witnessParts)
  .map(([part, what]) => `  ${part.padEnd(9)}${what}`)
  .join("\n")}
`;

class ArgumentError extends Error {}

function numberOf(name: string, text: string | undefined, least: number, most: number): number {
  const value = Number(text);
  if (text === undefined || !Number.isInteger(value) || value < least || value > most)
    throw new ArgumentError(`${name} takes a whole number from ${least} to ${most}`);
  return value;
}

function rulesOf(text: string | undefined): Rule[] {
  const asked = (text ?? "").split(",");
  for (const rule of asked) if (!Object.hasOwn(rules, rule)) throw new ArgumentError(`no rule ${JSON.stringify(rule)}`);
  return asked as Rule[];
}

function parseOptions(args: readonly string[]): ExploreOptions | "help" {
  let options: ExploreOptions = defaultOptions;
  for (let at = 0; at < args.length; at += 1) {
    const name = args[at] ?? "";
    const value = args[at + 1];
    const take = (change: Partial<ExploreOptions>) => {
      options = { ...options, ...change };
    };
    const count = (least: number, most: number) => {
      at += 1;
      return numberOf(name, value, least, most);
    };
    if (name === "--help") return "help";
    else if (name === "--epochs") take({ epochs: count(1, 6) });
    else if (name === "--in-flight" && value === "any") {
      at += 1;
      take({ inFlight: 0 });
    } else if (name === "--in-flight") take({ inFlight: count(1, 16) });
    else if (name === "--crashes") take({ crashes: count(0, 3) });
    else if (name === "--step-downs") take({ stepDowns: count(0, 3) });
    else if (name === "--damages") take({ damages: count(0, 3) });
    else if (name === "--max-states") take({ maxStates: count(1, 2 ** 30) });
    else if (name === "--rested") take({ rested: true });
    else if (name === "--no-symmetry") take({ symmetry: false });
    else if (name === "--no-prune") take({ prune: false });
    else if (name === "--rules") {
      at += 1;
      take({ rules: rulesOf(value) });
    } else throw new ArgumentError(`no option ${JSON.stringify(name)}; --help lists them`);
  }
  return options;
}

/** The numeric options of `data`, each with its minimum and maximum. */
const dataCounts: { readonly [name: string]: readonly [keyof DataOptions | "maxStates", number, number] } = {
  "--epochs": ["epochs", 1, 6],
  "--writes": ["writes", 1, 7],
  "--losses": ["losses", 0, 3],
  "--damages": ["damages", 0, 3],
  "--slow-copies": ["slowCopies", 0, 3],
  "--max-states": ["maxStates", 1, 2 ** 30],
};

function parseData(args: readonly string[]): DataOptions & SearchOptions {
  let options = defaultData;
  for (let at = 0; at < args.length; at += 1) {
    const name = args[at] ?? "";
    if (name === "--settle") {
      options = { ...options, asksToSettle: true };
      continue;
    }
    const value = args[(at += 1)] ?? "";
    const count = dataCounts[name];
    if (count !== undefined) options = { ...options, [count[0]]: numberOf(name, value, count[1], count[2]) };
    else if (name === "--ensemble" && Object.hasOwn(ensembles, value))
      options = { ...options, ...ensembles[value as keyof typeof ensembles] };
    else if (name === "--without" && value.split(",").every((part) => Object.hasOwn(parts, part)))
      options = { ...options, without: value.split(",") as RulePart[] };
    else throw new ArgumentError(`no option ${name} ${value}; data --help lists them`);
  }
  return options;
}

function parseCommits(args: readonly string[]): CommitOptions & SearchOptions {
  let options = defaultCommits;
  for (let at = 0; at < args.length; at += 1) {
    const name = args[at] ?? "";
    const value = name === "--disk-faults" ? "" : (args[(at += 1)] ?? "");
    if (name === "--disk-faults") options = { ...options, hasDiskFaults: true };
    else if (name === "--commits") options = { ...options, commits: numberOf(name, value, 1, 3) };
    else if (name === "--writes") options = { ...options, writes: numberOf(name, value, 0, 3) };
    else if (name === "--max-states") options = { ...options, maxStates: numberOf(name, value, 1, 2 ** 30) };
    else if (name === "--without" && value.split(",").every((part) => Object.hasOwn(commitParts, part)))
      options = { ...options, without: value.split(",") as CommitPart[] };
    else throw new ArgumentError(`no option ${name} ${value}; commits --help lists them`);
  }
  return options;
}

function parseClock(args: readonly string[]): ClockOptions & SearchOptions {
  let options = defaultClock;
  for (let at = 0; at < args.length; at += 2) {
    const [name = "", value = ""] = args.slice(at);
    if (name === "--epochs") options = { ...options, epochs: numberOf(name, value, 1, 6) };
    else if (name === "--readings") options = { ...options, readings: numberOf(name, value, 1, 6) };
    else if (name === "--without" && value.split(",").every((part) => Object.hasOwn(clockParts, part)))
      options = { ...options, without: value.split(",") as ClockPart[] };
    else throw new ArgumentError(`no option ${name} ${value}; clock --help lists them`);
  }
  return options;
}

function parseChain(args: readonly string[]): ChainOptions & SearchOptions {
  let options = defaultChain;
  for (let at = 0; at < args.length; at += 2) {
    const [name = "", value = ""] = args.slice(at);
    if (name === "--writes") options = { ...options, writes: numberOf(name, value, 1, 6) };
    else if (name === "--without" && value.split(",").every((part) => Object.hasOwn(chainParts, part)))
      options = { ...options, without: value.split(",") as ChainPart[] };
    else throw new ArgumentError(`no option ${name} ${value}; chain --help lists them`);
  }
  return options;
}

function parseWitnesses(args: readonly string[]): WitnessOptions & SearchOptions {
  let options = defaultWitnesses;
  for (let at = 0; at < args.length; at += 2) {
    const [name = "", value = ""] = args.slice(at);
    if (name === "--epochs") options = { ...options, epochs: numberOf(name, value, 1, 6) };
    else if (name === "--change" && Object.hasOwn(witnessChanges, value))
      options = { ...options, change: value as WitnessOptions["change"] };
    else if (name === "--without" && value.split(",").every((part) => Object.hasOwn(witnessParts, part)))
      options = { ...options, without: value.split(",") as WitnessPart[] };
    else throw new ArgumentError(`no option ${name} ${value}; witnesses --help lists them`);
  }
  return options;
}

/** Seconds between two lines of progress. */
const progressEveryS = 5;

function run(args: readonly string[]): number {
  const start = process.uptime();
  let reported = start;
  const onProgress = ({ states, expanded, depth, transitions, bytes }: SearchProgress) => {
    const now = process.uptime();
    if (now - reported < progressEveryS) return;
    reported = now;
    const line = `${Math.round(now - start)} s: depth ${depth}, ${states} states, ${states - expanded} ahead`;
    process.stderr.write(`${line}, ${transitions} transitions, ${Math.round(bytes / 2 ** 20)} MiB\n`);
  };
  const end = (text: string, isClean: boolean): number => {
    process.stdout.write(`${text}\n`);
    return isClean ? 0 : 1;
  };
  if (args[0] === "data") {
    if (args.includes("--help")) return end(dataHelp, true);
    const options = parseData(args.slice(1));
    const result = exploreData({ ...options, onProgress });
    return end(describeData(options, result, process.uptime() - start), result.violation === null);
  }
  if (args[0] === "commits") {
    if (args.includes("--help")) return end(commitsHelp, true);
    const options = parseCommits(args.slice(1));
    const result = exploreCommits({ ...options, onProgress });
    return end(describeCommits(options, result, process.uptime() - start), result.violation === null);
  }
  if (args[0] === "clock") {
    if (args.includes("--help")) return end(clockHelp, true);
    const options = parseClock(args.slice(1));
    const result = exploreClock({ ...options, onProgress });
    const bounds = `epochs to ${options.epochs}, readings to ${options.readings}`;
    return end(describeSearch(bounds, options.without, result, process.uptime() - start), result.violation === null);
  }
  if (args[0] === "chain") {
    if (args.includes("--help")) return end(chainHelp, true);
    const options = parseChain(args.slice(1));
    const result = exploreChain({ ...options, onProgress });
    const bounds = `${options.writes} writes`;
    return end(describeSearch(bounds, options.without, result, process.uptime() - start), result.violation === null);
  }
  if (args[0] === "witnesses") {
    if (args.includes("--help")) return end(witnessesHelp, true);
    const options = parseWitnesses(args.slice(1));
    const result = exploreWitnesses({ ...options, onProgress });
    const bounds = `epochs to ${options.epochs}, the change ${options.change}`;
    return end(describeSearch(bounds, options.without, result, process.uptime() - start), result.violation === null);
  }
  const options = parseOptions(args);
  if (options === "help") return end(help, true);
  const result = explore({ ...options, onProgress });
  return end(describeExploration(options, result, process.uptime() - start), result.violation === null);
}

try {
  process.exitCode = run(process.argv.slice(2));
} catch (error) {
  if (!(error instanceof ArgumentError)) throw error;
  process.stderr.write(`${error.message}\n`);
  process.exitCode = 2;
}

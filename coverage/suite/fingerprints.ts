/**
 * A test file has a short hash of each transition's code, which tells an edit from what only a better search finds.
 * The hashed words are a stored format: with other ones, every transition of every file would count as edited.
 */
import type { AnyStateMachine, AnyStateNode } from "xstate";
import { isBuiltInGuard } from "#common/xstate-internals";
import { asWritten } from "../engine/as-written.ts";
import { type Chart, nodesBelow, pathOf, readChart, type TransitionInfo } from "../engine/chart.ts";
import { referencesOf } from "../engine/closures.ts";
import { actionsAround, type AnyFunction, builtinOf, computingFunctions, partsOfGuard } from "../engine/functions.ts";
import { isUsersCode } from "../engine/own-code.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { childrenOf, nameOf, parseFunction, type Syntax } from "../engine/syntax.ts";
import { shortHash } from "../engine/values.ts";
import { listedName } from "./untested.ts";

const heading = "// Fingerprints, with which --check notices an edited transition:";
const maxCallDepth = 3;

const hashOf = (words: readonly string[]): string => shortHash(words.join());

/** Describes syntax without its layout, the order of its properties, and the numbers that esbuild appends to names. */
function outlineOf(node: Syntax): string {
  if (node.type === "Identifier") return node.name.replace(/\d+$/, "");
  if (node.type === "Literal") return String(node.value);
  if (node.type === "TemplateElement") return node.value.cooked ?? "";
  if (node.type === "Property" && !node.computed) return `${nameOf(node.key)}:${outlineOf(node.value)}`;
  const parts = childrenOf(node).map(outlineOf);
  if (/^(ParenthesizedExpression|BlockStatement)$/.test(node.type) && parts.length === 1) return parts.join();
  if ("properties" in node && node.properties.every(({ type }) => type === "Property")) parts.sort();
  return `${"operator" in node ? node.operator : node.type}(${parts.join()})`;
}

interface Code {
  readonly outline: string;
  /** The values to which the function refers. Only functions count, because a search may change other variables. */
  helpers?: readonly unknown[];
  /** The function's hash for each depth of helpers. */
  readonly hashes: string[];
}

const codes = new WeakMap<object, Code>();

function readCode(run: AnyFunction): Code {
  const text = asWritten(Function.prototype.toString.call(run));
  const tree = parseFunction(Object.assign(() => undefined, { toString: () => text }))?.tree;
  return { outline: tree === undefined ? "" : outlineOf(tree), hashes: [] };
}

function hashOfFunction(run: AnyFunction, depth: number): string {
  const code = codes.get(run) ?? readCode(run);
  codes.set(run, code);
  const helpers = (): readonly unknown[] =>
    (code.helpers ??= [...new Set(attempt(() => referencesOf(run))?.map(({ values }) => values.at(-1)))]);
  return (code.hashes[depth] ??= hashOf([code.outline, ...(depth === 0 ? [] : hashesOf(helpers(), depth - 1))]));
}

/** Hashes the user's functions among `values`, with their helpers down to `depth`. */
function hashesOf(values: readonly unknown[], depth: number): string[] {
  return values
    .filter((one): one is AnyFunction => parseFunction(one) !== null)
    .filter((run) => !isBuiltInGuard(run) && isUsersCode(run))
    .map((run) => hashOfFunction(run, depth))
    .sort();
}

const nodesAbove = ({ parent }: AnyStateNode): AnyStateNode[] => (parent ? [parent, ...nodesAbove(parent)] : []);

/** Lists the fields that an action assigns, and the hashes of its functions. */
function wordsOf(action: unknown, machine: AnyStateMachine, depth: number): string[] {
  const builtin: { assignment?: object; retryResolve?: unknown } = builtinOf(action, machine) ?? {};
  const functions = computingFunctions(action, machine).filter((run) => run !== builtin.retryResolve);
  return [...Object.keys(builtin.assignment ?? {}), ...hashesOf(functions, depth)];
}

/** Hashes a transition as if the state `source` declared it. Without a transition, it hashes the machine's start. */
function fingerprintOf(chart: Chart, one?: TransitionInfo, depth = maxCallDepth, source?: AnyStateNode): string {
  const { machine } = chart;
  const finish = (name: string, functions: readonly unknown[], actions: readonly unknown[]): string => {
    const words = actions.flatMap((action) => attempt(() => wordsOf(action, machine, depth)) ?? []).sort();
    return hashOf([name, ...(attempt(() => hashesOf(functions, depth)) ?? []), ...words]).slice(-5);
  };
  if (one === undefined)
    return finish("", [machine.config.context], actionsAround({ actions: [], target: [machine.root] } as never));
  const { target = [], reenter } = one.definition;
  const from = source ?? one.definition.source;
  const stays = (node: AnyStateNode): boolean => [from, ...target].every((end) => nodesAbove(end).includes(node));
  const left = target.length === 0 ? [] : [...nodesBelow(from), ...nodesAbove(from)];
  const actions = [
    ...left.flatMap((node) => (stays(node) ? [] : node.exit)),
    ...target.flatMap(nodesAbove).flatMap((node) => (stays(node) ? [] : node.entry)),
    ...actionsAround(one.definition),
  ];
  const name = `${listedName(chart, { ...one, source: pathOf(from) })} ${one.guardText} ${reenter}`;
  return finish(name, partsOfGuard(chart.guardOf(one.id), machine), actions);
}

const fingerprintsOf = (chart: Chart): string[] =>
  [undefined, ...chart.transitions].map((one) => fingerprintOf(chart, one)).sort();

/** Adds the fingerprints to the comments with which a file begins. */
export function withFingerprints(text: string, machine: AnyStateMachine): string {
  const words = [heading.slice("// ".length), ...fingerprintsOf(readChart(machine))].join(" ");
  const lines = [...words.matchAll(/\S.{0,116}(?= |$)/g)].map(([line]) => `// ${line}\n`);
  return text.replace(/^(\/\/.*\n)*/, (header) => header + lines.join(""));
}

/** Returns the fingerprints of a file. Every chart has at least that of its start. */
export function fingerprintsIn(text: string): string[] {
  const [, list] = new RegExp(String.raw`^${heading}((?:[\s/]+[\da-f]{5}\b)+)`, "m").exec(text) ?? [];
  return list?.match(/\w+/g) ?? [];
}

/** Returns a function that says whether a transition differs from those of a file. The empty id means the start. */
export function editsSince(fingerprints: readonly string[], machine: AnyStateMachine): (id: string) => boolean {
  const chart = readChart(machine);
  const now = new Set(fingerprintsOf(chart));
  const gone = new Set(fingerprints.filter((one) => !now.has(one)));
  return (id) => {
    const one = chart.byId.get(id);
    // A runtime that cannot read closures has hashed no helpers.
    if ([maxCallDepth, 0].some((depth) => fingerprints.includes(fingerprintOf(chart, one, depth)))) return false;
    // A handler that has only moved up or down is not edited.
    const homes = one === undefined ? [] : [nodesAbove, nodesBelow].flatMap((list) => list(one.definition.source));
    return !homes.some((home) => gone.has(fingerprintOf(chart, one, maxCallDepth, home)));
  };
}

/** Turns faults into findings: it gives each its file and line, and reads the comment with which an owner accepts it. */
import { readFileSync } from "node:fs";
import { dirname, relative, sep } from "node:path";
import { readChart } from "../engine/chart.ts";
import { unusedCalls, wordsOf } from "../check/discarded.ts";
import type { Fault, Finding, Subject } from "../check/finding.ts";
import { nameOf, namesAlong, nodesIn, parseFile, type Syntax } from "../engine/syntax.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { sequenceOf } from "../check/sequences.ts";
import { type AnyModel, ruleOptions } from "../engine/model.ts";
import { shortHash } from "../engine/values.ts";
import { projectOf } from "./folders.ts";
import type { LoadedModel } from "./load.ts";
import { scriptFile } from "./loader/assets.ts";
import { locateMachine, type Places } from "./locate.ts";
import { judgedAsUsed, type UsedModel, usesAmong } from "./parents.ts";
import { unsetVariables } from "./unset-variables.ts";
import { framesIn } from "../engine/user-frames.ts";
import { withoutSecrets } from "../engine/secrets.ts";
import { VariableFlow } from "./variable-flow.ts";

/** The id of a finding begins with this text, by which the inspector selects the machine in a file. */
export function idPrefixOf({ model, from, path }: LoadedModel): string {
  // The path depends neither on the working directory nor on the system, so an id from CI works on any computer.
  const file = relative(projectOf(dirname(path)) ?? dirname(path), path).replaceAll(sep, "/");
  return shortHash([file, from.name, from.made, from.child, model.name].join()).slice(0, 4);
}

/** A finding may need its effort to be found again, so its id ends with any unusual one. */
export function idOf(loaded: LoadedModel, { key }: Fault, effort: number): string {
  return `${idPrefixOf(loaded)}${shortHash(key).slice(0, 4)}${effort === 1 ? "" : `@${effort}`}`;
}

export function findingsOf(loaded: UsedModel, faults: readonly Fault[], effort: number): Finding[] {
  if (faults.length === 0) return [];
  const { actors } = readChart(loaded.model.machine);
  const locator = new Locator(loaded);
  const findings = new Map<string, Finding>();
  const { parent, uses = usesAmong(parent ? [parent] : [])(loaded.model.machine) } = loaded;
  let flow: VariableFlow | undefined;
  const doubtsOnEnvironment = ({ functions = [] }: Fault): string[] =>
    functions.length === 0
      ? []
      : unsetVariables(loaded.path, loaded.files, (name) =>
          (flow ??= new VariableFlow(loaded.files)).reaches(name, functions),
        );
  for (const fault of judgedAsUsed(faults, uses).toSorted((a, b) => a.doubts.length - b.doubts.length)) {
    const { kind, message, test } = fault;
    const [, file = "", line = "1"] = /^(.*):(\d+)$/s.exec(locator.placeOf(fault.subject)) ?? [];
    const doubts = [
      ...fault.doubts,
      ...doubtsOnLoad(loaded, fault),
      ...doubtsOnEnvironment(fault),
      ...doubtsOnKey(loaded, fault),
    ];
    const { reason, hint } = acceptance(file, Number(line), kind);
    const accepted = reason ?? claimOf(loaded.model, fault);
    // Several events often reach one line that throws.
    const key = `${file}:${line} ${kind === "crash" ? message.replace(/^.*?: /, "") : message}`;
    if (findings.has(key)) continue;
    findings.set(key, {
      id: idOf(loaded, fault, effort),
      kind,
      certainty: doubts.length === 0 ? "confirmed" : "possible",
      file,
      line: Number(line),
      message: withoutSecrets(message),
      doubts: withoutSecrets(doubts),
      ...(fault.isAdvisory && doubts.length > 0 && { isAdvisory: true }),
      ...(test && { sequence: sequenceOf(test, actors) }),
      ...(accepted !== undefined && { accepted }),
      ...(accepted === undefined && hint !== undefined && { hint }),
    });
  }
  return [...findings.values()].sort(
    (a, b) => Math.sign(a.doubts.length) - Math.sign(b.doubts.length) || a.line - b.line,
  );
}

function doubtsOnLoad({ notice, blocked, from }: LoadedModel, { kind, subject }: Fault): string[] {
  if (
    /discarded-action|async-function|written-context/.test(kind) ||
    (kind === "ignored-config" && subject.key !== undefined)
  )
    return [];
  const file = from.loader?.replace?.find((name) => scriptFile.test(name));
  return [
    ...(notice === undefined ? [] : ["the arguments of the machine's factory are guessed"]),
    ...(blocked.hasInertResults ? ["a blocked call had a made-up result while the file loaded"] : []),
    ...(file !== undefined && /unreachable|unknown-state|dead-end|unhandled-event/.test(kind)
      ? [`${file} did not load, and may hold a part of the chart`]
      : []),
  ];
}

/** XState keeps the keys that it ignores, so an application can give one a meaning of its own. */
function doubtsOnKey({ files }: LoadedModel, { kind, doubts, subject: { key = "" } }: Fault): string[] {
  if (kind !== "ignored-config" || doubts.length > 0 || !/^\w+$/.test(key) || key === "type") return [];
  const read = new RegExp(String.raw`\b(config|transition)\??\.${key}\b`);
  return files.some((file) => read.test(textOf(file))) ? ["the application reads a key of that name"] : [];
}

const textOf = (file: string): string => attempt(() => readFileSync(file, "utf8")) ?? "";

/**
 * Returns the reason in a comment `quorate-accept KIND: REASON`, on a line or among the comments directly above it. A
 * comment that does not count gives a hint instead.
 */
function acceptance(file: string, line: number, kind: string): { reason?: string; hint?: string } {
  const lines = textOf(file).split(/\r?\n/).slice(0, line);
  const code = lines.slice(0, -1).findLastIndex((text) => !/^\s*(\/\/|\/?\*)/.test(text));
  const comments = lines
    .slice(code + 1)
    .flatMap((text) => [...text.matchAll(/(?:\/\/|\*)\s*quorate-accept\b\s*([\w-]*)(?=\s*:(.*?)(?:\*\/|$)|)/g)])
    .map(([, named = "", reason = ""]) => ({ named, reason: reason.trim() }));
  const own = comments.filter(({ named }) => named === kind);
  const valid = own.find(({ reason }) => reason !== "");
  if (valid !== undefined) return { reason: valid.reason };
  const named = comments.at(-1)?.named;
  if (named === undefined) return {};
  const wrongKind = named === "" ? "names no kind" : `names the kind "${named}"`;
  const mistake = own.length > 0 ? "has no reason after a colon" : wrongKind;
  return { hint: `the comment ${mistake}; write "quorate-accept ${kind}: REASON"` };
}

/** A model's `unreachable` gives reasons too. */
function claimOf({ unreachable = {} }: AnyModel, { kind, subject }: Fault): string | undefined {
  const item = subject.transition === undefined ? `state ${subject.state}` : `transition ${subject.transition}`;
  const isNamed = (claim: string): boolean =>
    claim.endsWith("*") ? item.startsWith(claim.slice(0, -1)) : claim === item;
  return kind === "unreachable" || kind === "never-taken"
    ? Object.entries(unreachable).find(([claim]) => isNamed(claim))?.[1]
    : undefined;
}

class Locator {
  readonly #loaded: LoadedModel;
  readonly #places: Places;
  readonly #keys = new Map<string, string>();
  readonly #nodes = new Map<string, Syntax[]>();
  /** Equal calls get their lines in the order of the source. */
  readonly #usedCalls = new Set<Syntax>();

  constructor(loaded: LoadedModel) {
    this.#loaded = loaded;
    this.#places = locateMachine(loaded.model.machine, loaded.files, process.cwd(), loaded, (state, key, place) =>
      this.#keys.set(`${state}|${key}`, place),
    );
  }

  /** Returns `file:line`. */
  placeOf({ stack, call, rule, key, transition = "", state = "" }: Subject): string {
    const { states, transitions } = this.#places;
    const thrower = framesIn(String(stack)).find(({ place, isOwn }) => isOwn || place !== undefined)?.place;
    const user = transitions.get(transition) ?? states.get(state);
    const written = call ? this.#callPlace(call, user) : rule === undefined ? undefined : this.#rulePlace(rule);
    return (
      thrower ??
      written ??
      transitions.get(transition) ??
      this.#keys.get(`${state}|${key}`) ??
      states.get(state) ??
      `${relative(".", this.#loaded.path)}:1`
    );
  }

  /** Lists what `select` finds in the files that contain a word. */
  #search<T extends Syntax>(word: string, select: (node: Syntax) => readonly T[]): { node: T; place: string }[] {
    return this.#loaded.files
      .filter((file) => scriptFile.test(file) && textOf(file).includes(word))
      .flatMap((file) => {
        const nodes = this.#nodes.get(file) ?? nodesIn(parseFile(textOf(file)));
        this.#nodes.set(file, nodes);
        return nodes.flatMap(select).map((node) => ({ node, place: `${relative(".", file)}:${node.loc?.start.line}` }));
      });
  }

  #rulePlace(name: string): string | undefined {
    const [word = ""] = /\w+/.exec(name) ?? [];
    const isNamed = (node: Syntax): boolean => node.type === "Property" && nameOf(node.key) === name;
    const isOption = (node: Syntax): boolean =>
      node.type === "Property" && ruleOptions.some((one) => one === nameOf(node.key));
    const [inModel] = this.#search(word, (node) => (isOption(node) ? nodesIn(node).filter(isNamed) : []));
    return (inModel ?? this.#search(word, (node) => [node].filter(isNamed))[0])?.place;
  }

  /**
   * The compiler changes a function's text, so the call with the most similar words is taken. Of equal calls, it is the
   * one nearest to `user`, the place of the state or transition that has the action.
   */
  #callPlace({ name, words }: NonNullable<Subject["call"]>, user = ""): string | undefined {
    const [file, line] = user.split(/:(?=\d+$)/);
    const linesTo = (place: string): number =>
      place.startsWith(`${file}:`) ? Math.abs(Number(place.split(":").at(-1)) - Number(line)) : Number.MAX_SAFE_INTEGER;
    const [best] = this.#search(name, (node) =>
      /^(Arrow)?Function(Expression|Declaration)$/.test(node.type) && "params" in node ? unusedCalls(node.body) : [],
    )
      .filter(({ node }) => namesAlong(node.callee).at(-1) === name)
      .map((one) => {
        const own = new Set(wordsOf(one.node));
        const distance = 2 * new Set([...own, ...words]).size - own.size - new Set(words).size;
        return { ...one, distance: distance + (this.#usedCalls.has(one.node) ? 0.5 : 0) };
      })
      .sort((a, b) => a.distance - b.distance || linesTo(a.place) - linesTo(b.place));
    if (best !== undefined) this.#usedCalls.add(best.node);
    return best?.place;
  }
}

/** A test file has fingerprints of the code that its tests do not check, by which `--check` notices an edit of it. */
import type { AssignmentExpression } from "acorn";
import { isBuiltInAction, isBuiltInGuard } from "#common/xstate-internals";
import {
  type Chart,
  guardName,
  nodesBelow,
  originalOf,
  pathOf,
  readChart,
  type TransitionInfo,
} from "../engine/chart.ts";
import { compiledImport } from "../engine/closures.ts";
import { type DryFunction, dryFunctionsOf } from "../engine/dry-run.ts";
import { stored } from "../engine/freeze.ts";
import { type AnyFunction, builtinOf, partsOfGuard } from "../engine/functions.ts";
import type { AnyModel } from "../engine/model.ts";
import { isSpelled, originOf } from "../engine/origins.ts";
import { printable } from "../engine/printable.ts";
import { isLogging, type Probe } from "../engine/probes.ts";
import { Proofs } from "../engine/proofs.ts";
import { isLogger } from "../engine/recorders.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { scriptOf } from "../engine/scripts.ts";
import { Secrets } from "../engine/secrets.ts";
import { nameOf, namesAlong, nodesIn, parseFunction, readable, type Syntax } from "../engine/syntax.ts";
import { isEqual, quoted, shortHash } from "../engine/values.ts";
import { type Step, Stepper, type World } from "../engine/world.ts";
import type { PlanTest } from "../plan/plan.ts";
import { repeat } from "../run/run.ts";
import { unreported } from "../side-effects/block.ts";
import { hashOfCode, tokenOf } from "./outline.ts";
import { type Probed, Prober } from "./prober.ts";
import { listedName } from "./untested.ts";

interface Part {
  /** Such as `the actor fetchUser`. */
  readonly name: string;
  readonly hash: string;
  /** The pieces of code that are meant, unless it is all of it. */
  readonly codes?: readonly string[];
}

export interface Unchecked {
  /** The fingerprint of all the machine's functions, and of what else is listed. */
  readonly hash: string;
  readonly parts: readonly Part[];
}

const heading = "// Fingerprints of the code that no test checks:";
const usesName = "the use of a guard that never refuses, or of an action without a result";
const maxShown = { characters: 40, codes: 3, parts: 12 };

const hashOf = (words: readonly string[]): string => shortHash(words.toSorted().join()).slice(-5);

type Taken = Step & { readonly before?: World };

/** Takes each step once, however many tests begin with it. */
function stepsOf(stepper: Stepper, tests: readonly PlanTest[]): Taken[] {
  const steps = new Map<string, Taken>();
  for (const test of tests) {
    let path = test.start;
    let step: Taken = steps.get(path) ?? stepper.start(test.input, test.start);
    steps.set(path, step);
    for (const planned of test.steps) {
      if (step.error !== null) break;
      path += `\n${planned.label}`;
      step = steps.get(path) ?? { ...repeat(stepper, step.world, planned), before: step.world };
      steps.set(path, step);
    }
  }
  return [...steps.values()];
}

function actorsOf({ machine, actors }: Chart): Part[] {
  const inline = nodesBelow(machine.root).flatMap((node) =>
    [node.config.invoke ?? []].flat().map(({ src }, at) => [actors.get(node.invoke[at]?.id ?? ""), src] as const),
  );
  return [...Object.entries(machine.implementations.actors), ...inline].flatMap(([name, logic]) => {
    const run = (logic as { config?: object } | undefined)?.config ?? {};
    if (isLogging(parseFunction(run)?.tree.body) || scriptOf(run).isOfLibrary) return [];
    return { name: `the actor ${name}`, hash: hashOf([hashOfCode(run)]) };
  });
}

function stubbedGuard(chart: Chart, stub: string): Part[] {
  const transition = chart.byId.get(stub);
  const name =
    transition === undefined ? stub.replace(/^check\((.*)\)$/s, "$1") : `of ${listedName(chart, transition)}`;
  const functions = partsOfGuard(transition === undefined ? name : chart.guardOf(stub), chart.machine).filter(
    isOwnGuard,
  );
  return functions.length === 0
    ? []
    : [{ name: `the guard ${name}`, hash: hashOf(functions.map((one) => hashOfCode(one))) }];
}

const isOwnGuard = (one: unknown): one is AnyFunction => typeof one === "function" && !isBuiltInGuard(one);

/** The code of these transitions has fingerprints of its own, so only their events, targets and constants count here. */
function untakenOf(chart: Chart, steps: readonly Step[]): Part[] {
  const taken = new Set(steps.flatMap((step) => step.taken));
  const proofs = new Proofs(chart);
  const describe = (action: unknown): string => {
    const fields = Object.entries(builtinOf(action, chart.machine)?.assignment ?? {});
    const constants = fields.map(([name, one]) => (Object(one) === one ? name : `${name}=${String(one)}`));
    return [guardName(action), ...constants].join();
  };
  const hashOfTransition = ({
    definition: { actions, target = [], source },
    targets,
    event,
    guarded,
  }: TransitionInfo): string => {
    const all = [
      ...(target.length > 0 ? source.exit : []),
      ...actions,
      ...target.flatMap(nodesBelow).flatMap((node) => node.entry),
    ];
    return hashOf([kindOf(event), targets.join(), String(guarded), all.map(describe).join()]);
  };
  // A handler that has only moved, or was copied, is like one that a test takes.
  const tested = new Set(chart.transitions.filter(({ id }) => taken.has(id)).map(hashOfTransition));
  return chart.transitions
    .filter((one) => one.targets.length + one.definition.actions.length > 0 && proofs.neverTaken(one) === undefined)
    .map((one) => ({ name: `the transition ${listedName(chart, one)}`, hash: hashOfTransition(one) }))
    .filter(({ hash }) => !tested.has(hash));
}

/** The events of timers and actors have the ids of their states, which a refactoring may change. */
const kindOf = (event: string): string => event.replace(/^(xstate\.(after\.[^.]*|\w+)).*/s, "$1");

/** The tests cannot miss a guard that has never refused, or an action that has never changed the context. */
function usesOf(chart: Chart, steps: readonly Taken[], isIdle: (action: string) => boolean): Part[] {
  const results = steps.flatMap(({ outcomes }) => outcomes).filter(({ condition }) => condition === "");
  const refused = new Set(results.filter(({ value }) => !value).map(({ transition }) => transition));
  const guards = chart.transitions.filter(({ id, guarded }) => guarded && !refused.has(id));
  const actions = placesOf(chart).flatMap(({ actions: all }) => all.map(guardName).filter(isIdle));
  const changing = steps.filter(
    ({ before, world }) => !attempt(() => isEqual(before?.snapshot.context, world.snapshot.context)),
  );
  const changed = new Set(changing.flatMap(({ taken }) => taken));
  const isAssignment = (action: unknown): boolean => builtinOf(action, chart.machine)?.assignment !== undefined;
  const idle = [...new Set(steps.flatMap(({ taken }) => taken))].flatMap((id) =>
    changed.has(id) ? [] : (chart.byId.get(id)?.definition.actions.filter(isAssignment).map(guardName) ?? []),
  );
  const words = [...guards.map(({ event }) => kindOf(event)), ...actions, ...idle];
  return words.length === 0 ? [] : [{ name: usesName, hash: hashOf(words) }];
}

/** No test misses the assignment of a value that the field has had each time. */
function idleFieldsOf(chart: Chart, { fields }: Prober): Part[] {
  return [...fields].flatMap(([owner, changes]) => {
    const idle = [...changes].flatMap(([name, hasChanged]) => (hasChanged ? [] : name));
    return idle.length === 0
      ? []
      : { name: `a field of the ${nameOfOwner(chart, owner)}`, hash: hashOf(idle), codes: idle };
  });
}

/** A test shows a constant that is computed from outside its file by name, so it cannot notice an edit of the value. */
function constantsOf(functions: readonly Probed[]): Part[] {
  const parts = functions.flatMap(({ original, variables }: Probed & Partial<Pick<DryFunction, "variables">>) =>
    [...(variables ?? [])].flatMap(([name, value]): Part[] => {
      const origin = originOf(original, name);
      const isImport = origin?.some(({ node }) => nodesIn(node).some((one) => nameOf(one) === "require")) ?? true;
      const isHelper = functions.some((one) => one.original === value);
      if (isImport || isHelper || compiledImport.test(name) || isLogger(name) || isSpelled(origin)) return [];
      const use = nodesIn(parseFunction(original)?.tree).find((one) => one.type === "Identifier" && one.name === name);
      return [{ name: `the constant ${name}`, hash: hashOf([hashOfCode(original, use)]) }];
    }),
  );
  return [...new Map(parts.map((one) => [one.name, one])).values()];
}

function nameOfOwner(chart: Chart, owner: string): string {
  const transition = chart.byId.get(owner.replace("action of ", ""));
  return transition === undefined ? owner : `action of ${listedName(chart, transition)}`;
}

function placesOf(chart: Chart): { readonly actions: readonly unknown[]; readonly place: string }[] {
  return [
    ...nodesBelow(originalOf(chart).root).flatMap((node) => [
      { actions: node.entry, place: `on entry of ${pathOf(node) || "(root)"}` },
      { actions: node.exit, place: `on exit of ${pathOf(node) || "(root)"}` },
    ]),
    ...chart.transitions.map((one) => ({ actions: one.definition.actions, place: `of ${listedName(chart, one)}` })),
  ];
}

/** Lists the functions of a chart by the name of their guard, action or other place. */
function functionsOf(chart: Chart, prober: Prober): Map<string, readonly Probed[]> {
  const machine = originalOf(chart);
  const all = new Map<string, readonly Probed[]>();
  const add = (name: string, functions: readonly Probed[]): unknown =>
    all.set(name, [...new Map([...(all.get(name) ?? []), ...functions].map((one) => [one.original, one])).values()]);
  const addGuard = (name: string, guard: unknown): unknown => {
    return add(`guard ${name}`, prober.withHelpers(partsOfGuard(guard, machine).filter(isOwnGuard)));
  };
  for (const one of chart.transitions.filter(({ guarded }) => guarded))
    addGuard(guardName(chart.guardOf(one.id)) || `of ${listedName(chart, one)}`, chart.guardOf(one.id));
  const plain = new Map(prober.met);
  for (const { actions, place } of placesOf(chart))
    for (const action of actions) {
      const run = builtinOf(action, machine);
      if (run !== undefined && !isBuiltInAction(run)) plain.set(run, guardName(action) || place);
    }
  for (const [run, name] of plain) add(`action ${name}`, dryFunctionsOf(run));
  for (const [owner, functions] of prober.owners) add(nameOfOwner(chart, owner), prober.withHelpers(functions));
  return all;
}

/** The tests notice an inverted condition if either of its results has mattered, so only a limit's operator counts then. */
function wordOf(run: object, probe: Probe, prober: Prober): string {
  const operator = "operator" in probe.parent ? probe.parent.operator : "";
  const words = [operator, tokenOf(run, probe.node)];
  return (prober.hasMattered(probe) ? words.filter((word) => !/^(!|[!=]==?)$/.test(word)) : words).join("");
}

/** Returns the value that a statement returns or assigns, if `?:` could stand for it and for a statement that runs. */
function coreOf(node: Syntax, probes: readonly Probe[], prober: Prober): Syntax {
  const assignmentIn = (one: Syntax): AssignmentExpression | undefined =>
    one.type === "ExpressionStatement" && one.expression.type === "AssignmentExpression" ? one.expression : undefined;
  const targetOf = (one: Syntax): string | undefined => {
    const assignment = assignmentIn(one);
    return assignment && namesAlong(assignment.left).join() + assignment.operator;
  };
  if (node.type === "ReturnStatement") return node.argument ?? node;
  const isChoice = probes.some((one) => prober.hasRun(one) && targetOf(one.node) === targetOf(node));
  return (isChoice && assignmentIn(node)?.right) || node;
}

function partOf(name: string, functions: readonly Probed[], prober: Prober): Part[] {
  const found = functions.flatMap(({ original, probes }) => {
    const isInside = (one: Probe, other: Probe): boolean =>
      probes.indexOf(other) < probes.indexOf(one) &&
      other.node.start <= one.node.start &&
      one.node.end <= other.node.end;
    const unrun = probes.filter((one) => !prober.hasRun(one));
    const open = probes.filter((one) => !prober.isChecked(one) && !unrun.some((other) => isInside(one, other)));
    return open.map((one) => ({
      hash: prober.hasRun(one) ? wordOf(original, one, prober) : hashOfCode(original, coreOf(one.node, probes, prober)),
      code: open.some((other) => isInside(one, other))
        ? []
        : readable(parseFunction(original)?.text.slice(one.node.start, one.node.end) ?? ""),
    }));
  });
  if (found.length === 0) return [];
  const codes = [...new Set(found.flatMap(({ code }) => code))];
  return [
    { name: `a part of the ${name}`, hash: hashOf([...new Set(found.flatMap(({ hash }) => hash || []))]), codes },
  ];
}

const known = new WeakMap<object, Unchecked>();

export function uncheckedOf(model: AnyModel, tests: readonly PlanTest[]): Unchecked {
  if (!known.has(tests))
    known.set(
      tests,
      unreported(() => findUnchecked(model, tests)),
    );
  return known.get(tests) as Unchecked;
}

function findUnchecked(model: AnyModel, tests: readonly PlanTest[]): Unchecked {
  const secrets = Secrets.inData();
  stored.keys.clear();
  const plain = readChart(model.machine);
  const steps = stepsOf(new Stepper(plain, model), tests);
  const keys = [...stored.keys].filter((key) => !secrets.areIn(key));
  const chart = readChart(model.machine);
  const stepper = new Stepper(chart, model);
  const prober = new Prober(chart);
  stepsOf(stepper, tests);
  const functions = functionsOf(plain, prober);
  const hasIdleStatement = (owner: string): boolean =>
    (functions.get(owner) ?? []).some(({ probes }) =>
      probes.some((one) => one.kind === "statement" && !prober.isChecked(one)),
    );
  const stubs = new Set(tests.flatMap((test) => test.steps.flatMap(({ guards = {} }) => Object.keys(guards))));
  const wholes = [
    ...actorsOf(plain),
    ...[...stubs].flatMap((stub) => stubbedGuard(plain, stub)),
    ...keys.map((key) => ({
      name: key.replace(/^(\w+) (.*)/s, (_, kind: string, own: string) => `the key ${quoted(own)} of ${kind}Storage`),
      hash: hashOf([key]),
    })),
    ...constantsOf([...functions.values()].flat()),
    ...untakenOf(plain, steps),
    ...idleFieldsOf(plain, prober),
    ...usesOf(plain, steps, (name) => prober.owners.has(`action ${name}`) && hasIdleStatement(`action ${name}`)),
  ];
  const hasRun = ({ probes }: Probed): boolean => probes.some((one) => prober.hasRun(one));
  const tested = new Set(
    [...functions.values()]
      .flat()
      .filter(hasRun)
      .map(({ original }) => hashOfCode(original)),
  );
  const isOwn = (one: Probed): boolean => hasRun(one) || !tested.has(hashOfCode(one.original));
  const codes = [...functions.values()].map((all) => hashOf(all.map(({ original }) => hashOfCode(original))));
  return {
    hash: hashOf([...codes, ...wholes.map(({ hash }) => hash)]),
    parts: [
      ...wholes,
      ...[...functions].flatMap(([name, all]) =>
        wholes.some((one) => one.name === `the ${name}`) ? [] : partOf(name, all.filter(isOwn), prober),
      ),
    ],
  };
}

/** Adds the fingerprints to the comments with which a file begins. The first is that of all code. */
export function withUnchecked(text: string, { hash, parts }: Unchecked): string {
  if (parts.length === 0) return text;
  const words = [heading.slice("// ".length), hash, ...new Set(parts.map((one) => one.hash).sort())].join(" ");
  const lines = [...words.matchAll(/\S.{0,116}(?= |$)/g)].map(([line]) => `// ${line}\n`);
  return text.replace(/^(\/\/.*\n)*/, (header) => header + lines.join(""));
}

export function uncheckedIn(text: string): string[] {
  return new RegExp(String.raw`^${heading}((?:[\s/]+[\da-f]{5}\b)+)`, "m").exec(text)?.[1]?.match(/\w+/g) ?? [];
}

/** The report lists the transitions and the guards that lack a test anyway. */
export function uncheckedNotices({ parts }: Unchecked): string[] {
  const cut = (code: string): string =>
    code.length > maxShown.characters ? `${code.slice(0, maxShown.characters)}…` : code;
  const some = (all: readonly string[], count: number): string[] =>
    all.length > count + 1 ? [...all.slice(0, count), `${all.length - count} more`] : [...all];
  const names = parts
    .filter(({ name }) => !name.startsWith("the transition ") && name !== usesName)
    .map(
      ({ name, codes }) =>
        name +
        (codes
          ? `: ${some(
              codes.map((code) => `\`${cut(code)}\``),
              maxShown.codes,
            ).join(", ")}`
          : ""),
    );
  return some(names, maxShown.parts).map((name) => printable(`only --check notices an edit of ${name}`));
}

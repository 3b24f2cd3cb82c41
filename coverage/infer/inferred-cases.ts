/** The inferred cases: event payloads, actor outcomes and machine inputs. Each case is named after the values that distinguish it. */
import type { Decisions } from "../engine/chart.ts";
import { caseName, type Trait } from "./case-names.ts";
import type { Outcome } from "../engine/model.ts";
import { Expression, keyOf, literal, withText } from "../engine/values.ts";
import { startMove, type SearchMove, type UsageAnalysis } from "./analyze-usage.ts";
import { valueAt, type Samples, type Template } from "./samples.ts";
import { classField, errorLike, namesClass } from "../engine/error-classes.ts";
import { defaultCase, formatStep, formatStubs, waits } from "../engine/step.ts";

/** A payload: the template's default values, except for `samples`. A case keeps its template when more fields are discovered. */
export interface Case {
  readonly template: Template;
  readonly samples: Samples;
}

/** One input of the search: a move, its payload, and the results of stubbed guards. */
export interface Action {
  readonly move: SearchMove;
  readonly one: Case;
  readonly stubs?: Decisions;
}

/** How many of the cases that added coverage are tried in each state. */
const maxCases = 10;

export class Cases {
  readonly #usage: UsageAnalysis;
  readonly #usual = new Map<string, Case>();
  readonly #kept = new Map<string, Map<string, Case>>();

  constructor(usage: UsageAnalysis) {
    this.#usage = usage;
  }

  /** Returns the default case of a move's key, with all fields that are known so far. */
  usual(key: string): Case {
    const template = this.#usage.templateOf(key);
    if (this.#usual.get(key)?.template !== template) this.#usual.set(key, { template, samples: new Map() });
    return this.#usual.get(key) as Case;
  }

  /** Returns the default case of a key, a case for each context key that it can assign, and the latest cases that added coverage. */
  of(key: string, withOther = false): readonly Case[] {
    const { template } = this.usual(key);
    const kept = [...(this.#kept.get(key)?.values() ?? [])].slice(-maxCases);
    // Another value in every field reveals an assignment that the default case only repeats.
    const other = withOther ? [{ samples: template.otherSamples() }] : [];
    return [this.usual(key), ...this.keyed(key), ...[...kept, ...other].map(({ samples }) => ({ template, samples }))];
  }

  /** Returns a case for each context key that a payload can assign, as in `[event.field]: event.value`. */
  keyed(key: string): readonly Case[] {
    const { template } = this.usual(key);
    const { leaf = "", place = "" } = this.#usage.keyFields.get(key) ?? {};
    const names = leaf === "" ? [] : Object.keys(valueAt(this.#usage.initialContext, place) ?? {});
    return names.map((value) => ({ template, samples: new Map([[leaf, { value }]]) }));
  }

  keep(key: string, one: Case): void {
    if (one.samples.size === 0) return;
    const kept = this.#kept.get(key) ?? new Map<string, Case>();
    this.#kept.set(key, kept.set(keyOf(one.samples), one));
  }

  /** Returns an action with the fields that were discovered after its payload was built. */
  renewed(action: Action): Action {
    return { ...action, one: { ...action.one, template: this.#usage.templateOf(action.move.key) } };
  }

  /** As `Template.build`. The result is also null if the context lacks a value that the payload copies. */
  payload({ template, samples }: Case, context: unknown): unknown {
    for (const sample of samples.values())
      if ("from" in sample && valueAt(context, sample.from) === undefined) return null;
    return template.build(samples, context);
  }

  outcomeOf({ kind }: SearchMove, one: Case): Outcome {
    const { output, snapshot, error } = (this.payload(one, {}) ?? {}) as Readonly<Record<string, unknown>>;
    if (kind === "done") return { done: output };
    // A literal omits an undefined field, which would turn these outcomes into `done`.
    if (kind === "snapshot") return { snapshot: snapshot ?? {} };
    if (one.samples.has("error") || namesClass(error)) return { error: error ?? null };
    return { error: errorLike(typeof error === "object" && error !== null ? { ...error } : {}) };
  }

  /** Names the cases of `actions`, and builds the model options `events`, `outcomes`, and `input` or `inputs` from them. An event without a payload is listed only if the chart does not declare its type. */
  toModel(
    actions: readonly Action[],
    isDeclared: (type: string) => boolean,
  ): { readonly parts: object; readonly labelOf: (action: Action) => string } {
    const groups = { inputs: new Map<string, Map<string, unknown>>(), events: new Map(), outcomes: new Map() };
    const names = new Map<string, string>();
    const payloads = new Map<string, { readonly payload: unknown }>();
    const nameOf = ({ move, one, stubs }: Action): string => {
      const isSent = move.kind === "send";
      const value = isSent ? this.#given(one) : this.outcomeOf(move, one);
      const suffix = move === startMove ? formatStubs(stubs) : "";
      const id = `${move.key} ${literal(value)}${suffix}`;
      const owner = isSent ? move.key : move.key.slice(move.key.indexOf(" ") + 1);
      const group: typeof groups.inputs = groups[move === startMove ? "inputs" : isSent ? "events" : "outcomes"];
      const cases = group.get(owner) ?? new Map<string, unknown>();
      if (names.has(id)) return names.get(id) as string;
      const traits = [...one.samples].map(([path, sample]): Trait => [
        path.split("."),
        "from" in sample ? new Expression(sample.from) : sample.value,
      ]);
      const lead = !isSent ? [move.kind] : traits.length === 0 ? [defaultCase] : [];
      const payload = typeof value === "function" ? this.#written(one) : value;
      const name = caseName(lead, traits, payload, (text) => payloads.get(`${move.key} ${text}${suffix}`)) + suffix;
      payloads.set(`${move.key} ${name}`, { payload });
      group.set(owner, cases.set(name, value));
      names.set(id, name);
      return name;
    };
    // Events that added no coverage still need a payload, because planning sends every event.
    // An error of no special class can come too, even if only one of a class has added coverage.
    const hasClass = ({ samples }: Case): boolean => samples.has(`error.${classField}`);
    const defaults = [...this.#usual.keys()].filter(
      (key) =>
        key !== "" && !actions.some(({ move, one }) => move.key === key && !(move.kind === "error" && hasClass(one))),
    );
    const moveOf = (key: string): SearchMove =>
      key === startMove.key ? startMove : ({ key, kind: /^xstate\.(\w+) /.exec(key)?.[1] ?? "send" } as SearchMove);
    for (const action of [...actions, ...defaults.map((key) => ({ move: moveOf(key), one: this.usual(key) }))])
      if (action.move.kind !== "advance") nameOf(action);
    const inputs = Object.fromEntries(groups.inputs.get(startMove.key) ?? []);
    const [first = "", ...others] = Object.keys(inputs);
    const isSingle =
      others.length === 0 && !actions.some(({ move, stubs }) => move === startMove && formatStubs(stubs));
    const entries = (group: typeof groups.inputs): Record<string, object> =>
      Object.fromEntries(
        [...group]
          .filter(([owner, cases]) => !isDeclared(owner) || [...cases.values()].some((value) => value !== undefined))
          .map(([owner, cases]) => [owner, Object.fromEntries([...cases].map(([name, value]) => [name, value ?? {}]))]),
      );
    const start = isSingle
      ? inputs[first] === undefined
        ? {}
        : { input: inputs[first] }
      : { inputs: entries(groups.inputs)[startMove.key] };
    const labelOf = (action: Action): string => {
      const { move, stubs: guards } = action;
      if (move.kind === "advance")
        return formatStep({ kind: "advance", target: "", case: waits.listed, ms: move.ms ?? 0, guards });
      if (move === startMove) return isSingle ? "" : nameOf(action);
      const [kind, target] = move.kind === "send" ? (["send", move.type] as const) : (["settle", move.child] as const);
      return formatStep({ kind, target, case: nameOf(action), guards });
    };
    return { parts: { ...start, events: entries(groups.events), outcomes: entries(groups.outcomes) }, labelOf };
  }

  /** Returns a case's payload. If the case copies a value from the context, the payload is a function. */
  #given(one: Case): unknown {
    if (![...one.samples.values()].some((sample) => "from" in sample)) return this.payload(one, {});
    return withText(
      ({ context }: { readonly context: unknown }) => this.payload(one, context) ?? undefined,
      () => `({ context }) => (${literal(this.#written(one))})`,
    );
  }

  /** Builds a payload with source text in place of the values that it copies from the context. */
  #written(one: Case): unknown {
    const written = new Map(
      [...one.samples].map(([path, sample]) => [
        path,
        "from" in sample
          ? { value: new Expression(codeFor(sample.from)), ...(sample.isForFirst && { isForFirst: true as const }) }
          : sample,
      ]),
    );
    return one.template.build(written, {});
  }
}

/** Converts a path such as `items.0.id` to the expression `context.items?.[0]?.id`. */
function codeFor(path: string): string {
  const parts = path.split(".").map((name) => {
    const key = name === "*" ? "0" : name;
    return /^[A-Za-z_$][\w$]*$/.test(key) ? `?.${key}` : `?.[${/^\d+$/.test(key) ? key : JSON.stringify(key)}]`;
  });
  return `context${parts.join("").replace(/^\?(\.(?=\[))?/, "")}`;
}

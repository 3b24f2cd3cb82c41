/** The inferred cases: event payloads, actor outcomes and machine inputs. Each case is named after the values that distinguish it. */
import { defaultCase } from "../plan/inputs.ts";
import type { UsageAnalysis, SearchMove } from "./analyze-usage.ts";
import type { Outcome } from "../model.ts";
import { valueAt, type Samples } from "./samples.ts";
import { Expression, literal, withText } from "../values.ts";
import type { AnyEvent } from "../world.ts";

export interface Case {
  name: string;
  readonly samples: Samples;
}

export class Cases {
  readonly #usage: UsageAnalysis;
  readonly #cases = new Map<string, Case[]>();

  constructor(usage: UsageAnalysis) {
    this.#usage = usage;
  }

  usual(key: string): Case {
    return this.of(key)[0] as Case;
  }

  of(key: string): readonly Case[] {
    let cases = this.#cases.get(key);
    if (cases === undefined) this.#cases.set(key, (cases = [{ name: defaultCase, samples: new Map() }]));
    return cases;
  }

  draft(samples: Samples): Case {
    return { name: "", samples };
  }

  /** Adds a draft to the cases of `key`, under a unique name that is derived from its values. */
  keep(key: string, draft: Case): Case {
    const cases = [...this.of(key)];
    if (cases.includes(draft)) return draft;
    const names = new Set(cases.map(({ name }) => name));
    const base = nameOf(draft.samples);
    let name = base;
    for (let at = 2; names.has(name); at += 1) name = `${base}${at}`;
    const kept = Object.assign(draft, { name });
    this.#cases.set(key, [...cases, kept]);
    return kept;
  }

  payload(key: string, { samples }: Case, context: unknown): unknown {
    const template = this.#usage.templateOf(key);
    if (template.isEmpty && samples.size === 0) return undefined;
    for (const sample of samples.values())
      if ("from" in sample && valueAt(context, sample.from) === undefined) return undefined;
    return template.build(samples, context);
  }

  eventOf(move: SearchMove, one: Case, context: unknown): AnyEvent | undefined {
    const payload = this.payload(move.key, one, context);
    if (payload === undefined && one.samples.size > 0) return undefined;
    return { ...(payload as object | undefined), type: move.type };
  }

  outcomeOf(move: SearchMove, one: Case, context: unknown): Outcome {
    const payload = this.payload(move.key, one, context) as Readonly<Record<string, unknown>> | undefined;
    if (move.kind === "done") return { done: payload?.["output"] };
    if (move.kind === "snapshot") return { snapshot: payload?.["snapshot"] };
    const error = payload?.["error"];
    if (one.samples.has("error")) return { error };
    return {
      error:
        typeof error === "object" && error !== null
          ? errorLike(error as Readonly<Record<string, unknown>>)
          : new Error("failed"),
    };
  }

  labelOf(move: SearchMove, one: Case | null): string {
    if (move.kind === "advance") return move.ms === undefined ? "advance" : `wait ${move.ms}`;
    const name = (one as Case).name;
    if (move.kind !== "send") return `${move.child}=${outcomeName(move.kind, name)}`;
    return this.#isPlain(move.key) || name === defaultCase ? move.type : `${move.type}:${name}`;
  }

  startName({ name }: Case): string {
    return this.of("input").length > 1 ? name : "";
  }

  #isPlain(key: string): boolean {
    return this.#usage.templateOf(key).isEmpty;
  }

  /** Builds the model options `events`, `outcomes`, and `input` or `inputs`. Cases that are not in `used` are omitted. */
  parts(used: ReadonlySet<Case>): object {
    const events: Record<string, Record<string, unknown>> = {};
    const outcomes: Record<string, Record<string, unknown>> = {};
    let inputs: Record<string, unknown> = {};
    for (const [key, all] of this.#cases) {
      const needed = all.filter((one) => used.has(one));
      const cases = needed.length > 0 ? needed : all.slice(0, 1);
      const [kind = "", name = ""] = /^(done|error|snapshot) (.*)$/.exec(key)?.slice(1) ?? [];
      if (key === "input") inputs = Object.fromEntries(all.map((one) => [one.name, this.payload(key, one, {})]));
      else if (kind !== "") {
        const move = { kind, key, type: "", child: "" } as SearchMove;
        outcomes[name] = {
          ...outcomes[name],
          ...Object.fromEntries(cases.map((one) => [outcomeName(kind, one.name), this.outcomeOf(move, one, {})])),
        };
      } else if (!this.#isPlain(key))
        events[key] = Object.fromEntries(cases.map((one) => [one.name, this.#given(key, one)]));
    }
    const names = Object.keys(inputs);
    const start =
      names.length > 1
        ? { inputs }
        : names.length === 1 && inputs[defaultCase] !== undefined
          ? { input: inputs[defaultCase] }
          : {};
    return { ...start, events, outcomes };
  }

  /** Returns a case's payload. If the case copies a value from the context, the payload is a function. */
  #given(key: string, one: Case): unknown {
    const takesContext = [...one.samples.values()].some((sample) => "from" in sample);
    if (!takesContext) return this.payload(key, one, {}) ?? {};
    const written = new Map(
      [...one.samples].map(([path, sample]) => [
        path,
        "from" in sample ? { value: new Expression(codeFor(sample.from)) } : sample,
      ]),
    );
    return withText(
      ({ context }: { readonly context: unknown }) => this.payload(key, one, context),
      () => `({ context }) => (${literal(this.#usage.templateOf(key).build(written, {}))})`,
    );
  }
}

/** Converts a path such as `items.0.id` to the expression `context.items?.[0]?.id`. */
function codeFor(path: string): string {
  const [first = "", ...rest] = path.split(".");
  const parts = rest.map((name) => {
    const key = name === "*" ? "0" : name;
    return /^[A-Za-z_$][\w$]*$/.test(key) ? `?.${key}` : `?.[${/^\d+$/.test(key) ? key : JSON.stringify(key)}]`;
  });
  return `context.${first}${parts.join("")}`;
}

function outcomeName(kind: string, name: string): string {
  return name === defaultCase ? kind : name;
}

function errorLike(parts: Readonly<Record<string, unknown>>): Error {
  const { message, ...rest } = parts;
  return Object.assign(new Error(typeof message === "string" ? message : "failed"), rest);
}

const kinds: readonly (readonly [RegExp, string])[] = [
  [/@/, "email"],
  [/^https?:/, "url"],
  [/^\d{4}-\d\d-\d\d/, "date"],
  [/^[+\d][\d/:]*$/, "digits"],
  [/^Passw0rd/, "password"],
];

function nameOf(samples: Samples): string {
  const words = [...samples].map(([path, sample]) => {
    const last = path.split(".").findLast((part) => part !== "*" && part !== "()") ?? "";
    if ("from" in sample) return `known ${last}`;
    const { value } = sample;
    if (value === true) return last;
    if (value === false) return `not ${last}`;
    if (value === "" || value === null || value === undefined) return `no ${last}`;
    if (typeof value === "string")
      return kinds.find(([pattern]) => pattern.test(value))?.[1] ?? (value.length <= 24 ? value : last);
    return `${last} ${typeof value === "number" ? value : ""}`;
  });
  const [first = "", ...others] = words
    .slice(0, 2)
    .join(" ")
    .replaceAll(/[^A-Za-z0-9]+/g, " ")
    .trim()
    .split(" ")
    .map((word) => (word === word.toUpperCase() ? word.toLowerCase() : word));
  const name = first.toLowerCase() + others.map((word) => word.charAt(0).toUpperCase() + word.slice(1)).join("");
  return name === "" ? "other" : name.slice(0, 30);
}

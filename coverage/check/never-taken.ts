/** Lists the transitions that a search has never taken although it reached their state, with what took their event. */
import { activePaths, type Chart, isWithin, type TransitionInfo } from "../engine/chart.ts";
import { describeTransition } from "../engine/transition-names.ts";
import type { Arrival } from "./trail.ts";
import { matches } from "../engine/declared.ts";
import { Proofs } from "../engine/proofs.ts";
import type { Fault } from "./finding.ts";

interface Sightings {
  /** The results that the transition's guard has had. */
  readonly results: Set<boolean>;
  /** The transitions that were taken in its place. */
  readonly rivals: Set<TransitionInfo>;
  hasThrown: boolean;
}

const maxRivals = 3;
const doubt = "a payload or a sequence that the search has not tried may take it";

export class NeverTaken {
  readonly #chart: Chart;
  readonly #open = new Map<TransitionInfo, Sightings>();

  constructor(chart: Chart) {
    this.#chart = chart;
    const proofs = new Proofs(chart);
    for (const transition of chart.transitions)
      if (proofs.neverTaken(transition) === undefined)
        this.#open.set(transition, { results: new Set(), rivals: new Set(), hasThrown: false });
  }

  observe({ before, input, step }: Arrival): void {
    if (this.#open.size === 0) return;
    const taken = step.taken.flatMap((id) => this.#chart.byId.get(id) ?? []);
    for (const transition of taken) this.#open.delete(transition);
    const active = ["", ...activePaths(before?.snapshot.value)];
    for (const [{ id, source, event }, seen] of this.#open) {
      for (const { transition, condition, value } of step.outcomes)
        if (transition === id && condition === "") seen.results.add(value);
      const isActive = active.includes(source);
      const isSent = input?.kind === "send" && matches(event, input.type);
      const isOfChild = input?.kind === "settle" && event.endsWith(`.${input.child}`);
      if (step.error !== null && isActive && (isSent || isOfChild)) seen.hasThrown = true;
      const hasCome = step.rests?.some((rest) => rest.event.type === event) === true;
      for (const other of taken) {
        const isRelated = isWithin(other.source, source) || (isActive && isWithin(source, other.source));
        if (isRelated && (other.event === event || (hasCome && matches(other.event, event)))) seen.rivals.add(other);
      }
    }
  }

  /**
   * @param visited the paths of the states that the search has reached
   * @param found the search's other faults. A dead end already says that the transitions of its state are not taken.
   */
  faults(visited: ReadonlySet<string>, found: readonly Fault[]): Fault[] {
    const isExplained = ({ id, source }: TransitionInfo): boolean =>
      found.some(({ kind, subject }) => subject.transition === id || (kind === "dead-end" && subject.state === source));
    return [...this.#open]
      .filter(([one]) => (one.source === "" || visited.has(one.source)) && !isExplained(one))
      .filter(([, { hasThrown }]) => !hasThrown || !found.some(({ kind }) => /crash|endless-loop/.test(kind)))
      .map(([one, seen]) => ({
        kind: "never-taken",
        key: `never taken ${one.id}`,
        message: `${describeTransition(this.#chart, one)} was never taken: ${this.#reasonOf(one, seen)}`,
        subject: { transition: one.id },
        doubts: [doubt],
        isAdvisory: true,
      }));
  }

  #reasonOf({ id, event }: TransitionInfo, { results, rivals, hasThrown }: Sightings): string {
    const names = [...rivals].slice(0, maxRivals).map((one) => describeTransition(this.#chart, one));
    const more = rivals.size > maxRivals ? ` and ${rivals.size - maxRivals} more` : "";
    const instead = `${names.join(", ")}${more} took its ${event === "" ? "place" : "event"}`;
    if (results.has(false) && !results.has(true))
      return `its guard never held${rivals.size > 0 ? `, and ${instead}` : ""}`;
    if (rivals.size > 0) return instead;
    if (hasThrown || this.#chart.thrown.has(id)) return "its steps threw";
    return results.has(true) ? "its guard held, but no step completed it" : "its event never came in that state";
  }
}

/** Keeps the most convincing sequence for each fault that a search meets. */
import { frozenUses } from "../engine/freeze.ts";
import type { Visit } from "./frontier.ts";
import type { Moves } from "./moves.ts";
import { type Arrival, lastOf, routeTo, shrunk, testOf, type Trail, trailOf } from "./trail.ts";
import type { Violation } from "../plan/plan.ts";
import type { Fault } from "./finding.ts";
import { type Detect, type Judge, replayDoubt, stubDoubt } from "./judge.ts";
import type { Symptom } from "./symptoms.ts";

/** The first sequence of a fault may take many steps to shrink. The later ones only try to remove a doubt. */
const shrinkSteps = { first: 50_000, later: 500 };
/** So many sequences of one class are judged, and after them ever fewer. */
const eagerTries = 4;

export class Witnesses {
  readonly faults = new Map<string, Fault>();
  /** The broken rules that fail `quorate coverage`, by the key of their fault. */
  readonly violations = new Map<string, Violation>();
  /** How often replays have used the clock or random numbers. XState's scheduler does so in any machine. */
  clockUses = 0;
  readonly #moves: Moves;
  readonly #judge: Judge;
  readonly #isInferred: boolean;
  readonly #maxSize: number;
  readonly #counts = new Map<string, number>();

  /** @param maxSize the budget of size for shrinking the first sequence of a fault */
  constructor(moves: Moves, judge: Judge, isInferred: boolean, maxSize: number) {
    this.#maxSize = maxSize;
    this.#moves = moves;
    this.#judge = judge;
    this.#isInferred = isInferred;
  }

  isConfirmed(key: string): boolean {
    return this.faults.get(key)?.doubts.length === 0;
  }

  /** Considers the way to `visit` as evidence of a symptom. `find` recognises symptoms of its kind in other runs. */
  offer(visit: Visit, { key, message }: Symptom, find: Detect): void {
    if (this.isConfirmed(key)) return;
    const group = `${key} ${visit.isStubbed} ${visit.isVaried} ${visit.world.snapshot?.status}`;
    const count = (this.#counts.get(group) ?? 0) + 1;
    this.#counts.set(group, count);
    if (count > eagerTries && !Number.isInteger(Math.log2(count))) return;
    const detect: Detect = (arrival) => [find(arrival)].find((symptom) => symptom?.key === key);
    const shows = (arrival: Arrival): boolean => detect(arrival) !== undefined;
    const whole = trailOf(this.#moves, routeTo(visit), shows);
    const steps = count === 1 ? shrinkSteps.first : shrinkSteps.later;
    const size = this.#maxSize / count;
    if (whole === undefined)
      this.#moves.gaps.add(`a fault did not show again when its sequence was repeated (${message})`);
    else this.#consider(shrunk(this.#moves, whole, shows, steps, size), detect);
  }

  #consider(trail: Trail, detect: Detect): void {
    const last = lastOf(trail);
    const symptom = detect(last);
    if (symptom === undefined) return;
    const { kind, key, message, subject, world, broken, isAdvisory } = symptom;
    const id = JSON.stringify([key, trail.start.name, trail.moves.map(({ input }) => input.label)]);
    if (this.#counts.has(id)) return;
    this.#counts.set(id, 1);
    const uses = frozenUses();
    const verdict = this.#judge.verdictOn(trail, symptom, detect);
    this.clockUses += frozenUses() - uses;
    // A fault that would only be listed is not worth a line if it also rests on a guess.
    if (verdict === undefined || (isAdvisory && verdict.isGuessed)) return;
    const { doubts, functions, choices } = verdict;
    if (kind === "dead-end" && !isAdvisory) doubts.push(...this.#judge.doubtsOnExits(world, this.#moves.from(world)));
    const test = trail.start.step.error === null ? testOf(this.#moves.graph, trail, world) : undefined;
    if (doubts.length < (this.faults.get(key)?.doubts.length ?? Infinity))
      this.faults.set(key, {
        kind,
        key,
        message,
        subject,
        doubts,
        functions,
        choices,
        ...(isAdvisory && { isAdvisory }),
        ...(test && { test }),
      });
    if (broken === undefined || test === undefined || this.violations.has(key)) return;
    // A stub counts only if the owner has listed its guard. A crash and a goal count only without any other doubt.
    if (this.#isInferred && doubts.includes(stubDoubt)) return;
    if (
      (world.snapshot.status === "error" || kind === "always-reachable") &&
      doubts.some((doubt) => doubt !== stubDoubt)
    )
      return;
    // The snapshots inside a step lose what the step has changed in place, so only a replay shows that they fail.
    if (world.snapshot !== last.step.world.snapshot && doubts.includes(replayDoubt)) return;
    const { rule, how } = broken;
    this.violations.set(key, {
      invariant: rule.name,
      ...(rule.kind !== "invariant" && { kind: rule.kind }),
      message: how,
      test,
    });
  }
}

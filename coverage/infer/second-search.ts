/** Takes the steps of the payload search in a second run too, to tell which comparisons involve a secret. */
import { rulesOf } from "../engine/model.ts";
import { attempt } from "../engine/recording-proxy.ts";
import { followed, type SecondRun } from "../engine/second-run.ts";
import { isEqual } from "../engine/values.ts";
import { type Executed, Executor, type Reached } from "./executor.ts";
import type { SourceFile } from "./source-file.ts";
import type { Comparison } from "./tracer.ts";

interface Counterpart {
  /** This is undefined if the second run cannot take the step. */
  readonly reached: Reached | undefined;
  readonly comparisons: readonly Comparison[];
}

const isSame = (a: Comparison, b: Comparison): boolean =>
  a.owner === b.owner && a.operator === b.operator && attempt(() => isEqual(a.operands, b.operands)) === true;

export class SecondSearch {
  readonly #second: SecondRun;
  readonly #file: SourceFile;
  readonly #executor: Executor;
  readonly #counterparts = new WeakMap<Reached, Counterpart>();

  constructor(second: SecondRun, file: SourceFile) {
    this.#second = second;
    this.#file = file;
    const { model } = second;
    this.#executor = second.alteration.during(
      () => new Executor(model.machine, file, model.invariants, rulesOf(model)),
    );
  }

  /** Marks those comparisons of a step that the second run does not make with the same operands. */
  marked(reached: Reached, comparisons: readonly Comparison[]): readonly Comparison[] {
    if (comparisons.length === 0) return comparisons;
    const counterpart = this.#counterpartOf(reached);
    const path = reached.error === null ? reached : reached.parent;
    if (path !== null && this.#counterpartOf(path).reached === undefined)
      this.#second.lose((other) => new SecondSearch(other, this.#file).#counterpartOf(path).reached !== undefined);
    return comparisons.map((one) =>
      counterpart.comparisons.some((other) => isSame(one, other)) ? one : { ...one, isSecret: true },
    );
  }

  #counterpartOf(reached: Reached): Counterpart {
    const known = this.#counterparts.get(reached);
    if (known !== undefined) return known;
    const { parent, action, taken } = reached;
    const from = parent && this.#counterpartOf(parent).reached;
    const tries: Executed[] = [];
    const take = (stubs: object): Executed["step"] | undefined => {
      const executed =
        from === undefined ? null : this.#executor.run(from, { ...action, stubs: { ...action.stubs, ...stubs } });
      if (executed !== null) tries.push(executed);
      return executed?.step;
    };
    const step = this.#second.alteration.during(() => followed(taken, take));
    const found = { reached: step && tries.at(-1)?.reached, comparisons: tries.flatMap((one) => one.comparisons) };
    this.#counterparts.set(reached, found);
    return found;
  }
}

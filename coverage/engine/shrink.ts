/** Shrinks a sequence of steps that shows a fault, so that the fault is easier to read and to reproduce by hand. */

export interface ShrinkOptions<T> {
  /** Groups of up to this many steps are removed at every position and in every size. Default 1. */
  readonly thoroughUpTo?: number;
  /** Lists the simpler forms of a step, the simplest first. */
  readonly simpler?: (step: T) => readonly T[];
}

/**
 * Yields the sequences to try: those without ever smaller groups of steps, and then those with a simpler step. The
 * caller runs each, at once or asynchronously, and leaves the loop when its budget is spent.
 * @param best returns the best sequence so far. It returns another array as soon as a try has succeeded.
 */
export function* shrink<T>(best: () => readonly T[], options: ShrinkOptions<T> = {}): Generator<T[]> {
  const { thoroughUpTo = 1, simpler = () => [] } = options;
  function* succeeds(at: number, count: number, ...others: T[]): Generator<T[], boolean> {
    const before = best();
    yield before.toSpliced(at, count, ...others);
    return best() !== before;
  }
  for (let length = Infinity; best().length < length;) {
    ({ length } = best());
    for (let size = length - 1; size > 0; size = size > thoroughUpTo ? Math.ceil(size / 2) : size - 1)
      for (let at = 0; at + size <= best().length;)
        if (!(yield* succeeds(at, size))) at += size > thoroughUpTo ? size : 1;
    for (const [at, step] of best().entries())
      for (const other of simpler(step)) if (yield* succeeds(at, 1, other)) break;
  }
}

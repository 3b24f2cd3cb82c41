/** Takes the steps that are possible in a state, with every combination of the stubs that each step asks for. */
import { type Decisions, outputThrows } from "../engine/chart.ts";
import { declaredFor } from "../engine/declared.ts";
import { type Graph, startsOf } from "../plan/explore.ts";
import { type Input, withStubs } from "../engine/inputs.ts";
import { type AnyEvent, messageOf, type Step, type World } from "../engine/world.ts";
import { freeSize, sizeOf } from "../engine/size.ts";
import { formatStubs } from "../engine/step.ts";

export interface Move {
  readonly before: World;
  readonly input: Input;
  readonly event: AnyEvent | null;
  readonly step: Step;
}

export interface Start {
  readonly name: string;
  readonly input: unknown;
  readonly step: Step;
}

const maxCombinations = 256;

export class Moves {
  readonly graph: Graph;
  /** The reasons why the search is not exhaustive. */
  readonly gaps = new Set<string>();
  readonly #stubs: ReadonlySet<string>;
  /** The sum of the sizes of the states after all steps so far, each without its free part. */
  #charged = 0;

  constructor(graph: Graph) {
    this.graph = graph;
    this.#stubs = new Set(graph.model.outsideGuards?.filter((name) => name !== outputThrows));
  }

  /** Returns a test of whether the steps from now on have used up a budget of size. */
  budget(maxSize: number): () => boolean {
    const limit = this.#charged + maxSize;
    return () => this.#charged > limit;
  }

  starts(): Start[] {
    const { model, stepper, inputs } = this.graph;
    return startsOf(model).flatMap(([name, input]) => {
      const start = (guards?: Decisions): Step => stepper.decided(guards, () => stepper.start(input, name));
      if (inputs.parse(name, "start").guards !== undefined) return [{ name, input, step: start() }];
      return this.#withStubs(start).map(([guards, step]) => ({ name: name + formatStubs(guards), input, step }));
    });
  }

  /** @param withIgnored whether to send the events that no active state handles */
  from(world: World, withIgnored = false): Move[] {
    if (world.snapshot.status !== "active") return [];
    const { inputs, chart } = this.graph;
    const listed = inputs.plainAt(world);
    // XState also tries the eventless transitions after an event that no state handles.
    const isAll = withIgnored || declaredFor(chart, world, "").length > 0;
    return [...listed, ...inputs.unlisted(world, listed)]
      .filter((input) => isAll || input.kind !== "send" || declaredFor(chart, world, input.type).length > 0)
      .flatMap((input) =>
        this.#withStubs((guards) => this.take(world, guards ? { ...input, guards } : input)).flatMap(
          ([guards, move]) => (move ? { ...move, input: withStubs(input, guards) } : []),
        ),
      );
  }

  /** Returns undefined if the input's payload does not apply. A step that throws is a move too. */
  take(before: World, input: Input): Move | undefined {
    try {
      const taken = this.graph.inputs.take(this.graph.stepper, before, input);
      if (taken !== undefined) this.#charged += Math.max(0, sizeOf(taken.step.world) - freeSize);
      return taken && { ...taken, before, input };
    } catch (thrown) {
      this.gaps.add(`the payload function of ${input.label} throws (${messageOf(thrown)})`);
      return undefined;
    }
  }

  /** Runs a step without stubs, and then with both results of each stubbed guard that it evaluates. */
  #withStubs<T>(run: (guards?: Decisions) => T): [Decisions | undefined, T][] {
    if (this.#stubs.size === 0) return [[undefined, run()]];
    const results: [Decisions | undefined, T][] = [];
    const queue: Decisions[] = [{}];
    for (const fixed of queue) {
      const asked: string[] = [];
      const result = run(watched(fixed, asked));
      const open = asked.find((name) => this.#stubs.has(name) && !Object.hasOwn(fixed, name));
      if (results.length === 0) results.push([undefined, result]);
      else if (open === undefined) results.push([fixed, result]);
      if (open === undefined) continue;
      if (queue.length < 2 * maxCombinations - 1) queue.push({ ...fixed, [open]: true }, { ...fixed, [open]: false });
      else this.gaps.add(`a step has more than ${maxCombinations} combinations of stubs`);
    }
    return results;
  }
}

/** Returns stubs that append the name of each guard for which a step looks in them to `asked`. */
function watched(guards: Decisions, asked: string[]): Decisions {
  const note = (name: string | symbol): string | symbol => {
    asked.push(String(name));
    return name;
  };
  return new Proxy(guards, {
    get: (target, name) => Reflect.get(target, note(name)) as unknown,
    getOwnPropertyDescriptor: (target, name) => Reflect.getOwnPropertyDescriptor(target, note(name)),
  });
}

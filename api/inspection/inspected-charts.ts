/** Reads the charts of an application's machines, and decides which of them show the params of their guards. */
import type { AnyStateMachine } from "xstate";
import { type ChartDefinition, chartDefinition, chartWithParams, definitionHash } from "#visualizer/chart/definition";

export interface KeyedChart {
  /** The hash of the definition, so that equal machines from a factory share one chart. */
  readonly machine: string;
  readonly definition: ChartDefinition;
  /** The chart without the params of its guards, if it has any. */
  readonly plain?: ChartDefinition;
}

const maxShapes = 1000;

function keyed(definition: ChartDefinition): KeyedChart {
  return { machine: definitionHash(definition), definition };
}

function keyedWithParams(machine: AnyStateMachine, plain: KeyedChart): KeyedChart {
  const definition = chartWithParams(machine, plain.definition);
  return definition === plain.definition ? plain : { ...keyed(definition), plain: plain.definition };
}

export class InspectedCharts {
  readonly #plain = new WeakMap<AnyStateMachine, KeyedChart>();
  readonly #withParams = new WeakMap<AnyStateMachine, KeyedChart>();
  /** The key of the first chart with params, by the key of the same chart without them. */
  readonly #firstOfShape = new Map<string, string>();

  /**
   * A factory can give each machine other params, and an inspector keeps a limited number of charts. So machines whose
   * params differ from those of the first one share the chart without params.
   */
  chartOf(machine: AnyStateMachine, hidesValues: boolean): KeyedChart {
    const plain = this.#plain.get(machine) ?? keyed(chartDefinition(machine));
    this.#plain.set(machine, plain);
    if (hidesValues) return plain;
    const full = this.#withParams.get(machine) ?? keyedWithParams(machine, plain);
    this.#withParams.set(machine, full);
    if (full.machine !== plain.machine && !this.#firstOfShape.has(plain.machine) && this.#firstOfShape.size < maxShapes)
      this.#firstOfShape.set(plain.machine, full.machine);
    return this.#firstOfShape.get(plain.machine) === full.machine ? full : plain;
  }
}

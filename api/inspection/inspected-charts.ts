/** Reads the charts of an application's machines, and decides which of them show the params of their guards. */
import type { AnyStateMachine } from "xstate";
import type { ApplicationFrame } from "#visualizer/application/application-frames";
import { splitGuards } from "#visualizer/application/guard-frames";
import { type ChartDefinition, chartDefinition, chartWithParams, definitionHash } from "#visualizer/chart/definition";
import { shapeIn, variantKey } from "#visualizer/chart/variants";

export interface KeyedChart {
  /** The hash of the definition, so that equal machines from a factory share one chart. */
  readonly machine: string;
  readonly definition: ChartDefinition;
}

const maxShapes = 1000;

function keyed(definition: ChartDefinition): KeyedChart {
  return { machine: definitionHash(definition), definition };
}

function keyedWithParams(machine: AnyStateMachine, plain: KeyedChart): KeyedChart {
  const { machine: key, definition } = keyed(chartWithParams(machine));
  return key === plain.machine ? plain : { machine: variantKey(plain.machine, key), definition };
}

export class InspectedCharts {
  readonly #plain = new WeakMap<AnyStateMachine, KeyedChart>();
  readonly #withParams = new WeakMap<AnyStateMachine, KeyedChart>();
  /** Each chart without params, by its key, and the key of its first variant with params. */
  readonly #shapes = new Map<string, { readonly definition: ChartDefinition; readonly first: string }>();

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
    if (full.machine !== plain.machine && !this.#shapes.has(plain.machine) && this.#shapes.size < maxShapes)
      this.#shapes.set(plain.machine, { definition: plain.definition, first: full.machine });
    return this.#shapes.get(plain.machine)?.first === full.machine ? full : plain;
  }

  /** Returns the frames that stand for one on a socket, whose inspector may be of an earlier release. */
  forSocket(frame: ApplicationFrame): ApplicationFrame[] {
    if (frame.type !== "machine") return [frame];
    const shape = this.#shapes.get(shapeIn(frame.key) ?? "");
    return shape === undefined ? [frame] : splitGuards(frame, shape.definition);
  }
}

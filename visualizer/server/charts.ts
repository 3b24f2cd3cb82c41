/** The charts that pages get, and their drawings. A drawing is made when a page first asks for it. */
import type { AnyStateMachine } from "xstate";
import type { Clock } from "#protocol/ports";
import { type ChartDefinition, chartDefinition, definitionHash, purposesOf } from "../chart/definition.ts";
import type { ChartView, Drawing } from "../chart/drawing.ts";
import { LayoutThread } from "../chart/layout-thread.ts";
import { overviewOf, wholeView } from "../chart/parts.ts";
import { drawingKey, readDrawings } from "../chart/drawings.ts";
import { freeName } from "../history/active-state.ts";
import type { Definitions, Opening } from "../history/stream.ts";

export interface ChartsOptions {
  readonly machines: Readonly<Record<string, AnyStateMachine>>;
  /** The charts of a recording come with it. */
  readonly recorded: Definitions | null;
  readonly clock: Clock;
  /** One chart is new or has lost its params, or all were replaced. */
  changed(how: "added" | "replaced"): void;
}

const maxCharts = 256;
const maxDrawings = 64;
/** The page shows machines of these names in ways of their own. */
const ownNames: ReadonlySet<string> = new Set(["peer", "messages", "locks"]);

export class Charts {
  readonly #options: ChartsOptions;
  /** Those that run in this process, by the name that their records have. */
  readonly machines: Map<string, AnyStateMachine>;
  #definitions: Definitions;
  /** The name and the hash of each application's chart, by the hash of that chart without the params of its guards. */
  readonly #shapes = new Map<string, { readonly name: string; readonly hash: string }>();
  readonly #built = readDrawings();
  readonly #drawings = new Map<string, Promise<Drawing | null>>();
  readonly #thread: LayoutThread;
  #waiting = 0;

  constructor(options: ChartsOptions) {
    this.#options = options;
    this.#thread = new LayoutThread(options.clock);
    this.machines = new Map(Object.entries(options.machines));
    this.#definitions = options.recorded ?? {
      type: "definitions",
      machines: [...this.machines].map(([name, machine]) => ({
        name,
        definition: chartDefinition(machine),
        purposes: purposesOf(machine),
      })),
    };
  }

  get definitions(): Definitions {
    return this.#definitions;
  }

  /**
   * A machine of an application. @returns what pages call it; undefined when there are too many.
   * @param plain is the chart without the params of its guards. Machines that differ only in params, as those of a
   * factory or of a reloaded tab can, share that chart, and so they also share their counts.
   */
  add(given: ChartDefinition, machine?: AnyStateMachine, plain = given): string | undefined {
    const hash = definitionHash(given);
    const shape = plain === given ? hash : definitionHash(plain);
    const known = this.#shapes.get(shape);
    if (known !== undefined) {
      if (known.hash !== hash && known.hash !== shape) this.#set(shape, known.name, shape, plain);
      return known.name;
    }
    if (this.#shapes.size >= maxCharts) return undefined;
    const wanted = ownNames.has(given.id) ? `app-${given.id}` : given.id.replaceAll(":", "-");
    const name = freeName(new Set([...this.#shapes.values()].map((one) => one.name)), wanted);
    if (machine !== undefined) this.machines.set(name, machine);
    this.#set(shape, name, hash, given);
    return name;
  }

  #set(shape: string, name: string, hash: string, definition: ChartDefinition): void {
    const { machines } = this.#definitions;
    const at = this.#shapes.has(shape) ? machines.findLastIndex((one) => one.name === name) : machines.length;
    this.#shapes.set(shape, { name, hash });
    this.#definitions = { type: "definitions", machines: machines.toSpliced(at, 1, { name, definition }) };
    this.#options.changed("added");
  }

  /** Replaces all charts. */
  replace(definitions: Definitions): void {
    this.#definitions = definitions;
    this.#options.changed("replaced");
  }

  /** Never rejects. @returns null when there is no such chart, or no layout was found in time. */
  async draw(machine: string, view: ChartView): Promise<Drawing | null> {
    const definition = this.#definitions.machines.find(({ name }) => name === machine)?.definition;
    if (definition === undefined) return null;
    const key = drawingKey(definition, view);
    const known = (await this.#built)[key] ?? this.#drawings.get(key);
    if (known !== undefined || this.#waiting >= maxDrawings) return known ?? null;
    const [oldest = ""] = this.#drawings.keys();
    if (this.#drawings.size >= maxDrawings) this.#drawings.delete(oldest);
    this.#waiting += 1;
    const drawing = this.#thread.layout(definition, view).finally(() => (this.#waiting -= 1));
    this.#drawings.set(key, drawing);
    return drawing;
  }

  /** The drawing that a page needs first, if it is ready. @param wanted a machine; by default the first one. */
  async first(wanted: string | undefined, isOfCluster: boolean): Promise<Opening["layout"]> {
    const { machines, tests } = this.#definitions;
    const chart = machines.find(({ name }) => name === wanted) ?? machines[0];
    if (chart === undefined) return null;
    const view = isOfCluster && tests === undefined ? overviewOf(chart.definition, true) : wholeView;
    const key = drawingKey(chart.definition, view);
    // The shape of the frame is not known yet, so the layout for the last one is taken.
    const made = [...this.#drawings].findLast(([other]) => other.split("@")[0] === key)?.[1];
    const drawing = (await this.#built)[key] ?? (await Promise.race([made, Promise.resolve(null)]));
    return drawing ? { machine: chart.name, view, drawing } : null;
  }

  close(): void {
    this.#thread.close();
  }
}

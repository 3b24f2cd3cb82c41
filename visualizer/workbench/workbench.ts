/**
 * `quorate inspect FILE`: loads the file, loads it again when it is saved, and passes the page's requests to the
 * simulation.
 */
import { existsSync, realpathSync } from "node:fs";
import { QuorateError } from "#common/errors";
import type { Json } from "#machines/protocol/trace";
import type { CommandPort } from "../server/commands.ts";
import type { Definitions, MachineChart } from "../history/stream.ts";
import type { ChildLink, SimulationView, SourcePlaces, WorkbenchRequest } from "./page-protocol.ts";
import { MachineProcess } from "./machine-process.ts";
import type { MachineReply, WorkbenchOptions } from "./messages.ts";
import type { SavedSimulation } from "./simulation.ts";
import { SourceWatcher } from "./source-watcher.ts";

const notStarted: SimulationView = {
  steps: [],
  isDone: false,
  context: {},
  inputs: [],
  guards: [],
  enabled: [],
  notice: "",
};

export class Workbench {
  readonly #options: WorkbenchOptions;
  readonly #watcher = new SourceWatcher(() => void this.#load(this.#chart?.name ?? ""));
  /** Runs the chart that the page shows. It stays in use while a newer version of the file fails to load. */
  #current: MachineProcess | undefined;
  #loading: MachineProcess | undefined;
  /** Started ahead of the next save, because a start takes longer than a load. */
  #spare: MachineProcess | undefined;
  #chart: MachineChart | undefined;
  #names: readonly string[] = [];
  #links: readonly ChildLink[] = [];
  #places: SourcePlaces | undefined;
  #view = notStarted;
  #saved: SavedSimulation | null = null;
  /** The paths of the machines that are not shown, so that a visit to a child keeps the path of its parent. */
  readonly #parked = new Map<string, SavedSimulation | null>();
  #loadError = "";
  #isClosed = false;
  #publish: (definitions: Definitions) => void = () => undefined;

  readonly command: CommandPort = {
    changes: true,
    args: ["request"],
    run: ({ request }) => this.#handle(readRequest(request)),
  };

  constructor(options: WorkbenchOptions) {
    this.#options = options;
  }

  /**
   * Loads the file for the first time. An error in its code is shown on the page instead.
   * @throws QuorateError INVALID_ARGUMENT if there is no such file, or no such machine in it.
   */
  async open(): Promise<void> {
    const file = this.#options.target.replace(/(?<=.)#[^#]*$/, "");
    if (existsSync(file)) this.#watcher.add([realpathSync(file)]);
    const error = await this.#load("");
    if (error?.code === "INVALID_ARGUMENT") throw new QuorateError(error.code, error.message);
  }

  /** Calls `publish` at once, and after every change. */
  subscribe(publish: (definitions: Definitions) => void): void {
    this.#publish = publish;
    this.#changed();
  }

  close(): void {
    this.#isClosed = true;
    this.#watcher.close();
    for (const machineProcess of [this.#current, this.#loading, this.#spare]) machineProcess?.end();
  }

  /** Resolves when the chart is published. The payload search follows, so that it does not delay the drawing. */
  async #load(machine: string): Promise<MachineReply["error"]> {
    this.#loading?.end();
    const next = this.#spare?.hasEnded === false ? this.#spare : new MachineProcess(this.#options.target);
    this.#loading = next;
    this.#spare = undefined;
    const { error, chart, files = [] } = await next.call({ type: "load", options: this.#options, machine });
    if (this.#loading !== next || this.#isClosed) return undefined;
    this.#loading = undefined;
    this.#loadError = [...(error === undefined ? [] : [error.message]), ...this.#watcher.add(files)].join("\n");
    this.#watcher.isAnySourceRelevant = error !== undefined;
    if (chart === undefined) {
      next.end();
      this.#prepareSpare();
    } else {
      if (chart.name !== this.#chart?.name && this.#names.includes(chart.name)) {
        this.#parked.set(this.#chart?.name ?? "", this.#saved);
        this.#saved = this.#parked.get(chart.name) ?? null;
        this.#view = notStarted;
      }
      this.#current?.end();
      [this.#current, this.#names, this.#chart] = [
        next,
        chart.names,
        { name: chart.name, definition: chart.definition },
      ];
      this.#places = chart.places;
      this.#links = chart.links;
      void this.#start(next);
    }
    this.#changed();
    return error;
  }

  async #start(started: MachineProcess): Promise<void> {
    const reply = await started.call({ type: "start", saved: this.#saved });
    if (started !== this.#current) return;
    if (reply.error !== undefined)
      this.#view = { ...notStarted, notice: `The machine does not start: ${reply.error.message}` };
    this.#accept(reply);
    this.#prepareSpare();
  }

  #prepareSpare(): void {
    if (!this.#isClosed) this.#spare ??= new MachineProcess(this.#options.target);
  }

  async #handle(request: WorkbenchRequest): Promise<Json> {
    if (request.type === "machine") return (await this.#load(request.name))?.message ?? "";
    const current = this.#current;
    if (current === undefined) throw new QuorateError("UNAVAILABLE", "no machine is loaded");
    const reply = await current.call(request);
    if (current === this.#current && current.hasEnded && !this.#isClosed) void this.#load(this.#chart?.name ?? "");
    if (reply.error !== undefined) throw new QuorateError("INVALID_ARGUMENT", reply.error.message);
    this.#accept(reply);
    return reply.written === undefined ? "" : `Saved as ${reply.written}`;
  }

  #accept({ simulation }: MachineReply): void {
    if (simulation !== undefined) this.#view = simulation.view;
    // The path is kept for the next save of a machine that does not start at present.
    if (simulation !== undefined && simulation.saved.moves.length > 0) this.#saved = simulation.saved;
    this.#changed();
  }

  #changed(): void {
    const workbench = {
      ...this.#view,
      file: this.#options.target,
      machines: this.#names,
      links: this.#links,
      places: this.#places,
      loadError: this.#loadError,
    };
    this.#publish({ type: "definitions", machines: this.#chart === undefined ? [] : [this.#chart], workbench });
  }
}

/** @throws QuorateError INVALID_ARGUMENT */
function readRequest(request: Json | undefined): WorkbenchRequest {
  const { type, ids, label, json, key, answer, step, name } = (request ?? {}) as Readonly<Record<string, unknown>>;
  const isText = (value: unknown): value is string => typeof value === "string";
  if (type === "transition" && Array.isArray(ids) && ids.every(isText)) return { type, ids };
  if (type === "input" && isText(label) && isText(json)) return { type, label, json };
  if (type === "guard" && isText(key) && (answer === "auto" || answer === "true" || answer === "false"))
    return { type, key, answer };
  if (type === "back" && Number.isSafeInteger(step)) return { type, step: step as number };
  if (type === "restart" && isText(json)) return { type, json };
  if (type === "machine" && isText(name)) return { type, name };
  if (type === "save") return { type };
  throw new QuorateError("INVALID_ARGUMENT", "this is no request of the workbench");
}

/**
 * `quorate inspect FILE`: loads the file, loads it again when it is saved, and passes the page's requests to the
 * simulation. One process simulates at once. A second one searches for payloads, and then takes the simulation over.
 */
import { existsSync, realpathSync } from "node:fs";
import { QuorateError } from "#common/errors";
import type { Json } from "#protocol/trace";
import type { CommandPort } from "../server/commands.ts";
import type { Definitions, MachineChart } from "../history/stream.ts";
import type { ChildLink, SimulationView, SourcePlaces, WorkbenchRequest } from "./page-protocol.ts";
import { MachineProcess } from "./machine-process.ts";
import type { MachineReply, Provisional, WorkbenchOptions } from "./messages.ts";
import type { SavedSimulation } from "./simulation.ts";
import { SourceWatcher } from "./source-watcher.ts";

const notStarted: SimulationView = {
  steps: [],
  blocked: [],
  cursor: -1,
  isDone: false,
  context: {},
  inputs: [],
  guards: [],
  enabled: [],
  notice: "",
};

type SimulationRequest = Exclude<WorkbenchRequest, { type: "machine" }>;

export class Workbench {
  readonly #options: WorkbenchOptions;
  readonly #watcher = new SourceWatcher(() => void this.#load(this.#chart?.name ?? ""));
  /** Runs the chart that the page shows. It stays in use while a newer version of the file fails to load. */
  #current: MachineProcess | undefined;
  #loading: MachineProcess | undefined;
  #searching: MachineProcess | undefined;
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
  /** What the last search has found for each machine. It serves after a save, until the next search has ended. */
  readonly #payloads = new Map<string, string>();
  /** The last click, if it needs the search. Any later request replaces it. */
  #waiting: SimulationRequest | undefined;
  /** Requests and the change of processes take turns, so that no step is lost with the earlier process. */
  #turn: Promise<unknown> = Promise.resolve();
  #loadError = "";
  #loads = 0;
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
   * Loads the file for the first time. An error in its code is shown on the page instead, and so is a long wait.
   * @throws QuorateError INVALID_ARGUMENT if there is no such file, or no such machine in it.
   */
  async open(): Promise<void> {
    const file = this.#options.target.replace(/(?<=.)#[^#]*$/, "");
    if (existsSync(file)) this.#watcher.add([realpathSync(file)]);
    const error = await new Promise<MachineReply["error"]>((resolve) => {
      void this.#load("", () => resolve(undefined)).then(resolve);
    });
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
    for (const machineProcess of [this.#current, this.#loading, this.#searching, this.#spare]) machineProcess?.end();
  }

  /** Resolves when the chart is published. The payload search follows, so that it does not delay the drawing. */
  async #load(machine: string, onDelay?: () => void): Promise<MachineReply["error"]> {
    this.#loading?.end();
    const next = this.#takeSpare();
    this.#loading = next;
    next.onDelay = (reason) => {
      if (this.#loading !== next) return;
      this.#loadError = `${this.#options.target} is still loading: ${reason}`;
      this.#watcher.isAnySourceRelevant = true;
      this.#changed();
      onDelay?.();
    };
    const { error, chart, files = [] } = await next.call({ type: "load", options: this.#options, machine });
    if (this.#loading !== next || this.#isClosed) return undefined;
    this.#loading = undefined;
    this.#loads += 1;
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
      this.#searching?.end();
      this.#waiting = undefined;
      [this.#current, this.#names, this.#chart] = [
        next,
        chart.names,
        { name: chart.name, definition: chart.definition },
      ];
      this.#places = chart.places;
      this.#links = chart.links;
      void this.#open(next, chart.name);
    }
    this.#changed();
    return error;
  }

  async #open(first: MachineProcess, machine: string): Promise<void> {
    const provisional = { payloads: this.#payloads.get(machine) ?? "" };
    // A second process would repeat the file's side effects, so the first one searches before it starts.
    const isAlone = this.#options.allowSideEffects === true;
    const isSearching = await this.#inTurn(() => this.#start(first, isAlone ? undefined : provisional));
    if (first !== this.#current || this.#isClosed) return;
    if (!isSearching) return this.#prepareSpare();
    const second = (this.#searching = this.#takeSpare());
    const saved = this.#saved;
    const loaded = await second.call({ type: "load", options: this.#options, machine });
    this.#prepareSpare();
    const { error, payloads } = loaded.error === undefined ? await second.call({ type: "search", saved }) : loaded;
    if (payloads !== undefined) this.#payloads.set(machine, payloads);
    await this.#inTurn(async () => {
      if (first !== this.#current || this.#isClosed) return;
      const [kept, ended] = error === undefined ? [second, first] : [first, second];
      [this.#current, this.#searching] = [kept, undefined];
      ended.end();
      const [waiting, steps] = [this.#waiting, Math.max(1, this.#view.steps.length)];
      this.#waiting = undefined;
      await this.#start(kept, error && { ...provisional, searchError: error.message });
      // The click does not apply to another path, such as that of a fault.
      if (waiting !== undefined && kept === this.#current && this.#view.steps.length === steps)
        await this.#resume(waiting);
    });
  }

  /** @returns whether the simulation counts on a search. */
  async #start(started: MachineProcess, provisional: Provisional | undefined): Promise<boolean> {
    const { error, simulation } = await started.call({ type: "start", saved: this.#saved, provisional });
    if (started !== this.#current) return false;
    const isSearching = simulation?.view.isSearching === true;
    this.#view = simulation?.view ?? { ...notStarted, notice: `The machine does not start: ${error?.message}` };
    // Until the search has ended, a path can break off for lack of a payload, so the whole one is kept.
    if (!isSearching) this.#saved = simulation?.saved ?? this.#saved;
    this.#changed();
    return isSearching;
  }

  /** Carries out a click whose request was answered long ago, so its error goes into the view. */
  async #resume(request: SimulationRequest): Promise<void> {
    try {
      await this.#simulate(request);
    } catch (error) {
      const { message } = error as Error;
      this.#view = { ...this.#view, notice: `${message.charAt(0).toUpperCase()}${message.slice(1)}` };
      this.#changed();
    }
  }

  #inTurn<T>(work: () => Promise<T>): Promise<T> {
    const result = this.#turn.then(work);
    this.#turn = result.catch(() => undefined);
    return result;
  }

  #takeSpare(): MachineProcess {
    const taken = this.#spare?.hasEnded === false ? this.#spare : new MachineProcess(this.#options.target);
    this.#spare = undefined;
    return taken;
  }

  #prepareSpare(): void {
    if (!this.#isClosed) this.#spare ??= new MachineProcess(this.#options.target);
  }

  async #handle(request: WorkbenchRequest): Promise<Json> {
    if (request.type === "machine") return (await this.#load(request.name))?.message ?? "";
    return this.#inTurn(() => this.#simulate(request));
  }

  async #simulate(request: SimulationRequest): Promise<Json> {
    const current = this.#current;
    if (current === undefined) throw new QuorateError("UNAVAILABLE", "no machine is loaded");
    const { error, mustWait, simulation, written } = await current.call(request);
    if (current === this.#current && current.hasEnded && !this.#isClosed) void this.#load(this.#chart?.name ?? "");
    this.#waiting = mustWait === true ? request : undefined;
    this.#view = simulation?.view ?? this.#view;
    this.#saved = simulation?.saved ?? this.#saved;
    this.#changed();
    if (error !== undefined) throw new QuorateError("INVALID_ARGUMENT", error.message);
    return written === undefined ? "" : `Saved as ${written}, up to step ${this.#view.cursor}`;
  }

  #changed(): void {
    const workbench = {
      ...this.#view,
      file: this.#options.target,
      machines: this.#names,
      links: this.#links,
      places: this.#places,
      hasWaitingStep: this.#waiting !== undefined,
      loads: this.#loads,
      loadError: this.#loadError,
    };
    this.#publish({ type: "definitions", machines: this.#chart === undefined ? [] : [this.#chart], workbench });
  }
}

/** @throws QuorateError INVALID_ARGUMENT */
function readRequest(request: Json | undefined): WorkbenchRequest {
  const {
    type,
    ids,
    label,
    json = "",
    key,
    answer,
    step,
    count,
    name,
  } = (request ?? {}) as Readonly<Record<string, unknown>>;
  const isText = (value: unknown): value is string => typeof value === "string";
  if (type === "transition" && Array.isArray(ids) && ids.every(isText) && isText(json)) return { type, ids, json };
  if (type === "input" && isText(label) && isText(json)) return { type, label, json };
  if (type === "guard" && isText(key) && (answer === "auto" || answer === "true" || answer === "false"))
    return { type, key, answer };
  const isWhole = (value: unknown): value is number => Number.isSafeInteger(value);
  if (type === "go" && isWhole(step)) return { type, step };
  if (type === "remove" && isWhole(step) && isWhole(count)) return { type, step, count };
  if (type === "restart" && isText(json)) return { type, json };
  if (type === "machine" && isText(name)) return { type, name };
  if (type === "save" || type === "fault") return { type };
  throw new QuorateError("INVALID_ARGUMENT", "this is no request of the workbench");
}

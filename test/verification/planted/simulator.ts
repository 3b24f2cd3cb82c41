/** Builds the simulator from edited sources. The files on disk stay as they are. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { compileFunction } from "node:vm";
import type { Cluster } from "#simulation/cluster";
import type { SimulateOptions, SimulationResult } from "#simulation/run";
import { bundle } from "../mutation/bundle.ts";
import { differsOnlyInBodies, merge, split } from "./merge.ts";
import { type Edit, editedSources, type Plant } from "./plant.ts";
import { plants, workloadPlants } from "./plants.ts";
import { Script } from "./script.ts";

export type Simulate = (options: SimulateOptions, script?: Plant["script"]) => Promise<SimulationResult>;

const define = { "import.meta.url": JSON.stringify(import.meta.url) };
const asFunction = { format: "cjs", sourcemap: false, define } as const;
const toScript: Edit = ["simulation/run.ts", "for (const [name, settings] of", "onCluster(cluster); $&"];

/** The bundle is compiled as a function, because Node.js never frees an imported module. */
async function load(sources: Iterable<readonly [file: string, text: string]>) {
  const all = [...sources, ...editedSources([toScript])];
  const edits = Object.fromEntries(all.map(([file, text]) => [file, [{ start: 0, end: Infinity, text }]]));
  const { code } = await bundle(edits, "simulation/run.ts", asFunction);
  let run: { play: Plant["script"]; onRan: () => void; script?: Script };
  const scope = {
    module: { exports: {} as { simulate: Simulate } },
    require: createRequire(import.meta.url),
    planted: { id: -1 },
    onCluster: (cluster: Cluster): void => run.play?.((run.script = new Script(cluster))),
    takeMark: (name: string): boolean => run.script?.marks.delete(name) === true,
    ran: (value: unknown): unknown => (run.onRan(), value),
  };
  compileFunction(`"use strict"; ${code}`, Object.keys(scope))(...Object.values(scope));
  return (id: number, onRan: () => void, ...[options, play]: Parameters<Simulate>) => {
    [scope.planted.id, run] = [id, { play, onRan }];
    return scope.module.exports.simulate(options);
  };
}

/** Loads one bundle for all plants that edit only the bodies of functions. */
async function loadShared() {
  const files: Record<string, { original: string[]; versions: Map<number, string[]> }> = {};
  const open = (file: string) => (files[file] ??= { original: split(readFileSync(file, "utf8")), versions: new Map() });
  const merged: Plant["edits"][] = [];
  for (const { edits } of [...plants, ...workloadPlants]) {
    const changes = [...editedSources(edits)].map(([file, text]) => ({ ...open(file), edited: split(text) }));
    if (!changes.every(({ original, edited }) => differsOnlyInBodies(original, edited))) continue;
    for (const { versions, edited } of changes) versions.set(merged.length, edited);
    merged.push(edits);
  }
  const sources = Object.entries(files).map(([file, one]) => [file, merge(one.original, one.versions)] as const);
  return { merged, simulate: await load(sources) };
}

let shared: ReturnType<typeof loadShared> | undefined;

/** All simulators together take one run at a time. */
export async function buildSimulator(edits: readonly Edit[], onRan = (): void => {}): Promise<Simulate> {
  const { merged, simulate } = await (shared ??= loadShared());
  const id = merged.indexOf(edits);
  return (id >= 0 || edits.length === 0 ? simulate : await load(editedSources(edits))).bind(undefined, id, onRan);
}

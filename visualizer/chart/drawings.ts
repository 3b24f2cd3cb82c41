/**
 * Drawings of the catalogue. Laying a large chart out takes seconds, and nobody should wait for it when a page opens or
 * a clone is built. So the build copies the committed drawings.json.gz, and `writeDrawings` adds only what that lacks.
 */
import { readFile, writeFile } from "node:fs/promises";
import { gunzipSync, gzipSync } from "node:zlib";
import { distPath } from "#common/dist-path";
import { catalogue } from "#machines/catalogue";
import { type ChartDefinition, chartDefinition, definitionHash } from "./definition.ts";
import type { ChartView, Drawing } from "./drawing.ts";
import { membersViewOf } from "./levels.ts";
import { overviewOf, wholeView } from "./parts.ts";

/** To be raised with every change of measures, options or usual ways: kept drawings are made anew then. */
const layoutVersion = 17;

const hashes = new WeakMap<ChartDefinition, string>();

export function drawingKey(
  definition: ChartDefinition,
  { collapsed, hasLabels, hasTokens, hasEventNames = false, aspect, room }: ChartView,
): string {
  if (!hashes.has(definition)) hashes.set(definition, definitionHash(definition));
  return `${layoutVersion} ${hashes.get(definition)} ${hasLabels} ${hasEventNames} ${hasTokens} ${collapsed.join()}${aspect === undefined ? "" : `@${aspect}`}${room === undefined ? "" : `@${room.width}x${room.height}`}`;
}

function drawingsFile(): string {
  return distPath("visualizer/drawings.json.gz");
}

type Drawings = Readonly<Record<string, Drawing>>;

/** By `drawingKey`. */
export async function readDrawings(): Promise<Drawings> {
  try {
    return JSON.parse(gunzipSync(await readFile(drawingsFile())).toString()) as Drawings;
  } catch {
    // Without them charts are laid out when they are first needed.
    return {};
  }
}

/** As it was built, or made now in this thread. */
export async function drawingOf(
  definition: ChartDefinition,
  view: ChartView = { ...wholeView, hasTokens: true },
): Promise<Drawing> {
  const built = (await readDrawings())[drawingKey(definition, view)];
  return built ?? (await import("./layout.ts")).layoutChart(definition, view);
}

/** Returns each view of the catalogue that has a drawing in the build. */
export function builtViews(): (readonly [ChartDefinition, ChartView])[] {
  return Object.values(catalogue)
    .map(chartDefinition)
    .flatMap((definition) =>
      [{ ...wholeView, hasTokens: true }, overviewOf(definition, true), membersViewOf(definition)].map(
        (view) => [definition, view] as const,
      ),
    );
}

export async function writeDrawings(): Promise<void> {
  const made: Record<string, Drawing> = {};
  for (const [definition, view] of builtViews())
    made[drawingKey(definition, view)] ??= await drawingOf(definition, view);
  await writeFile(drawingsFile(), gzipSync(JSON.stringify(made)));
}

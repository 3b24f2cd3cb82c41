/** Draws a machine as a document. `quorate draw` writes what this module returns. */
import { withoutCommands } from "#common/ci-commands";
import type { AnyStateMachine } from "xstate";
import { QuorateError } from "#common/errors";
import { checkMajorVersion, type MachineLike } from "#common/xstate-versions";
import { chartDefinition } from "#visualizer/chart/definition";
import { chartMermaid } from "#visualizer/chart/mermaid";
import { fileView, overviewOf } from "#visualizer/chart/parts";
import { chartSvg } from "#visualizer/chart/svg";
import { isStateMachine } from "./is-machine.ts";
import { withChartHash } from "./stored-picture.ts";

export interface DrawOptions {
  /** Default: `svg`. */
  readonly format?: "svg" | "mermaid" | undefined;
  /** Draws only the top-level states, and arrows without their events. For SVG only. Default: false. */
  readonly overview?: boolean | undefined;
  /** Writes the `description` of each transition below its event. An overview has none. Default: false. */
  readonly descriptions?: boolean | undefined;
}

/** Larger machines are refused, because the time for the layout grows faster than the number of transitions. */
const maxTransitions = 5000;

/**
 * Draws an XState 5 machine as SVG or Mermaid text, exactly as `quorate draw` does. It runs none of the machine's code and needs no
 * browser. Equal charts give equal text. The layout runs in the calling thread, and takes seconds for hundreds of transitions.
 *
 * @throws QuorateError INVALID_ARGUMENT if `machine` is not a state machine or has more than 5,000 transitions, or if an option is invalid.
 * @example
 * await writeFile("door.svg", await drawMachine(doorMachine));
 */
export async function drawMachine(machine: AnyStateMachine | MachineLike, options: DrawOptions = {}): Promise<string> {
  return drawWithLinks(machine, options, new Map());
}

/** @param links the address that a state opens, by its path. */
export async function drawWithLinks(
  machine: AnyStateMachine | MachineLike,
  options: DrawOptions,
  links: ReadonlyMap<string, string>,
): Promise<string> {
  const { format = "svg", overview = false, descriptions = false } = options;
  const invalid = (message: string): QuorateError => new QuorateError("INVALID_ARGUMENT", message);
  checkMajorVersion(machine);
  if (!isStateMachine(machine)) throw invalid("drawMachine takes an XState 5 machine, as createMachine returns it");
  if (format !== "svg" && format !== "mermaid") throw invalid('format must be "svg" or "mermaid"');
  if (overview && format !== "svg") throw invalid("an overview can only be drawn as SVG");
  if (overview && descriptions) throw invalid("an overview has no events, and so no descriptions");
  const definition = chartDefinition(machine);
  if (definition.transitions.length > maxTransitions)
    throw invalid(`the machine has ${definition.transitions.length} transitions: at most ${maxTransitions} are drawn`);
  if (format === "mermaid")
    return withChartHash(chartMermaid(definition, links, descriptions), definition, descriptions);
  const { layoutChart } = await import("#visualizer/chart/layout");
  const view = overview ? overviewOf(definition, false) : { ...fileView, hasDescriptions: descriptions };
  const drawing = await layoutChart(definition, view, "first-sound");
  // A picture may be printed in CI. Mermaid's own escapes already cover the commands of runners.
  return withChartHash(withoutCommands(chartSvg(drawing, { links }), "xml"), definition, descriptions);
}

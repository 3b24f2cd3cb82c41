/**
 * Carries the params of guards over a socket. An inspector of 0.10.0 refuses a further field or type of frame, and
 * reads the params in this form: a chart is sent twice without params, first under a key that lists its guards with
 * them. No record names that key.
 */
import type { ApplicationFrame } from "./application-frames.ts";

const prefix = "guards:";

/** Returns the frames that stand for one on a socket. */
export function splitGuards(frame: ApplicationFrame): ApplicationFrame[] {
  if (frame.type !== "machine" || frame.plain === undefined) return [frame];
  const { definition, plain } = frame;
  const guards = definition.transitions.map(({ guard }, at) => (guard === plain.transitions[at]?.guard ? null : guard));
  return [prefix + JSON.stringify(guards), frame.key].map((key) => ({ type: "machine", key, definition: plain }));
}

/** Returns a function that takes the frames of one socket, and gives `take` each chart with its params. */
export function joiningGuards(take: (frame: ApplicationFrame) => void): (frame: ApplicationFrame) => void {
  let guards: readonly unknown[] = [];
  return (frame) => {
    if (frame.type !== "machine") return take(frame);
    if (frame.key.startsWith(prefix)) return void (guards = listIn(frame.key.slice(prefix.length)));
    if (guards.length === 0) return take(frame);
    const transitions = frame.definition.transitions.map((one, at) => {
      const guard = guards[at];
      return typeof guard === "string" ? { ...one, guard } : one;
    });
    guards = [];
    return take({ ...frame, definition: { ...frame.definition, transitions }, plain: frame.definition });
  };
}

/** A malformed list costs only the params, because the chart itself is complete. */
function listIn(json: string): readonly unknown[] {
  try {
    const list: unknown = JSON.parse(json);
    return Array.isArray(list) ? list : [];
  } catch {
    return [];
  }
}

/** The context of the shown actor, with the changes of its last step. */
import type { TraceRecord } from "#protocol/trace";
import { lastKnown } from "../../history/known.ts";
import type { LogEntry } from "../../history/stream.ts";
import { scene } from "../replay/replay.ts";
import { actorBefore } from "../state/model.ts";
import { chosenActor, findTransition } from "../state/selection.ts";
import { ValueTree } from "../widgets/value-tree.tsx";
import { workbench } from "../workbench/workbench.ts";

export function ContextPane() {
  const { actor, context = {}, lastStep = null } = scene.value?.actors[0] ?? chosenActor.value ?? {};
  if (Object.keys(context).length === 0) return null;
  const before = workbench.value?.contextBefore ?? (lastStep === null ? undefined : contextBefore(lastStep));
  return (
    <section class="pane context" aria-label="Context">
      <h2>Context</h2>
      <ValueTree key={actor} value={context} before={before} />
    </section>
  );
}

/** Outside a replay, nobody sees the states between eventless transitions, so these count as part of their event. */
function contextBefore(step: LogEntry): TraceRecord["context"] | undefined {
  const { context, lastStep } = lastKnown(actorBefore(step)) ?? {};
  const isEventless = findTransition(step.record.machine, step.record.transitions[0] ?? "")?.eventType === "";
  return lastStep && isEventless && scene.value === undefined ? contextBefore(lastStep) : context;
}

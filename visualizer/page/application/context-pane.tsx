/** The context of the shown actor, with the changes of its last step. */
import type { TraceRecord } from "#protocol/trace";
import type { LogEntry } from "../../history/stream.ts";
import { scene } from "../replay/replay.ts";
import { stretch } from "../state/model.ts";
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
  const { actor, boot, machine } = step.record;
  const previous = stretch
    .peek()
    .findLast(
      (one): one is LogEntry =>
        one.what === "record" && one.serial < step.serial && one.record.actor === actor && one.record.boot === boot,
    );
  const isEventless = findTransition(machine, step.record.transitions[0] ?? "")?.eventType === "";
  if (previous?.record.kind === "step" && isEventless && scene.value === undefined) return contextBefore(previous);
  return previous?.record.context;
}

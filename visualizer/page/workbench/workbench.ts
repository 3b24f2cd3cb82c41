/** The state of `quorate inspect FILE`: the simulated actor, as the server reports it. */
import { computed, signal } from "@preact/signals";
import type { ActorNow } from "../../history/stream.ts";
import type { WorkbenchView } from "../../workbench/page-protocol.ts";
import { actorAfter } from "../application/tests.ts";

/** Null unless the page shows a source file. */
export const workbench = signal<WorkbenchView | null>(null);

export const isWorkbench = computed(() => workbench.value !== null);

export const simulated = computed<ActorNow | null>(() => {
  const { steps = [], cursor = 0, context = {} } = workbench.value ?? {};
  const last = steps[cursor];
  return last === undefined
    ? null
    : { ...actorAfter({ ...last, event: last.label }, steps[cursor - 1], cursor), context };
});

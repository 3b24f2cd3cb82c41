/** Lists the drops of a kind that are not acknowledged. Their actors may have expired. */
import { useSignal } from "@preact/signals";
import type { DropsView, DropView, ValueIndex } from "../../cluster/actor-views.ts";
import { lastKnown } from "../../history/known.ts";
import { Action, useOperator } from "./durable-controls.tsx";
import type { KindName } from "./durable-state.ts";
import { go } from "../state/route.ts";
import { Doubt, useReply } from "../widgets/reply.tsx";
import { durationText, hiddenText } from "../widgets/text.ts";

export function DurableDrops({ ensemble, kind }: KindName) {
  const isOpen = useSignal(false);
  const reply = useReply<DropsView>("actors.drops", { ensemble, kind }, { pauseMs: isOpen.value ? 1000 : 5000 });
  const { drops = [], isCut = false, value } = lastKnown(reply) ?? {};
  const textOf = (index: ValueIndex): string => value?.[index] ?? hiddenText;
  if (drops.length === 0 && !isOpen.value) return null;
  return (
    <details data-drops={drops.length} onToggle={(event) => (isOpen.value = event.currentTarget.open)}>
      <summary>{`Drops to reconcile: ${reply.kind !== "unknown" ? drops.length : "unknown"}${isCut ? " and more" : ""}`}</summary>
      <Doubt about={reply} />
      <div class="drop-list">
        {isOpen.value &&
          // The rest of a counted drop's id changes with its count.
          drops.map((drop) => (
            <Drop key={drop.id.split(".")[0]} source={{ ensemble, kind }} drop={drop} textOf={textOf} />
          ))}
      </div>
      {isCut && <p class="empty">For the others, see quorate actors drops.</p>}
    </details>
  );
}

interface DropProps {
  readonly source: KindName;
  readonly drop: DropView;
  readonly textOf: (index: ValueIndex) => string;
}

function Drop({ source, drop, textOf }: DropProps) {
  const { id, actor, kind, name, atMs, count, effect, reason, payload } = drop;
  const operator = useOperator({ ...source, id: actor });
  const outcome = operator.outcome.value;
  return (
    <div class="job" data-drop={name}>
      <p>
        <strong>{`${count > 1 ? `${count}× ` : ""}${kind} ${name}`}</strong> of{" "}
        <button type="button" class="link" onClick={() => go({ node: actor })}>
          {actor}
        </button>{" "}
        <span class="hint">{`${durationText(Date.now() - atMs)} ago`}</span>
      </p>
      <p>{textOf(reason)}</p>
      {effect !== undefined && <p class="hint">{`Effect ${effect}`}</p>}
      {payload !== undefined && <pre>{textOf(payload)}</pre>}
      <div class="buttons">
        <Action
          operator={operator}
          verb="acknowledge"
          label="Acknowledge"
          args={{ drop: id }}
          loss="The drop leaves this list."
        />
      </div>
      {outcome !== null && (
        <p role="status" class={outcome.phase === "failed" ? "problem" : "hint"}>
          {outcome.text}
        </p>
      )}
    </div>
  );
}

/** What a node knows, and the faults that it can get. A click in the picture opens it in place of the chart. */
import { signal } from "@preact/signals";
import { useEffect, useRef } from "preact/hooks";
import { PeerFacts } from "../cluster/peer-facts.tsx";
import { hello, isLive, nodeCondition } from "../state/model.ts";
import { chosenEnsemble } from "../state/selection.ts";
import { Badge } from "../widgets/widgets.tsx";
import { NodeFaults } from "./node-faults.tsx";

/** The name of the node, or an empty text. */
export const openedNode = signal("");

function close(): void {
  document.querySelector<HTMLElement>('[data-seat][aria-expanded="true"]')?.focus();
  openedNode.value = "";
}

export function NodePane({ node }: { readonly node: string }) {
  const pane = useRef<HTMLElement>(null);
  useEffect(() => pane.current?.focus(), [node]);
  return (
    <section
      class="pane node-pane"
      ref={pane}
      tabIndex={0}
      aria-label={`Node ${node}`}
      onKeyDown={({ key }) => key === "Escape" && close()}
    >
      <h2>
        <Badge name={node} />
        <span class="grow">{`What it knows of ${chosenEnsemble.value}`}</span>
        <button type="button" class="link" onClick={close}>
          Back to the chart
        </button>
      </h2>
      <PeerFacts ensemble={chosenEnsemble.value} chosen={node} />
      {isLive.value && hello.value.commands.includes("node.cut") && (
        // The chart shows what a fault does, so each of these buttons closes the pane.
        <div class="buttons" onClick={({ target, currentTarget }) => target !== currentTarget && close()}>
          <NodeFaults node={node} condition={nodeCondition(node)} />
        </div>
      )}
    </section>
  );
}

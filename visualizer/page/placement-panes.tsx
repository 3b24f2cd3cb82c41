/** The view of the nodes by zone, with their replicas and leaders, and of the running moves. */
import { type PlacedNode, placementCommand, type PlacementView, type ShownMove } from "../placement-view.ts";
import { type Polled, usePolled } from "./polled.ts";
import { Badge, TableHead } from "./widgets.tsx";

const reasons = new Map([
  ["missing", "a replica is missing"],
  ["lost", "its node is lost"],
  ["leaving", "its node is leaving"],
  ["surplus", "one replica too many"],
  ["zone", "spread over zones"],
  ["balance", "balance"],
]);

export function PlacementPanes() {
  const polled = usePolled<PlacementView>(placementCommand);
  const view = polled.kind === "answered" ? polled.result : undefined;
  const nodes = view?.zones.flatMap((zone) => zone.nodes) ?? [];
  const most = Math.max(1, ...nodes.map(({ replicas }) => replicas));
  return (
    <>
      <section class="pane" aria-label="Nodes by zone">
        <h2>Nodes {view && <span class="count">{nodes.length}</span>}</h2>
        {view === undefined && <p class="empty">{whyEmpty(polled)}</p>}
        <div class="zones">
          {view?.zones.map(({ zone, nodes: members }) => (
            <table key={zone} class="zone" data-zone={zone}>
              <caption class="cut">{zone === "" ? "No zone" : `Zone ${zone}`}</caption>
              <TableHead columns={["node", "state", "replicas", "leaders"]} />
              <tbody>
                {members.map((node) => (
                  <NodeRow key={node.node} node={node} most={most} />
                ))}
              </tbody>
            </table>
          ))}
        </div>
      </section>
      <section class="pane" aria-label="Moves">
        <h2>Moves {view && <span class="count">{view.moves.length}</span>}</h2>
        {view?.isPaused === true && (
          <p class="joint" role="status" data-paused>
            No new move begins until <code>quorate cluster resume</code>.
          </p>
        )}
        {view?.moves.length === 0 && <p class="empty">No replica is moving.</p>}
        <ul class="moves">
          {view?.moves.map((move) => (
            <MoveItem key={move.ensemble} move={move} />
          ))}
        </ul>
      </section>
    </>
  );
}

function whyEmpty(polled: Polled<PlacementView>): string {
  if (polled.kind === "failed") return polled.message;
  return polled.kind === "waiting"
    ? "The nodes have not answered yet."
    : "Placement is shown only in the live view of a cluster.";
}

/** @param most the replicas of the fullest node, whose bar has the full width. */
function NodeRow({ node: { node, state, replicas, leaders }, most }: Readonly<{ node: PlacedNode; most: number }>) {
  const count = (value: number) => (
    <td>
      {value}
      <span class="share" aria-hidden="true" style={{ width: `${(100 * value) / most}%` }} />
    </td>
  );
  return (
    <tr data-placed-node={node} data-state={state} data-replicas={replicas} data-leaders={leaders}>
      <th scope="row">
        <Badge name={node} />
      </th>
      <td class={state === "down" ? "problem" : undefined}>{state}</td>
      {count(replicas)}
      {count(leaders)}
    </tr>
  );
}

function MoveItem({ move: { ensemble, add, remove, reason, copied } }: { readonly move: ShownMove }) {
  const progress = copied === undefined ? "" : `, ${Math.floor(100 * copied)} % copied`;
  return (
    <li data-move={ensemble}>
      <p>
        <strong>{ensemble}</strong>
        {remove !== null && [" from ", <Badge key="from" name={remove} />]}
        {add !== null && [" to ", <Badge key="to" name={add} />]}
      </p>
      <p class="hint">{`${reasons.get(reason) ?? reason}${progress}`}</p>
      {copied !== undefined && <progress aria-label={`Copy of ${ensemble}`} value={copied} />}
    </li>
  );
}

/** The tab "Nodes": the nodes by zone, the ensembles that have a problem, and the moves. */
import { grouped } from "../../chart/boxes.ts";
import {
  placementCommand,
  type PlacementView,
  planCommand,
  type PlanView,
  type ShownMove,
} from "../../cluster/placement-view.ts";
import { FindingList, rated, type RatedFinding, subjectOf } from "./findings.tsx";
import { members } from "../state/members.ts";
import { NodeTable } from "./node-table.tsx";
import { usePolled } from "../state/polled.ts";
import { go, route } from "../state/route.ts";
import { Doubt } from "../widgets/reply.tsx";
import { durationText } from "../widgets/text.ts";
import { Badge, reveal } from "../widgets/widgets.tsx";

/** A plan costs the leader of the root ensemble a survey. */
const planPauseMs = 5000;
const maxWaiting = 20;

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
  const view = polled.kind === "current" ? polled.value : undefined;
  const nodes = view?.zones.flatMap((zone) => zone.nodes) ?? [];
  const findings = view === undefined ? [] : rated(view.findings);
  const about = (subject: ReturnType<typeof subjectOf>) => findings.filter((one) => subjectOf(one) === subject);
  const down = nodes.flatMap(({ node, state }) => (state === "down" ? node : []));
  return (
    <>
      <section class="pane" aria-label="Nodes by zone">
        <h2>Nodes {view && <span class="count">{nodes.length}</span>}</h2>
        <Doubt about={polled} />
        <FindingList findings={about("cluster")} />
        <div
          class="zones"
          style={{ "--letters": Math.max(4, ...nodes.map(({ node }) => node.length)) }}
          tabIndex={0}
          role="region"
          aria-label="Table of nodes, scrolls sideways"
        >
          {view?.zones.map((zone) => (
            <NodeTable key={zone.zone} {...zone} findings={about("node")} silent={view.silent} />
          ))}
        </div>
      </section>
      <div class="side" tabIndex={0} role="region" aria-label="Changes and problems">
        <section class="pane" aria-label="Moves">
          <h2>Moves {view && <span class="count">{view.moves.length}</span>}</h2>
          {view?.isPaused === true && (
            <p class="joint" role="status" data-paused>
              No new move begins until <code>quorate cluster resume</code>.
            </p>
          )}
          <FindingList findings={about("moves").filter(({ kind }) => kind !== "moves-paused")} />
          {view === undefined && <p class="empty">Not known.</p>}
          {view?.moves.length === 0 && <p class="empty">No replica is moving.</p>}
          <ul class="moves">
            {view?.moves.map((move) => (
              <MoveItem
                key={move.ensemble}
                move={move}
                wait={down.includes(move.add ?? "") ? `${move.add} is down` : ""}
              />
            ))}
          </ul>
          {view !== undefined && <Waiting view={view} />}
        </section>
        {about("ensemble").length > 0 && <Ensembles findings={about("ensemble")} down={down} />}
      </div>
    </>
  );
}

function Waiting({ view: { isPaused, moves: running } }: { readonly view: PlacementView }) {
  const plan = usePolled<PlanView>(planCommand, planPauseMs);
  if (plan.kind !== "current")
    return "isFault" in plan ? <p class="hint">{`The next moves are not known: ${plan.why}`}</p> : null;
  const moves = plan.value.moves.filter(({ ensemble }) => running.every((one) => one.ensemble !== ensemble));
  const turn = running.length > 0 ? "the running moves come first" : "its nodes must have been steady for a while";
  return (
    <ul class="moves">
      {plan.value.down
        .filter(({ replaceInMs }) => replaceInMs > 0)
        .map(({ node, replaceInMs }) => (
          <li key={node}>
            The replicas of <Badge name={node} /> wait another {durationText(replaceInMs)} for its return (
            <code>replaceAfterMs</code>).
          </li>
        ))}
      {moves.slice(0, maxWaiting).map((move, at) => (
        <MoveItem key={at} move={move} wait={isPaused ? "moves are paused" : turn} />
      ))}
      {moves.length > maxWaiting && <li>More moves wait: see quorate cluster plan.</li>}
    </ul>
  );
}

function Ensembles({ findings, down }: Readonly<{ findings: readonly RatedFinding[]; down: readonly string[] }>) {
  return (
    <section class="pane" aria-label="Ensembles with problems">
      <h2>Ensembles with problems</h2>
      <ul class="moves">
        {Array.from(
          grouped(findings, ({ ensemble = "" }) => ensemble),
          ([name, own]) => {
            const isChosen = route.value.group === name && route.value.node === null;
            const places =
              members.value.get(name)?.map((node) => (down.includes(node) ? `${node} (down)` : node)) ?? [];
            return (
              <li key={name} data-ensemble={name} aria-current={isChosen || undefined} ref={isChosen ? reveal : null}>
                <button type="button" class="link" onClick={() => go({ view: "chart", machine: "peer", group: name })}>
                  {name}
                </button>
                {places.length > 0 && ` on ${places.join(", ")}`}
                <FindingList findings={own} />
              </li>
            );
          },
        )}
      </ul>
    </section>
  );
}

/** @param wait why the move does not advance, or empty. */
function MoveItem({
  move: { ensemble, add, remove, reason, copied },
  wait,
}: Readonly<{ move: ShownMove; wait: string }>) {
  const progress = copied === undefined ? "" : `, ${Math.floor(100 * copied)} % copied`;
  return (
    <li data-move={ensemble}>
      <p>
        <strong>{ensemble}</strong>
        {remove !== null && [" from ", <Badge key="from" name={remove} />]}
        {add !== null && [" to ", <Badge key="to" name={add} />]}
      </p>
      <p class="hint">{`${reasons.get(reason) ?? reason}${progress}`}</p>
      {wait !== "" && <p>{`It waits, because ${wait}.`}</p>}
      {copied !== undefined && <progress aria-label={`Copy of ${ensemble}`} value={copied} />}
    </li>
  );
}

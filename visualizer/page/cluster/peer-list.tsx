/** Lists each actor of the chart with its state and the most useful fields of its context. */
import { placeOf, viewsOf, viewsText } from "../../history/active-state.ts";
import type { ActorNow } from "../../history/stream.ts";
import { chart, group, isOfClients, runningActors, shown, sizeOf } from "../state/selection.ts";
import { HandoffList } from "./handoff-list.tsx";
import { LockList } from "../store/lock-list.tsx";
import { Outage } from "./outage.tsx";
import { knowledge } from "../state/model.ts";
import { RequestList } from "./request-list.tsx";
import { Branches, PeerFacts } from "./peer-facts.tsx";
import { go, route } from "../state/route.ts";
import { Doubt } from "../widgets/reply.tsx";
import { cell } from "../widgets/text.ts";
import { Badge, TableHead } from "../widgets/widgets.tsx";

const columns = ["epoch", "seq", "leader", "trusted", "nodes", "ensembles"] as const;

export function PeerList() {
  if (chart.value?.name === "request") return <RequestList />;
  if (chart.value?.name === "handoff") return <HandoffList />;
  if (isOfClients.value) return <LockList />;
  const rows = shown.value;
  const { node } = route.value;
  const chosen = rows.find((actor) => actor.node === node);
  const hasFacts = node !== null && chart.value?.name === "peer";
  const used = columns.filter((name) => !hasFacts && rows.some((actor) => valueOf(actor, name) !== undefined));
  const title = group.value === "" ? (chart.value?.name ?? "") : group.value;
  return (
    <section class="pane peers" aria-label="Peers">
      <h2>
        {title} <Headline />
      </h2>
      {chart.value?.name === "peer" && <Outage ensemble={group.value} />}
      {chart.value?.name !== "peer" && <Doubt about={runningActors.value} />}
      {rows.length === 0 && chart.value?.name !== "peer" && runningActors.value.kind === "current" && (
        <p class="empty">None runs now. Choose another machine, or an earlier moment in the log.</p>
      )}
      {rows.length > 0 && (
        <table>
          <TableHead columns={["node", "state", ...used]} />
          <tbody>
            {rows.map((actor) => (
              <tr
                key={actor.actor}
                class={actor.node === node ? "chosen" : ""}
                data-peer={actor.node}
                data-peer-state={placeOf(actor.at)}
              >
                <th scope="row">
                  <button
                    type="button"
                    class="link"
                    title="Show what it knows"
                    aria-pressed={actor.node === node}
                    onClick={() => go({ node: actor.node === node ? null : actor.node })}
                  >
                    <Badge name={actor.node} />
                  </button>
                </th>
                <td title={actor.at.join("\n")}>{placeOf(actor.at)}</td>
                {used.map((name) => (
                  <td key={name}>{cell(valueOf(actor, name))}</td>
                ))}
              </tr>
            ))}
          </tbody>
        </table>
      )}
      {hasFacts ? <PeerFacts ensemble={group.value} chosen={node} /> : <Members actors={rows} />}
      {chosen && <Branches {...chosen} />}
      <Size />
    </section>
  );
}

/** Shows the voting members: one view, or the joint views during a membership change. */
function Members({ actors }: { readonly actors: readonly ActorNow[] }) {
  const views = viewsOf(actors.map(({ context }) => context));
  if (views.length === 0) return null;
  return (
    <p class="members" data-views={views.length}>
      <span class="muted-text">{views.length === 1 ? "members" : "joint views"}</span> {viewsText(views)}
    </p>
  );
}

function Size() {
  const size = chart.value?.name === "peer" ? sizeOf(group.value) : undefined;
  if (size === undefined) return null;
  const parts = (["keys", "tombstones", "bytes"] as const).map((part) => `${part} ${size[part].toLocaleString("en")}`);
  return (
    <p class="members" data-keys={size.keys}>
      <span class="muted-text">size</span> {parts.join(", ")}
    </p>
  );
}

/** A summary that screen readers announce when it changes. */
function Headline() {
  const known = knowledge.value.leadership(group.value);
  if (chart.value?.name !== "peer" || known.kind === "unknown") return null;
  const leader = known.kind === "led" ? known.peer : undefined;
  const epoch = leader?.context["epoch"];
  const text =
    leader === undefined
      ? "no leader"
      : `led by ${leader.node}${epoch === undefined ? "" : ` in epoch ${cell(epoch)}`}`;
  return (
    <span class="headline" role="status" data-leader={leader?.node ?? ""}>
      {text}
    </span>
  );
}

/** A peer's seq is that of its fact. */
function valueOf(actor: ActorNow, name: (typeof columns)[number]): unknown {
  const { [name]: value, fact } = actor.context;
  if (value !== undefined || typeof fact !== "object" || fact === null || Array.isArray(fact)) return value;
  return (fact as Readonly<Record<string, unknown>>)[name];
}

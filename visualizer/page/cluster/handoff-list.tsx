/** The ring's handoffs at the shown moment, each with its progress. */
import { placeOf } from "../../history/active-state.ts";
import type { ActorNow } from "../../history/stream.ts";
import { knowledge, world } from "../state/model.ts";
import { Doubt } from "../widgets/reply.tsx";
import { cell } from "../widgets/text.ts";
import { Badge, TableHead } from "../widgets/widgets.tsx";

export function HandoffList() {
  const isIdle = (actor: ActorNow): number => Number(placeOf(actor.at) === "idle");
  const actors = [...world.value.actors.values()]
    .filter(({ machine }) => machine === "handoff")
    .sort((a, b) => isIdle(a) - isIdle(b) || a.actor.localeCompare(b.actor));
  const known = knowledge.value.actorsOf("handoff", "");
  if (actors.length === 0 && known.kind !== "current")
    return (
      <section class="pane peers" aria-label="Handoffs">
        <h2>handoff</h2>
        <Doubt about={known} />
      </section>
    );
  return (
    <section class="pane peers" aria-label="Handoffs">
      <h2>
        handoff <span class="count">{actors.filter((actor) => !isIdle(actor)).length}</span>
      </h2>
      {actors.length === 0 ? (
        <p class="empty">No node has handed over data of the ring.</p>
      ) : (
        <table>
          <TableHead columns={["from", "to", "state", "entries"]} />
          <tbody>
            {actors.map((actor) => (
              <Handoff key={actor.actor} actor={actor} />
            ))}
          </tbody>
        </table>
      )}
    </section>
  );
}

function Handoff({ actor }: { readonly actor: ActorNow }) {
  const { to, checked, total, sent } = actor.context;
  const text = `${cell(checked)} of ${cell(total)}`;
  return (
    <tr>
      <th scope="row">
        <Badge name={actor.node} />
      </th>
      <td>
        <Badge name={cell(to)} />
      </td>
      <td>{placeOf(actor.at)}</td>
      <td title={`${cell(sent)} had to be sent`}>
        {text}
        {placeOf(actor.at) !== "idle" && Number(total) > 0 && (
          <progress
            aria-label={text}
            style={{ display: "block", width: "100%" }}
            value={Number(checked)}
            max={Number(total)}
          />
        )}
      </td>
    </tr>
  );
}

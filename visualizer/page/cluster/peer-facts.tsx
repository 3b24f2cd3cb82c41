/** Shows what the members of an ensemble know, and how an exchange has gone through the tree. */
import { branchesOf, type FactRow, factRows, peersCommand, type SurveyedPeer } from "../../cluster/peer-facts.ts";
import type { ActorNow } from "../../history/stream.ts";
import { members } from "../state/members.ts";
import { hello, isLive, knowledge, world } from "../state/model.ts";
import { useReply } from "../widgets/reply.tsx";
import { Term } from "../widgets/tooltip.tsx";
import { Badge, TableHead } from "../widgets/widgets.tsx";

const isShared = (term: FactRow["term"], cells: FactRow["cells"]): boolean =>
  term === "views" && cells.every(({ text }) => text === cells[0]?.text);

export function PeerFacts({ ensemble, chosen }: Readonly<{ ensemble: string; chosen: string }>) {
  const mayAsk = isLive.value && hello.value.commands.includes(peersCommand);
  const survey = useReply<SurveyedPeer[]>(peersCommand, mayAsk ? { ensemble } : null);
  const surveyed = survey.kind === "current" ? survey.value : [];
  const peers = knowledge.value.peersOf(ensemble);
  const nodes = [...new Set([...(members.value.get(ensemble) ?? []), ...peers.map(({ node }) => node)])].sort((a, b) =>
    a.localeCompare(b, "en", { numeric: true }),
  );
  return (
    <table class="facts" aria-label="What the members know">
      <TableHead columns={["knows", ...nodes.map((node) => <Badge name={node} />)]} />
      <tbody>
        {factRows(nodes, peers, surveyed, world.value.actors).map(({ term, cells }) => (
          <tr data-fact={term}>
            <th scope="row">
              <Term name={term} />
            </th>
            {/* A list of all members has room only if those that agree on it share one cell. */}
            {(isShared(term, cells) ? cells.slice(0, 1) : cells).map(({ text = "not known", differs }, at, shown) => (
              <td
                colSpan={cells.length / shown.length}
                class={shown.length > 1 && nodes[at] === chosen ? "chosen" : undefined}
              >
                {differs ? <mark>≠ {text}</mark> : text}
              </td>
            ))}
          </tr>
        ))}
      </tbody>
    </table>
  );
}

export function Branches({ context }: Pick<ActorNow, "context">) {
  const branches = branchesOf(context);
  if (branches.length === 0) return null;
  return (
    <div class="branches">
      <Term name="branches">Keys by branch of the tree</Term>
      <ol>
        {branches.map((branch) => (
          <li data-differs={typeof branch === "number"}>{branch}</li>
        ))}
      </ol>
    </div>
  );
}

/** Names the failing durable actors of the whole cluster. A click opens one. */
import { shorten } from "../../chart/text.ts";
import type { FailingActors } from "../../cluster/actor-views.ts";
import { go } from "../state/route.ts";
import { store } from "../state/selection.ts";
import { useReply } from "../widgets/reply.tsx";

interface Props {
  /** The pause between two searches, each of which reads from every store. */
  readonly pauseMs: number;
  /** Also names the stores that did not answer. */
  readonly namesUnread?: true;
}

export function FailingList({ pauseMs, namesUnread }: Props) {
  const { result } = useReply<FailingActors>("actors.failing", {}, { pauseMs });
  const { actors = [], isCut = false, unread = [] } = result ?? {};
  return (
    <>
      {actors.length > 0 && <strong class="problem">Failing actors:</strong>}
      {actors.map(({ ensemble, kind, id }) => (
        <button
          key={`${ensemble}/${kind}/${id}`}
          type="button"
          class="cut"
          data-failing={id}
          title={`in ${ensemble}`}
          onClick={() => go({ view: "actors", group: ensemble, machine: kind, node: id })}
        >
          {`${kind} ${shorten(id, 40)}${ensemble === store.value ? "" : ` in ${ensemble}`}`}
        </button>
      ))}
      {isCut && <span>and more</span>}
      {namesUnread && unread.length > 0 && (
        <span class="problem">{`No answer from ${shorten(unread.join(", "), 100)}`}</span>
      )}
    </>
  );
}

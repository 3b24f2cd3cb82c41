/** Names the failing durable actors of the whole cluster, and the kinds whose jobs wait. A click opens one. */
import { shorten } from "../../chart/text.ts";
import type { Backlog, FailingActors } from "../../cluster/actor-views.ts";
import type { Known } from "../../history/known.ts";
import { go } from "../state/route.ts";
import { store } from "../state/selection.ts";
import { useReply } from "../widgets/reply.tsx";
import { durationText } from "../widgets/text.ts";

/** Each search reads from every store, and the page may stay open all day. So a large cluster is searched less often. */
export function useFailingActors(isWanted: boolean): Known<FailingActors> {
  const pauses = { pauseMs: 5000, maxPauseMs: 30_000 };
  return useReply<FailingActors>("actors.failing", isWanted ? {} : null, pauses);
}

export function jobsText(count: number): string {
  return count === 1 ? "1 job is" : `${count.toLocaleString("en")} jobs are`;
}

export function BacklogList({ backlogs }: { readonly backlogs: readonly Backlog[] }) {
  if (backlogs.length === 0) return null;
  return (
    <ul class="findings">
      {backlogs.map(({ ensemble, kind, due, oldestDueMs, hasRate }) => (
        <li key={`${ensemble}/${kind}`}>
          <button
            type="button"
            class="link"
            onClick={() => go({ view: "actors", group: ensemble, machine: kind, node: null })}
          >
            {`${kind} in ${ensemble}: ${jobsText(due)} waiting for a worker${hasRate ? " or for an effect's rate" : ""}, `}
            {`the oldest for ${durationText(oldestDueMs)}. Check that a process calls work() for this kind, and keeps up.`}
          </button>
        </li>
      ))}
    </ul>
  );
}

interface Props {
  readonly found: Known<FailingActors>;
  /** Also names the stores that did not answer. */
  readonly namesUnread?: true;
}

export function FailingList({ found, namesUnread }: Props) {
  if (found.kind !== "current")
    return "isFault" in found ? <span class="hint">Failing actors are not known.</span> : null;
  const { actors, isCut, unread } = found.value;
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

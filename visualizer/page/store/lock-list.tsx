/** Locks, elections and semaphores as the leader knows them: who holds each, and who waits for it. */
import { calm, hello, isLive, shownTime } from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { go } from "../state/route.ts";
import { chosenLock, chosenEnsemble, locks } from "../state/selection.ts";
import { storeNameOf } from "../state/shards.ts";
import { durationText } from "../widgets/text.ts";
import { Badge } from "../widgets/widgets.tsx";

export function LockList() {
  if ("unknown" in locks.value)
    return (
      <section class="pane locks" aria-label="Locks">
        <h2>Locks</h2>
        <p class="empty" data-locks-unknown>
          {`${locks.value.unknown} Locks may still be held.`}
        </p>
      </section>
    );
  const { sessions, held, locks: list } = locks.value;
  return (
    <section class="pane locks" aria-label="Locks">
      <h2>
        Locks <span class="count">{`sessions: ${sessions}`}</span>
      </h2>
      {list.length === 0 && (
        <p class="empty">
          The leader knows of no lock in use. Try{" "}
          <code>{`quorate lock job --ensemble ${storeNameOf(chosenEnsemble.value)} -- sleep 60`}</code> in two
          terminals.
        </p>
      )}
      {list.map((lock) => {
        const { kind, name } = lock;
        const [has, waits] = kind === "election" ? ["leader", "candidates"] : ["held by", "queue"];
        return (
          <div key={`${kind} ${name}`} class="lock" data-lock={name}>
            <button
              type="button"
              class="item"
              aria-pressed={lock === chosenLock.value}
              onClick={() => go({ node: `${kind} ${name}`, machine: kind === "election" ? "candidate" : "lock" })}
            >
              <strong class="cut" title={name}>
                {name}
              </strong>{" "}
              <span class="hint">{kind}</span>
            </button>
            <dl>
              <Sessions label={has} names={lock.holders} count={lock.holding} />
              {lock.details?.map((holder, at) => (
                <HolderDetail key={at} session={lock.holders[at] ?? ""} {...holder} />
              ))}
              <Sessions label={waits} names={lock.queue} count={lock.waiting} />
            </dl>
          </div>
        );
      })}
      {held > list.length && <p class="empty">{`${held - list.length} more are not listed.`}</p>}
      {list.length > 0 && <p class="empty">Each badge is the session of a client. The first in a queue is next.</p>}
    </section>
  );
}

function HolderDetail({
  session,
  host,
  grantedAtMs,
}: Readonly<{ session: string; host: string; grantedAtMs: number | null }>) {
  reads(calm.value);
  const age =
    grantedAtMs === null
      ? ""
      : `, for ${durationText((isLive.value && hello.value.mode === "live" ? Date.now() : shownTime.value) - grantedAtMs)}`;
  return (
    <>
      <dt>{session}</dt>
      <dd data-holder={session}>{`on ${host || "an unknown host"}${age}`}</dd>
    </>
  );
}

function Sessions({
  label,
  names,
  count,
}: {
  readonly label: string;
  readonly names: readonly string[];
  readonly count: number;
}) {
  return (
    <>
      <dt>{label}</dt>
      <dd class="buttons" data-sessions={`${label} ${count}`}>
        {names.map((name, place) => (
          <Badge key={place} name={name} like={name.slice(0, 3)} />
        ))}
        {count === 0 ? "nobody" : count > names.length && `and ${count - names.length} more`}
      </dd>
    </>
  );
}

/** Locks, elections and semaphores as the leader knows them: who holds each, and who waits for it. */
import { useSignal } from "@preact/signals";
import {
  type ListedClaim,
  type ListedLock,
  type LockPage,
  locksCommand,
  revokeCommand,
  tracedLock,
} from "../../cluster/lock-view.ts";
import { lastKnown } from "../../history/known.ts";
import { command } from "../state/connection.ts";
import { calm, hello, isLive, knowledge, shownTime } from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { go, route } from "../state/route.ts";
import { chosenLock, ensembles, locks, store } from "../state/selection.ts";
import { storeNameOf } from "../state/shards.ts";
import { steady } from "../widgets/memo.ts";
import { Doubt, useReply } from "../widgets/reply.tsx";
import { durationText } from "../widgets/text.ts";
import { TableHead } from "../widgets/widgets.tsx";
import { StoreHeading } from "./store-heading.tsx";

/** The other stores in which a lock is held. */
const elsewhere = steady(() => {
  const inUse = ensembles.value.filter((name) => {
    const known = knowledge.value.locks([name]);
    return "held" in known && known.held > 0;
  });
  return [...new Set(inUse.map(storeNameOf))].filter((name) => name !== store.value);
});

export function LockList() {
  return (
    <section class="pane locks" aria-label="Locks">
      <StoreHeading>Locks of</StoreHeading>
      {elsewhere.value.length > 0 && (
        <p class="buttons" data-elsewhere>
          Locks are held in
          {elsewhere.value.map((group) => (
            <button type="button" class="link" onClick={() => go({ group, node: null })}>
              {group}
            </button>
          ))}
        </p>
      )}
      <Locks key={store.value} ensemble={store.value} />
    </section>
  );
}

function Locks({ ensemble }: { readonly ensemble: string }) {
  const term = useSignal("");
  /** The key after which each further page begins, up to the shown one. */
  const pages = useSignal<readonly string[]>([]);
  const traced = locks.value;
  const mayAsk = "locks" in traced && isLive.value && hello.value.commands.includes(locksCommand);
  const question = { ensemble, term: term.value, after: pages.value.at(-1) ?? "" };
  const reply = useReply<LockPage>(locksCommand, mayAsk ? question : null, { maxPauseMs: 10_000 });
  if ("unknown" in traced)
    return (
      <p class="empty" data-locks-unknown>
        {`${traced.unknown} Locks may still be held.`}
      </p>
    );
  const { locks: list, next } = (mayAsk ? lastKnown(reply) : { locks: traced.locks.map(tracedLock), next: "" }) ?? {};
  const isWhole = term.value === "" && pages.value.length === 0;
  return (
    <>
      {mayAsk && (
        <div class="buttons">
          <input
            type="search"
            class="grow"
            aria-label="Find a lock"
            placeholder="Find a lock"
            value={term.value}
            onInput={(event) => ([term.value, pages.value] = [event.currentTarget.value, []])}
          />
          {pages.value.length > 0 && (
            <button type="button" onClick={() => (pages.value = pages.value.slice(0, -1))}>
              Previous page
            </button>
          )}
          {next && (
            <button type="button" onClick={() => (pages.value = [...pages.value, next])}>
              Next page
            </button>
          )}
        </div>
      )}
      {mayAsk && <Doubt about={reply} />}
      {list?.length === 0 && !isWhole && <p class="empty">No lock matches.</p>}
      {list?.length === 0 && isWhole && (
        <p class="empty">
          {`No lock is in use in ${ensemble}. Try `}
          <code>{`quorate lock job --ensemble ${ensemble} -- sleep 60`}</code> in two terminals.
        </p>
      )}
      {list !== undefined && list.length > 0 && (
        <table>
          <TableHead columns={["name", "held by", "waiting, in order"]} />
          <tbody data-list>
            {list.map((lock) => (
              <Row key={`${lock.kind} ${lock.name}`} {...lock} traced={traced.locks} />
            ))}
          </tbody>
        </table>
      )}
      {next && <p class="empty">More locks are on the next page.</p>}
      {!mayAsk && traced.held > traced.locks.length && (
        <p class="empty">{`${traced.held - traced.locks.length} more were not recorded. The live page has all.`}</p>
      )}
    </>
  );
}

/** Only a lock that its leader traces can be shown on a chart. */
function Row(props: ListedLock & { readonly traced: readonly Pick<ListedLock, "kind" | "name">[] }) {
  const { kind, name, holders, holding, waiters, waiting, traced } = props;
  const own = traced.find((one) => one.name === name && kind.endsWith(one.kind));
  const machine = kind === "election" ? "candidate" : "lock";
  return (
    <tr data-lock={name}>
      <th scope="row">
        <strong>{name}</strong> <span class="hint">{kind}</span>{" "}
        {own && (
          <button
            type="button"
            class="link hint"
            aria-pressed={route.value.view === "chart" && own === chosenLock.value}
            onClick={() => go({ view: "chart", node: `${own.kind} ${name}`, machine })}
          >
            on its chart
          </button>
        )}
      </th>
      <Claims name={name} claims={holders} count={holding} />
      <Claims name={name} claims={waiters} count={waiting} />
    </tr>
  );
}

function Claims({ name, claims, count }: Readonly<{ name: string; claims: readonly ListedClaim[]; count: number }>) {
  const failure = useSignal("");
  const revoke = async (token: string): Promise<void> => {
    if (!confirm(`Take ${name} from this holder?`)) return;
    const { ok, message } = await command(revokeCommand, { ensemble: store.peek(), name, token });
    failure.value = ok ? "" : message;
  };
  reads(calm.value);
  const now = isLive.value && hello.value.mode === "live" ? Date.now() : shownTime.peek();
  return (
    <td data-claims={count}>
      {claims.map(({ who, session, share, grantedAtMs, token, isRevoked }) => (
        <p data-holder={session}>
          {who || "a client"}{" "}
          <span class="hint">
            {[
              isRevoked && "revoked",
              share,
              grantedAtMs && `for ${durationText(now - grantedAtMs)}`,
              `session ${session}`,
            ]
              .filter(Boolean)
              .join(", ")}
          </span>{" "}
          {token && !isRevoked && hello.value.commands.includes(revokeCommand) && (
            <button type="button" class="link" data-revoke onClick={() => void revoke(token)}>
              revoke
            </button>
          )}
        </p>
      ))}
      {failure.value && <p class="problem">{failure.value}</p>}
      {count === 0 ? "nobody" : count > claims.length && `and ${count - claims.length} more`}
    </td>
  );
}

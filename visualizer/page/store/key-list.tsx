/** The keys of an ensemble that begin with a prefix. A watch keeps the list up to date. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { Json } from "#protocol/trace";
import { shorten } from "../../chart/text.ts";
import type { KeyFacts } from "../../cluster/key-form.ts";
import { command } from "../state/connection.ts";
import { calm, hello, isLive } from "../state/model.ts";
import { reads } from "../state/reads.ts";
import { textParam } from "../state/route.ts";
import { durationText } from "../widgets/text.ts";
import { Checkbox, TableHead } from "../widgets/widgets.tsx";

interface ShownValue {
  readonly value?: Json;
  /** The value as the command line writes it, if JSON would change it. */
  readonly text?: string;
  readonly hidden?: string;
}

export function valueText({ value = null, text = JSON.stringify(value), hidden }: ShownValue): string {
  return hidden === undefined ? text : `(${hidden}, hidden without --show-values)`;
}

/** Says when an entry expires. @param readAt the time at which `expiresInMs` was received. */
export function Lifetime({
  expiresInMs,
  isOfSession,
  readAt,
}: Omit<KeyFacts, "key" | "version"> & { readonly readAt: number }) {
  if (expiresInMs === undefined) return <>{isOfSession ? "with its session" : "never"}</>;
  reads(calm.value);
  return <>{`in ${durationText(readAt + expiresInMs - Date.now())}${isOfSession ? ", or with its session" : ""}`}</>;
}

/** The reply to `kv.list`, as cli/inspect/inspector-commands.ts sends it. */
type KeyListing = {
  readonly entries: readonly (ShownValue & KeyFacts)[];
  readonly isCut: boolean;
  readonly omitsActors: boolean;
  readonly seen: string;
  /** The page adds the time at which it has received the reply. */
  readonly readAt: number;
};

/** The delay before each request, so that typing and frequent writes cause few lists. */
const pauseMs = 250;
const retryMs = 2000;
const prefix = textParam("prefix");

export function KeyList({ ensemble, choose }: { readonly ensemble: string; readonly choose: (key: string) => void }) {
  const isWatching = useSignal(true);
  const listing = useSignal<KeyListing | null>(null);
  const problem = useSignal("");
  useEffect(() => {
    let isWanted = ensemble !== "" && isLive.value;
    const ask = async (known: { readonly seen?: string }): Promise<void> => {
      if (!isWanted) return;
      const { ok, result, message } = await command("kv.list", { ensemble, prefix: prefix.value, ...known });
      if (!isWanted) return;
      problem.value = message;
      listing.value = ok ? { ...(result as unknown as KeyListing), readAt: Date.now() } : null;
      const next = listing.value === null ? {} : { seen: listing.value.seen };
      if (isWatching.value || !ok) setTimeout(() => void ask(next), ok ? pauseMs : retryMs);
    };
    setTimeout(() => void ask({}), pauseMs);
    return () => void (isWanted = false);
  }, [ensemble, prefix.value, isWatching.value, isLive.value]);
  const { entries: all = [], isCut = false, omitsActors = false, readAt = 0 } = listing.value ?? {};
  // The listing can be that of an earlier prefix.
  const entries = all.filter(({ key }) => key.startsWith(prefix.value));
  return (
    <>
      <div class="buttons">
        <input
          type="search"
          class="grow"
          aria-label="Prefix"
          placeholder="Keys that begin with …"
          value={prefix.value}
          onInput={(event) => (prefix.value = event.currentTarget.value)}
        />
        <Checkbox label="watch for changes" state={isWatching} />
      </div>
      {!hello.value.values && (
        <p class="empty" data-values-hidden>
          Values are hidden. To see them, start <code>quorate up</code> or <code>quorate inspect</code> with{" "}
          <code>--show-values</code>.
        </p>
      )}
      {!isLive.value && (
        <p class="empty" role="status">
          Paused: the list is not updated. Press Live to see the current keys.
        </p>
      )}
      {problem.value !== "" && (
        <p class="problem" role="alert">
          {problem.value}
        </p>
      )}
      {ensemble !== "" && isLive.value && listing.value === null && problem.value === "" && (
        <p class="empty">Reading …</p>
      )}
      {isLive.value && listing.value?.entries.length === 0 && (
        <p class="empty">
          There is no such key. Write one: <code>{`quorate kv put ${ensemble} ${prefix.value}hello 1`}</code>
        </p>
      )}
      {entries.length > 0 && <KeyTable entries={entries} readAt={readAt} choose={choose} />}
      {omitsActors && (
        <p class="empty">
          The internal keys of durable actors are left out.{" "}
          <button type="button" class="link" onClick={() => (prefix.value = "actors/")}>
            Show them
          </button>
        </p>
      )}
      {isCut && <p class="empty">There are more keys. Type a longer prefix to see them.</p>}
    </>
  );
}

function KeyTable({
  entries,
  readAt,
  choose,
}: Pick<KeyListing, "entries" | "readAt"> & { readonly choose: (key: string) => void }) {
  return (
    <table class="key-list">
      <TableHead columns={["key", "value", "version", "expires"]} />
      <tbody data-list>
        {entries.map(({ key, version, ...shown }) => (
          <tr key={key} data-key={key}>
            <th scope="row">
              <button type="button" class="link" title={key} onClick={() => choose(key)}>
                {shorten(key, 200)}
              </button>
            </th>
            <td key={version} class="cut changed">
              {shorten(valueText(shown), 200)}
            </td>
            <td>{version}</td>
            <td data-expires>
              <Lifetime {...shown} readAt={readAt} />
            </td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

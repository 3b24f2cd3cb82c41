/** Lists the actors of a kind in pages, by status, state, id and term of the index. */
import { computed, useSignal } from "@preact/signals";
import { type ActorCensus, type ActorFilter, actorFilters, actorsPerPage } from "../../cluster/actor-views.ts";
import { type Known, lastKnown } from "../../history/known.ts";
import { listedState } from "./durable-state.ts";
import { Doubt } from "../widgets/reply.tsx";
import { go, route, setParams } from "../state/route.ts";
import { durationText } from "../widgets/text.ts";
import { TableHead } from "../widgets/widgets.tsx";

type ListQuery = {
  readonly filter: ActorFilter;
  readonly text: string;
  readonly page: number;
  readonly index?: string;
};

const recentMs = 3000;
const number = (count: number): string => count.toLocaleString("en-US");
const filterNames: Readonly<Record<ActorFilter, string>> = {
  all: "actors",
  active: "active",
  done: "done",
  error: "crashed",
  failing: "failing",
  dropped: "with drops",
  erred: "after an error",
  outdated: "in an old state",
};

export const query = computed((): ListQuery => {
  const { status, id = "", page, term } = route.value.params;
  const filter = actorFilters.find((one) => one === status) ?? "all";
  return { filter, text: id, page: Math.max(0, parseInt(page ?? "") || 0), ...(term && { index: term }) };
});

function ask(change: Partial<ListQuery>): void {
  const { filter, text, page, index = "" } = { ...query.value, page: 0, ...change };
  setParams({ status: filter === "all" ? "" : filter, id: text, page: page === 0 ? "" : String(page), term: index });
}

export function DurableList({ reply }: Readonly<{ reply: Known<ActorCensus> }>) {
  const { index = "" } = query.value;
  // The field stays after a refused term, so that the term can be corrected.
  const termField = (index !== "" || lastKnown(reply)?.isIndexed === true) && <TermField term={index} />;
  if (reply.kind === "unknown")
    return (
      <section class="pane durable" aria-label="Ids">
        {termField}
        <Doubt about={reply} />
      </section>
    );
  const { totals, isComplete, ageMs, states, rows, page, unlisted, due, oldestDueMs } = reply.value;
  // The counted states include those that only older versions of the machine have.
  const paths = [...new Set(["", ...states.map(({ path }) => path), listedState.value])].sort();
  const filters = actorFilters.filter(
    (one) => !["erred", "outdated"].includes(one) || totals[one] > 0 || one === query.value.filter,
  );
  return (
    <section class="pane durable" aria-label="Ids" aria-busy={reply.kind === "old"}>
      {termField}
      <Doubt about={reply} />
      <p class="buttons" data-census={isComplete ? totals.all : "counting"}>
        {filters.map((filter) => (
          <button
            key={filter}
            type="button"
            data-filter={filter}
            aria-pressed={filter === query.value.filter}
            onClick={() => {
              listedState.value = "";
              ask({ filter, text: "" });
            }}
          >
            {`${number(totals[filter])} ${filterNames[filter]}`}
          </button>
        ))}
        {!isComplete && "so far"}
      </p>
      {due > 0 && <p>{`Jobs that wait for a worker: ${number(due)}, the oldest for ${durationText(oldestDueMs)}.`}</p>}
      <form
        class="buttons"
        onSubmit={(event) => {
          event.preventDefault();
          if (query.value.text !== "") go({ node: query.value.text });
        }}
      >
        <select
          class="choice"
          aria-label="State"
          value={listedState.value}
          onChange={(event) => {
            listedState.value = event.currentTarget.value;
            ask({});
          }}
        >
          {paths.map((path) => (
            <option key={path} value={path}>
              {path || "Any state"}
            </option>
          ))}
        </select>
        <input
          type="search"
          class="grow"
          aria-label="Id"
          placeholder="Find an id"
          size={8}
          maxLength={256}
          value={query.value.text}
          onInput={(event) => ask({ text: event.currentTarget.value })}
        />
      </form>
      <Rows key={page} rows={rows} />
      <Pages {...reply.value} />
      <p class="hint">{`Counted and listed ${ageMs < recentMs ? "just now" : `${durationText(ageMs)} ago`}.`}</p>
      {unlisted > 0 && <p class="problem">{`${number(unlisted)} actors are not listed: see quorate actors list.`}</p>}
    </section>
  );
}

/** A term matches only as a whole, so it is asked for on Enter, and not with each letter. */
function TermField({ term }: Readonly<{ term: string }>) {
  const typed = useSignal(term);
  return (
    <form
      class="buttons"
      onSubmit={(event) => {
        event.preventDefault();
        ask({ index: typed.value });
      }}
    >
      <input
        type="search"
        class="grow"
        aria-label="Index term"
        placeholder="A term of the index"
        size={8}
        maxLength={256}
        value={typed.value}
        onInput={(event) => {
          typed.value = event.currentTarget.value;
          if (typed.value === "") ask({ index: "" });
        }}
      />
      <button type="submit">Look up</button>
    </form>
  );
}

function Pages({ rows, page, matches }: ActorCensus) {
  const first = page * actorsPerPage;
  return (
    <p class="buttons" data-repeats>
      <span class="grow">
        {matches === 0
          ? "No actor matches."
          : `${number(first + 1)}–${number(first + rows.length)} of ${number(matches)}`}
      </span>
      <button type="button" disabled={page === 0} onClick={() => ask({ page: page - 1 })}>
        Previous
      </button>
      <button type="button" disabled={first + rows.length >= matches} onClick={() => ask({ page: page + 1 })}>
        Next
      </button>
    </p>
  );
}

function Rows({ rows }: Pick<ActorCensus, "rows">) {
  return (
    <div class="actor-rows">
      <table hidden={rows.length === 0}>
        <TableHead columns={["id", "state", "idle for"]} />
        <tbody data-list>
          {rows.map(({ id, status, state, atMs, isFailing, standing }) => (
            <tr key={id} data-actor={id} aria-current={id === route.value.node || undefined}>
              <th scope="row">
                <button type="button" class="link" onClick={() => go({ node: id })}>
                  {id}
                </button>
              </th>
              <td>
                {state}{" "}
                <strong class="problem">
                  {status === "error" ? "crashed" : isFailing ? "failing" : standing && filterNames[standing]}
                </strong>
              </td>
              <td>{durationText(Date.now() - atMs)}</td>
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

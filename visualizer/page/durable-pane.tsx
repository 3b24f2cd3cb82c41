/** The tab "Actors": the durable actors of an ensemble. Ids, states and contexts are rendered only as text. */
import { useSignal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import type { Json } from "#machines/protocol/trace";
import type { ActorCensus, ActorView } from "../actor-views.ts";
import type { Drawing } from "../chart/drawing.ts";
import { shorten } from "../chart/text.ts";
import { command } from "./connection.ts";
import { DurableChart } from "./durable-chart.tsx";
import { hello, isLive } from "./model.ts";
import { go, route } from "./route.ts";
import { store, stores } from "./selection.ts";
import { Choice, TableHead } from "./widgets.tsx";
import "./styles/durable.css";

const pollMs = 1000;
const maxContextLength = 20_000;
const number = (count: number): string => count.toLocaleString("en-US");
const timeOf = (iso: string): string => new Date(iso).toLocaleString("sv-SE");

interface Reply<T> {
  readonly result?: T | undefined;
  readonly problem?: string;
}

/**
 * Asks the inspector, and again each second while the page is live. Null arguments ask nothing.
 * @param version makes it ask only until it has an answer, and again when this text changes.
 */
function useReply<T>(name: string, args: Readonly<Record<string, Json>> | null, version?: string): Reply<T> {
  const question = JSON.stringify([args, version]);
  const reply = useSignal<Reply<T> & { readonly question?: string }>({});
  useEffect(() => {
    let isWanted = true;
    const ask = async (): Promise<void> => {
      if (!isWanted || args === null) return;
      const { ok, result, message } = await command(name, args);
      if (!isWanted) return;
      reply.value = ok ? { question, result: result as T } : { question, problem: message };
      if (isLive.value && (!ok || version === undefined)) setTimeout(() => void ask(), pollMs);
    };
    void ask();
    return () => void (isWanted = false);
  }, [question, isLive.value]);
  return reply.value.question === question ? reply.value : {};
}

function Problem({ reply: { problem } }: { readonly reply: Reply<unknown> }) {
  return problem === undefined ? null : (
    <p class="problem" role="alert">
      {problem}
    </p>
  );
}

export function DurablePane() {
  const ensemble = store.value;
  const canRead = hello.value.commands.includes("actors.kinds");
  const kinds = useReply<string[]>("actors.kinds", canRead && ensemble !== "" ? { ensemble } : null);
  const kind = kinds.result?.find((name) => name === route.value.machine) ?? kinds.result?.[0];
  const head = (
    <div class="buttons">
      <h2>Actors of</h2>
      <Choice
        label="Ensemble"
        names={stores.value}
        chosen={ensemble}
        choose={(name) => go({ group: name, node: null })}
      />
      {kind !== undefined && (
        <Choice
          label="Kind"
          names={kinds.result ?? []}
          chosen={kind}
          choose={(machine) => go({ machine, node: null })}
        />
      )}
    </div>
  );
  if (kind !== undefined) return <Kind key={`${ensemble}/${kind}`} ensemble={ensemble} kind={kind} head={head} />;
  return (
    <section class="pane" aria-label="Actors">
      {head}
      <Problem reply={kinds} />
      {!canRead && <p class="empty">This inspector has no client. Start it with quorate up or quorate inspect.</p>}
      {kinds.result !== undefined && (
        <p class="empty">
          This ensemble has no durable actors. Start one with <code>durable(machine, {"{ store }"})</code> of
          quorate/actors.
        </p>
      )}
    </section>
  );
}

function Kind({
  ensemble,
  kind,
  head,
}: {
  readonly ensemble: string;
  readonly kind: string;
  readonly head: preact.VNode;
}) {
  /** Null lists the actors that have a failing job. */
  const state = useSignal<string | null>("");
  const step = useSignal<number | null>(null);
  const id = route.value.node;
  const census = useReply<ActorCensus>("actors.count", { ensemble, kind });
  const { states = [], chartVersion, failingIds = [], failing = 0 } = census.result ?? {};
  const chart = useReply<Drawing | null>(
    "actors.chart",
    chartVersion === undefined ? null : { ensemble, kind },
    chartVersion,
  );
  const actor = useReply<ActorView>("actors.get", id === null ? null : { ensemble, kind, id });
  const shown = actor.result?.steps.find((one) => one.step === step.value) ?? actor.result?.steps.at(-1);
  const listed =
    state.value === null ? { count: failing, ids: failingIds } : states.find(({ path }) => path === state.value);
  const open = (node: string): void => {
    step.value = null;
    go({ node });
  };
  return (
    <>
      <section class="pane durable" aria-label="Actors">
        {head}
        {census.result !== undefined && <Totals census={census.result} choose={(path) => (state.value = path)} />}
        <Problem reply={census} />
        <Problem reply={chart} />
        {chart.result === null && <p class="empty">The chart is too large to be drawn.</p>}
        {chart.result !== undefined && chart.result !== null && (
          <DurableChart
            drawing={chart.result}
            counts={new Map(states.map(({ path, count }) => [path, count]))}
            active={shown?.paths ?? []}
            chosen={state.value ?? ""}
            choose={(path) => (state.value = state.value === path ? "" : path)}
          />
        )}
        {chart.result !== undefined && (
          <Strays census={states} drawing={chart.result} choose={(path) => (state.value = path)} />
        )}
      </section>
      <div class="side">
        <Ids state={state.value} count={listed?.count ?? 0} ids={listed?.ids ?? []} chosen={id} open={open} />
        {id !== null && (
          <section class="pane durable" aria-label="One actor">
            <h2 class="cut" title={id}>
              Actor {id}
            </h2>
            <Problem reply={actor} />
            {actor.result !== undefined && <Actor actor={actor.result} />}
            {actor.result !== undefined && (
              <Steps steps={actor.result.steps} shown={shown?.step} show={(one) => (step.value = one)} />
            )}
          </section>
        )}
      </div>
    </>
  );
}

function Totals({ census, choose }: { readonly census: ActorCensus; readonly choose: (path: string | null) => void }) {
  const { states, isComplete, due, oldestDueMs, failing } = census;
  const total = states.find(({ path }) => path === "")?.count ?? 0;
  return (
    <p class="buttons" data-census={isComplete ? total : "counting"}>
      <button type="button" onClick={() => choose("")}>
        {`${number(total)} actors${isComplete ? "" : " so far"}`}
      </button>
      <button type="button" disabled={failing === 0} onClick={() => choose(null)}>
        {`${number(failing)} failing`}
      </button>
      <span>{`${number(due)} jobs wait for a worker${due === 0 ? "" : `, the oldest for ${number(Math.round(oldestDueMs / 1000))} s`}`}</span>
    </p>
  );
}

/** Lists the states that only older versions of the machine have. */
function Strays(props: {
  readonly census: ActorCensus["states"];
  readonly drawing: Drawing | null;
  readonly choose: (path: string) => void;
}) {
  const strays = props.census.filter(
    ({ path }) => path !== "" && props.drawing?.boxes.some((box) => box.path === path) !== true,
  );
  return strays.length === 0 ? null : (
    <p class="buttons">
      Not on this chart:
      {strays.map(({ path, count }) => (
        <button key={path} type="button" onClick={() => props.choose(path)}>
          {`${shorten(path, 60)}: ${number(count)}`}
        </button>
      ))}
    </p>
  );
}

interface IdsProps {
  readonly state: string | null;
  readonly count: number;
  readonly ids: readonly string[];
  readonly chosen: string | null;
  readonly open: (id: string) => void;
}

function Ids({ state, count, ids, chosen, open }: IdsProps) {
  const typed = useSignal("");
  const title = state === null ? "Failing" : state === "" ? "All actors" : `In ${state}`;
  return (
    <section class="pane durable" aria-label="Ids">
      <form
        class="buttons"
        onSubmit={(event) => {
          event.preventDefault();
          if (typed.value !== "") open(typed.value);
        }}
      >
        <h2 class="grow">{`${title}: ${number(count)}`}</h2>
        <input
          type="search"
          aria-label="Id"
          placeholder="Open an id"
          size={12}
          onInput={(event) => (typed.value = event.currentTarget.value)}
        />
      </form>
      <ul class="actor-ids">
        {ids.map((id) => (
          <li key={id}>
            <button type="button" class="link cut" title={id} aria-current={id === chosen} onClick={() => open(id)}>
              {id}
            </button>
          </li>
        ))}
      </ul>
      {ids.length < count && <p class="empty">{`These are the first ${ids.length}.`}</p>}
    </section>
  );
}

function Actor({ actor: { state, status, value, jobs, children } }: { readonly actor: ActorView }) {
  return (
    <>
      <p>{`${state} (${status})${children.map((child) => `; child ${child.id}: ${child.state} (${child.status})`).join("")}`}</p>
      {value === undefined ? (
        <p class="empty">The context is hidden: start the inspector with --show-values to see it.</p>
      ) : (
        <pre data-context>{shorten(JSON.stringify(value.context, null, 2), maxContextLength)}</pre>
      )}
      {jobs.length > 0 && (
        <table>
          <TableHead columns={["job", "due"]} />
          <tbody>
            {jobs.map(({ child, kind, name, due, failures }, index) => (
              <tr key={index} data-job={kind}>
                <td>
                  {`${child === "" ? "" : `${child}: `}${kind} ${name}`}
                  {failures > 0 && <p class="problem">{`failed ${failures}× ${value?.failures[index] ?? ""}`}</p>}
                </td>
                <td>{timeOf(due)}</td>
              </tr>
            ))}
          </tbody>
        </table>
      )}
    </>
  );
}

/** A click on a step shows its state on the chart. The last step follows the actor. */
function Steps(props: {
  readonly steps: ActorView["steps"];
  readonly shown: number | undefined;
  readonly show: (step: number | null) => void;
}) {
  return (
    <table>
      <TableHead columns={["event", "state", "time"]} />
      <tbody>
        {props.steps.toReversed().map(({ step, at, event, state }, index) => (
          <tr key={step} data-step={step} aria-current={step === props.shown}>
            <th scope="row">
              <button type="button" class="link" onClick={() => props.show(index === 0 ? null : step)}>
                {event}
              </button>
            </th>
            <td>{state}</td>
            <td>{timeOf(at)}</td>
          </tr>
        ))}
      </tbody>
    </table>
  );
}

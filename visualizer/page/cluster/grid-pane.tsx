/**
 * A grid of the cluster, with a row for each ensemble or other machine, a column for each node, and an actor in each
 * cell.
 */
import { reads } from "../state/reads.ts";
import { computed, signal } from "@preact/signals";
import { useEffect } from "preact/hooks";
import { grouped } from "../../chart/boxes.ts";
import { groupOf, placeOf, viewsOf, viewsText } from "../../history/active-state.ts";
import type { ActorNow } from "../../history/stream.ts";
import { memo, steady, useDerived } from "../widgets/memo.ts";
import { cursor, isCutOff, isLive, knowledge, moves, nodeCondition, nodes, shownTime, world } from "../state/model.ts";
import { go } from "../state/route.ts";
import { shardNamed } from "../state/shards.ts";
import { cell } from "../widgets/text.ts";
import { Badge, TableHead } from "../widgets/widgets.tsx";
import { members, nodeNames as allNodes } from "../state/members.ts";
import { behindText, Lag } from "./lag.tsx";
import { EnsembleName, Term } from "../widgets/tooltip.tsx";

/** The minimum widths of the columns, in pixels. If they do not fit, the grid scrolls. */
const headWidth = 80;
const cellWidth = 78;
const denseCellWidth = 24;
/** With more nodes or ensembles, a cell is one sign, and the ensembles with a problem come first. */
const maxRoomy = { nodes: 3, ensembles: 12 };
const isDense = computed(() => allNodes.value.length > maxRoomy.nodes || members.value.size > maxRoomy.ensembles);
const isCut = computed(() => world.value.isCut);
const sought = signal("");

/** The short-lived machines, which the grid omits. */
const passing = new Set(["exchange", "lease", "request", "locks"]);
/** A clock signal that advances the strips while no records arrive. */
const tick = signal(0);
/** Whether the grid also shows rows in which all actors are at rest. */
const isWhole = signal(false);

/** The keyspaces whose shards have rows of their own. */
const opened = signal<readonly string[]>([]);

/** The actors without their last steps, so that a heartbeat causes no render. */
const lasting = steady<ActorNow[]>(() =>
  [...world.value.actors.values()]
    .filter(({ machine }) => !passing.has(machine))
    .map((actor) => ({ ...actor, lastMove: null, lastStep: null })),
);

const leaderlessRows = steady(() =>
  [...members.value.keys()]
    .filter((name) => knowledge.value.leadership(name).kind === "none")
    .map((name) => `peer ${name}`),
);

export function GridPane() {
  useEffect(() => {
    const timer = setInterval(() => (tick.value += 1), 1000);
    return () => clearInterval(timer);
  }, []);
  const actors = lasting.value;
  const byRow = grouped(actors, rowOf);
  const names = allNodes.value;
  // A peer's own supervisor is shown only after a failure.
  const isNews = (actor: ActorNow): boolean =>
    actor.machine !== "supervisor" || groupOf(actor.actor) === "" || placeOf(actor.at) !== "running";
  const listed = Array.from(members.value.keys(), (name) => `peer ${name}`);
  const all = [...new Set([...listed, ...actors.filter(isNews).map(rowOf)])].sort(byPeersFirst);
  const leaderless = new Set(leaderlessRows.value);
  const urgency = (row: string): number => {
    const own = byRow.get(row) ?? [];
    return leaderless.has(row) ? 2 : Number(own.length < membersIn(row).length || behindText(own) !== undefined);
  };
  if (isDense.value) all.sort((a, b) => urgency(b) - urgency(a));
  const calmRows = all.filter(
    (row) => !row.startsWith("peer ") && (row.startsWith("liveness ") || byRow.get(row)?.every(isAtRest) === true),
  );
  const hidden = isWhole.value ? [] : calmRows;
  const rows = all.filter(
    (row) =>
      !hidden.includes(row) &&
      (!isDense.value || titleOf(row).includes(sought.value) || shardIn(row)?.keyspace.includes(sought.value) === true),
  );
  return (
    <section class="pane grid-pane" aria-label="Cluster">
      {isDense.value && <Search />}
      <div class="scroll-x" tabIndex={0} role="region" aria-label="Cluster grid, scrolls sideways">
        <table
          class={isDense.value ? "grid dense" : "grid"}
          style={{ minWidth: `${headWidth + names.length * (isDense.value ? denseCellWidth : cellWidth)}px` }}
        >
          <caption class="hidden">Ensembles and machines by node</caption>
          <TableHead columns={[<Term name="ensemble" />, ...names.map((name) => <Badge name={name} />)]} />
          <tbody>
            {withKeyspaces(rows).map((row) =>
              row.startsWith(keyspaceRow) ? (
                <KeyspaceRow key={row} name={row.slice(keyspaceRow.length)} nodeNames={names} actors={actors} />
              ) : (
                <tr key={row}>
                  <th
                    scope="row"
                    class={leaderless.has(row) ? "problem" : undefined}
                    title={leaderless.has(row) ? `${titleOf(row)} has no leader` : row}
                  >
                    <EnsembleName name={titleOf(row)} />
                    {row === "peer root" && <span class="cell-facts">internal: lists the nodes</span>}
                  </th>
                  {names.map((name) => (
                    <td key={name}>
                      <Cell node={name} actor={byRow.get(row)?.find((actor) => actor.node === name)} row={row} />
                    </td>
                  ))}
                </tr>
              ),
            )}
          </tbody>
        </table>
      </div>
      {rows.map((row) => (
        <Joint key={row} row={row} actors={byRow.get(row) ?? []} />
      ))}
      {calmRows.length > 0 && (
        <button
          type="button"
          class="link"
          aria-pressed={isWhole.value}
          onClick={() => (isWhole.value = !isWhole.value)}
        >
          {isWhole.value ? "Show ensembles only" : "Show the other machines of the nodes"}
        </button>
      )}
    </section>
  );
}

function Search() {
  return (
    <div class="buttons">
      <input
        type="search"
        class="grow"
        aria-label="Find in the table"
        placeholder="Find a name"
        value={sought.value}
        onInput={(event) => (sought.value = event.currentTarget.value)}
      />
      <span class="hint">★ leads ● follows ○ changes ! lags × down</span>
    </div>
  );
}

const keyspaceRow = "keyspace ";

function shardIn(row: string) {
  return row.startsWith("peer ") ? shardNamed(row.slice("peer ".length)) : undefined;
}

/** Returns the nodes that should have a replica in a row. */
function membersIn(row: string): readonly string[] {
  if (row.startsWith("peer ")) return members.value.get(row.slice("peer ".length)) ?? [];
  if (!row.startsWith(keyspaceRow)) return [];
  return [...members.value].flatMap(([name, own]) =>
    shardNamed(name)?.keyspace === row.slice(keyspaceRow.length) ? own : [],
  );
}

function titleOf(row: string): string {
  const shard = shardIn(row);
  return shard === undefined ? row.replace(/^(peer|handoff) /, "") : `shard ${shard.index}`;
}

/** Gives each keyspace one row, which its shards follow only if it is opened. */
function withKeyspaces(rows: readonly string[]): string[] {
  const byHead = grouped(rows, (row) => (shardIn(row) === undefined ? row : `${keyspaceRow}${shardIn(row)?.keyspace}`));
  return [...byHead].flatMap(([head, own]) =>
    opened.value.some((name) => keyspaceRow + name === head) ? [head, ...own] : head,
  );
}

/** Shows how many of a keyspace's shards each node holds and leads. */
function KeyspaceRow({
  name,
  nodeNames,
  actors,
}: Readonly<{ name: string; nodeNames: readonly string[]; actors: readonly ActorNow[] }>) {
  const peers = actors.filter((actor) => shardIn(rowOf(actor))?.keyspace === name);
  const isOpen = opened.value.includes(name);
  const toggle = (): void => {
    opened.value = isOpen ? opened.value.filter((other) => other !== name) : [...opened.value, name];
  };
  return (
    <tr data-keyspace={name}>
      <th scope="row" class="cut" title={keyspaceRow + name}>
        <button type="button" class="link" aria-expanded={isOpen} onClick={toggle}>
          <span aria-hidden="true">{isOpen ? "▾" : "▸"}</span> {name}
        </button>
      </th>
      {nodeNames.map((node) => {
        const own = peers.filter((peer) => peer.node === node);
        const led = own.filter(({ at }) => placeOf(at) === "leading").length;
        const moving = own.filter((peer) => !isAtRest(peer)).length;
        const behind = behindText(own);
        if (own.length === 0)
          return (
            <td key={node}>
              <Cell node={node} actor={undefined} row={keyspaceRow + name} />
            </td>
          );
        return (
          <td key={node}>
            <button
              type="button"
              class={`cell${led > 0 ? " leads" : ""}${behind === undefined ? "" : " behind"}`}
              title={behind}
              data-shards={own.length}
              data-led={led}
              onClick={toggle}
            >
              <span class="cell-state cut">
                {isDense.value ? own.length : own.length === 1 ? "1 shard" : `${own.length} shards`}
              </span>{" "}
              <span class="cell-facts cut">{`leads ${led}${moving > 0 ? `, ${moving} changing` : ""}`}</span>
              <span class="cell-facts lag">{behind}</span>
            </button>
          </td>
        );
      })}
    </tr>
  );
}

/** Shows the joint views during a membership change. Otherwise the row's cells show the members. */
function Joint({ row, actors }: { readonly row: string; readonly actors: readonly ActorNow[] }) {
  const views = viewsOf(actors.map(({ context }) => context));
  if (views.length < 2) return null;
  return <p class="joint">{`The members of ${row.replace(/^peer /, "")} change: ${viewsText(views)}`}</p>;
}

/** Returns an actor's row, which is its ensemble or else its machine. */
function rowOf({ machine, actor }: ActorNow): string {
  const group = groupOf(actor);
  return group === "" ? machine : `${machine} ${group}`;
}

const collator = new Intl.Collator("en", { numeric: true });

function byPeersFirst(a: string, b: string): number {
  return Number(b.startsWith("peer ")) - Number(a.startsWith("peer ")) || collator.compare(a, b);
}

function Cell({
  node,
  actor,
  row,
}: {
  readonly node: string;
  readonly actor: ActorNow | undefined;
  readonly row: string;
}) {
  const condition = nodeCondition(node);
  const isMissing = actor === undefined && (condition === "not known" || (condition === "live" && isCut.value));
  if (isCutOff.value || isMissing) return <span class="cell absent">{isDense.value ? "?" : "not known"}</span>;
  if (actor === undefined) {
    const own = membersIn(row);
    const state = nodes.value.get(node)?.state;
    const isGone = own.length === 0 ? state === "gone" : own.includes(node) && state !== "live";
    const [gone, none] = isDense.value
      ? ["×", ""]
      : [["paused", "dead"].includes(condition) ? condition : "gone", "none"];
    return (
      <span class={isGone ? "cell absent gone" : "cell absent"} data-cell={`${row} ${node}`}>
        {isGone ? gone : none}
      </span>
    );
  }
  const place = placeOf(actor.at);
  const isLeader = place === "leading";
  const { epoch, trusted, nodes: known, checked, total } = actor.context;
  const group = groupOf(actor.actor);
  const behind = condition === "live" ? behindText([actor]) : condition;
  const sign = isLeader ? "★" : isAtRest(actor) ? "●" : "○";
  return (
    <button
      type="button"
      class={`cell${isLeader ? " leads" : ""}${behind === undefined ? "" : " behind"}`}
      data-cell={`${row} ${node}`}
      data-cell-state={place}
      title={`${titleOf(row)} on ${node}: ${place}${behind === undefined ? "" : `, ${behind}`}`}
      onClick={() => go({ group: group === "" ? null : group, machine: actor.machine, node, view: "chart" })}
    >
      {isDense.value ? (
        <span aria-hidden="true">{behind === undefined ? sign : "!"}</span>
      ) : (
        <>
          <span class="cell-state cut">
            {isLeader && <span aria-label="leader">★</span>} {place}
          </span>{" "}
          <span class="cell-facts cut">
            {epoch === undefined ? "" : `epoch ${cell(epoch)}`}
            {actor.machine === "manager" && typeof known === "number" ? `knows ${known} nodes` : ""}
            {actor.machine === "handoff" && place !== "idle" ? `${cell(checked)} of ${cell(total)}` : ""}
            {trusted === false ? " untrusted" : ""}
          </span>
          {actor.machine === "peer" &&
            (condition === "live" ? <Lag replica={actor} /> : <span class="cell-facts lag">{condition}</span>)}
          <Strip actor={actor.actor} />
        </>
      )}
    </button>
  );
}

// -------------------------------------------------------------------------------------------------------------- strips

const buckets = 60;
const bucketMs = 1000;

type Stability = "leading" | "steady" | "moving";

/** The states in which an actor may stay indefinitely. */
const restful = new Set(["following", "running", "held", "enabled", "disabled", "answering", "unused", "idle"]);

function isAtRest({ at }: ActorNow): boolean {
  return settled(placeOf(at)) !== "moving";
}

function settled(place: string): Stability {
  if (place === "leading") return "leading";
  return restful.has(place) ? "steady" : "moving";
}

/**
 * The last minute of each actor, with one letter for each second and `m` for a change of state. It is recomputed once a
 * second, in one pass over the moves.
 */
const strips = computed<ReadonlyMap<string, string>>(() => {
  reads(tick.value, cursor.value);
  const end = isLive.peek() ? Math.max(shownTime.peek(), Date.now()) : shownTime.peek();
  const from = end - buckets * bucketMs;
  const letters = new Map<string, string[]>();
  for (const actor of world.peek().actors.values()) {
    letters.set(actor.actor, settled(placeOf(actor.at)).slice(0, 1).repeat(buckets).split(""));
  }
  // The moves are read backwards, because each one names the state that the actor was in before it.
  for (const { record, time } of moves.peek().toReversed()) {
    if (time <= from) break;
    const own = time > end ? undefined : letters.get(record.actor);
    if (own === undefined) continue;
    const at = Math.min(buckets - 1, Math.floor((time - from) / bucketMs));
    own.fill(settled(placeOf(record.before)).slice(0, 1), 0, at);
    own[at] = "m";
  }
  return new Map([...letters].map(([actor, own]) => [actor, own.join("")]));
});

const names = { l: "leading", s: "steady", m: "moving" } as const;

/** Draws the last minute of an actor: when it led, when it followed or ran, and when it was in transition. */
const Strip = memo(({ actor }: { readonly actor: string }) => {
  const letters = useDerived(actor, () => strips.value.get(actor) ?? "");
  const parts = [...letters.matchAll(/(.)\1*/g)];
  const title = parts.map(([run]) => names[run[0] as keyof typeof names]).join(", ");
  return (
    <svg
      class="strip"
      viewBox={`0 0 ${buckets} 8`}
      preserveAspectRatio="none"
      role="img"
      aria-label={`Last minute: ${title === "" ? "unknown" : title}`}
    >
      {parts.map(({ 0: run, index }) => (
        <rect
          key={index}
          class={`s-${names[run[0] as keyof typeof names]}`}
          x={index}
          y="0"
          width={run.length}
          height="8"
        />
      ))}
    </svg>
  );
});

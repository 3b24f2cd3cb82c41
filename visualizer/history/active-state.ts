/** Derives top-level states, ensembles and elections from trace records. The server and the page both use this module. */
import type { TraceRecord } from "#protocol/trace";

/** The machine name of trace records for key/value messages, which no statechart handles (see services/runtime/tracer). */
export const messageMachine = "messages";
/** The machine name of trace records that report a status and have no chart. A peer's context is a `LocksReport`, or empty. */
export const locksMachine = "locks";
/** A status record of the actor `leaders:<node>` has that node's `LeaderChange`s in `context.changes`. */
export const leaderChangesPrefix = "leaders:";
/** A status record of the actor `members:<node>` has the ensembles and the removed nodes of its cluster state. */
export const membersPrefix = "members:";

/** Returns the distinct top-level states of these state paths: one, or one per region if the root is parallel. */
export function boxesOf(paths: readonly string[]): readonly string[] {
  return [...new Set(paths.map((path) => path.split(".", 1)[0] ?? ""))];
}

/** Returns the top-level state that contains all paths, such as `leading`. Paths without a common one are joined by spaces. */
export function placeOf(paths: readonly string[]): string {
  const [first = ""] = paths;
  const prefix = first.slice(0, first.indexOf(".") + 1);
  return prefix !== "" && paths.every((path) => path.startsWith(prefix)) ? prefix.slice(0, -1) : paths.join(" ");
}

/** Returns whether the record is a move: a change of top-level state, or the stop of an actor. A heartbeat is not a move. */
export function isMove(record: TraceRecord): boolean {
  if (record.kind !== "step") return record.kind === "stopped" && placeOf(record.before) !== "stopped";
  // The page calls this for every entry ten times a second, so the common case must not allocate.
  const { before, after } = record;
  if (isSame(before, after)) return false;
  return placeOf(before) !== placeOf(after);
}

function isSame(a: readonly string[], b: readonly string[]): boolean {
  if (a.length !== b.length) return false;
  for (let index = 0; index < a.length; index += 1) if (a[index] !== b[index]) return false;
  return true;
}

/** Returns an actor's name without its machine prefix: `demo/n1` for `peer:demo/n1`, or `parent/child` in an application. */
export function nameOf(actor: string): string {
  return actor.slice(actor.indexOf(":") + 1);
}

/** Returns an actor's ensemble: `demo` for `peer:demo/n1`, and an empty string for a node-wide actor such as `supervisor:n1`. */
export function groupOf(actor: string): string {
  const name = nameOf(actor);
  const end = name.indexOf("/");
  return end === -1 ? "" : name.slice(0, end);
}

/** Returns the peer id that messages use for an actor: `n1` for `peer:demo/n1`. */
export function ownerOf(actor: string): string {
  const name = nameOf(actor);
  return name.slice(name.indexOf("/") + 1);
}

/** Returns a record's ensemble: the one in the traced message, or else that of its actor. */
export function groupOfRecord(record: TraceRecord): string {
  const { ensemble } = record.data;
  return record.machine === messageMachine && typeof ensemble === "string" ? ensemble : groupOf(record.actor);
}

const byNumbers = new Intl.Collator("en", { numeric: true });

/** Sorts ensembles by name, with the root ensemble last. */
export function usersFirst(ensembles: readonly string[]): string[] {
  return ensembles.toSorted(byNumbers.compare).sort((a, b) => Number(a === "root") - Number(b === "root"));
}

const leading = "leading";

/** Returns whether a peer entered `leading` in this record. */
export function isElection(record: TraceRecord): boolean {
  return record.machine === "peer" && record.kind === "step" && isMove(record) && placeOf(record.after) === leading;
}

/** Returns whether an actor left `leading` in this record. */
export function isAbdication(record: TraceRecord): boolean {
  return isMove(record) && placeOf(record.before) === leading;
}

/** Returns the membership views of the newest fact in these peers' contexts, newest view first. There are several during a membership change. */
export function viewsOf(contexts: readonly TraceRecord["context"][]): readonly (readonly string[])[] {
  const newest = contexts.reduce<TraceRecord["context"] | null>(
    (best, context) => (best === null || isNewer(context, best) ? context : best),
    null,
  );
  const views = newest?.["views"];
  return Array.isArray(views) ? (views as readonly (readonly string[])[]) : [];
}

function isNewer(a: TraceRecord["context"], b: TraceRecord["context"]): boolean {
  const first = ballotOf(a);
  const second = ballotOf(b);
  return first.epoch > second.epoch || (first.epoch === second.epoch && first.seq > second.seq);
}

function ballotOf(context: TraceRecord["context"]): { readonly epoch: number; readonly seq: number } {
  const { epoch, seq } = (context["fact"] ?? {}) as { readonly epoch?: number; readonly seq?: number };
  return { epoch: epoch ?? -1, seq: seq ?? -1 };
}

/** Formats membership views as `n1, n2, n3`, or as `old → new` during joint consensus. */
export function viewsText(views: readonly (readonly string[])[]): string {
  const [newest = [], ...older] = views.map((view) => view.join(", "));
  return older.length === 0 ? String(newest) : `${older.join(" and ")} → ${String(newest)}`;
}

/** Returns `wanted`, with a numeric suffix if that name is taken. */
export function freeName(taken: { has(name: string): boolean }, wanted: string): string {
  let name = wanted;
  for (let count = 2; taken.has(name); count += 1) name = `${wanted}-${count}`;
  return name;
}

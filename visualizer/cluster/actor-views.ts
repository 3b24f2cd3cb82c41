/** The replies to the commands of the tab "Actors", as cli/inspect/actor-commands.ts sends them. */
import type { ChartDefinition } from "../chart/definition.ts";
import type { Standing } from "./actor-standing.ts";

export const actorsPerPage = 100;
/** These are the filters of `quorate actors list`: three statuses, `--failing` and `--dropped`. Each `Standing` follows. */
export const actorFilters = ["all", "active", "done", "error", "failing", "dropped", "erred", "outdated"] as const;
export type ActorFilter = (typeof actorFilters)[number];

export interface StateCensus {
  readonly path: string;
  /** It excludes the actors that have ended there in an error. */
  readonly count: number;
  readonly crashed: number;
}

export interface ActorRow {
  readonly id: string;
  readonly status: string;
  readonly state: string;
  /** The time of the last step. */
  readonly atMs: number;
}

export interface ActorCensus {
  readonly states: readonly StateCensus[];
  readonly totals: Readonly<Record<ActorFilter, number>>;
  /** Is false while the first count is still running. */
  readonly isComplete: boolean;
  /** Whether the kind has an index. If the question has a term, all counts of actors are of those with that term. */
  readonly isIndexed: boolean;
  /** The time since this count began. The more actors there are, the less often they are counted. */
  readonly ageMs: number;
  /** The number of actors that no page lists: those beyond the limit, and those of a later release. */
  readonly unlisted: number;
  /** One page of the actors that match the question, with its number and the number of all matches. */
  readonly rows: readonly (ActorRow & { readonly isFailing: boolean; readonly standing?: Standing | undefined })[];
  readonly page: number;
  readonly matches: number;
  readonly due: number;
  readonly oldestDueMs: number;
  /** Changes when another chart is stored. */
  readonly chartVersion: string;
}

/** The due jobs of a kind of actor whose oldest one has waited unusually long. */
export interface Backlog {
  readonly ensemble: string;
  readonly kind: string;
  readonly due: number;
  readonly oldestDueMs: number;
  /** Whether some jobs belong to an effect with a `rate`. Those can wait although a worker runs. */
  readonly hasRate: boolean;
}

/** The first failing actors of all stores, and the backlogs with the oldest first. */
export interface FailingActors {
  readonly actors: readonly { readonly ensemble: string; readonly kind: string; readonly id: string }[];
  readonly isCut: boolean;
  readonly backlogs: readonly Backlog[];
  /** The stores that did not answer. */
  readonly unread: readonly string[];
}

export interface KindChart {
  readonly definition: ChartDefinition;
  /** The `src` of each child machine that has a stored chart. */
  readonly machines: readonly string[];
}

/** The position of a text in `ActorView.value`. */
export type ValueIndex = number;

export interface JobView {
  readonly number: number;
  readonly kind: string;
  readonly name: string;
  readonly attempts: number;
  readonly phase: "waiting" | "running" | "hung";
  /** Null if the job waits for an operator. */
  readonly nextMs: number | null;
  readonly error?: ValueIndex;
  /** The causes and the stack of that error. */
  readonly diagnosis?: ValueIndex;
}

/** An actor, or one of its descendants. */
export interface MemberView {
  readonly address: string;
  readonly id: string;
  /** The child machines that lead from the kind's machine to this one. */
  readonly src: readonly string[];
  readonly status: string;
  readonly state: string;
  readonly paths: readonly string[];
  readonly dropped: number;
  readonly jobs: readonly JobView[];
  readonly context: ValueIndex;
  readonly result?: ValueIndex;
  readonly alert?: ValueIndex;
}

export interface StepView {
  readonly step: number;
  readonly atMs: number;
  readonly event: string;
  readonly state: string;
  readonly paths: readonly string[];
  readonly payload?: ValueIndex;
  /** Present if the entry is a dropped input, and no step. */
  readonly dropReason?: ValueIndex;
}

export interface ActorView {
  /** The actor comes first. */
  readonly family: readonly MemberView[];
  /** The number of descendants that `family` leaves out. None of them has a problem unless all listed ones have. */
  readonly more: number;
  /** The history of the member that was asked for. */
  readonly steps: readonly StepView[];
  /** All data of the user. Without `--show-values`, the server removes it. */
  readonly value?: readonly string[];
}

export interface DropView {
  readonly id: string;
  readonly actor: string;
  readonly atMs: number;
  readonly kind: string;
  readonly name: string;
  readonly count: number;
  /** The id of the effect, or what the ids of a child's effects begin with. */
  readonly effect?: string;
  readonly reason: ValueIndex;
  readonly payload?: ValueIndex;
}

/** The first drops of a kind that are not acknowledged. */
export interface DropsView extends Pick<ActorView, "value"> {
  readonly drops: readonly DropView[];
  readonly isCut: boolean;
}

/** What the server tells a page of its chronicle. The page derives none of this from entries. */
import type { EndCause } from "../cluster/leadership-end.ts";
import type { ActorNow, LogEntry } from "../history/stream.ts";
import type { KeptEpisode } from "./episode.ts";

export interface Election {
  readonly ensemble: string;
  readonly epoch: number;
  readonly leader: string;
  /** Empty if the peers knew no earlier leader, or have not told. */
  readonly previous: string;
  /** The serial of the winner's step, or else of the first report. */
  readonly serial: number;
  /** On the inspector's clock. */
  readonly time: number;
  /** What the peers know of the cause, in sentences. */
  readonly account: string;
  readonly fault?: EndCause | undefined;
  /** The id of its episode, if its steps were traced. */
  readonly episode?: number;
}

/** A node that is not heard any more. */
export interface NodeLoss {
  readonly node: string;
  readonly time: number;
  /** Whether the cluster has removed it. */
  readonly isRemoved: boolean;
  /** The id of the episode in which it has left. */
  readonly episode?: number | undefined;
}

/** An exchange is over before anybody looks, so the live chart shows where the last one of each node has ended. */
export interface LastRun extends ActorNow {
  readonly lastStep: LogEntry;
  /** The ids of the transitions that it has taken. */
  readonly taken: readonly string[];
}

export interface ChronicleView {
  readonly ensemble: string;
  /** The ids of the episodes that are worth listing, newest first. */
  readonly listed: readonly number[];
  /** Whether there were more. */
  readonly isCut: boolean;
  /** Those of the ensemble, newest first. */
  readonly elections: readonly Election[];
  /** The last election of any ensemble up to the moment that was asked for, and the last changes after it. */
  readonly last: {
    readonly election?: Election | undefined;
    readonly loss?: NodeLoss | undefined;
    readonly episode?: number | undefined;
  };
  /** The last exchange of each replica up to that moment, newest first. */
  readonly runs: readonly LastRun[];
  /** The last step of the newest one that has fetched keys. An empty one usually follows a repair. */
  readonly repair?: LogEntry | undefined;
  /** Each episode that an id above names. One that the page has is given only by that id. */
  readonly episodes: readonly (KeptEpisode | number)[];
}

/** The frame that answers `AskChronicle`. */
export interface Chronicled {
  readonly type: "chronicle";
  readonly id: number;
  readonly view: ChronicleView;
}

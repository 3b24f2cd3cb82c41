/** The replies to the commands of the tab "Actors", as cli/inspect/actor-commands.ts sends them. */
import type { Json } from "#machines/protocol/trace";

export interface StateCensus {
  /** The empty path stands for all actors. */
  readonly path: string;
  readonly count: number;
  /** The first ids. */
  readonly ids: readonly string[];
}

export interface ActorCensus {
  readonly states: readonly StateCensus[];
  /** Is false while the first count is still running. */
  readonly isComplete: boolean;
  readonly due: number;
  readonly oldestDueMs: number;
  readonly failing: number;
  readonly failingIds: readonly string[];
  /** Changes when another chart is stored. */
  readonly chartVersion: string;
}

export interface ActorView {
  readonly status: string;
  readonly state: string;
  readonly children: readonly { readonly id: string; readonly state: string; readonly status: string }[];
  /** The jobs of the actor and of its children. `child` is empty for its own. */
  readonly jobs: readonly {
    readonly child: string;
    readonly kind: string;
    readonly name: string;
    readonly due: string;
    readonly failures: number;
  }[];
  readonly steps: readonly {
    readonly step: number;
    readonly at: string;
    readonly event: string;
    readonly state: string;
    readonly paths: readonly string[];
  }[];
  /** All data of the user. `failures` has a message for each job. Without `--show-values`, `hidden` stands in for it. */
  readonly value?: { readonly context: Json; readonly failures: readonly string[] };
  readonly hidden?: string;
}

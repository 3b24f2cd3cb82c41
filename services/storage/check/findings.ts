/** The result types of the offline check of a node's store. */

/** The parts of a store that a finding can refer to, in the order in which they are checked. */
export const parts = ["promises", "high-water", "manifest", "table", "log", "turns", "tree", "object", "ring"] as const;
export type StorePart = (typeof parts)[number];

export interface Finding {
  readonly part: StorePart;
  /** `damage`: the bytes differ from those that were written. `note`: informational only. */
  readonly severity: "damage" | "note";
  /** The location in human-readable form: a file, a position in a tree, or a key. */
  readonly where: string;
  readonly what: string;
}

export interface CheckedPeer {
  /** The ensemble and node, such as `demo/n1`. */
  readonly label: string;
  readonly promised: number;
  /** Whether the metadata file marks the peer as trusted. The next start may revoke the trust because of the findings. */
  readonly trusted: boolean;
}

export interface StoreReport {
  readonly directory: string;
  readonly cluster: string | null;
  readonly node: string | null;
  /** True if no finding has the severity `damage`. */
  readonly sound: boolean;
  /** True if the store was closed normally, false if its process was killed. */
  readonly closedCleanly: boolean;
  readonly peers: readonly CheckedPeer[];
  readonly counts: {
    readonly generation: number;
    readonly turn: number;
    readonly tables: number;
    readonly logs: number;
    /** The total size of the table and log files. */
    readonly bytes: number;
    readonly ensembles: number;
    readonly pages: number;
    readonly segments: number;
    readonly objects: number;
    /** How many of the objects are tombstones that are not reaped yet. */
    readonly tombstones: number;
  };
  readonly findings: readonly Finding[];
}

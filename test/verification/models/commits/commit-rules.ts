/** The steps of a multi-key commit (decision 0028) in parts, the faults that the commit model detects, and its bounds. */
export const commitParts = {
  hold: "1: a commit holds its keys from its checks until its writes",
  settle: "1: a commit settles its keys before it evaluates its checks",
  mark: "2: the first record on a quorum is an empty one",
  record: "3: the writes are in the record before they are under their keys",
  doubt: "3: the keys stay held while the record has no quorum",
  quorum: "4: the keys are written only when the record has a quorum",
  turn: "4: the leader writes all keys in one turn",
  release: "5: every record lists a commit until all its keys have a quorum",
  recover: "6: a new leader completes the commits of its record before it serves",
  outrank: "6: a new leader settles the record in its own epoch",
  older: "6: it applies a write only if the key has an older version",
  keys: "6: it settles every key that the record names",
  empty: "6: it empties the record on a quorum",
  expiry: "6: expiry waits for the recovery",
  reaping: "6: the reaping of tombstones waits for the recovery",
  named: "no tombstone is reaped while the record names its key",
  replaced: "... nor before a record that leaves the key out has a quorum",
  dump: "a dump applies the record to the keys that it exports",
} as const;
export type CommitPart = keyof typeof commitParts;

export const commitFaults = {
  serial: "no serial order of whole operations explains what clients have seen",
  dump: "a dump of the leader's directory shows half a commit",
} as const;
export type CommitFault = keyof typeof commitFaults;

export interface CommitOptions {
  /** Commits that use the two keys. Commits of other keys, which share the record, are unbounded. */
  readonly commits: number;
  /** Single-key puts, deletes and expirations. */
  readonly writes: number;
  /** Members lose objects, and copy them from the leader one after the other. Leaders find objects damaged, and fetch them from a quorum. */
  readonly hasDiskFaults: boolean;
  /** The names of the operations that clients may begin, such as "delete A". Null allows all. */
  readonly only: readonly string[] | null;
  readonly without: readonly CommitPart[];
}

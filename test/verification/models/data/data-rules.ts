/** The parts of the rules of trust, the faults that their absence causes, and the bounds of data-model.ts. */
export const parts = {
  R1: "a leader answers from an object only if a quorum has stored it",
  R3: "a member refuses writes of epochs below its promise",
  "R10 holds": "a tombstone is removed only if each member holds exactly that",
  "R10 copying": "... and only while no member copies the leader",
  "R10 change": "... and only while no change of members is under way",
  "R12 copied": "a new view stands alone only after a quorum of it has copied the leader",
  "R12 began": "... by copies that began after the member had accepted both views",
  "R14 write": "until a new view is committed, a write needs a quorum of both views",
  "R14 read": "while there are two views, a new leader reads the old one",
  R16: "a new leader reads a quorum before it serves",
  R17: "a leader writes an object of an earlier epoch again before it answers from it",
  "R17 quorum": "... unless a quorum has stored this epoch as its copied epoch",
  R18: "a member never replaces an object by an older one",
  "R18 copy": "... but it gives up a write of an earlier epoch that its leader has not found",
  R19: "a leader answers only while a quorum follows it",
  R20: "a new leader reads only members that are in its epoch",
  "R21 read": "a new leader reads only trusted members",
  "R21 lead": "a member that is not trusted never leads",
  "R23 refuses": "a member refuses a write of an absent key up to its reap floor",
  "R23 stored": "... also after a restart",
  "R23 copied": "a copy takes the leader's reap floor first",
  "R23 deletes": "a member that is not trusted deletes writes up to the floor that its leader does not have",
  "R24 ignores":
    "a new leader ignores ballots below the highest copied epoch, except from the member that has that epoch",
  "R24 yields": "... and gives up its own object with such a ballot",
  "R24 later": "... and takes ballots from that epoch on from every member",
  "R24 leader": "a leader stores its epoch as its copied epoch when it has read a quorum",
  "R24 repair": "the repair of a damaged object chooses among the copies by the same rule",
  joined: "a member that was outside is not trusted",
  serves: "a member copies only a leader that has read a quorum",
  deletes: "a member that is not trusted deletes what its leader does not have",
} as const;
export type RulePart = keyof typeof parts;

export const faults = {
  lost: "a client does not find an acknowledged write",
  returned: "a deleted key has returned",
} as const;
export type DataFault = keyof typeof faults;

export interface DataOptions {
  readonly members: number;
  /** Views in their order, as sets of members. The first is in force at the start. At most one member is ever added. */
  readonly views: readonly number[];
  readonly epochs: number;
  /** The number of clients' writes and deletions. */
  readonly writes: number;
  /** The number of times that a disk returns to an old copy, or loses its newest records. The member detects it. */
  readonly losses: number;
  /** The number of records that fail their checksums. */
  readonly damages: number;
  /** The number of copies that other steps may interleave with. */
  readonly slowCopies: number;
  readonly without: readonly RulePart[];
  /** Each read settles the key: no earlier write may appear afterwards. */
  readonly asksToSettle: boolean;
}

/**
 * A model of one key under the rules of trust (docs/internals/decisions/0015). Clients write, delete and read it while
 * leaders and members change, tombstones are removed, and disks lose records, damage them, or return to an old copy.
 *
 * Each method below `expand` is one kind of step, and names the code that it stands for. `parts` lists the conditions
 * of the rules. Each can be left out, to see what goes wrong without it.
 *
 * The model is simpler than the real protocol:
 * - An election is one step. main.ts explores elections with the real chart.
 * - A lost message is a step that does not happen. A member that crashes without loss does nothing for a while.
 * - A write is acknowledged, and an object is checked, as early as possible. This demands the most of later leaders.
 *
 * The code is stricter in two places. It removes a tombstone only while all members are trusted. It sends a write only
 * to members that have accepted the views in force. The model finds no fault without these two conditions.
 *
 * The steps share one file, because the rules depend on each other.
 */
import { faults, type RulePart, type DataFault, type DataOptions } from "./data-rules.ts";
import {
  beginState,
  bytesOf,
  copyOf,
  describeMember,
  describeObject,
  epochOf,
  fetchedNothing,
  floorOf,
  has,
  hasQuorum,
  isAbsent,
  isLower,
  isNewer,
  leads,
  membersThat,
  nameOf,
  newestFact,
  ordersOf,
  pack,
  reorder,
  send,
  stop,
  store,
  takeEffect,
  unpack,
  wordsOf,
  writeOf,
  type Member,
  type State,
  type Order,
} from "./data-state.ts";
import type { SearchModel, Visitor } from "../search/search.ts";

interface DataMove {
  readonly text: string;
  readonly a: number;
  readonly b: number;
}

/**
 * A change of members takes four steps: 0 stable, 1 proposed, 2 both views in force, 3 the new view alone
 * (protocol/consensus/views.ts).
 */
const phases = [
  "{a} proposes other members",
  "{a} puts both views in force",
  "{a} lets the new view stand alone",
  "{a} ends the change of members",
];
const phaseOf = (stage: number): number => stage & 3;

export class DataModel implements SearchModel<DataMove, DataFault> {
  readonly words: number;
  readonly headWords: number;
  readonly counts = { transitions: 0 };
  move: DataMove = { text: "", a: 0, b: 0 };
  readonly #options: DataOptions;
  readonly #without: ReadonlySet<RulePart>;
  /** Every set of members but the empty one. */
  readonly #sets: readonly number[];
  readonly #added: number;
  readonly #orders: readonly Order[];
  readonly #raw: Int32Array;
  readonly #other: Int32Array;
  readonly #rawBytes: Uint8Array;
  readonly #otherBytes: Uint8Array;
  readonly #kept: Int32Array;
  #visitor: Visitor<DataFault> = { reached: () => {}, breached: () => {} };

  constructor(options: DataOptions) {
    const { members, views, without } = options;
    this.#options = options;
    this.#without = new Set(without);
    this.#sets = Array.from({ length: (1 << members) - 1 }, (_, n) => n + 1);
    this.#added = views.reduce((all, view, at) => all | (at > 0 ? view & ~(views[at - 1] ?? 0) : 0), 0);
    this.#orders = ordersOf(members, views);
    this.words = this.headWords = wordsOf(members);
    this.#raw = new Int32Array(this.words);
    this.#other = new Int32Array(this.words);
    this.#rawBytes = bytesOf(this.#raw);
    this.#otherBytes = bytesOf(this.#other);
    this.#kept = new Int32Array(this.words);
  }

  begin(): Int32Array {
    const { members, losses, damages, slowCopies } = this.#options;
    this.#pack(beginState(members, { losses, damages, slowCopies }));
    return this.#kept;
  }

  /** Whether a part of the rules is in force. */
  #has(part: RulePart): boolean {
    return !this.#without.has(part);
  }

  // ------------------------------------------------------------------------------------------------------------- steps

  expand(from: Int32Array, visitor: Visitor<DataFault>): void {
    this.#visitor = visitor;
    const state = unpack(bytesOf(from), this.#options.members);
    for (const [a, leader] of state.members.entries()) {
      this.#elect(state, a, leader);
      this.#hurt(state, a, leader);
      if (leader.fetched !== 0) this.#endCopy(state, a);
      if (leader.leads === leads.no) continue;
      this.#changeMembers(state, a, leader);
      for (const [b, member] of state.members.entries()) {
        if (a === b) continue;
        this.#commit(state, a, leader, b, member);
        if (leader.leads === leads.reading) this.#read(state, a, leader, b, member);
        if (member.promised === leader.promised || !this.#has("R3")) this.#replicate(state, a, leader, b, member);
        if (member.promised === leader.promised) this.#beginCopy(state, a, leader, b, member);
        this.#compare(state, a, leader, b, member);
      }
      if (leader.leads !== leads.serving) continue;
      this.#write(state, a, leader);
      if (leader.damaged) this.#restore(state, a, leader);
      else if (leader.object !== 0) this.#answer(state, a, leader);
      this.#reap(state, a, leader);
    }
  }

  /** R4, R15, R21: machines/peer/election.ts `prepare`. The members in `voters` promise a new epoch to `a`. */
  #elect(state: State, a: number, candidate: Member): void {
    const epoch = Math.max(...state.members.map(({ promised }) => promised)) + 1;
    if (epoch > this.#options.epochs) return;
    for (const voters of this.#sets) {
      if (!has(voters, a)) continue;
      const fact = newestFact(state.members.filter((_, b) => has(voters, b)));
      const views = this.#viewsOf(fact.stage);
      const isAsked = (voters & ~views.reduce((all, view) => all | view, 0)) === 0;
      if (!isAsked || !hasQuorum(voters, views)) continue;
      if (!this.#isTrusted(candidate, a, fact) && this.#has("R21 lead")) continue;
      this.#step(state, "{a} is elected by {set}", a, voters, (next) => {
        for (const [b, voter] of next.members.entries()) if (has(voters, b)) this.#promise(voter, b, epoch);
        const leader = next.members[a] as Member;
        this.#accept(leader, epoch, fact);
        Object.assign(leader, { leads: leads.reading, votes: 1 << a, base: leader.copiedEpoch });
        this.#serveOnceRead(a, leader);
      });
    }
  }

  /** R16, R20, R21, R24: machines/peer/guards.ts `exchangeRefusal`. The new leader `a` reads `b`. */
  #read(state: State, a: number, leader: Member, b: number, member: Member): void {
    if (has(leader.votes, b) || !this.#readViews(leader).some((view) => has(view, b))) return;
    if (member.promised !== leader.promised && this.#has("R20")) return;
    if (!this.#isTrusted(member, b, leader) && this.#has("R21 read")) return;
    const isFetched = this.#isTakenInSync(leader, member) || (!this.#has("R18") && member.object > 0);
    if (isFetched && member.damaged) return;
    this.#step(state, "{a} reads {b}", a, b, (next) => {
      const reader = next.members[a] as Member;
      if (isFetched) store(reader, member.object);
      reader.votes |= 1 << b;
      reader.base = Math.max(reader.base, member.copiedEpoch);
      this.#serveOnceRead(a, reader);
    });
  }

  /**
   * R24: protocol/consensus/copied-epoch.ts `supersedes`. Whether a new leader takes the object of a member
   * that it reads.
   */
  #isTakenInSync(leader: Member, { object, copiedEpoch }: Member): boolean {
    if (object === 0 || object === leader.object) return false;
    if (copiedEpoch > leader.base)
      return object > leader.object || (epochOf(leader.object) < copiedEpoch && this.#has("R24 yields"));
    if (copiedEpoch < leader.base && !this.#has("R24 later")) return false;
    return object > leader.object && (epochOf(object) >= leader.base || !this.#has("R24 ignores"));
  }

  #serveOnceRead(a: number, leader: Member): void {
    if (!hasQuorum(leader.votes, this.#readViews(leader)) && this.#has("R16")) return;
    Object.assign(leader, { leads: leads.serving, votes: 1 << a, base: 0 });
    if (this.#has("R24 leader")) leader.copiedEpoch = leader.promised;
  }

  /** R3: machines/peer/context.ts `acceptCommit`. `b` accepts the fact of the leader `a`: its epoch, and its views. */
  #commit(state: State, a: number, leader: Member, b: number, member: Member): void {
    const isNews = member.promised < leader.promised || isNewer(leader, member);
    if (member.promised > leader.promised || !isNews || !has(this.#concerned(leader.stage), b)) return;
    this.#step(state, "{b} accepts a commit of {a}", a, b, (next) => {
      const follower = next.members[b] as Member;
      if (!this.#isTrusted(follower, b, leader)) follower.trusted = 0;
      if (follower.promised < leader.promised) this.#promise(follower, b, leader.promised);
      this.#accept(follower, leader.promised, leader);
      // machines/peer/guards.ts `mustCopyAgain`.
      if (this.#has("R12 began")) follower.fetched = 0;
    });
  }

  /** R12, R14: machines/peer/members.ts. The leader `a` takes the next step of a change of members. */
  #changeMembers(state: State, a: number, leader: Member): void {
    const { stage } = leader;
    const phase = phaseOf(stage);
    const next = this.#viewOf(stage + 4);
    if (next === 0 || (phase > 0 && !this.#isCommitted(state, leader))) return;
    if (phase === 1 && !hasQuorum(this.#accepted(state, leader), [next])) return;
    const copied = leader.copied | (leader.leads === leads.serving ? 1 << a : 0);
    if (phase === 2 && !hasQuorum(copied, [next]) && this.#has("R12 copied")) return;
    // The leader is not in the new view.
    if (phase === 3 && !has(next, a)) return;
    this.#step(state, phases[phase] ?? "", a, 0, (after) => {
      const changed = after.members[a] as Member;
      changed.stage += 1;
      if (phase === 0 && (next & this.#added) !== 0) changed.joined = changed.promised;
      if (phase === 1 && this.#has("R12 began")) changed.copied = 0;
    });
  }

  /** services/consensus/leader/leader.ts `#write`. A client writes or deletes the key at `a`. */
  #write(state: State, a: number, { object }: Member): void {
    const write = state.writes + 1;
    if (write > this.#options.writes) return;
    for (const deletes of isAbsent(state, object) && !this.#options.asksToSettle ? [0] : [0, 1 << write])
      this.#step(state, deletes === 0 ? "{a} begins a write" : "{a} begins a deletion", a, 0, (next) => {
        next.writes = write;
        next.deletes |= deletes;
        return send(next.members[a] as Member, a, write);
      });
  }

  /** R3, R18, R23: services/consensus/follower.ts `replicate`. `b` stores what its leader `a` sends, now or late. */
  #replicate(state: State, a: number, leader: Member, b: number, member: Member): void {
    const { object, late } = leader;
    if (!this.#dataViews(state, leader).some((view) => has(view, b))) return;
    const isNew = member.object < object;
    const isSent = leader.leads === leads.serving && epochOf(object) === leader.promised && !has(leader.votes, b);
    if (isSent && (isNew || (member.object === object && !member.damaged)))
      this.#step(state, "{b} stores what {a} sends", a, b, (next) => {
        if (isNew) store(next.members[b] as Member, object);
        (next.members[a] as Member).votes |= 1 << b;
      });
    if (member.object === 0 && late <= member.floor && this.#has("R23 refuses")) return;
    // A new member without the floor was added after the reaping, so no frame from before the reaping is addressed to
    // it.
    if (!has(this.#viewOf(0), b) && member.trusted && member.floor < late && late <= leader.floor) return;
    if (late !== 0 && (member.object < late || (member.object > late && !this.#has("R18"))))
      this.#step(state, "{b} stores what {a} sent before", a, b, (next) => store(next.members[b] as Member, late));
  }

  /**
   * R1, R17, R19: services/consensus/leader/settlement.ts, services/consensus/leader/leader.ts `#confirmLeadership`. A
   * client reads at `a`.
   */
  #answer(state: State, a: number, leader: Member): void {
    const { object, promised } = leader;
    const isOld = epochOf(object) < promised;
    if (isOld)
      this.#step(state, "{a} writes its object again", a, 0, (next) =>
        send(next.members[a] as Member, a, writeOf(object)),
      );
    const isSettled = isOld
      ? !this.#has("R17") || this.#isHeldByEnough(state, leader)
      : !this.#has("R1") || hasQuorum(leader.votes, this.#dataViews(state, leader));
    if (!isSettled || !this.#hasAuthority(state, leader)) return;
    this.#step(state, "a client reads at {a}", a, 0, (next) => {
      takeEffect(next, object);
      if (this.#options.asksToSettle) next.past |= ((2 << next.writes) - 2) & ~(1 << writeOf(object));
    });
  }

  /**
   * R17: machines/peer/members.ts `isCopiedBy`. `b` says that it has copied the leader, so it holds the leader's old
   * object.
   */
  #compare(state: State, a: number, leader: Member, b: number, member: Member): void {
    const { object, promised, votes, damaged } = leader;
    if (leader.leads !== leads.serving || damaged || has(votes, b)) return;
    if (object === 0 || epochOf(object) === promised || member.promised !== promised) return;
    if (!member.trusted || member.copiedEpoch !== promised) return;
    this.#step(state, "{b} holds what {a} holds", a, b, (next) => void ((next.members[a] as Member).votes |= 1 << b));
  }

  #isHeldByEnough(state: State, leader: Member): boolean {
    return !this.#has("R17 quorum") || hasQuorum(leader.votes, this.#dataViews(state, leader));
  }

  /**
   * R10: services/consensus/leader/reaper.ts. `a` removes a tombstone that all members hold, and tells them. The order
   * may not reach all of them.
   */
  #reap(state: State, a: number, leader: Member): void {
    const { object, promised, stage, damaged } = leader;
    if (object === 0 || damaged || !isAbsent(state, object)) return;
    const isOfThisEpoch = epochOf(object) === promised;
    if (!(phaseOf(stage) === 0 && this.#isCommitted(state, leader)) && this.#has("R10 change")) return;
    const view = this.#viewOf(stage);
    const holds = (m: Member): boolean => (m.object === object && m.damaged === 0) || !this.#has("R10 holds");
    const isIdle = (m: Member): boolean => m.fetched === 0 || !this.#has("R10 copying");
    if ((view & ~membersThat(state, (m) => m.promised === promised && holds(m) && isIdle(m))) !== 0) return;
    for (const reached of this.#sets)
      if (has(reached, a) && (reached & ~view) === 0)
        this.#step(state, "{set} remove the tombstone", a, reached, (next) => {
          takeEffect(next, object);
          for (const [b, member] of next.members.entries()) {
            // R23: each member has confirmed that it stores the floor.
            if (has(view, b) && isOfThisEpoch) member.floor = floorOf(object);
            if (has(reached, b) && member.object === object) store(member, 0);
          }
        });
  }

  /**
   * 0015, R12: machines/peer/machine.ts `following.tree`. `b` fetches what is newer at its leader `a`, and may store it
   * much later.
   */
  #beginCopy(state: State, a: number, leader: Member, b: number, member: Member): void {
    if (member.fetched !== 0 || !has(this.#concerned(leader.stage), b)) return;
    if (leader.leads !== leads.serving && this.#has("serves")) return;
    const isNeeded = leader.object > member.object || member.damaged === 1 || this.#givesUp(member, leader.object);
    if (isNeeded && leader.damaged) return;
    const isRecorded = member.copiedEpoch === leader.promised;
    const isCounted = has(leader.copied, b) || !this.#isCopyCounted(leader, member);
    if (!isNeeded && member.trusted && isRecorded && isCounted) return;
    const fetch = (next: State): void => {
      const follower = next.members[b] as Member;
      follower.fetched = leader.object || fetchedNothing;
      if (this.#has("R23 copied")) follower.floor = Math.max(follower.floor, leader.floor);
    };
    this.#step(state, "{b} copies {a}", a, b, (next) => {
      fetch(next);
      this.#store(next, b);
    });
    if (state.slowCopies === 0) return;
    this.#step(state, "{b} begins to copy {a}", a, b, (next) => {
      fetch(next);
      next.slowCopies -= 1;
    });
  }

  #endCopy(state: State, b: number): void {
    this.#step(state, "{b} ends its copy", 0, b, (next) => this.#store(next, b));
  }

  /**
   * services/consensus/exchange-runner.ts. `b` stores what it has fetched, deletes what it should not have, and is
   * trusted.
   */
  #store(state: State, b: number): void {
    const follower = state.members[b] as Member;
    const { promised, object, damaged, trusted } = follower;
    const fetched = follower.fetched === fetchedNothing ? 0 : follower.fetched;
    const isSurplus = fetched === 0 && !trusted && this.#has("deletes");
    const isReaped = isSurplus && object <= follower.floor && this.#has("R23 deletes");
    const isObsolete = isReaped || (epochOf(object) < promised && (damaged === 1 || isSurplus));
    if (fetched > object || this.#givesUp(follower, fetched) || isObsolete) store(follower, fetched);
    Object.assign(follower, { trusted: 1, fetched: 0, copiedEpoch: promised });
    const leader = state.members.find((member) => member.leads !== leads.no && member.promised === promised);
    if (leader !== undefined && this.#isCopyCounted(leader, follower)) leader.copied |= 1 << b;
  }

  /** R18: machines/exchange/steps.ts `isReplaced`. */
  #givesUp({ object, promised }: Member, fetched: number): boolean {
    return fetched !== 0 && fetched < object && epochOf(object) < promised && this.#has("R18 copy");
  }

  #isCopyCounted(leader: Member, follower: Member): boolean {
    const knowsBoth = phaseOf(leader.stage) === 2 && !isNewer(leader, follower);
    return knowsBoth || (phaseOf(leader.stage) > 0 && !this.#has("R12 began"));
  }

  /**
   * services/consensus/leader/leader.ts `#mend`. `a` gets its damaged object back: that very object, or the newest of a
   * majority of others.
   */
  #restore(state: State, a: number, leader: Member): void {
    const sound = membersThat(state, (m) => m.promised === leader.promised && m.object !== 0 && m.damaged === 0);
    for (const set of this.#sets) {
      if ((set & ~sound) !== 0) continue;
      const copies = state.members.filter((_, b) => has(set, b));
      const isSame = copies.length === 1 && copies[0]?.object === leader.object;
      const isMajority =
        hasQuorum(set, this.#dataViews(state, leader).slice(-1)) && copies.every((m) => m.trusted === 1);
      if (!isSame && !isMajority) continue;
      const base = this.#has("R24 repair") ? Math.max(...copies.map(({ copiedEpoch }) => copiedEpoch)) : 0;
      const counted = copies.filter(({ object, copiedEpoch }) => copiedEpoch >= base || epochOf(object) >= base);
      const newest = Math.max(...counted.map(({ object }) => object));
      this.#step(state, "{a} restores its object from {set}", a, set, (next) =>
        send(next.members[a] as Member, a, writeOf(newest)),
      );
    }
  }

  /**
   * Applies each possible disk fault of `a`. In services/storage, the checksums, the hash tree and its sum detect them.
   */
  #hurt(state: State, a: number, { object, older, damaged, floor }: Member): void {
    if (floor !== 0 && !this.#has("R23 stored"))
      this.#step(state, "{a} restarts", a, 0, (next) => {
        const restarted = next.members[a] as Member;
        stop(restarted);
        restarted.floor = 0;
      });
    if (state.damages > 0 && object !== 0 && damaged === 0)
      this.#step(state, "the object of {a} is damaged", a, 0, (next) => {
        next.damages -= 1;
        (next.members[a] as Member).damaged = 1;
      });
    if (state.losses > 0 && object !== older)
      this.#step(state, "{a} restarts with an old copy of its disk", a, 0, (next) => {
        const restarted = next.members[a] as Member;
        next.losses -= 1;
        stop(restarted);
        Object.assign(restarted, { object: older, older: 0, damaged: 0, trusted: 0, floor: 0 });
      });
  }

  // ------------------------------------------------------------------------------------------------- what the steps
  // use

  #viewOf(stage: number): number {
    return this.#options.views[stage >> 2] ?? 0;
  }

  /** Returns the views in force, newest first. */
  #viewsOf(stage: number): readonly number[] {
    const [old, next] = [this.#viewOf(stage), this.#viewOf(stage + 4)];
    return phaseOf(stage) < 2 ? [old] : phaseOf(stage) === 2 ? [next, old] : [next];
  }

  /** Returns the current and the proposed members. */
  #concerned(stage: number): number {
    return this.#viewOf(stage) | (phaseOf(stage) === 0 ? 0 : this.#viewOf(stage + 4));
  }

  /** protocol/consensus/views.ts `exchangeViews`. */
  #readViews({ stage }: Member): readonly number[] {
    return this.#has("R14 read") ? this.#viewsOf(stage).slice(-1) : this.#viewsOf(stage).slice(0, 1);
  }

  /** protocol/consensus/views.ts `dataViews`. Until a fact is committed, the views before it count too. */
  #dataViews(state: State, leader: Member): readonly number[] {
    const views = this.#viewsOf(leader.stage);
    if (!this.#has("R14 write")) return views.slice(0, 1);
    return this.#isCommitted(state, leader) ? views : [...views, ...this.#viewsOf(leader.stage - 1)];
  }

  #isCommitted(state: State, leader: Member): boolean {
    return hasQuorum(this.#accepted(state, leader), this.#viewsOf(leader.stage));
  }

  /** Members that hold the leader's fact. */
  #accepted(state: State, leader: Member): number {
    return membersThat(state, (m) => m.factEpoch === leader.factEpoch && m.stage >= leader.stage);
  }

  /** Stores an accepted fact. If the members never change, facts carry no information. */
  #accept(member: Member, factEpoch: number, { stage, joined }: Member): void {
    if (this.#options.views.length > 1) Object.assign(member, { factEpoch, stage, joined });
  }

  /**
   * machines/peer/context.ts `promise`. A new member that has accepted no fact notes the epoch of its first promise
   * instead.
   */
  #promise(member: Member, b: number, epoch: number): void {
    if (member.promised === 0 && !has(this.#viewOf(0), b)) member.joined = epoch;
    stop(member);
    member.promised = epoch;
    // A floor of an earlier epoch has no effect, because the member refuses that epoch's writes anyway.
    member.floor = 0;
  }

  /** machines/peer/guards.ts `isTrustedBy`. A newer fact may show that the member `b` was outside. */
  #isTrusted({ trusted, promised, factEpoch, joined }: Member, b: number, fact: Member): boolean {
    const isNew = promised === 0 || (factEpoch === 0 && fact.joined < joined);
    const wasOutside = has(this.#added, b) && !isNew && joined !== fact.joined;
    return trusted === 1 && !(wasOutside && this.#has("joined"));
  }

  /** R11, R19: services/consensus/lease/lease.ts, services/consensus/leader/epoch-checks.ts. */
  #hasAuthority(state: State, leader: Member): boolean {
    const followers = membersThat(state, ({ promised }) => promised === leader.promised);
    const { stage } = leader;
    return (
      hasQuorum(followers, this.#viewsOf(this.#isCommitted(state, leader) ? stage : stage - 1)) || !this.#has("R19")
    );
  }

  /** Returns the fault that a client would see at the leader, or null. */
  #faultOf(state: State, { object }: Member): DataFault | null {
    const [write, current] = [writeOf(object), writeOf(state.current)];
    if (write === current || (isAbsent(state, object) && isAbsent(state, state.current)) || !has(state.past, write))
      return null;
    return isAbsent(state, state.current) ? "returned" : "lost";
  }

  // ------------------------------------------------------------------------------------------------------------ search

  #step(state: State, text: string, a: number, b: number, change: (next: State) => boolean | void): void {
    const next = copyOf(state);
    if (change(next) === false) return;
    this.counts.transitions += 1;
    this.move = { text, a, b };
    const leaders = next.members.filter((m) => m.leads === leads.serving && m.damaged === 0);
    for (const leader of leaders)
      if (epochOf(leader.object) === leader.promised && hasQuorum(leader.votes, this.#dataViews(next, leader)))
        takeEffect(next, leader.object);
    for (const leader of leaders) {
      const rule = this.#hasAuthority(next, leader) ? this.#faultOf(next, leader) : null;
      if (rule !== null) this.#visitor.breached({ rule, what: faults[rule] });
    }
    this.#pack(next);
    this.#visitor.reached(this.#raw, this.#kept);
  }

  /** Packs the state. Of all permutations of the members, the one with the lowest words is kept. */
  #pack(state: State): void {
    if (state.losses === 0) for (const member of state.members) member.older = 0;
    pack(state, this.#rawBytes);
    this.#kept.set(this.#raw);
    for (const order of this.#orders) {
      reorder(this.#rawBytes, order, this.#otherBytes);
      if (isLower(this.#other, this.#kept)) this.#kept.set(this.#other);
    }
  }

  describe(from: Int32Array): string[] {
    const state = unpack(bytesOf(from), this.#options.members);
    return [
      ...state.members.map((member, a) => `${nameOf(a)}: ${describeMember(member, state)}`),
      `took effect last: ${describeObject(state.current, state)}`,
    ];
  }

  describeMove({ text, a, b }: DataMove): string {
    const set = Array.from({ length: this.#options.members }, (_, one) => one).filter((one) => has(b, one));
    return text.replace("{a}", nameOf(a)).replace("{b}", nameOf(b)).replace("{set}", set.map(nameOf).join(", "));
  }
}

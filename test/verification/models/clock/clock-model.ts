/**
 * The expiry clock (decision 0020) as a model: three members, one entry, and two leaders, of which the deposed one goes on writing. A leader's
 * monotonic clock may stand still at any time, which covers slow clocks and suspended machines. No leader may take the entry for older than it is.
 *
 * The model relies on the data model for the rule that a new leader finds each write that a quorum has (PROTOCOL R16).
 */
import { search, type SearchModel, type SearchOptions, type SearchResult, type Visitor } from "../search/search.ts";

export const clockParts = {
  quorum: "a leader stamps no entry before a quorum has its own reading",
  check: "a leader stamps an entry only after a quorum has confirmed that it leads",
  origin: "a leader advances the clock only from the time at which it has read it",
  unstamped: "an entry without a stamp counts from the time at which the leader has read the clock",
} as const;
export type ClockPart = keyof typeof clockParts;

export interface ClockOptions {
  readonly epochs: number;
  /** The highest reading of the clock. */
  readonly readings: number;
  readonly without: readonly ClockPart[];
}

export const defaultClock: ClockOptions & SearchOptions = {
  epochs: 3,
  readings: 2,
  without: [],
  maxStates: 30_000_000,
};

/** The value of `Member.entry` and `Leader.entry` without a copy, and for a copy without a stamp. Any other value is the stamp. */
const [absent, unstamped] = [-2, -1];

interface Member {
  promised: number;
  /** The epoch and the reading of the stored clock. */
  epoch: number;
  reading: number;
  entry: number;
}

interface Leader {
  epoch: number;
  /** 0: elected, 1: has read a quorum, 2: a quorum has its own reading. */
  stage: number;
  /** The reading that it has found, and its present one. */
  base: number;
  reading: number;
  /** The entry that it has found. */
  entry: number;
}

interface World {
  members: Member[];
  /** The newest leader, and the one before it. */
  leaders: [Leader, Leader];
  /** The entry's real age, or -1 before it is written. */
  age: number;
}

const quorums = [0b011, 0b101, 0b110];
const subsets = [0b001, 0b010, 0b100, ...quorums];
const noLeader: Leader = { epoch: 0, stage: 0, base: 0, reading: 0, entry: absent };

class ClockModel implements SearchModel<string, "early"> {
  readonly words = 23;
  readonly headWords = 23;
  readonly counts = { transitions: 0 };
  move = "";
  readonly #options: ClockOptions;

  constructor(options: ClockOptions) {
    this.#options = options;
  }

  begin(): Int32Array {
    const members = [0, 1, 2].map(() => ({ promised: 0, epoch: 0, reading: 0, entry: absent }));
    return pack({ members, leaders: [noLeader, noLeader], age: -1 });
  }

  expand(state: Int32Array, visitor: Visitor<"early">): void {
    const step = (move: string, change: (world: World) => boolean): void => {
      const world = unpack(state);
      if (!change(world)) return;
      this.move = move;
      this.counts.transitions += 1;
      const age = this.#assumedAge(world.leaders[0]);
      if (age > Math.max(0, world.age))
        return visitor.breached({ rule: "early", what: `the leader takes an entry of age ${world.age} for ${age}` });
      const raw = pack(world);
      const members = world.members.toSorted((a, b) => rankOf(a) - rankOf(b));
      return visitor.reached(raw, pack({ ...world, members }));
    };
    for (const running of [0b01, 0b10, 0b11])
      step(`time passes for the leaders ${running.toString(2)}`, (world) => this.#pass(world, running));
    for (const quorum of quorums) {
      step(`${namesOf(quorum)} elect a leader`, (world) => this.#elect(world, quorum));
      step(`the leader reads ${namesOf(quorum)}`, (world) => this.#read(world, quorum, false));
      step(`the leader reads ${namesOf(quorum)}, and the clock is lost`, (world) => this.#read(world, quorum, true));
    }
    for (const [at, who] of [[0, "the leader"] as const, [1, "the deposed leader"] as const])
      for (const to of subsets) {
        step(`${who} stores its reading on ${namesOf(to)}`, (world) => this.#tick(world, at, to));
        step(`${who} stores the entry on ${namesOf(to)}`, (world) => this.#write(world, at, to));
      }
  }

  describe(state: Int32Array): string[] {
    const { members, leaders, age } = unpack(state);
    return [...members, ...leaders, { age }].map((part) => JSON.stringify(part));
  }

  describeMove(move: string): string {
    return move;
  }

  #has(part: ClockPart): boolean {
    return !this.#options.without.includes(part);
  }

  /** The code behind this is `ExpiryClock.timeOf`. */
  #assumedAge({ entry, base, reading }: Leader): number {
    if (entry === absent) return 0;
    if (entry === unstamped) return this.#has("unstamped") ? reading - base : reading;
    return reading - Math.min(entry, base);
  }

  #pass(world: World, running: number): boolean {
    const { readings, epochs } = this.#options;
    const moved = world.leaders.filter(
      ({ epoch, stage }, at) => (running >> at) & 1 && epoch > 0 && (stage > 0 || !this.#has("origin")),
    );
    for (const leader of moved) leader.reading += 1;
    if (world.age >= 0) world.age = Math.min(world.age + 1, readings * epochs);
    return moved.length > 0 && moved.every(({ reading }) => reading <= readings);
  }

  #elect(world: World, quorum: number): boolean {
    const [deposed] = world.leaders;
    const epoch = deposed.epoch + 1;
    for (const member of membersIn(world, quorum)) member.promised = epoch;
    world.leaders = [{ ...noLeader, epoch }, deposed.stage > 0 ? { ...deposed, entry: absent } : noLeader];
    return epoch <= this.#options.epochs;
  }

  /** The code behind this is `ExpiryClock.start`. */
  #read(world: World, quorum: number, isLost: boolean): boolean {
    const [leader] = world.leaders;
    if (leader.epoch === 0 || leader.stage > 0) return false;
    const read = membersIn(world, quorum);
    for (const member of read) member.promised = leader.epoch;
    const [newest] = read.toSorted((a, b) => b.epoch - a.epoch || b.reading - a.reading);
    leader.stage = 1;
    leader.base = isLost ? 0 : (newest?.reading ?? 0);
    leader.reading += leader.base;
    leader.entry = Math.max(...read.map(({ entry }) => entry));
    return true;
  }

  /** The code behind this is `ExpiryClock.#store`. */
  #tick(world: World, at: 0 | 1, to: number): boolean {
    const leader = world.leaders[at];
    const receivers = membersIn(world, to);
    if (!mayWrite(leader, receivers)) return false;
    for (const member of receivers) [member.epoch, member.reading] = [leader.epoch, leader.reading];
    if (receivers.length > 1) leader.stage = 2;
    return true;
  }

  /** The code behind this is `Expiries.stamp`. Where this leader would wait or refuse, an earlier release writes no stamp. */
  #write(world: World, at: 0 | 1, to: number): boolean {
    const leader = world.leaders[at];
    const receivers = membersIn(world, to);
    if (world.age >= 0 || !mayWrite(leader, receivers)) return false;
    const mayStamp = (leader.stage === 2 || !this.#has("quorum")) && (at === 0 || !this.#has("check"));
    for (const member of receivers) member.entry = mayStamp ? leader.reading : unstamped;
    world.age = 0;
    return true;
  }
}

export function exploreClock(partial: Partial<ClockOptions & SearchOptions>): SearchResult<"early"> {
  const options = { ...defaultClock, ...partial };
  const model = new ClockModel(options);
  return search(model, model.begin(), options);
}

function mayWrite({ epoch, stage }: Leader, receivers: readonly Member[]): boolean {
  return stage > 0 && receivers.every(({ promised }) => promised === epoch);
}

function membersIn({ members }: World, set: number): Member[] {
  return members.filter((_, at) => (set >> at) & 1);
}

function namesOf(set: number): string {
  return [0, 1, 2].flatMap((at) => ((set >> at) & 1 ? `n${at + 1}` : [])).join(" and ");
}

function rankOf({ promised, epoch, reading, entry }: Member): number {
  return ((promised * 16 + epoch) * 16 + reading) * 16 + entry;
}

function pack({ members, leaders, age }: World): Int32Array {
  const state = new Int32Array(23);
  members.forEach(({ promised, epoch, reading, entry }, at) => state.set([promised, epoch, reading, entry], 4 * at));
  leaders.forEach((one, at) => state.set([one.epoch, one.stage, one.base, one.reading, one.entry], 12 + 5 * at));
  state[22] = age;
  return state;
}

function unpack(state: Int32Array): World {
  let at = 0;
  const next = (): number => state[at++] ?? 0;
  const leader = (): Leader => ({ epoch: next(), stage: next(), base: next(), reading: next(), entry: next() });
  const members = [0, 1, 2].map(() => ({ promised: next(), epoch: next(), reading: next(), entry: next() }));
  return { members, leaders: [leader(), leader()], age: next() };
}

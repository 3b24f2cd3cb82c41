/**
 * Witnessed gets (decision 0046) as a model: one get, while leaders are elected and one change of members runs. A deposed
 * leader goes on until it promises a later one, and the client may name any witnesses. The model has no clock.
 *
 * No result may count if a later leader was elected before the get began. The data model shows that the leader's value is
 * current otherwise.
 */
import { search, type SearchModel, type SearchOptions, type SearchResult, type Visitor } from "../search/search.ts";

export const witnessParts = {
  witness: "the client waits for a yes of each witness that it has named",
  count: "the leader answers only if it and the witnesses are a quorum",
  views: "the leader counts in each of its present views",
  epoch: "a witness says yes only in the leader's epoch",
  fresh: "the client asks after the get has begun",
  boot: "the client takes no yes from another process, which may run on an old copy",
} as const;
export type WitnessPart = keyof typeof witnessParts;

/** The old and the new view of each change, as sets of five members. */
export const witnessChanges = {
  replace: [0b00111, 0b01011],
  grow: [0b00111, 0b11111],
  shrink: [0b11111, 0b00111],
  move: [0b00111, 0b11100],
} as const;

export interface WitnessOptions {
  readonly epochs: number;
  readonly change: keyof typeof witnessChanges;
  readonly without: readonly WitnessPart[];
}

export const defaultWitnesses: WitnessOptions & SearchOptions = {
  epochs: 3,
  change: "grow",
  without: [],
  maxStates: 30_000_000,
};

/** The stages of protocol/consensus/views.ts. A leader is `settled` when a quorum has accepted its `settling` fact. */
const stages = ["old", "joint", "settling", "settled"] as const;
const [old, joint, settling, settled] = [0, 1, 2, 3];

/** The offsets of a member's fields. It follows or leads its promised epoch if its fact is of that epoch. */
const [promised, factEpoch, stage, leads] = [0, 1, 2, 3];
/** The offsets of the get's fields. `floor` is the highest epoch at its beginning, or 0 before it. */
const [highest, leader, epoch, named, confirming, answered, floor] = [20, 21, 22, 23, 24, 25, 26];
const all = [0, 1, 2, 3, 4];
const sets = Array.from({ length: 32 }, (_, set) => all.filter((member) => (set >> member) & 1));

class World {
  readonly #fields: Uint8Array;

  constructor(state: Int32Array) {
    this.#fields = new Uint8Array(state.slice().buffer);
  }

  get state(): Int32Array {
    return new Int32Array(this.#fields.buffer);
  }

  get(field: number, member = 0): number {
    return this.#fields[4 * member + field] ?? 0;
  }

  set(field: number, value: number, member = 0): void {
    this.#fields[4 * member + field] = value;
  }

  setMember(member: number, ...fields: number[]): void {
    this.#fields.set(fields, 4 * member);
  }
}

class WitnessModel implements SearchModel<string, "stale"> {
  readonly words = 7;
  readonly headWords = 7;
  readonly counts = { transitions: 0 };
  move = "";
  readonly #options: WitnessOptions;
  readonly #old: number;
  readonly #new: number;

  constructor(options: WitnessOptions) {
    this.#options = options;
    [this.#old, this.#new] = witnessChanges[options.change];
  }

  begin(): Int32Array {
    const world = new World(new Int32Array(this.words));
    for (const member of membersOf(this.#old)) world.setMember(member, 1, 1, old, member === 0 ? 1 : 0);
    world.set(highest, 1);
    return world.state;
  }

  expand(state: Int32Array, visitor: Visitor<"stale">): void {
    const now = new World(state);
    const step = (move: string, change: (world: World) => void): void => {
      const world = new World(state);
      change(world);
      this.move = move;
      this.counts.transitions += 1;
      // A get that has begun in its leader's epoch cannot be stale.
      if (world.get(floor) > 0 && world.get(floor) === world.get(epoch)) return;
      const isAwaited = world.get(confirming) !== world.get(named) && this.#has("witness");
      if (world.get(answered) === 0 || isAwaited) visitor.reached(world.state, world.state);
      else
        visitor.breached({
          rule: "stale",
          what: `a result of epoch ${world.get(epoch)} counts in ${world.get(floor)}`,
        });
    };
    for (const member of all) {
      if (now.get(leads, member) === 1) this.#lead(now, member, step);
      this.#elect(now, member, step);
    }
    this.#read(now, step);
  }

  describe(state: Int32Array): string[] {
    const world = new World(state);
    const members = all.map((member) => {
      const fact = `${stages[world.get(stage, member)]} in epoch ${world.get(factEpoch, member)}`;
      const role = world.get(leads, member) === 1 ? ", and leads" : "";
      return `n${member + 1} has promised ${world.get(promised, member)}, has the fact ${fact}${role}`;
    });
    return [
      ...members,
      `the get names ${namesOf(world.get(named))}, and has a yes of ${namesOf(world.get(confirming))}`,
    ];
  }

  describeMove(move: string): string {
    return move;
  }

  #has(part: WitnessPart): boolean {
    return !this.#options.without.includes(part);
  }

  /** Whether the set is a quorum under the views of a fact. */
  #decides(set: number, at: number): boolean {
    return (at > joint || isMajority(set, this.#old)) && (at === old || isMajority(set, this.#new));
  }

  /** R4, R5, R6. A promise that comes earlier than the election's end could only turn a yes into a no. */
  #elect(now: World, candidate: number, step: Step): void {
    const next = now.get(highest) + 1;
    if (next > this.#options.epochs || now.get(factEpoch, candidate) === 0) return;
    for (let set = 1; set < 32; set += 1) {
      if ((set & (1 << candidate)) === 0 || (set & ~(this.#old | this.#new)) !== 0) continue;
      const voters = membersOf(set);
      const newest = Math.max(...voters.map((one) => 4 * now.get(factEpoch, one) + now.get(stage, one)));
      const adopted = Math.min(newest % 4, settling);
      if (!this.#decides(set, adopted)) continue;
      step(`${namesOf(set)} elect n${candidate + 1}`, (world) => {
        for (const one of voters)
          world.setMember(one, next, now.get(factEpoch, one), Math.min(now.get(stage, one), settling), 0);
        world.setMember(candidate, next, next, adopted, 1);
        world.set(highest, next);
      });
    }
  }

  /** R3, R14. A leader sends its fact, and takes the next step of the change when a quorum has it. */
  #lead(now: World, self: number, step: Step): void {
    const [own, at] = [now.get(promised, self), now.get(stage, self)];
    const sent = Math.min(at, settling);
    let accepted = 1 << self;
    for (const member of membersOf((this.#old | this.#new) & ~accepted)) {
      if (now.get(promised, member) > own) continue;
      if (now.get(factEpoch, member) === own && now.get(stage, member) === sent) accepted |= 1 << member;
      else
        step(`n${member + 1} accepts the fact of n${self + 1}`, (world) => world.setMember(member, own, own, sent, 0));
    }
    if (at < settled && this.#decides(accepted, at))
      step(`n${self + 1} goes on to ${stages[at + 1]}`, (world) => world.set(stage, at + 1, self));
  }

  #read(now: World, step: Step): void {
    if (now.get(epoch) === 0) return this.#ask(now, step);
    if (now.get(floor) === 0) step("the get begins", (world) => world.set(floor, now.get(highest)));
    else if (now.get(answered) === 0 && this.#counts(now))
      step("the leader answers", (world) => world.set(answered, 1));
    for (const member of membersOf(now.get(named) & ~now.get(confirming))) {
      const confirm = (world: World): void => world.set(confirming, now.get(confirming) | (1 << member));
      if (this.#follows(now, member)) step(`n${member + 1} says yes`, confirm);
      else if (!this.#has("boot") && now.get(epoch) === 1) step(`an old copy of n${member + 1} says yes`, confirm);
    }
    return undefined;
  }

  /** services/rpc/sending/witnesses.ts `ask`. */
  #ask(now: World, step: Step): void {
    const mayBeStale = (member: number): boolean => now.get(promised, member) < now.get(highest) || !this.#has("fresh");
    for (const self of all.filter((member) => now.get(leads, member) === 1 && mayBeStale(member)))
      for (let set = 0; set < 32; set += 1) {
        if ((set & (1 << self)) !== 0 || (set & ~(this.#old | this.#new)) !== 0) continue;
        step(`the client asks n${self + 1}, and names ${namesOf(set)}`, (world) => {
          world.set(leader, self);
          world.set(epoch, now.get(promised, self));
          world.set(named, set);
          if (this.#has("fresh")) world.set(floor, now.get(highest));
        });
      }
  }

  /** services/consensus/leader/leader.ts `countWitnesses`, under `dataViews`. */
  #counts(now: World): boolean {
    const self = now.get(leader);
    if (now.get(leads, self) === 0 || now.get(promised, self) !== now.get(epoch)) return false;
    const at = !this.#has("views") ? old : now.get(stage, self);
    return !this.#has("count") || this.#decides(now.get(named) | (1 << self), at === settling ? joint : at);
  }

  /** services/node/read-confirmation.ts `#answer`. */
  #follows(now: World, member: number): boolean {
    const own = now.get(promised, member);
    const isFollower = own > 0 && now.get(factEpoch, member) === own && now.get(leads, member) === 0;
    return isFollower && (own === now.get(epoch) || !this.#has("epoch"));
  }
}

type Step = (move: string, change: (world: World) => void) => void;

export function exploreWitnesses(partial: Partial<WitnessOptions & SearchOptions>): SearchResult<"stale"> {
  const options = { ...defaultWitnesses, ...partial };
  const model = new WitnessModel(options);
  return search(model, model.begin(), options);
}

function membersOf(set: number): readonly number[] {
  return sets[set] ?? [];
}

function isMajority(set: number, view: number): boolean {
  return 2 * membersOf(set & view).length > membersOf(view).length;
}

function namesOf(set: number): string {
  return (
    membersOf(set)
      .map((member) => `n${member + 1}`)
      .join(" and ") || "nobody"
  );
}

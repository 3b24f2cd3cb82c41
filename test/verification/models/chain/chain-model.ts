/**
 * The chain of one key (decision 0043) as a model: a leader with several writes in flight to three members, readers,
 * and a watcher of every change. Each state is judged against every failover that could follow it. No answer may rest
 * on a lost write, and the watcher gets each surviving write once and in order, or a `reset`.
 *
 * The model relies on the data model for the rule that a new leader finds the newest write of a quorum (PROTOCOL R16).
 * Writes are numbered by their seq from 1, and sets of writes are bit masks.
 */
import { unseenWrites } from "#services/features/watches/unseen-writes";
import { has } from "../data/data-state.ts";
import {
  type Breach,
  search,
  type SearchModel,
  type SearchOptions,
  type SearchResult,
  type Visitor,
} from "../search/search.ts";

export const chainParts = {
  quorum: "a read or a failed comparison waits for the quorum of the write that it saw",
  earlier: "the quorum of a write publishes the earlier ones first",
  resend: "a chain of several writes is not given up when its rounds fail",
  frontier: "the frontier stays below the oldest write of a chain",
  alone: "a delete waits for an empty chain, and no write joins it",
  replay: "a new leader repeats all puts after the frontier, and not only the last one",
  deleted: "... except those before a delete that the watcher knows to have begun",
} as const;
export type ChainPart = keyof typeof chainParts;
export type ChainFault = "lost" | "watch";

export interface ChainOptions {
  readonly writes: number;
  readonly without: readonly ChainPart[];
}

export const defaultChain: ChainOptions & SearchOptions = { writes: 4, without: [], maxStates: 30_000_000 };

const initial = {
  /** The last write that has begun, and the set of deletes. */
  begun: 0,
  deletes: 0,
  /** The writes that each member has stored. Its object is the highest one. */
  n1: 0,
  n2: 0,
  n3: 0,
  /** The chain consists of the writes above this one. */
  resolved: 0,
  published: 0,
  /** The newest write on which an answer has rested. */
  answered: 0,
  /** The watcher has the published writes up to this one. */
  received: 0,
  frontier: 0,
  newest: 0,
};
type World = typeof initial;

const fields = Object.keys(initial) as (keyof World)[];
const members = ["n1", "n2", "n3"] as const;

class ChainModel implements SearchModel<string, ChainFault> {
  readonly words = fields.length;
  readonly headWords = fields.length;
  readonly counts = { transitions: 0 };
  move = "";
  readonly #options: ChainOptions;

  constructor(options: ChainOptions) {
    this.#options = options;
  }

  expand(state: Int32Array, visitor: Visitor<ChainFault>): void {
    const world = unpack(state);
    const breach = this.#judge(world);
    if (breach !== null) {
      this.move = "the leader crashes";
      visitor.breached(breach);
    }
    for (const [move, change] of [...this.#leaderSteps(world), ...this.#watcherSteps(world)]) {
      const next = { ...world, ...change };
      const [n1 = 0, n2 = 0, n3 = 0] = members.map((name) => next[name]).sort((a, b) => a - b);
      this.move = move;
      this.counts.transitions += 1;
      visitor.reached(pack(next), pack({ ...next, n1, n2, n3 }));
    }
  }

  describe(state: Int32Array): string[] {
    return [JSON.stringify(unpack(state))];
  }

  describeMove(move: string): string {
    return move;
  }

  #has(part: ChainPart): boolean {
    return !this.#options.without.includes(part);
  }

  /** The code behind these steps is services/consensus/leader/chain.ts. Messages may be lost and reordered. */
  *#leaderSteps(world: World): Generator<[string, Partial<World>]> {
    const { begun, deletes, resolved } = world;
    const isFree = resolved === begun || !this.#has("alone");
    if (begun < this.#options.writes) {
      if (isFree || !has(deletes, begun)) yield ["a put begins", { begun: begun + 1 }];
      if (isFree) yield ["a delete begins", { begun: begun + 1, deletes: deletes | (2 << begun) }];
    }
    for (const name of members)
      for (const write of between(highest(world[name]), begun))
        yield [`${name} stores write ${write}`, { [name]: world[name] | (1 << write) }];
    for (const write of between(resolved, begun)) {
      if (members.filter((name) => has(world[name], write)).length < 2) continue;
      const settled = this.#has("earlier") ? between(resolved, write) : [write];
      const published = settled.reduce((set, one) => set | (1 << one), world.published);
      yield [
        `write ${write} has its quorum`,
        { resolved: write, published, answered: Math.max(world.answered, write) },
      ];
    }
    if (!this.#has("quorum")) yield ["a read returns the last write", { answered: begun }];
    if (!this.#has("resend") && resolved < begun)
      yield ["the chain is given up, and a read sends the key's object again", { resolved: begun - 1 }];
  }

  /** The code behind these steps is `Watches.#progress` and `WatchDelivery.confirm`. */
  *#watcherSteps({ begun, resolved, published, received, newest }: World): Generator<[string, Partial<World>]> {
    const next = between(received, begun).find((write) => has(published, write));
    if (next !== undefined) {
      yield [`the watcher gets write ${next}`, { received: next, newest: Math.max(newest, next) }];
      return;
    }
    const frontier = this.#has("frontier") ? resolved : Math.max(resolved, begun - 1);
    yield ["the watcher is sent the frontier", { frontier }];
    yield ["the watcher renews", { frontier, newest: begun }];
  }

  #judge(world: World): Breach<ChainFault> | null {
    for (const leader of members)
      for (const other of members.filter((name) => name !== leader)) {
        const found = highest(world[leader] | world[other]);
        const failover = `${leader} leads with ${other}, and finds write ${found}`;
        if (found < world.answered) return { rule: "lost", what: `${failover}, after an answer of ${world.answered}` };
        const inherited = between(world.frontier, found);
        // A leader that lacks one of these writes makes the watch reset.
        if (!inherited.every((write) => write === found || has(world[leader], write))) continue;
        const received = between(0, world.received).filter((write) => has(world.published, write));
        const events = eventsOf([...received, ...this.#replayed(world, inherited)], world.deletes);
        if (events !== eventsOf(between(0, found), world.deletes))
          return { rule: "watch", what: `${failover}, but the watcher's events are [${events}]` };
      }
    return null;
  }

  #replayed({ deletes, newest }: World, inherited: readonly number[]): readonly number[] {
    if (!this.#has("deleted")) return inherited;
    if (!this.#has("replay")) return inherited.filter((seq) => seq >= Math.min(newest, inherited.at(-1) ?? 0));
    const writes = inherited.map((seq) => ({
      key: "k",
      value: has(deletes, seq) ? null : anyValue,
      ballot: { epoch: 1, seq },
    }));
    return unseenWrites(writes, newest).map(({ ballot }) => ballot.seq);
  }
}

const anyValue = new Uint8Array();

export function exploreChain(partial: Partial<ChainOptions & SearchOptions>): SearchResult<ChainFault> {
  const options = { ...defaultChain, ...partial };
  return search(new ChainModel(options), pack(initial), options);
}

/** Returns the changes that a watch delivers to its reader. The code behind this is `WatchDelivery.#isKnown`. */
function eventsOf(changes: readonly number[], deletes: number): string {
  const events: number[] = [];
  let known = 0;
  for (const write of changes) {
    if (known === 0 ? has(deletes, write) : write <= known) continue;
    known = has(deletes, write) ? 0 : write;
    events.push(write);
  }
  return events.join();
}

function between(after: number, last: number): number[] {
  const writes: number[] = [];
  for (let write = after + 1; write <= last; write += 1) writes.push(write);
  return writes;
}

function highest(writes: number): number {
  return Math.max(0, 31 - Math.clz32(writes));
}

function pack(world: World): Int32Array {
  return new Int32Array(fields.map((field) => world[field]));
}

function unpack(state: Int32Array): World {
  const world = { ...initial };
  for (const [at, field] of fields.entries()) world[field] = state[at] ?? 0;
  return world;
}

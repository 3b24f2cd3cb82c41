/** Compares a file's list of handlers with the chart, state by state, to name what a moved handler has changed. */
import { type Chart, isWithin, runTogether } from "../engine/chart.ts";
import { matches } from "../engine/declared.ts";
import { item } from "../engine/items.ts";
import type { SearchedPlan } from "../plan/plan.ts";
import { type Deviation, isNamed } from "../run/difference.ts";
import { quoted } from "../engine/values.ts";
import type { HandlerList, ListedHandler } from "../suite/handler-list.ts";
import { type Handler, Handlers, isForbidding, isForEvent } from "../suite/handlers.ts";
import type { Replay } from "./replay.ts";
import { newTransition } from "./wording.ts";

type Place = Pick<Handler, "source" | "trigger">;

const isSamePlace = (a: Place, b: Place): boolean => a.source === b.source && a.trigger === b.trigger;

const pastOf = ({ targets }: ListedHandler): string =>
  targets.length === 0 ? "" : `; it went to ${targets.map((path) => path || "(root)").join(" or ")}`;

/** Tests know a state by the end of its path, so a state that has got another parent is still the same. */
function withCurrentPaths({ leaves, handlers }: HandlerList, { states }: Chart): HandlerList {
  const paths = states.map(({ path }) => path);
  const added = paths.filter((path) => !leaves.some((leaf) => isWithin(leaf, path)));
  const current = (old: string): string => {
    if (old === "" || paths.includes(old)) return old;
    const candidates = old
      .split(".")
      .map((_, at, keys) => added.filter((one) => isNamed(one, keys.slice(at).join("."))));
    return candidates.find(({ length }) => length === 1)?.[0] ?? old;
  };
  return {
    leaves: leaves.map(current),
    handlers: handlers.map((one) => ({
      source: current(one.source),
      trigger: one.trigger,
      targets: one.targets.map(current),
      leaves: one.leaves.map(current),
      takers: one.takers.map(current),
    })),
  };
}

export class MovedHandlers {
  /** The differences, each for one leaf state. */
  readonly deviations: Deviation[] = [];
  /** The ids of the transitions that have only moved, or that one of the deviations names. */
  readonly explained = new Set<string>();
  readonly #listed: readonly ListedHandler[];
  readonly #handlers: Handlers;
  readonly #replay: Replay;

  constructor(list: HandlerList, today: SearchedPlan, replay: Replay) {
    const old = withCurrentPaths(list, replay.chart);
    this.#listed = old.handlers;
    this.#handlers = new Handlers(today, replay.chart);
    this.#replay = replay;
    const leaves = this.#handlers.leaves.filter((leaf) => old.leaves.includes(leaf));
    const moved = [
      ...this.#listed.filter((one) => !this.#stillExists(one)),
      ...this.#handlers.all.filter((one) => !this.#isListed(one)),
    ];
    // The replay itself judges the handlers of leaf states, and the events whose handlers are all in their old places.
    for (const listed of this.#listed.filter(({ trigger }) => moved.some((one) => matches(one.trigger, trigger))))
      for (const leaf of leaves) if (leaf !== listed.source && listed.takers.includes(leaf)) this.#follow(listed, leaf);
    for (const handler of this.#handlers.all)
      for (const leaf of leaves) if (this.#isGainedIn(leaf, handler)) this.#noteGain(handler, leaf);
    // A new forbidden transition gives no state an event. If it takes one away, that loss is named.
    for (const handler of this.#handlers.all)
      if (isForbidding(handler) && this.#hasAncestor(handler)) this.explained.add(handler.branches[0].id);
  }

  /** Drops a deviation of the replay that is named here, and blames no ancestor for a handler that a leaf has lost. */
  reconciled(other: Deviation): Deviation[] {
    const leaves = this.#replay.origins.get(other) ?? [];
    const own = this.deviations.filter(({ trigger }) => trigger === other.trigger);
    if (own.some(({ states }) => states.some((path) => leaves.includes(path)))) return [];
    const gone = this.#listed.find(
      (was) => leaves.includes(was.source) && quoted(was.trigger) === other.trigger && !this.#stillExists(was),
    );
    return [gone === undefined ? other : { ...other, states: [gone.source] }];
  }

  /** Finds out what has become of a handler that a state has inherited. */
  #follow(old: ListedHandler, leaf: string): void {
    const heir = this.#heirOf(old, leaf);
    const isConcerned = !this.#isForOtherRegion(leaf, old, this.#handlers.all);
    if (heir === undefined) {
      const chain = this.#handlers.chainAt(leaf, old.trigger);
      const isMerged = chain.some(({ targets }) => old.targets.every((path) => targets.includes(path)));
      if (isConcerned && !isMerged) this.#noteLoss(old, leaf, chain);
      return;
    }
    if (isForbidding(heir)) {
      if (isConcerned) this.#noteLoss(old, leaf, []);
      return;
    }
    const proven = this.#provenHeirs(old);
    const originals = proven.filter((one) => this.#handlers.areAlike(one, heir));
    const isCopy = proven.length > 0 ? originals.length > 0 : heir.targets.join() === old.targets.join();
    if (!isCopy && isConcerned) this.#noteChange(old, leaf, heir);
    // A branch that the tests do not take in the original either may be new.
    for (const { id, index } of isCopy ? heir.branches : [])
      if (proven.length === 0 || originals.some(({ branches }) => this.#isKnown(branches[index]?.id)))
        this.explained.add(id);
  }

  /** Returns the handler that a state consults in place of an old one. */
  #heirOf(old: ListedHandler, leaf: string): Handler | undefined {
    const chain = this.#handlers.chainAt(leaf, old.trigger);
    const wasTaken = (one: Handler): boolean =>
      this.#listed.some((was) => isSamePlace(was, one) && was.takers.includes(leaf));
    return chain.find(({ source }) => source === old.source) ?? chain.find((one) => !wasTaken(one));
  }

  /** A passing step in one of the old handler's states shows which of today's handlers does what that one did. */
  #provenHeirs(old: ListedHandler): Handler[] {
    return old.takers.flatMap((leaf) => {
      const heir = this.#heirOf(old, leaf);
      return heir?.branches.some(({ id }) => this.#replay.passed.get(leaf)?.has(id)) === true ? heir : [];
    });
  }

  /** A handler that moves between a region and the parallel state concerns the states of that region only. */
  #isForOtherRegion(leaf: string, { source, trigger }: Place, others: readonly Place[]): boolean {
    const nodeOf = (path: string) => this.#handlers.chart.states.find((one) => one.path === path)?.node;
    const own = nodeOf(leaf);
    const inner = others.filter((one) => one.trigger === trigger && isWithin(one.source, source));
    const isBeside = (one: Place): boolean => {
      const node = nodeOf(one.source);
      return own !== undefined && node !== undefined && !isWithin(leaf, one.source) && runTogether(own, node);
    };
    return inner.length > 0 && inner.every(isBeside);
  }

  #isGainedIn(leaf: string, handler: Handler): boolean {
    const { source, trigger, branches } = handler;
    if (leaf === source || !isWithin(leaf, source)) return false;
    // A handler that the tests do not take is a new transition, which is named once for all its states.
    if (!branches.some(({ id }) => this.explained.has(id) || this.#isKnown(id))) return false;
    const chain = this.#handlers.chainAt(leaf, trigger);
    const listed = this.#listed.filter((one) => matches(one.trigger, trigger));
    const wasHandled = listed
      .filter(({ leaves }) => leaves.includes(leaf))
      .some((was) => was.source === source || !chain.some((one) => isSamePlace(was, one)));
    // A delay or an actor may only have got another name.
    const origins = isForEvent(handler) ? listed : listed.filter((was) => !this.#stillExists(was));
    return (
      !wasHandled &&
      origins.length > 0 &&
      !this.#isForOtherRegion(leaf, handler, listed) &&
      this.#handlers.isTakenIn(leaf, handler)
    );
  }

  #hasAncestor({ source, trigger }: Place): boolean {
    return this.#handlers.all.some(
      (one) => one.source !== source && isWithin(source, one.source) && matches(one.trigger, trigger),
    );
  }

  #isKnown(id = ""): boolean {
    return this.#replay.known.has(item.transition(id));
  }

  #isListed(handler: Place): boolean {
    return this.#listed.some((was) => isSamePlace(was, handler));
  }

  #stillExists(old: Place): boolean {
    return this.#handlers.all.some((one) => isSamePlace(old, one));
  }

  #noteGain({ branches }: Handler, leaf: string): void {
    for (const one of branches) this.deviations.push({ ...newTransition(this.#handlers.chart, one), states: [leaf] });
  }

  #noteChange(old: ListedHandler, leaf: string, heir: Handler): void {
    const { chart } = this.#handlers;
    const present = heir.branches.map((one) => newTransition(chart, one).text).join(", or ");
    const text =
      heir.targets.length > 0 && heir.targets.join() !== old.targets.join()
        ? present + (pastOf(old) || "; it stayed there")
        : `takes the handler of ${heir.source || "(root)"}; it took a different one of ${old.source || "(root)"}`;
    const { trigger } = newTransition(chart, heir.branches[0]);
    for (const { id } of heir.branches) this.explained.add(id);
    this.deviations.push({ kind: "changed", trigger, states: [leaf], aspect: text, text });
  }

  /** @param guarded the handlers that the state still has for the event */
  #noteLoss(old: ListedHandler, leaf: string, guarded: readonly Handler[]): void {
    const { chart, all } = this.#handlers;
    const moved = all.find((one) => one.trigger === old.trigger && !this.#isListed(one));
    // A delay, an actor or a wildcard may only have got another name. If it is gone, the replay says so.
    if (moved === undefined && /[)*]$/.test(old.trigger)) return;
    const trigger = moved === undefined ? quoted(old.trigger) : newTransition(chart, moved.branches[0]).trigger;
    const ignored = guarded.length === 0 ? "is now ignored" : "has lost its fallback";
    // Only a step of the file knows what a handler without a target did.
    const witness = this.#replay.deviations
      .filter((one) => one.trigger === trigger && one.kind === "lost")
      .find((one) => this.#replay.origins.get(one)?.some((path) => old.takers.includes(path)));
    const past = pastOf(old) || (/; it .*/s.exec(witness?.text ?? "")?.[0] ?? "");
    const text = (moved === undefined || isForEvent(moved) ? ignored : "can no longer come") + past;
    this.deviations.push({ kind: "lost", trigger, states: [leaf], aspect: "lost", text });
  }
}

/**
 * Holds the head and the slots of a key's history. The caller holds the key itself, and a slot is held only after its
 * head, so the holds cannot deadlock. Damage fails none of them, because a write replaces what is damaged.
 */
import type { StoredObject } from "#protocol/consensus/object";
import { decodeRevision, headKeyOf } from "#protocol/operations/history";
import { keyAfter } from "#protocol/operations/key-order";
import type { Clock } from "#protocol/ports";
import type { LeaderContext } from "../../consensus/feature-interfaces.ts";
import { type Hold, holdKeys, type Operation } from "../../consensus/leader/operation.ts";
import type { Result } from "../../consensus/leader/results.ts";
import type { PeerObjects } from "../../consensus/objects.ts";
import { afterSlots, decodeHead, type Head, HistoryEdit, noHead } from "./history-edit.ts";

export interface HoldPorts {
  readonly clock: Clock;
  readonly leader: Pick<LeaderContext, "hold">;
  readonly objects: Pick<PeerObjects, "read" | "delaysRead" | "firstKey">;
  /** Returns the number of revisions that the ensemble keeps, or 0. */
  kept(): number;
  /** Whether the key is one of those that get revisions. */
  hasHistory(key: string): boolean;
}

/** The keys that one step of an operation holds. The first failure releases all of them. */
export class HistoryHolds {
  /** The settled objects. That of a damaged key is null. */
  readonly objects = new Map<string, StoredObject | null>();
  /** The error of each damaged key. */
  readonly damage = new Map<string, Result>();
  readonly #ports: HoldPorts;
  readonly #operation: Operation;
  readonly #fail: (failed: Result) => void;
  #releases: (() => void)[] | null = [];

  constructor(ports: HoldPorts, operation: Operation, fail = (failed: Result): void => operation.respond(failed)) {
    this.#ports = ports;
    this.#operation = operation;
    this.#fail = fail;
  }

  readonly release = (): void => {
    const releases = this.#releases ?? [];
    this.#releases = null;
    for (const one of releases) one();
  };

  fail(failed: Result): void {
    if (this.#releases === null) return;
    this.#fail(failed);
    this.release();
  }

  /** Holds the operation's own key. Many operations may wait for it, so this hold is shed like its request. */
  holdKey(then: (object: StoredObject | null) => void): void {
    const { leader, objects } = this.#ports;
    const { request, deadline } = this.#operation;
    const { key } = request;
    const use = (): void => then(this.objects.get(key) ?? null);
    if (!objects.delaysRead(key) && objects.read(key).kind === "damaged") return this.hold([key], use);
    return this.#hold((...args) => leader.hold(args[0], args[1], args[2], request), [key], deadline, use);
  }

  /** The search for a copy of a damaged key may last until its deadline, so it gets half of the time. */
  hold(keys: readonly string[], then: () => void): void {
    const { clock, leader } = this.#ports;
    this.#hold(leader.hold, keys, (clock.now() + this.#operation.deadline) / 2, then);
  }

  /** Holds the head of a key, and begins an edit of its history. */
  open(key: string, then: (edit: HistoryEdit) => void): void {
    const headKey = headKeyOf(key);
    this.hold([headKey], () => {
      const stored = this.objects.get(headKey)?.value ?? null;
      const slots = stored === null ? this.#storedSlots(headKey) : [];
      const head = stored ? decodeHead(stored) : this.damage.has(headKey) ? this.#rebuild(headKey, slots) : noHead;
      const strays = slots.filter((slot) => !head.slots.includes(slot)).join("");
      then(new HistoryEdit(headKey, head, strays, this.#ports.kept()));
    });
  }

  #hold(hold: Hold, keys: readonly string[], deadline: number, then: () => void): void {
    const despiteDamage: Hold = (key, until, take) =>
      hold(key, until, (held, release) => {
        if (!("failed" in held) || held.failed.code !== "CORRUPT") return take(held, release);
        this.damage.set(key, held.failed);
        return take({ object: null }, release);
      });
    holdKeys(despiteDamage, keys, deadline, (held, release) => {
      if (this.#releases === null) return release();
      this.#releases.push(release);
      if ("failed" in held) return this.fail(held.failed);
      for (const [key, object] of held) this.objects.set(key, object);
      return then();
    });
  }

  #storedSlots(headKey: string): string[] {
    const after = (key: string): string | undefined =>
      this.#ports.objects.firstKey({ start: keyAfter(key), end: headKey + afterSlots });
    const slots: string[] = [];
    for (let key = after(headKey); key !== undefined; key = after(key)) slots.push(key.slice(-1));
    return slots;
  }

  /** Derives a damaged head from the intact slots. They need not be settled, because each was written from a record with a quorum. */
  #rebuild(headKey: string, slots: readonly string[]): Head {
    const found = slots.flatMap((slot) => {
      const read = this.#ports.objects.read(headKey + slot);
      const revision = read.kind === "found" ? decodeRevision(read.object.value) : null;
      return revision === null ? [] : { ...revision, slot };
    });
    const { number = 0, version = "" } = found.sort((a, b) => a.number - b.number).at(-1) ?? {};
    return { next: number + 1, slots: found.map(({ slot }) => slot).join(""), version };
  }
}

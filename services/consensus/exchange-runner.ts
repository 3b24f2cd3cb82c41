/**
 * Runs one peer's exchanges, which compare its hash tree with other members' and fetch the differences. One exchange chart runs at a time, under the
 * job number that the peer's chart has given it.
 */
import { type Ballot, compareBallots, sameBallot } from "#protocol/consensus/ballot";
import type { EnsembleName, PeerId } from "#protocol/identifiers";
import type { ReplyBody } from "#protocol/messages";
import type { StoredObject } from "#protocol/consensus/object";
import { reapFloorKey } from "#protocol/consensus/reap-floor";
import { isInternalKey } from "#protocol/operations/stored-key";
import type { Clock, ReadResult } from "#protocol/ports";
import type { TreeAnswer, Question } from "#machines/exchange/comparison";
import { exchangeEffects, exchangeMachine } from "#machines/exchange/machine";
import { hasPartnerLeft, isReplaced, missingReason } from "#machines/exchange/steps";
import type { DeleteParams, ExchangeEntry, ExchangeAsk, ExchangeEvent, ReadParams } from "#machines/exchange/types";
import { type SegmentPage, treeHeight } from "#protocol/consensus/tree";
import type { ExchangeParams } from "#machines/peer/types";
import type { Actor, SnapshotFrom } from "xstate";
import { hosted, makeChart } from "../runtime/actors.ts";
import { Branches } from "./insight.ts";
import { hasHash } from "./follower.ts";
import type { Tracer } from "../runtime/tracer.ts";
import { sameHash } from "../storage/objects/content-hash.ts";
import { segmentOf } from "../storage/tree/shape.ts";
import type { PeerObjects } from "./objects.ts";
import { isPlaceholder } from "./placeholder.ts";
import type { ReplicaRoom } from "./space/replica-room.ts";
import { ExchangeRequests } from "./transfer/exchange-requests.ts";
import { maxPages } from "./transfer/reply-bytes.ts";
import { SyncPace } from "./transfer/sync-pace.ts";

export interface ExchangeRunnerPorts {
  readonly self: PeerId;
  readonly ensemble: EnsembleName;
  readonly label: string;
  readonly clock: Clock;
  readonly objects: PeerObjects;
  readonly tracer: Tracer;
  /** The keys of objects that fail their checksums. An exchange fetches them again, and removes them from this set. */
  readonly damagedKeys: Set<string>;
  /** If it is undefined, the disk has room for every object. */
  readonly room?: ReplicaRoom | undefined;
  timeoutMs(): number;
  maxReplyBytes(): number;
  readonly isLinkClear?: () => boolean;
  /** This peer's copied epoch (PROTOCOL R24). */
  copiedEpoch(): number;
  /** Whether a leader may ask this peer for its copy of a damaged object. That is not so for a member that is being added. */
  isRepairSource?(): boolean;
  ask(params: ExchangeAsk): void;
  whenDurable(callback: () => void): void;
  /** Called when a damaged object has been replaced by a fetched copy. */
  repaired?(): void;
  /** Called with the objects that have arrived from another member. */
  fetched?(objects: readonly StoredObject[]): void;
  /** @param base the highest copied epoch of the members that were read, including a new leader's own. */
  complete(params: ExchangeParams, base: number, offeredReq: number): void;
  /** @param holder the member to which a new leader is to hand over, because its objects are damaged or too many to fetch. */
  failed(job: number, reason: string, holder?: PeerId): void;
  damaged(reason: string): void;
  crashed(error: unknown): void;
}

/** The number of request ids that one exchange may use. */
const reqsPerExchange = 2 ** 24;
/** The exchanges' request ids wrap around after this many exchanges, so that they never reach the higher ids that the leader's data plane uses. */
const exchangesPerBoot = 2 ** 17;

/** An unanswered request is sent this many times within the exchange's timeout. */
const triesBeforeTimeout = 4;

/** A leader that is far behind tries this many handovers. After that, its source probably cannot be elected. */
const maxYields = 3;

const noRoom = "the node has no room for the missing objects";

/** Returns the first request id of the exchange with the number `count`. */
export function firstReqOf(firstReq: number, count: number): number {
  return firstReq + (count % exchangesPerBoot) * reqsPerExchange;
}

interface ExchangeJob {
  readonly job: number;
  readonly actor: Actor<typeof exchangeMachine>;
  readonly unfollow: () => void;
  /** The keys of the damaged objects that this exchange fetches from the leader. */
  readonly damagedKeys: Set<string>;
  /** Whether this peer has kept an object in place of the leader's placeholder, so that its copy is not complete. */
  isPartial: boolean;
  /** The leader's next request id when it agreed to this exchange, or 0. */
  offeredReq: number;
  /** The seq of the leader's reap floor when it agreed to this exchange, or 0. */
  reapFloor: number;
  /** How many of the fetched objects hold a user's value. Tombstones and internal keys do not count. */
  userKeys: number;
  /** Present only if an inspector has watched the comparison from its start. */
  branches?: Branches;
}

export class ExchangeRunner {
  readonly #ports: ExchangeRunnerPorts;
  readonly #firstReq: number;
  #count = 0;
  readonly #requests: ExchangeRequests;
  #yields = 0;
  #running: ExchangeJob | null = null;

  constructor(ports: ExchangeRunnerPorts, firstReq: number) {
    this.#ports = ports;
    this.#firstReq = firstReq;
    this.#requests = new ExchangeRequests({
      clock: ports.clock,
      resendMs: () => ports.timeoutMs() / triesBeforeTimeout,
      maxReplyBytes: ports.maxReplyBytes,
      isLinkClear: ports.isLinkClear,
      send: ports.ask,
    });
  }

  start(params: ExchangeParams): void {
    this.cancel();
    const { ports, job } = { ports: this.#ports, job: params.job };
    if (ports.room?.beginExchange(params.sync) === false) return ports.failed(job, noRoom);
    this.#count += 1;
    // This peer follows another leader, so its handover has succeeded.
    if (!params.sync && this.#yields > 0) this.#yields = maxYields;
    // A new leader's sync skips damaged objects, because an exchange fetches from a single member, whose copy may be outdated. The leader repairs
    // them through leader/fetch-newest.ts instead.
    const damagedKeys = new Set(params.sync ? [] : ports.damagedKeys);
    // An untrusted peer may have lost its reap floor. It fetches the floor first, so that no late write can bring back a key in a part of the tree
    // that it has already compared (PROTOCOL R23).
    const firstKeys = params.trusted ? [...damagedKeys] : [...damagedKeys, reapFloorKey];
    let running: ExchangeJob | null = null;
    const isRunning = () => running !== null && this.#running === running;
    const timeoutMs = ports.timeoutMs();
    const pace = new SyncPace();
    const machine = hosted(exchangeMachine, exchangeEffects, {
      actions: {
        ask: (_, ask: ExchangeAsk) => {
          this.#requests.ask(ask);
          running?.branches?.asked(ask);
          if (params.sync) this.#yieldIfSlow(ask, pace, job, timeoutMs / 2);
        },
        verifyUpper: () => {
          this.#requests.close();
          ports.clock.defer(() => isRunning() && this.#verifyUpper(isRunning));
        },
        readPages: ({ context }, { question }: ReadParams) => {
          const answered = { ...question, indices: question.indices.slice(0, context.remote?.pages.length) };
          ports.clock.defer(() => isRunning() && this.#readPages(answered, isRunning));
        },
        deleteSurplus: (_, { surplus }: DeleteParams) =>
          ports.clock.defer(() => isRunning() && this.#delete(surplus, isRunning)),
        store: (_, { objects }: { readonly objects: readonly StoredObject[] }) => {
          ports.clock.defer(() => {
            if (isRunning()) this.#store(objects, isRunning);
          });
        },
      },
    });
    const actor = makeChart(machine, {
      id: `exchange:${ports.label}`,
      clock: ports.clock,
      input: {
        self: ports.self,
        ensemble: ports.ensemble,
        views: params.views,
        epoch: params.epoch,
        sync: params.sync,
        trusted: params.trusted,
        joined: params.joined,
        copiedEpoch: params.sync ? ports.copiedEpoch() : 0,
        damaged: [...new Set(firstKeys.map(segmentOf))],
        timeoutMs,
        pages: maxPages,
        firstReq: firstReqOf(this.#firstReq, this.#count),
      },
      ended: () => {
        if (running !== null && isRunning()) this.#end(running, params);
      },
      crashed: (error) => {
        running?.unfollow();
        ports.crashed(error);
      },
    });
    const unfollow = ports.tracer.follow(`exchange:${ports.label}`, "exchange", actor, (step) => {
      const { context } = actor.getSnapshot();
      if (running !== null && context.answers === 0) running.branches ??= new Branches();
      const branches = running?.branches;
      branches?.noteProgress((step as SnapshotFrom<typeof exchangeMachine>).context.comparison);
      return {
        ...(branches && { branches: [...branches.counts], isCompared: branches.isCompared }),
        job,
        sync: context.input.sync,
        epoch: context.input.epoch,
        pulled: context.pulled,
        userKeys: running?.userKeys ?? 0,
        peers: [...context.peers],
      };
    });
    running = { job, actor, unfollow, damagedKeys, isPartial: false, offeredReq: 0, reapFloor: 0, userKeys: 0 };
    this.#running = running;
    actor.start();
  }

  /** Reports the outcome of an exchange whose chart has reached a final state. */
  #end(running: ExchangeJob, params: ExchangeParams): void {
    const ports = this.#ports;
    const { job, actor, damagedKeys } = running;
    this.#running = null;
    this.#requests.close();
    running.unfollow();
    const { value, context } = actor.getSnapshot();
    if (value === "complete" && ports.room?.endExchange() === false) ports.failed(job, noRoom);
    else if (value === "complete" && running.isPartial) ports.failed(job, "the leader has lost an object");
    else if (value === "complete") {
      this.#forgetDamaged(damagedKeys, { epoch: params.epoch, seq: running.reapFloor });
      this.#yields = 0;
      ports.complete(params, context.base, running.offeredReq);
    } else if (value === "corrupted") ports.damaged(context.reason);
    else if (params.sync && context.reason === missingReason(context))
      ports.failed(job, context.reason, context.peers[0]);
    // A new leader whose source has stopped asks for another quorum, because a failed sync costs an election.
    else if (params.sync && hasPartnerLeft(context)) this.start(params);
    else ports.failed(job, context.reason);
  }

  get isRunning(): boolean {
    return this.#running !== null;
  }

  cancel(): void {
    const running = this.#running;
    if (running === null) return;
    this.#running = null;
    this.#requests.close();
    running.actor.stop();
    running.unfollow();
  }

  reply(from: PeerId, req: number, epoch: number, body: ReplyBody): void {
    const running = this.#running;
    const whole = this.#requests.reply(from, req, body);
    if (running === null || whole === null) return;
    if (body.kind === "exchanging") {
      running.offeredReq = body.nextReq ?? 0;
      running.reapFloor = body.reapFloor ?? 0;
    }
    running.actor.send({ type: "reply", from, epoch, ...whole });
  }

  /**
   * Hands over if a new leader has much left to fetch (PROTOCOL R29). Until the peer completes an exchange, it repeats
   * only a handover that has failed, so two members that both lag cannot keep handing over to each other.
   */
  #yieldIfSlow({ to: [source], ask }: ExchangeAsk, pace: SyncPace, job: number, limitMs: number): void {
    if (this.#yields >= maxYields || ask.type !== "fetch" || source === undefined) return;
    if (!pace.isTooSlow(source, ask.keys[0] ?? "", this.#ports.clock.now(), limitMs)) return;
    this.#yields += 1;
    this.#ports.failed(job, `it is far behind ${source}`, source);
  }

  /** Brings the inner pages of the local tree up to date before they are compared. Source: riak_ensemble `verify_upper`. */
  #verifyUpper(isRunning: () => boolean): void {
    this.#ports.objects.hashPages().then(
      () => this.#sendEvent(isRunning, { type: "upperVerified" }),
      (error: unknown) => this.#sendEvent(isRunning, { type: "corrupted", reason: String(error) }),
    );
  }

  #readPages({ level, indices }: Question, isRunning: () => boolean): void {
    const { objects } = this.#ports;
    const onRead = (answer: TreeAnswer): void => this.#sendEvent(isRunning, { type: "pagesRead", answer });
    const fail = (error: unknown): void => this.#sendEvent(isRunning, { type: "corrupted", reason: String(error) });
    if (level < treeHeight) objects.pages(level, indices).then((pages) => onRead({ kind: "inner", pages }), fail);
    else
      objects
        .segments(indices)
        .then((pages) => onRead({ kind: "segments", pages: pages.map(this.#withoutDamaged) }), fail);
  }

  /** Hides damaged objects from a local segment, so that the comparison finds them missing and fetches them. */
  readonly #withoutDamaged = (page: SegmentPage): SegmentPage => {
    const hidden = this.#running?.damagedKeys;
    if (hidden === undefined || !page.entries.some(({ key }) => hidden.has(key))) return page;
    return { ...page, entries: page.entries.filter(({ key }) => !hidden.has(key)) };
  };

  /**
   * Clears the damaged keys that a completed exchange has not fetched, and deletes their objects up to the leader's reap floor. The leader does
   * not have such an object, so it either never reached a quorum or has been deleted (PROTOCOL R23). The comparison cannot find these objects as
   * surplus, because they are hidden from it.
   */
  #forgetDamaged(keys: ReadonlySet<string>, floor: Ballot): void {
    const { damagedKeys, objects } = this.#ports;
    for (const key of keys) {
      if (!damagedKeys.delete(key)) continue;
      const leaf = objects.leaf(key);
      const isSurplus = leaf.kind === "found" && compareBallots(leaf.entry.ballot, floor) <= 0;
      if (isSurplus && objects.read(key).kind === "damaged") objects.remove(key);
    }
  }

  /** Removes the objects that the leader does not have (PROTOCOL P21), unless their key has been written again since the comparison. */
  #delete(surplus: readonly ExchangeEntry[], isRunning: () => boolean): void {
    const { objects } = this.#ports;
    for (const { key, ballot } of surplus) {
      const leaf = objects.leaf(key);
      if (leaf.kind === "found" && sameBallot(leaf.entry.ballot, ballot)) objects.remove(key);
    }
    this.#ports.whenDurable(() => this.#sendEvent(isRunning, { type: "surplusDeleted" }));
  }

  #sendEvent(isRunning: () => boolean, event: ExchangeEvent): void {
    if (isRunning()) this.#running?.actor.send(event);
  }

  /** Whether a fetched object should replace the local one. */
  #isWanted({ key, ballot }: StoredObject): boolean {
    const leaf = this.#ports.objects.leaf(key);
    const context = this.#running?.actor.getSnapshot().context;
    if (leaf.kind === "absent") return true;
    return context !== undefined && isReplaced(context, leaf.entry.ballot, ballot);
  }

  /**
   * Whether the local tree has a newer ballot of the current epoch than this fetched copy. This peer may have acknowledged that newer write, so it
   * must fetch the key again instead of storing the older copy.
   */
  #isOutdated({ key, ballot }: StoredObject): boolean {
    const leaf = this.#ports.objects.leaf(key);
    const epoch = this.#running?.actor.getSnapshot().context.input.epoch;
    return leaf.kind === "found" && leaf.entry.ballot.epoch === epoch && compareBallots(ballot, leaf.entry.ballot) < 0;
  }

  #hasRoomFor(object: StoredObject): boolean {
    const { room, objects } = this.#ports;
    const isSync = this.#running?.actor.getSnapshot().context.input.sync === true;
    return room?.admitsFetched(object, objects.leaf(object.key), isSync) !== false;
  }

  /** Stores fetched objects. It never overwrites a newer one that the leader has sent meanwhile (PROTOCOL R18). */
  #store(objects: readonly StoredObject[], isRunning: () => boolean): void {
    for (const object of objects) {
      if (!hasHash(object) && !isPlaceholder(object))
        return this.#running?.actor.send({ type: "failed", reason: `object ${object.key} fails its hash` });
      const isHidden = this.#running?.damagedKeys.has(object.key) === true;
      const isDamaged = isHidden && this.#ports.objects.read(object.key).kind === "damaged";
      if (isDamaged && this.#isOutdated(object))
        return this.#running?.actor.send({ type: "failed", reason: `object ${object.key} was damaged again` });
      if (isPlaceholder(object)) {
        this.#storePlaceholder(object, this.#ports.objects.read(object.key), isDamaged);
        continue;
      }
      if (isHidden) this.#ports.damagedKeys.delete(object.key);
      if (isDamaged) this.#ports.repaired?.();
      if (!isDamaged && !this.#isWanted(object)) continue;
      // Without room a follower goes on, because the deletions that it has missed may make some. A new leader steps down, which ends its exchange.
      if (isDamaged || this.#hasRoomFor(object)) this.#ports.objects.replace(object);
      else if (!isRunning()) return undefined;
    }
    const intact = objects.filter((object) => !isPlaceholder(object));
    if (intact.length > 0) this.#ports.fetched?.(intact);
    const ofUsers = intact.filter(({ key, value }) => value !== null && !isInternalKey(key));
    if (this.#running !== null) this.#running.userKeys += ofUsers.length;
    const branches = this.#running?.branches;
    if (branches !== undefined) for (const { key } of ofUsers) branches.fetched(key);
    const keys = objects.map((object) => object.key);
    return this.#ports.whenDurable(() => {
      if (isRunning()) this.#running?.actor.send({ type: "stored", keys });
    });
  }

  /** Records that the leader has lost an object, so that the key is neither absent nor outdated here (PROTOCOL R26). */
  #storePlaceholder(placeholder: StoredObject, local: ReadResult, isDamaged: boolean): void {
    const { objects, damagedKeys, isRepairSource } = this.#ports;
    const { key, ballot, hash } = placeholder;
    const running = this.#running;
    if (running === null) return;
    // The leader has this key, so `#forgetDamaged` must not delete it.
    running.damagedKeys.delete(key);
    if (!isDamaged && !this.#isWanted(placeholder)) return;
    if (local.kind === "found" && sameHash(local.object.hash, hash)) {
      // This peer has the lost content under an earlier ballot. Under the leader's ballot, the leader's next fetch accepts it.
      objects.replace({ ...local.object, ballot });
    } else if (local.kind === "found" && isRepairSource?.() === true) {
      // The lost write may never have had a quorum. The leader can then still repair the key from the other members' older copies.
      running.isPartial = true;
    } else {
      const leaf = objects.leaf(key);
      if (leaf.kind !== "found" || !sameBallot(leaf.entry.ballot, ballot)) objects.replace(placeholder);
      damagedKeys.add(key);
    }
  }
}

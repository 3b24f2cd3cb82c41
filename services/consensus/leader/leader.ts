/**
 * The leader's side of the data plane. It lives exactly as long as one epoch of one leader: made when the chart enters
 * `leading`, stopped when it leaves, so nothing evaluated is ever carried into another epoch (PROTOCOL R6).
 *
 * Operations on one key run one at a time, reads too (R2); keys run side by side. An object is answered from only when it is
 * settled: its ballot is of this epoch and a quorum has acknowledged it (R1). One of an earlier epoch is re-stamped first,
 * unless all members hold it (R17). One whose own round failed is sent again.
 *
 * Source: riak_ensemble "Get path", "Put path", "Overwrite path".
 *
 * One long file: the paths share the settled objects and the lanes, and their safety is argued across them.
 */
import { lastSeq, type Ballot } from "#machines/protocol/ballot";
import { expiryIn, isExpiring, valueIn, withExpiry } from "#machines/protocol/expiry";
import type { PeerId } from "#machines/protocol/identifiers";
import type { ClientRequest } from "#machines/protocol/messages";
import type { StoredObject } from "#machines/protocol/object";
import { makeElectorate, targetsOf, type Electorate } from "#machines/protocol/quorum";
import type { Views } from "#machines/protocol/fact";
import { exchangeViews } from "#machines/protocol/views";
import { drainTimeoutMs } from "#machines/protocol/settings";
import { contentHash } from "../../storage/content-hash.ts";
import {
  corrupt,
  damagedForGood,
  inDoubt,
  internalGet,
  notRepaired,
  readResult,
  refused,
  steppedDown,
  treeDamaged,
  unavailable,
  versionOf,
} from "./results.ts";
import type { Result } from "./results.ts";
import { decodeModification, runModifier } from "./modifiers.ts";
import { Drain } from "./drain.ts";
import { EpochChecks } from "./epoch-checks.ts";
import { Expiries } from "../../features/expiry/expiries.ts";
import { fetchNewest } from "./fetch-newest.ts";
import { type KeyQueue, KeyQueues } from "./key-queues.ts";
import type { LeaderPorts } from "./leader-ports.ts";
import type { Operation } from "./operation.ts";
import { Lists } from "../../features/lists/lists.ts";
import { LockOperations } from "../../features/locks/lock-operations.ts";
import { Watches } from "../../features/watches/watches.ts";
import { checkQuorum, countQuorum } from "./quorum-checks.ts";
import { Reaper } from "./reaper.ts";
import { repairDivergent } from "./read-repair.ts";
import { Replication } from "./replication.ts";
import { type RoundResult, QuorumRounds } from "./quorum-rounds.ts";
import { type Settlement, settlementOf } from "./settlement.ts";
import { isWriteOp } from "#machines/protocol/operations";
import { objectOverheadBytes } from "../../runtime/byte-budget.ts";
import { InFlight } from "../../runtime/in-flight.ts";

/** How a write of the leader's went. `damaged`: it was not begun. */
type ReplicationResult = "met" | "doubt" | "damaged";

/** Why a leader sends an object. A `resend` is stored here already. Watchers get no `restamp`: they compare old objects. */
type Purpose = "write" | "expiry" | "restamp" | "resend";

/** What a key holds, once it may be answered from. */
type Settled =
  | { readonly kind: "object"; readonly object: StoredObject }
  | { readonly kind: "absent" }
  | { readonly kind: "failed"; readonly answer: Result };

export class KvLeader {
  readonly #ports: LeaderPorts;
  #views: Views;
  #electorate: Electorate;
  readonly #rounds: QuorumRounds;
  readonly #checks: EpochChecks;
  readonly #lanes: KeyQueues<Operation>;
  readonly #reaper: Reaper;
  /** Keys whose last ballot of this epoch has not been acknowledged by a quorum, with its seq. */
  readonly #unsettled = new InFlight<string, number>();
  /** Keys that are being repaired without a client asking. */
  readonly #repairing = new Set<string>();
  #seq = 0;
  /** This leader's share of the node's budget. */
  #replicatingBytes = 0;
  /** Rounds whose own write becomes durable with what is being collected. */
  #voting: { readonly number: number; readonly reqs: number[] } | null = null;
  readonly #drain: Drain;
  readonly locks: LockOperations;
  readonly #expiries: Expiries;
  readonly #lists: Lists;
  readonly #watches: Watches;
  #stopped = false;

  constructor(ports: LeaderPorts) {
    this.#ports = ports;
    this.#views = ports.views;
    this.#electorate = makeElectorate(ports.self, ports.views, "quorum");
    this.#rounds = new QuorumRounds({
      clock: ports.clock,
      epoch: ports.epoch,
      nextReq: () => ports.nextReq(),
      timeoutMs: () => ports.timeouts().quorumTimeoutMs,
      sweepMs: () => ports.settings().tickMs / 2,
      higherEpochSeen: (epoch) => ports.higherEpochSeen(epoch),
    });
    this.#checks = new EpochChecks({
      electorate: () => this.#electorate,
      rounds: this.#rounds,
      clock: ports.clock,
      timeoutMs: () => ports.timeouts().quorumTimeoutMs,
      send: (to, req) => ports.sendCheck(to, req),
      failed: () => {
        if (!ports.lease.isValid()) ports.leaseLost();
      },
    });
    this.#lanes = new KeyQueues<Operation>((operation, lane) => this.#begin(operation, lane));
    this.#reaper = new Reaper({
      self: ports.self,
      epoch: ports.epoch,
      clock: ports.clock,
      objects: ports.objects,
      rounds: this.#rounds,
      electorate: () => (ports.isSettled() ? this.#electorate : null),
      isBusy: (key) => this.#lanes.isBusy(key) || this.#unsettled.has(key),
      pauseMs: () => ports.settings().tickMs,
      timeoutMs: () => ports.timeouts().quorumTimeoutMs,
      sendCheck: (to, req, tombstones) => ports.sendReapCheck(to, req, tombstones),
      sendReap: (to, tombstones) => ports.sendReap(to, tombstones),
      reaped: (count) => ports.reaped(count),
    });
    this.#reaper.start();
    this.locks = new LockOperations({
      ...ports,
      entriesOf: (session) => this.#expiries.entriesOf(session),
      submit: (request, answer) => this.#submitOwn(request, answer),
    });
    this.#expiries = new Expiries({
      ...ports,
      isSessionAlive: (name, ttlMs) => this.locks.isSessionAlive(name, ttlMs),
      look: (key, done) => this.#submitOwn({ key }, done),
      put: (key, answer) => this.#submitOwn({ key, op: "put", value: new Uint8Array() }, answer),
    });
    this.#expiries.start();
    const reading = {
      unsettled: this.#unsettled,
      shown: this.#expiries.shown.bind(this.#expiries),
      hold: this.#hold.bind(this),
      repairKey: this.repairKey.bind(this),
      answer: (operation: Operation, answer: Result) =>
        this.#confirmLeadership(answer, (sure) => operation.respond(sure)),
      ...ports,
    };
    this.#lists = new Lists({
      ...reading,
      isSettled: (object) => this.#settlementOf(object) === "settled" && !this.#expiries.isOver(object),
    });
    this.#watches = new Watches({
      seq: () => this.#seq,
      whenLoaded: (operation, then) => this.#lists.whenLoaded(operation, then),
      write: (op, key) => this.#submitOwn({ op, key, value: new Uint8Array() }, () => undefined),
      ...reading,
    });
    this.#drain = new Drain({
      clock: ports.clock,
      isIdle: () => this.#lanes.isIdle,
      timeoutMs: () => drainTimeoutMs(ports.timeouts()),
    });
  }

  get epoch(): number {
    return this.#ports.epoch;
  }

  reply(from: PeerId, req: number, epoch: number, body: Parameters<QuorumRounds["reply"]>[3]): boolean {
    return this.#rounds.reply(from, req, epoch, body);
  }

  /** The chart went on: these views are in force from now on, and more members may have taken them. */
  changeViews(views: Views): void {
    if (views !== this.#views) {
      this.#views = views;
      this.#electorate = makeElectorate(this.#ports.self, views, "quorum");
      this.#rounds.changeViews(views);
    }
    this.#rounds.release();
  }

  get isDraining(): boolean {
    return this.#drain.isUnderWay;
  }

  /**
   * Begins no more operations. New and waiting requests are refused, so their clients ask again.
   * @param drained called when the running operations have ended, or take too long. Not called if this leader stops before.
   */
  drain(drained: () => void): void {
    this.#reaper.stop();
    for (const operation of this.#lanes.takeWaiting()) operation.respond(steppedDown);
    this.#ports.budget.cancel(this);
    this.#drain.begin(drained);
  }

  submit(operation: Operation): void {
    if (this.isDraining) return operation.respond(steppedDown);
    const { op, key } = operation.request;
    if (op === "pingQuorum" || op === "checkQuorum") return checkQuorum(operation, this.#checks);
    if (op === "countQuorum") return countQuorum(operation, this.#ports, this.#electorate, this.#rounds);
    if (op === "list") return this.#lists.list(operation);
    if (op === "watch") return this.#watches.watch(operation);
    if (op === "renew")
      return this.#confirmLeadership(this.locks.renew(operation), (answer) => operation.respond(answer));
    if (!this.#lanes.add(key, operation, this.#ports.settings().maxQueuedPerKey)) {
      operation.respond(unavailable("too many requests wait for this key; ask again later"));
    }
    return undefined;
  }

  /** Reads a key without a client. That repairs a damaged copy, and settles a write in doubt. */
  repairKey(key: string): void {
    if (this.#repairing.has(key)) return;
    this.#repairing.add(key);
    this.#submitOwn({ key }, () => void this.#repairing.delete(key));
  }

  /** An operation that no client has asked for; a read unless it says otherwise. */
  #submitOwn(parts: Partial<ClientRequest> & { readonly key: string }, answer: (answer: Result) => void): void {
    if (this.#stopped || this.isDraining) return answer(steppedDown);
    const { clock, timeouts, epoch } = this.#ports;
    // Not for long: requests for the key wait behind it.
    const { quorumTimeoutMs, tickMs, maxQueuedPerKey } = timeouts();
    const timeoutMs = quorumTimeoutMs + tickMs;
    const request = { ...internalGet, epoch, timeoutMs, ...parts };
    const operation: Operation = { request, deadline: clock.now() + timeoutMs, respond: answer };
    if (!this.#lanes.add(request.key, operation, maxQueuedPerKey)) answer(unavailable("too many requests wait"));
    return undefined;
  }

  /** PROTOCOL R6, R8: rounds in flight end in doubt, waiting requests end as never begun. */
  stop(): void {
    // All at once, because a leader that has crashed may never end its rounds.
    this.#release(this.#replicatingBytes);
    this.#stopped = true;
    this.#drain.stop();
    this.locks.close();
    this.#expiries.close();
    this.#lists.close();
    this.#watches.close();
    this.#reaper.stop();
    for (const operation of this.#lanes.clear()) operation.respond(steppedDown);
    this.#ports.budget.cancel(this);
    this.#checks.stop();
    this.#rounds.stop();
  }

  // ------------------------------------------------------------------------------------------------------- operations

  #hold(key: string, deadline: number, hold: NonNullable<Operation["hold"]>): boolean {
    // Another leader may have written the key since: nothing is begun in an epoch that is over (PROTOCOL R6).
    if (this.#stopped || this.isDraining) {
      hold({ failed: steppedDown }, () => undefined);
      return true;
    }
    const request = { ...internalGet, epoch: this.#ports.epoch, key };
    const answer = (failed: Result): void => hold({ failed }, () => undefined);
    return this.#lanes.add(key, { request, deadline, respond: answer, hold }, this.#ports.settings().maxQueuedPerKey);
  }

  #begin(operation: Operation, lane: KeyQueue<Operation>): void {
    const { hold } = operation;
    if (hold !== undefined)
      return this.#settle(operation, (settled) =>
        hold(
          settled.kind === "failed"
            ? { failed: settled.answer }
            : { object: settled.kind === "object" ? settled.object : null },
          () => {
            this.#lanes.done(lane);
            this.#drain.note();
          },
        ),
      );
    const finish = (answer: Result): void => {
      this.#watches.answerWhenSent(operation, answer);
      this.#lanes.done(lane);
      this.#drain.note();
    };
    // A lock does not wait behind bulk writes, because its holder's session could end meanwhile.
    const { op } = operation.request;
    if (!this.#ports.budget.isExhausted || !isWriteOp(op) || op === "lock") return this.#execute(operation, finish);
    return this.#awaitBudget((isAdmitted) => (isAdmitted ? this.#execute(operation, finish) : finish(steppedDown)));
  }

  /** The operation keeps its lane while it waits, so nothing else writes its key. */
  #awaitBudget(then: (isAdmitted: boolean) => void): void {
    if (this.#stopped || this.isDraining) return then(false);
    return this.#ports.budget.wait(this, (isAdmitted) =>
      isAdmitted ? this.#ports.guard(() => then(true)) : then(false),
    );
  }

  #execute(operation: Operation, finish: (answer: Result) => void): void {
    const { request } = operation;
    if (this.#ports.clock.now() >= operation.deadline)
      return finish(unavailable("the request waited longer than its timeout"));
    if (request.op === "guarded")
      return this.locks.guard(operation, (guarded) => {
        if ("code" in guarded) finish(guarded);
        else this.#run(guarded, finish);
      });
    return this.#run(operation, finish);
  }

  #run(operation: Operation, finish: (answer: Result) => void): void {
    const { request } = operation;
    // A blind write needs no settled object: it goes ahead with a higher ballot (R1, R17).
    if (request.op === "put" || request.op === "delete") return this.#write(operation, finish);
    return this.#settle(operation, (settled) => {
      if (settled.kind === "failed") return finish(settled.answer);
      return this.#decide(operation, settled.kind === "object" ? settled.object : null, finish);
    });
  }

  #decide(operation: Operation, object: StoredObject | null, finish: (answer: Result) => void): void {
    const { op, version } = operation.request;
    const exists = object !== null && object.value !== null;
    switch (op) {
      case "get": {
        const answer = this.#answerFrom(object);
        const confirm = (): void => this.#confirmLeadership(answer, finish);
        if (!operation.request.readRepair || object === null) return confirm();
        return this.#repair(object, operation, confirm, finish);
      }
      case "settle":
        // No member holds anything newer than a settled object. An old tombstone may be reaped, so an absent key gets one of this epoch.
        if (!exists && object?.ballot.epoch !== this.#ports.epoch) return this.#write(operation, finish);
        return this.#confirmLeadership(this.#answerFrom(object), finish);
      case "create":
        if (!exists) return this.#write(operation, finish);
        return this.#confirmLeadership(refused("the key exists", object), finish);
      case "update":
      case "safeDelete":
        if (exists && object.version === version) return this.#write(operation, finish);
        return this.#confirmLeadership(
          refused(exists ? "the version is another" : "the key is absent", object),
          finish,
        );
      case "touch":
        if (exists) return this.#touch(operation, object, finish);
        return this.#confirmLeadership(refused("the key is absent", object), finish);
      case "modify":
        return this.#modify(operation, exists ? object : null, finish);
      case "holders":
      case "lock":
        return this.#lock(operation, object?.value ?? null, finish);
      default:
        return finish({ code: "INVALID_ARGUMENT", value: null, version: "", message: `unknown operation ${op}` });
    }
  }

  #lock(operation: Operation, present: Uint8Array | null, finish: (answer: Result) => void): void {
    const { request } = operation;
    // The ballot that `#write` will give it, in this same turn.
    const ballot = { epoch: this.#ports.epoch, seq: this.#seq + 1 };
    const { answer, value, written } = this.locks.decide(operation, present, ballot);
    if (value === undefined) return this.#confirmLeadership(answer, finish);
    return this.#write({ ...operation, request: { ...request, value } }, (end) => {
      written?.(end.code === "ok");
      finish(end.code === "ok" ? answer : end);
    });
  }

  /** Repairs the members whose copy differs. The read goes on even if that fails. */
  #repair(object: StoredObject, operation: Operation, then: () => void, finish: (answer: Result) => void): void {
    const { self, sendFetch, sendPut } = this.#ports;
    const ports = {
      self,
      electorate: this.#electorate,
      rounds: this.#rounds,
      deadline: operation.deadline,
      sendFetch,
      sendPut,
    };
    repairDivergent(ports, object, (end) => (end === "stopped" ? finish(steppedDown) : then()));
  }

  /** PROTOCOL R19: what was read is answered under a valid lease, or after a quorum said that this leader still leads. */
  #confirmLeadership(answer: Result, finish: (answer: Result) => void): void {
    if (this.#ports.settings().trustLease && this.#ports.lease.isValid()) return finish(answer);
    return this.#checks.ask((end) =>
      finish(end === "met" ? answer : unavailable("no quorum confirmed the leader; ask again")),
    );
  }

  #write(operation: Operation, finish: (answer: Result) => void): void {
    const { request, deadline } = operation;
    if (this.#ports.clock.now() >= deadline)
      return finish(unavailable("the request's timeout ended before its write began"));
    const refusal = operation.refusedBy?.() ?? null;
    // A newer leader may have granted the lock.
    if (refusal !== null) return this.#confirmLeadership(refusal, finish);
    const isSettle = request.op === "settle";
    const value = request.op === "delete" || request.op === "safeDelete" || isSettle ? null : request.value;
    const isMarking = this.#expiries.needsMarker(value, (failed) =>
      failed === null ? this.#write(operation, finish) : finish(failed),
    );
    if (isMarking) return undefined;
    const object = this.#objectOf(request.key, value, request.op === "touch" ? request.version : undefined);
    const { version } = object;
    this.#expiries.written(request.key, value);
    return this.#replicate(object, deadline, "write", (end) => {
      if (end === "damaged") return finish(treeDamaged);
      if (end === "met") this.#expiries.written(request.key, value);
      if (end === "met" && isSettle) return finish(readResult(object));
      return finish(end === "met" ? { code: "ok", value: null, version, message: "" } : inDoubt);
    });
  }

  /** A new one. A version says when the value was written: another expiry leaves it. */
  #objectOf(key: string, value: Uint8Array | null, kept?: string): StoredObject {
    const ballot = this.#nextBallot();
    const version = kept ?? versionOf(ballot);
    return { key, value, version, ballot, hash: contentHash(key, version, value) };
  }

  #answerFrom(object: StoredObject | null): Result {
    const answer = readResult(object);
    return object !== null && isExpiring(answer.value) ? { ...answer, value: this.#expiries.shown(object) } : answer;
  }

  /** Writes the same value with another expiry. */
  #touch(operation: Operation, object: StoredObject, finish: (answer: Result) => void): void {
    const { request } = operation;
    const wanted = expiryIn(request.value);
    if (wanted === null || object.value === null)
      return finish({ code: "INVALID_ARGUMENT", value: null, version: "", message: "the expiry is malformed" });
    const before = expiryIn(object.value) ?? { session: "", sessionTtlMs: 0 };
    const value = withExpiry({ ...before, ttlMs: wanted.ttlMs }, valueIn(object.value));
    return this.#write({ ...operation, request: { ...request, value, version: object.version } }, finish);
  }

  /** Its time is over: it is gone for everybody once a quorum has its tombstone. */
  #expire(key: string, deadline: number, then: (settled: Settled) => void): void {
    this.#expiries.written(key, null);
    this.#settleWith(this.#objectOf(key, null), deadline, "expiry", then);
  }

  /**
   * The modifier runs once, on the settled value; what it makes is written like any other value. That it refused, or changed
   * nothing, is an answer read from that value, and needs the same authority as a read. Source: riak_ensemble `do_kmodify`.
   */
  #modify(operation: Operation, object: StoredObject | null, finish: (answer: Result) => void): void {
    const { request } = operation;
    const { epoch, modifiers, settings } = this.#ports;
    const modification = decodeModification(request.value);
    if (modification === null)
      return finish({ code: "INVALID_ARGUMENT", value: null, version: "", message: "the modification is malformed" });
    // The ballot that `#write` will give it, in this same turn.
    const vsn = { epoch, seq: this.#seq + 1 };
    const present = object === null || object.value === null ? null : valueIn(object.value);
    const end = runModifier(modifiers, modification, present, vsn);
    if (end.kind === "refused")
      return this.#confirmLeadership({ code: end.code, value: null, version: "", message: end.message }, finish);
    if (end.kind === "unchanged" && object !== null)
      return this.#confirmLeadership({ code: "ok", value: present, version: object.version, message: "" }, finish);
    const { value } = end;
    const { maxValueBytes } = settings();
    if (value.length > maxValueBytes) {
      const message = `modifier ${modification.name} made a value of ${value.length} bytes; at most ${maxValueBytes} are allowed`;
      return finish({ code: "INVALID_ARGUMENT", value: null, version: "", message });
    }
    return this.#write({ ...operation, request: { ...request, value } }, (answer) =>
      finish(answer.code === "ok" ? { ...answer, value } : answer),
    );
  }

  // --------------------------------------------------------------------------------------------------------- settling

  /** PROTOCOL R1, R17: makes the key's object one that a quorum has acknowledged in this epoch. */
  #settle(operation: Operation, then: (settled: Settled) => void, isAdmitted = false): void {
    const { key, readRepair } = operation.request;
    const { deadline } = operation;
    const result = this.#ports.objects.read(key);
    if (result.kind === "absent") return then({ kind: "absent" });
    if (result.kind === "damaged" && result.part === "tree") {
      then({ kind: "failed", answer: treeDamaged });
      return this.#ports.treeDamaged(result.what);
    }
    if (result.kind === "damaged") {
      this.#ports.objectDamaged(key, result.what);
      return this.#fetchAndSettle(key, deadline, then);
    }
    const { object } = result;
    if (this.#expiries.isOver(object)) return this.#expire(key, deadline, then);
    const settlement = this.#settlementOf(object, readRepair);
    if (settlement === "settled") return then({ kind: "object", object });
    // After a change of leader every read may have to write its object again.
    if (!isAdmitted && this.#ports.budget.isExhausted)
      return this.#awaitBudget((mayRun) =>
        mayRun && this.#ports.clock.now() < deadline
          ? this.#settle(operation, then, true)
          : then({ kind: "failed", answer: unavailable("the leader was too busy to settle the key; ask again") }),
      );
    const settling = settlement === "resend" ? object : { ...object, ballot: this.#nextBallot() };
    return this.#settleWith(settling, deadline, settlement, then);
  }

  /** @param isSentAgain a read repair sends it to members, which take only ballots of this epoch. */
  #settlementOf({ key, ballot }: StoredObject, isSentAgain = false): Settlement {
    const settlement = settlementOf(ballot, this.#ports.epoch, this.#unsettled.has(key));
    return settlement === "restamp" && !isSentAgain && this.#ports.isCopiedByAll() ? "settled" : settlement;
  }

  #settleWith(object: StoredObject, deadline: number, purpose: Purpose, then: (settled: Settled) => void): void {
    const failed = unavailable("the stored object could not be settled by a quorum; ask again");
    const ended = (end: ReplicationResult): void =>
      then(end === "met" ? { kind: "object", object } : { kind: "failed", answer: failed });
    this.#replicate(object, deadline, purpose, ended);
  }

  /** A damaged local object is fetched from others (PROTOCOL R21). */
  #fetchAndSettle(key: string, deadline: number, then: (settled: Settled) => void): void {
    // While views are joint, the old view alone has everything (PROTOCOL R14). What it has of this key stays so: nobody
    // writes it while it is repaired.
    const electorate = makeElectorate(this.#ports.self, exchangeViews(this.#views), "other");
    // An ensemble with one member has no other copy.
    if (targetsOf(electorate).length === 0) return then({ kind: "failed", answer: damagedForGood });
    return fetchNewest(this.#ports, this.#rounds, electorate, key, deadline, (end, newest) => {
      if (end !== "met" || newest === null)
        return then({ kind: "failed", answer: (end === "stopped" ? unavailable : corrupt)(notRepaired) });
      this.#ports.repaired?.();
      if (this.#expiries.isOver(newest)) return this.#expire(key, deadline, then);
      const repaired: StoredObject = { ...newest, ballot: this.#nextBallot() };
      return this.#settleWith(repaired, deadline, "write", then);
    });
  }

  #replicate(object: StoredObject, deadline: number, purpose: Purpose, then: (end: ReplicationResult) => void): void {
    const { key } = object;
    const present = purpose === "resend" ? null : this.#ports.objects.leaf(key);
    if (present !== null && !this.#ports.objects.write(object, present)) {
      then("damaged");
      return this.#ports.treeDamaged(`the segment of key ${JSON.stringify(key)}`);
    }
    this.#unsettled.set(key, object.ballot.seq);
    if (present?.kind === "absent") this.#lists.created(key);
    this.#watches.written(object);
    const bytes = objectOverheadBytes + (object.value?.length ?? 0);
    this.#charge(bytes);
    const ended = (end: RoundResult): void => {
      this.#release(bytes);
      if (end === "met") {
        this.#unsettled.delete(key);
        this.#lists.settled(key);
        if (purpose !== "restamp") this.#watches.settled(object, purpose === "expiry");
      } else this.#watches.doubted(key);
      then(end === "met" ? "met" : "doubt");
    };
    const req = this.#rounds.start(new Replication(this.#ports, this.#electorate, object, deadline, ended));
    return this.#voteWhenDurable(req);
  }

  #charge(bytes: number): void {
    if (this.#stopped) return;
    this.#replicatingBytes += bytes;
    this.#ports.budget.charge(bytes);
  }

  #release(bytes: number): void {
    if (this.#stopped) return;
    this.#replicatingBytes -= bytes;
    this.#ports.budget.release(bytes);
  }

  /** Its own vote is its disk's: not before this write is durable (R7, R15). One callback for all that becomes durable together. */
  #voteWhenDurable(req: number): void {
    const number = this.#ports.currentBatchId();
    if (this.#voting !== null && this.#voting.number === number) {
      this.#voting.reqs.push(req);
      return;
    }
    const reqs = [req];
    this.#voting = { number, reqs };
    this.#ports.whenDurable(() => {
      for (const one of reqs) if (!this.#stopped) this.#rounds.voteSelf(one);
    });
  }

  #nextBallot(): Ballot {
    this.#seq += 1;
    // Not within the write: this leader ends with its epoch.
    if (this.#seq === (this.#ports.lastSeq ?? lastSeq)) this.#ports.clock.defer(() => this.#ports.leaseLost());
    return { epoch: this.#ports.epoch, seq: this.#seq };
  }
}

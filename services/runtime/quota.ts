/**
 * How much of a node one user may take up at a time. Whoever asks for more is refused at once, and others go on. Everybody is the user
 * `any` unless the NATS server tells users apart.
 */
import type { Clock } from "#machines/protocol/ports";

/** Smaller values are not counted: they cost less than their requests. */
const smallBytes = 4096;
/** Bytes of values that wait or are written, in one ensemble. */
const maxOpenBytes = 64 * 1024 * 1024;
const intervalMs = 100;
/** Bytes of values that are answered in an interval. */
const maxAnswerBytes = 64 * 1024 * 1024;
/** Bytes of large answers, of all users, that may wait in the node's connection. Heartbeats wait behind them. */
const maxUnflushedBytes = 12 * 1024 * 1024;
/** A node counts as busy for this time after clients have moved `busyBytes` within it, or one user has taken `busyWorkMs` of an interval. */
const busyMs = 2000;
const busyBytes = 1024 * 1024;
const busyWorkMs = 40;
const requestOverheadBytes = 256;
/** Questions who leads that are answered in an interval. */
const maxLocated = 1000;
/** Of the node's time in an interval, while others ask for something too. */
const maxWorkMs = 50;
/** Who was heard within this time counts as one who asks. */
const othersMs = 1000;
/** Users that are counted apart: where the NATS server lets everybody take any name, strangers choose them. */
const maxUsers = 256;

interface Interval {
  sinceMs: number;
  answerBytes: number;
  located: number;
  workMs: number;
}

export class Quota {
  readonly #clock: Clock;
  readonly #intervals = new Map<string, Interval>();
  /** By the peer that has the requests: what it forgets when it fails is forgotten here, too. */
  readonly #open = new WeakMap<object, Map<string, number>>();
  readonly #flush: () => Promise<void>;
  /** Bytes of large answers that the NATS server has not confirmed yet. */
  #unflushedBytes = 0;
  #isFlushing = false;
  /** Bytes of requests and of large answers since `#loadSinceMs`. */
  #loadBytes = 0;
  #loadSinceMs = -Infinity;
  #busyUntilMs = -Infinity;

  /** @param flush resolves when the NATS server has received all that was published before. */
  constructor(clock: Clock, flush: () => Promise<void>) {
    this.#clock = clock;
    this.#flush = flush;
  }

  /** @returns what is to be called when the request has ended, if anything; null when this user has too much under way there. */
  begin(peer: object, user: string, value: Uint8Array | null): (() => void) | null | undefined {
    const bytes = value?.length ?? 0;
    this.#loadBytes += requestOverheadBytes + bytes;
    if (!this.#hasTime(user)) return null;
    if (bytes <= smallBytes) return undefined;
    let users = this.#open.get(peer);
    if (users === undefined) {
      users = new Map();
      this.#open.set(peer, users);
    }
    const name = sharedName(users, user);
    const open = users.get(name) ?? 0;
    if (open + bytes > maxOpenBytes) return null;
    users.set(name, open + bytes);
    return () => void users.set(name, (users.get(name) ?? 0) - bytes);
  }

  /** The node was busy with messages of this user for so long. */
  worked(user: string, ms: number): void {
    const interval = this.#interval(user);
    interval.workMs += ms;
    if (this.#loadBytes < busyBytes && interval.workMs < busyWorkMs) return;
    const nowMs = this.#clock.now();
    if (nowMs - this.#loadSinceMs <= busyMs || interval.workMs >= busyWorkMs) this.#busyUntilMs = nowMs + busyMs;
    this.#loadSinceMs = nowMs;
    this.#loadBytes = 0;
  }

  /** Whether clients have lately sent or read so much that replies of other nodes may wait behind their requests. */
  get isBusy(): boolean {
    return this.#clock.now() < this.#busyUntilMs;
  }

  #hasTime(user: string): boolean {
    if (this.#intervals.size < 2 || this.#interval(user).workMs <= maxWorkMs) return true;
    const now = this.#clock.now();
    const own = sharedName(this.#intervals, user);
    return ![...this.#intervals].some(([name, { sinceMs }]) => name !== own && now - sinceMs < othersMs);
  }

  /** Whether that may be answered now. */
  mayAnswer(user: string, value: Uint8Array | null): boolean {
    const bytes = value?.length ?? 0;
    if (bytes <= smallBytes) return true;
    if (this.#unflushedBytes >= maxUnflushedBytes) return false;
    const interval = this.#interval(user);
    if (interval.answerBytes > 0 && interval.answerBytes + bytes > maxAnswerBytes) return false;
    interval.answerBytes += bytes;
    this.#unflushedBytes += bytes;
    this.#loadBytes += bytes;
    this.#confirmAnswers();
    return true;
  }

  #confirmAnswers(): void {
    if (this.#isFlushing || this.#unflushedBytes < maxUnflushedBytes / 8) return;
    this.#isFlushing = true;
    this.#clock.defer(() => {
      const bytes = this.#unflushedBytes;
      const confirmed = (): void => {
        this.#unflushedBytes -= bytes;
        this.#isFlushing = false;
        this.#confirmAnswers();
      };
      this.#flush().then(confirmed, confirmed);
    });
  }

  /** Whether one more question who leads is answered now. */
  mayLocate(user: string): boolean {
    const interval = this.#interval(user);
    interval.located += 1;
    return interval.located <= maxLocated;
  }

  #interval(user: string): Interval {
    const now = this.#clock.now();
    const name = sharedName(this.#intervals, user);
    const known = this.#intervals.get(name);
    if (known !== undefined && now - known.sinceMs < intervalMs) return known;
    const fresh = { sinceMs: now, answerBytes: 0, located: 0, workMs: 0 };
    this.#intervals.set(name, fresh);
    return fresh;
  }
}

/** All users beyond a number share one count. */
export function sharedName(known: ReadonlyMap<string, unknown>, user: string): string {
  return known.size < maxUsers || known.has(user) ? user : "";
}

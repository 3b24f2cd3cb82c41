/**
 * Virtual time is one queue of events, ordered by due time and then by insertion. Nothing waits for real time, so a
 * simulated cluster runs as fast as its code does.
 *
 * Between two events, the promise jobs that the last one has caused are drained, so node code may await its ports as in
 * production. A port calls `settled()` when it settles a promise; without that call the drain is short. The language
 * defines the order of promise jobs, so a run is deterministic for any length of a drain. The length only decides how
 * much virtual time an unusually long chain of awaits appears to take.
 */
import type { Clock } from "#protocol/ports";
import type { SeededRandom } from "./random.ts";

/**
 * The rounds of promise jobs that run after an event that has settled a port's promise, and after any other event.
 * Four rounds lead from such a promise to the last code that awaits it, and a round costs a twentieth of an event.
 */
const fullDrain = 6;
const shortDrain = 4;
/** All drains await this one promise, because new ones would be a third of a run's allocations. */
const nothing = Promise.resolve();

/** A scheduled event. `run` is null once it has run or was cancelled. */
export interface Due {
  readonly atUs: number;
  readonly order: number;
  run: (() => void) | null;
}

export class VirtualTime {
  /** The whole microseconds since the run began. */
  nowUs = 0;
  /** The number of events that have run. */
  executed = 0;
  #heap: Due[] = [];
  #order = 0;
  #cancelled = 0;
  #deferred: (() => void)[] = [];
  #deferredFrom = 0;
  /** The rounds of promise jobs that are due before the next event. */
  #rounds = 0;

  at(atUs: number, run: () => void): Due {
    const due: Due = { atUs: Math.max(this.nowUs, Math.ceil(atUs)), order: this.#order, run };
    this.#order += 1;
    this.#heap.push(due);
    this.#rise(this.#heap.length - 1);
    return due;
  }

  after(delayUs: number, run: () => void): Due {
    return this.at(this.nowUs + delayUs, run);
  }

  cancel(due: Due): void {
    if (due.run === null) return;
    due.run = null;
    this.#cancelled += 1;
    if (this.#cancelled > 1024 && this.#cancelled * 2 > this.#heap.length) this.#sweep();
  }

  /** Runs at the same virtual time, after the present event and before any other. */
  defer(run: () => void): void {
    this.#deferred.push(run);
  }

  /**
   * Must be called after settling a promise that node or client code may await.
   * @param rounds the length of the drain, which a long chain of awaits must raise.
   */
  settled(rounds: number = fullDrain): void {
    if (rounds > this.#rounds) this.#rounds = rounds;
  }

  /**
   * Runs every event that is due until `untilUs`. If `done` returns true, it returns early and leaves the time as it
   * is.
   */
  async runUntil(untilUs: number, done?: () => boolean): Promise<void> {
    for (;;) {
      // The drain is inline, because an async function would allocate another promise.
      while (this.#rounds > 0) {
        this.#rounds -= 1;
        await nothing;
      }
      const deferred = this.#nextDeferred();
      if (deferred !== undefined) {
        deferred();
        continue;
      }
      for (let left = shortDrain; left > 0; left -= 1) await nothing;
      // The drain may have deferred or settled something: that belongs to the present instant.
      if (this.#rounds > 0 || this.#deferredFrom < this.#deferred.length) continue;
      if (done?.() === true) return;
      const next = this.#pop(untilUs);
      if (next === undefined) break;
      this.nowUs = next.atUs;
      this.#run(next);
      // Many events share an instant, such as a resumed node's backlog. They get a drain only if they settle a promise.
    }
    this.nowUs = Math.max(this.nowUs, untilUs);
  }

  #run(due: Due): void {
    const { run } = due;
    due.run = null;
    this.executed += 1;
    run?.();
  }

  #nextDeferred(): (() => void) | undefined {
    if (this.#deferredFrom === this.#deferred.length) {
      if (this.#deferredFrom > 0) this.#deferred.length = 0;
      this.#deferredFrom = 0;
      return undefined;
    }
    const run = this.#deferred[this.#deferredFrom];
    this.#deferredFrom += 1;
    return run;
  }

  // ------------------------------------------------------------------------------------------------------ binary heap

  #pop(untilUs: number): Due | undefined {
    for (;;) {
      const top = this.#heap[0];
      if (top === undefined) return undefined;
      if (top.run !== null && top.atUs > untilUs) return undefined;
      const last = this.#heap.pop() as Due;
      if (this.#heap.length > 0) {
        this.#heap[0] = last;
        this.#sink(0);
      }
      if (top.run !== null) return top;
      this.#cancelled -= 1;
    }
  }

  #rise(from: number): void {
    const heap = this.#heap;
    const due = heap[from] as Due;
    let index = from;
    while (index > 0) {
      const parent = (index - 1) >> 1;
      const above = heap[parent] as Due;
      if (isBefore(above, due)) break;
      heap[index] = above;
      index = parent;
    }
    heap[index] = due;
  }

  #sink(from: number): void {
    const heap = this.#heap;
    const due = heap[from] as Due;
    let index = from;
    for (;;) {
      let child = index * 2 + 1;
      if (child >= heap.length) break;
      if (child + 1 < heap.length && isBefore(heap[child + 1] as Due, heap[child] as Due)) child += 1;
      const below = heap[child] as Due;
      if (isBefore(due, below)) break;
      heap[index] = below;
      index = child;
    }
    heap[index] = due;
  }

  /** Removes cancelled events from the queue, because clients set and cancel many deadlines. */
  #sweep(): void {
    this.#heap = this.#heap.filter((due) => due.run !== null);
    this.#cancelled = 0;
    for (let index = (this.#heap.length >> 1) - 1; index >= 0; index -= 1) this.#sink(index);
  }
}

function isBefore(a: Due, b: Due): boolean {
  return a.atUs === b.atUs ? a.order < b.order : a.atUs < b.atUs;
}

// ------------------------------------------------------------------------------------------------- one process's clock

export interface ClockOptions {
  readonly time: VirtualTime;
  readonly name: string;
  /** The seconds that this clock advances in one second of virtual time. */
  readonly rate: number;
  /** The monotonic clock's reading at the start, which differs between processes. */
  readonly startMs: number;
  /** The offset of this wall clock from the others, in milliseconds. */
  readonly wallOffsetMs: number;
  /** Timers fire up to this late. */
  readonly timerSlackUs: number;
  readonly random: SeededRandom;
  /**
   * Whether the process returns results through promises, as a client does. They are then drained before the next
   * event.
   */
  readonly settlesPromises?: boolean;
  /** Called when code of this process throws, which would end a real process. */
  readonly onError: (error: unknown) => void;
}

interface VirtualTimer {
  readonly dueMs: number;
  readonly callback: () => void;
  due: Due | undefined;
}

/** Wall clocks start here, so that traces show a plausible date: 2030-01-01. */
const wallEpochMs = 1_893_456_000_000;

/** The clock of one process. All timers and deliveries enter the process through it, so it can pause or kill them. */
export class ProcessClock implements Clock {
  readonly name: string;
  readonly #options: ClockOptions;
  readonly #time: VirtualTime;
  readonly #timers = new Set<VirtualTimer>();
  #rate: number;
  /** The monotonic clock's reading at `#baseUs`, in milliseconds. */
  #baseMs: number;
  #baseUs: number;
  #wallOffsetMs: number;
  #wallRate = 1;
  #alive = true;
  #pausedAtUs: number | null = null;
  #how: "pause" | "suspend" | "standstill" = "pause";
  #backlog: { readonly run: () => void; readonly isTimer: boolean }[] = [];

  constructor(options: ClockOptions) {
    this.name = options.name;
    this.#options = options;
    this.#time = options.time;
    this.#rate = options.rate;
    this.#baseMs = options.startMs;
    this.#baseUs = options.time.nowUs;
    this.#wallOffsetMs = options.wallOffsetMs;
  }

  get isAlive(): boolean {
    return this.#alive;
  }

  get isPaused(): boolean {
    return this.#pausedAtUs !== null;
  }

  now(): number {
    return this.#baseMs + ((this.#time.nowUs - this.#baseUs) * this.#rate) / 1000;
  }

  wall(): number {
    return Math.floor(wallEpochMs + (this.#time.nowUs * this.#wallRate) / 1000 + this.#wallOffsetMs);
  }

  setTimer(callback: () => void, delayMs: number): VirtualTimer {
    const timer: VirtualTimer = { dueMs: this.now() + Math.max(0, delayMs), callback, due: undefined };
    if (!this.#alive) return timer;
    this.#timers.add(timer);
    this.#arm(timer);
    return timer;
  }

  clearTimer(handle: unknown): void {
    const timer = handle as VirtualTimer;
    this.#timers.delete(timer);
    if (timer.due !== undefined) this.#time.cancel(timer.due);
    timer.due = undefined;
  }

  defer(callback: () => void): void {
    if (this.#alive) this.#time.defer(() => this.enter(callback));
  }

  /** Runs code of this process: now, when it is resumed, or never once it is dead. */
  enter(run: () => void, isTimer = false): void {
    if (!this.#alive) return;
    if (this.#pausedAtUs !== null) {
      this.#backlog.push({ run, isTimer });
      return;
    }
    if (this.#options.settlesPromises === true) this.#time.settled();
    try {
      run();
    } catch (error) {
      this.#options.onError(error);
    }
  }

  /**
   * Pauses the process. With `suspend`, its monotonic clock stops too (PROTOCOL P23). With `standstill`, both clocks
   * stop, as in a paused virtual machine.
   */
  pause(how: "pause" | "suspend" | "standstill" = "pause"): void {
    if (!this.#alive || this.#pausedAtUs !== null) return;
    this.#pausedAtUs = this.#time.nowUs;
    this.#how = how;
  }

  /**
   * Resumes the process, and runs everything that came due during the pause. A real process that was polling for input
   * handles the input before its overdue timers. That order exposes code that relies on a timer to end a lease.
   */
  resume(order: "asDue" | "inputFirst" | "timersFirst" = "inputFirst"): void {
    if (!this.#alive || this.#pausedAtUs === null) return;
    const pausedUs = this.#time.nowUs - this.#pausedAtUs;
    this.#pausedAtUs = null;
    const backlog = this.#backlog;
    this.#backlog = [];
    if (this.#how === "standstill") this.#wallOffsetMs -= pausedUs / 1000;
    if (this.#how !== "pause") {
      this.#baseMs -= (pausedUs * this.#rate) / 1000;
      this.#rearm();
    }
    const rank = (isTimer: boolean): number => (order === "asDue" ? 0 : isTimer === (order === "timersFirst") ? 0 : 1);
    backlog.sort((a, b) => rank(a.isTimer) - rank(b.isTimer));
    for (const { run, isTimer } of backlog) this.#time.after(0, () => this.enter(run, isTimer));
  }

  /** The process is gone: no timer, delivery or promise reaches its code any more. */
  kill(): void {
    this.#alive = false;
    this.#backlog = [];
    for (const timer of this.#timers) if (timer.due !== undefined) this.#time.cancel(timer.due);
    this.#timers.clear();
  }

  setRate(rate: number): void {
    this.#baseMs = this.now();
    this.#baseUs = this.#time.nowUs;
    this.#rate = rate;
    this.#rearm();
  }

  /** Sets the rate of both clocks, as if nothing corrected the wall clock. Call it before the process reads them. */
  drift(rate: number): void {
    this.setRate(rate);
    this.#wallRate = rate;
  }

  /** The wall clock jumps; the monotonic one does not. */
  jumpWall(byMs: number): void {
    this.#wallOffsetMs += byMs;
  }

  get rate(): number {
    return this.#rate;
  }

  #arm(timer: VirtualTimer): void {
    const { timerSlackUs, random } = this.#options;
    const delayUs = Math.max(0, ((timer.dueMs - this.now()) * 1000) / this.#rate);
    // The extra microsecond keeps rounding from firing a timer before its due time.
    const lateUs = 1 + (timerSlackUs > 0 ? random.below(timerSlackUs) : 0);
    timer.due = this.#time.after(delayUs + lateUs, () => {
      timer.due = undefined;
      this.enter(() => {
        // The timer may have been cleared while the process was paused.
        if (!this.#timers.has(timer)) return;
        // The clock of a suspended machine has stopped, so the timer may not be due yet.
        if (this.now() < timer.dueMs) {
          this.#arm(timer);
          return;
        }
        this.#timers.delete(timer);
        timer.callback();
      }, true);
    });
  }

  #rearm(): void {
    for (const timer of this.#timers) {
      if (timer.due === undefined) continue;
      this.#time.cancel(timer.due);
      this.#arm(timer);
    }
  }
}

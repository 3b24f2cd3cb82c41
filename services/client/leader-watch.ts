/**
 * `client.watchLeader`: notifies listeners of an ensemble's current leader, and then of each change. Source: riak_ensemble "watch_leader_status".
 *
 * The client polls the nodes with surveys, more often right after a change. All listeners of an ensemble share the polling, which stops when the last
 * listener is removed. An error that is not transient is reported in an event. The polling continues after it, because a listener has no way to
 * end, and the ensemble may still be created.
 */
import type { QuorateError } from "#common/errors";
import { type EnsembleName, nodeOf } from "#protocol/identifiers";
import type { Clock } from "#protocol/ports";
import type { LeaderEvent } from "../types/public-types.ts";
import { checkListener } from "../rpc/arguments.ts";
import { closed } from "../rpc/call-errors.ts";
import type { Deadline, Deadlines } from "../rpc/timeouts/deadlines.ts";
import { type SurveyReplies, servingPeer, statusesOf, surveyMs, type Discovery } from "../rpc/discovery/discovery.ts";
import type { FailureLog } from "../rpc/warnings.ts";
import { unknownEnsemble } from "./cluster-view.ts";

/** The pause between surveys. It starts at the minimum after a change, and grows by half each time up to the maximum. */
const minWatchPauseMs = 200;
const maxWatchPauseMs = 1000;
/** A leader counts as lost after it has missed this many surveys. One is not enough, because the bus may lose a reply. */
const maxSilentSurveys = 2;

interface LeaderListener {
  readonly notify: (event: LeaderEvent) => void;
  lastNotified: LeaderEvent | undefined;
}

interface WatchedEnsemble {
  maxSurveyMs?: number;
  readonly ensemble: EnsembleName;
  readonly listeners: Set<LeaderListener>;
  state: LeaderEvent | undefined;
  pauseMs: number;
  silentSurveys: number;
  /** The number of consecutive surveys in which no node has known the ensemble. */
  unknownSurveys: number;
  timer: Deadline | undefined;
}

export interface LeaderWatchPorts {
  readonly clock: Clock;
  readonly deadlines: Deadlines;
  readonly discovery: Discovery;
  readonly log: FailureLog | undefined;
  /** Returns the error with which the client refuses calls, such as SPLIT_CLUSTER, or null. */
  refusal(): QuorateError | null;
}

export class LeaderWatch {
  readonly #ports: LeaderWatchPorts;
  readonly #watched = new Map<EnsembleName, WatchedEnsemble>();
  #isClosed = false;

  constructor(ports: LeaderWatchPorts) {
    this.#ports = ports;
  }

  /** Adds a listener, and returns an idempotent function that removes it. @throws QuorateError INVALID_ARGUMENT, CLOSED */
  add(ensemble: EnsembleName, notify: (event: LeaderEvent) => void): () => void {
    checkListener("watchLeader", notify);
    if (this.#isClosed) throw closed();
    let watched = this.#watched.get(ensemble);
    const isNew = watched === undefined;
    if (watched === undefined) {
      watched = {
        ensemble,
        listeners: new Set(),
        state: undefined,
        pauseMs: minWatchPauseMs,
        silentSurveys: 0,
        unknownSurveys: 0,
        timer: undefined,
      };
      this.#watched.set(ensemble, watched);
    }
    const entry = watched;
    const listener: LeaderListener = { notify, lastNotified: undefined };
    entry.listeners.add(listener);
    if (isNew) void this.#poll(entry);
    // Defer the first notification, so that the listener can already use the returned function.
    else this.#ports.clock.defer(() => this.#notify(entry));
    return () => {
      entry.listeners.delete(listener);
      if (entry.listeners.size === 0 && this.#watched.get(ensemble) === entry) this.#drop(entry);
    };
  }

  /** Reports `error` to the listeners of all ensembles. */
  fail(error: QuorateError): void {
    for (const watched of [...this.#watched.values()]) this.#report(watched, error);
  }

  close(): void {
    this.#isClosed = true;
    for (const watched of [...this.#watched.values()]) this.#drop(watched);
  }

  #drop(watched: WatchedEnsemble): void {
    this.#watched.delete(watched.ensemble);
    watched.listeners.clear();
    this.#ports.deadlines.cancel(watched.timer);
  }

  async #poll(watched: WatchedEnsemble): Promise<void> {
    const { clock, deadlines, discovery } = this.#ports;
    const replies = await discovery.surveyOnce(
      watched.ensemble,
      surveyMs,
      watched.state?.leader ? watched.maxSurveyMs : undefined,
    );
    // The loss of a leader is noticed within a few of its round trips. Without a leader, any round trip is awaited.
    const tookMs = replies.get(nodeOf(servingPeer(replies, watched.ensemble)?.peer ?? ""))?.tookMs;
    if (tookMs !== undefined) watched.maxSurveyMs = 3 * (surveyMs + tookMs);
    if (this.#watched.get(watched.ensemble) !== watched) return;
    this.#onReplies(watched, replies);
    if (this.#watched.get(watched.ensemble) !== watched) return;
    watched.timer = deadlines.set(clock.now() + watched.pauseMs, () => void this.#poll(watched));
    watched.pauseMs = Math.min(maxWatchPauseMs, watched.pauseMs * 1.5);
  }

  #onReplies(watched: WatchedEnsemble, replies: SurveyReplies): void {
    const { ensemble, state } = watched;
    const known = state?.leader ?? null;
    const unknown = unknownEnsemble(replies, ensemble);
    watched.unknownSurveys = unknown === null ? 0 : watched.unknownSurveys + 1;
    const error = this.#ports.refusal() ?? (watched.unknownSurveys > maxSilentSurveys ? unknown : null);
    if (error !== null) return this.#report(watched, error);
    const serving = servingPeer(replies, ensemble);
    if (serving !== undefined) {
      watched.silentSurveys = 0;
      // A deposed leader may still claim to serve. Epochs only grow, so a lower epoch is outdated.
      if (known !== null && serving.epoch < (state?.epoch ?? 0)) return;
      this.#update(watched, { ensemble, leader: nodeOf(serving.peer), epoch: serving.epoch });
      return;
    }
    watched.silentSurveys += 1;
    // Poll quickly while there is no leader, because an election is likely to end soon.
    watched.pauseMs = minWatchPauseMs;
    if (known !== null) {
      const isLost = replies.has(known) || watched.silentSurveys >= maxSilentSurveys;
      if (isLost) this.#update(watched, { ensemble, leader: null, epoch: state?.epoch ?? 0 });
    } else if (state === undefined || (state.error !== undefined && replies.size > 0 && unknown === null)) {
      let epoch = state?.epoch ?? 0;
      for (const status of statusesOf(replies, ensemble)) epoch = Math.max(epoch, status.epoch);
      this.#update(watched, { ensemble, leader: null, epoch });
    }
  }

  #report(watched: WatchedEnsemble, error: QuorateError): void {
    this.#update(watched, { ensemble: watched.ensemble, leader: null, epoch: watched.state?.epoch ?? 0, error });
  }

  #update(watched: WatchedEnsemble, event: LeaderEvent): void {
    const { state } = watched;
    if (state?.leader === event.leader && state.epoch === event.epoch && state.error?.code === event.error?.code)
      return;
    watched.state = event;
    watched.pauseMs = minWatchPauseMs;
    this.#notify(watched);
  }

  /** Passes the current state to each listener that has not received it yet. */
  #notify(watched: WatchedEnsemble): void {
    const { state } = watched;
    if (state === undefined) return;
    for (const listener of [...watched.listeners]) {
      if (listener.lastNotified === state || !watched.listeners.has(listener)) continue;
      listener.lastNotified = state;
      try {
        listener.notify(state);
      } catch (error) {
        // An exception from one listener must not stop the other listeners or the polling.
        this.#ports.log?.write(
          "error",
          "a leader watcher threw",
          { ensemble: watched.ensemble, error: String(error) },
          listener.notify,
        );
      }
    }
  }
}

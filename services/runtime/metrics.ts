/**
 * What a node counts, in the text format of Prometheus. docs/OPERATIONS.md lists it, and a test compares.
 *
 * Times of requests are measured from the first look on: who never looks pays nothing. The log hears of a slow disk.
 */
import type { ResponseCode } from "#machines/protocol/messages";
import type { Clock, Log } from "#machines/protocol/ports";
import type { NodeStatus } from "#machines/protocol/public-types";
import { counter, gauge, head, Histogram } from "./prometheus.ts";
import { type ClientOp, operations } from "#machines/protocol/operations";

/** Answers that are no failure of the cluster. */
const sound: ReadonlySet<ResponseCode> = new Set(["ok", "absent", "redirect", "PRECONDITION_FAILED"]);

/** Shown from the start: Prometheus cannot see the first increase of a series that was not there. */
const expected: readonly ResponseCode[] = ["UNAVAILABLE", "UNKNOWN_OUTCOME", "CORRUPT"];
/** Two looks at the clock cost 2 % of a get. So of gets that come this close together, only one in 16 is timed. */
const closeMs = 0.2;
const untimedGets = 15;
const asLastGet = -1;
const slowDiskMs = 200;
/** Between two lines about a slow disk. */
const quietMs = 60_000;

export class Metrics {
  /** How often a peer of this node has begun to lead. */
  elections = 0;
  /** Objects and pages that were found damaged. */
  damages = 0;
  /** Damaged objects that were fetched again, and segments that were made anew. */
  repairs = 0;
  /** Questions of its leaders to a quorum, for reads and writes. */
  quorumRounds = 0;
  connectionLosses = 0;
  #slowAtMs = -Infinity;
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #reads = new Histogram();
  readonly #writes = new Histogram();
  readonly #disk = new Histogram();
  readonly #errors = new Map(expected.map((code) => [code, 0]));
  #isMeasuring = false;
  #untimedLeft = 0;
  #lastGetAtMs = -Infinity;
  #lastGetMs = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /** @returns what `answered` wants to know; 0 while nobody looks. */
  begin(op: ClientOp): number {
    if (!this.#isMeasuring) return 0;
    if (op !== "get") return this.#clock.now();
    if (this.#untimedLeft-- > 0) return asLastGet;
    const nowMs = this.#clock.now();
    this.#untimedLeft = nowMs - this.#lastGetAtMs < closeMs ? untimedGets : 0;
    this.#lastGetAtMs = nowMs;
    return nowMs;
  }

  answered(op: ClientOp, code: ResponseCode, sinceMs: number): void {
    if (code !== "ok" && !sound.has(code)) return void this.#errors.set(code, (this.#errors.get(code) ?? 0) + 1);
    if (sinceMs === 0 || code === "redirect") return;
    if (op === "get") {
      if (sinceMs !== asLastGet) this.#lastGetMs = this.#clock.now() - sinceMs;
      return this.#reads.add(this.#lastGetMs);
    }
    const { histogram } = operations[op];
    if (histogram !== "none") (histogram === "write" ? this.#writes : this.#reads).add(this.#clock.now() - sinceMs);
  }

  /** A write to disk has ended. */
  stored(durationMs: number): void {
    this.#disk.add(durationMs);
    if (durationMs < slowDiskMs || this.#clock.now() - this.#slowAtMs < quietMs) return;
    this.#slowAtMs = this.#clock.now();
    this.#log.write("info", `the disk is slow: a write took ${Math.round(durationMs)} ms`);
  }

  /**
   * @param bytes what the connection to NATS has carried.
   * @param copying the number of ensembles whose data this node does not have in full.
   */
  show(status: NodeStatus, bytes: { readonly sent: number; readonly received: number }, copying = 0): string {
    this.#isMeasuring = true;
    const { peers, problems, connected, refused } = status;
    const leading = peers.filter(({ serving }) => serving).length;
    const following = peers.filter(({ state }) => state === "following").length;
    return [
      gauge(
        "quorate_ready",
        "1 if the node has all its data and could take over, else 0.",
        Number(problems.length === 0),
      ),
      gauge("quorate_connected", "1 if the node is connected to NATS, else 0.", Number(connected)),
      gauge("quorate_ensembles_leading", "Ensembles that this node leads.", leading),
      gauge("quorate_ensembles_following", "Ensembles that this node follows.", following),
      gauge(
        "quorate_ensembles_waiting",
        "Ensembles of this node that have no leader here.",
        peers.length - leading - following,
      ),
      gauge("quorate_ensembles_copying", "Ensembles whose data this node does not have in full yet.", copying),
      counter("quorate_elections_total", "How often this node has begun to lead an ensemble.", this.elections),
      counter("quorate_quorum_rounds_total", "How often its leaders have asked a quorum.", this.quorumRounds),
      counter("quorate_connection_losses_total", "Losses of the connection to NATS.", this.connectionLosses),
      counter("quorate_damages_total", "Damaged objects and pages that were found on the disk.", this.damages),
      counter("quorate_repairs_total", "Damaged objects and segments that were repaired.", this.repairs),
      counter("quorate_foreign_frames_total", "Refused messages of other clusters with the same name.", refused),
      counter("quorate_sent_bytes_total", "Bytes sent to NATS.", bytes.sent),
      counter("quorate_received_bytes_total", "Bytes received from NATS.", bytes.received),
      head(
        "quorate_errors_total",
        "counter",
        "Requests that this node has refused or could not finish, by error code.",
      ),
      ...[...this.#errors].map(([code, count]) => `quorate_errors_total{code="${code}"} ${count}\n`),
      this.#reads.show("quorate_read_seconds", "Time in which this node has answered reads of single keys."),
      this.#writes.show("quorate_write_seconds", "Time in which this node has answered writes, with their quorum."),
      this.#disk.show("quorate_disk_write_seconds", "Time of a write to disk, with its fsync."),
    ].join("");
  }
}

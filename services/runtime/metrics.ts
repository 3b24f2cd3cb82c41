/**
 * The metrics of a node, in the Prometheus text format. docs/operations/MONITORING.md lists them, and a test checks that list.
 *
 * Request latencies are measured only after the first scrape or inspector, so they cost nothing on a node without one.
 * Slow disk writes are also logged.
 */
import type { ErrorCode } from "#common/errors";
import type { PeerState } from "#machines/peer/machine";
import { hasEffects, type RingCallKind } from "#protocol/ring/ring-messages";
import type { NodeVitals } from "#protocol/trace";
import type { ResponseCode } from "#protocol/messages";
import type { Clock, Log } from "#protocol/ports";
import type { NodeStatus } from "../types/public-types.ts";
import { counter, gauge, header, Histogram } from "./prometheus.ts";
import { type ClientOp, operations } from "#protocol/operations/operations";
import { formatLags } from "./lag-metrics.ts";
import { RequestLoad } from "./request-load.ts";

type CountedCode = ResponseCode | ErrorCode;

/** Response codes that do not count as errors of the cluster. */
const nonErrorCodes: ReadonlySet<CountedCode> = new Set(["ok", "absent", "redirect", "PRECONDITION_FAILED"]);

/** These error counters are exported from the start, because Prometheus misses the first increase of a new series. */
const initialErrorCodes: readonly CountedCode[] = ["UNAVAILABLE", "UNKNOWN_OUTCOME", "CORRUPT", "NO_SPACE"];
/**
 * Reading the clock twice costs 2 % of a get. So if gets arrive less than this far apart, only one in 16 is timed. The others are recorded with the
 * duration of the last timed get.
 */
const burstGapMs = 0.2;
const untimedGets = 15;
const asLastGet = -1;
const slowDiskMs = 200;
/** The minimum time between two log lines about a slow disk. */
const slowDiskLogIntervalMs = 60_000;

const sizeGauges = [
  ["keys", "Entries in this node's copy of the ensemble."],
  ["tombstones", "Deleted keys that this node's copy of the ensemble still records."],
  ["bytes", "Bytes of the keys and values in this node's copy of the ensemble."],
] as const;

export class Metrics {
  /** The number of times that a peer of this node became leader. */
  elections = 0;
  /** Objects that were found damaged. */
  damages = 0;
  /** Damaged objects that were fetched again. */
  repairs = 0;
  /** Quorum rounds that this node's leaders started for reads and writes. */
  quorumRounds = 0;
  connectionLosses = 0;
  #slowAtMs = -Infinity;
  readonly #log: Log;
  readonly #clock: Clock;
  readonly #reads = new Histogram();
  readonly #writes = new Histogram();
  readonly #ringReads = new Histogram();
  readonly #ringWrites = new Histogram();
  readonly #ringCommands = new Histogram();
  readonly #disk = new Histogram();
  readonly #errors = new Map(initialErrorCodes.map((code) => [code, 0]));
  readonly #load = new RequestLoad();
  #isMeasuring = false;
  #untimedLeft = 0;
  #lastGetAtMs = -Infinity;
  #lastGetMs = 0;

  constructor(clock: Clock, log: Log) {
    this.#clock = clock;
    this.#log = log;
  }

  /**
   * Called when a request arrives.
   * @returns the value to pass to `recordResponse` as `sinceMs`: the start time, `asLastGet` for a get that is not timed, or 0 before the first
   * scrape.
   */
  begin(op: ClientOp): number {
    if (!this.#isMeasuring) return 0;
    if (op !== "get") return this.#clock.now();
    if (this.#untimedLeft-- > 0) return asLastGet;
    const nowMs = this.#clock.now();
    this.#untimedLeft = nowMs - this.#lastGetAtMs < burstGapMs ? untimedGets : 0;
    this.#lastGetAtMs = nowMs;
    return nowMs;
  }

  recordResponse(op: ClientOp, code: CountedCode, sinceMs: number): void {
    if (code !== "ok" && !nonErrorCodes.has(code))
      return void this.#errors.set(code, (this.#errors.get(code) ?? 0) + 1);
    if (sinceMs === 0 || code === "redirect") return;
    if (op === "get") {
      if (sinceMs !== asLastGet) this.#lastGetMs = this.#clock.now() - sinceMs;
      this.#load.add(this.#lastGetMs);
      return this.#reads.add(this.#lastGetMs);
    }
    const { histogram } = operations[op];
    const durationMs = this.#clock.now() - sinceMs;
    this.#load.add(histogram !== "none" || op === "commit" ? durationMs : null);
    if (histogram !== "none") (histogram === "write" ? this.#writes : this.#reads).add(durationMs);
  }

  /** Like `begin`, for a request of the ring that this node coordinates. */
  beginRingRequest(): number {
    return this.#isMeasuring ? this.#clock.now() : 0;
  }

  recordRingResponse(kind: RingCallKind, error: ErrorCode | null, sinceMs: number): void {
    if (error !== null) this.#errors.set(error, (this.#errors.get(error) ?? 0) + 1);
    if (error !== null || sinceMs === 0) return;
    const durationMs = this.#clock.now() - sinceMs;
    this.#load.add(durationMs);
    if (kind === "command") this.#ringCommands.add(durationMs);
    else (hasEffects(kind) ? this.#ringWrites : this.#ringReads).add(durationMs);
  }

  /** Returns the recent load. The first call turns on the measurement of request latencies. */
  load(): NodeVitals["load"] {
    this.#isMeasuring = true;
    return this.#load.read(this.#clock.now());
  }

  /** Records the duration of a completed disk write, and logs a slow one. */
  stored(durationMs: number): void {
    this.#disk.add(durationMs);
    if (durationMs < slowDiskMs || this.#clock.now() - this.#slowAtMs < slowDiskLogIntervalMs) return;
    this.#slowAtMs = this.#clock.now();
    this.#log.write("info", `the disk is slow: a write took ${Math.round(durationMs)} ms`);
  }

  /**
   * Formats all metrics. The first call turns on the measurement of request latencies.
   * @param bytes the traffic of the NATS connection.
   * @param copying the number of ensembles whose data this node does not have in full.
   * @param ringSent the entries that the ring's handoffs have sent.
   * @param disk undefined if the node's data is in memory, or the size of its file system is unknown.
   * @param indexBytes the memory that the indexes of all ensembles take.
   */
  format(
    status: NodeStatus,
    bytes: { readonly sent: number; readonly received: number },
    copying = 0,
    ringSent = 0,
    disk?: { readonly freeBytes: number; readonly reserveBytes: number },
    indexBytes = 0,
  ): string {
    this.#isMeasuring = true;
    const { peers, problems, connected, refused, ring, membership } = status;
    const leading = peers.filter(({ serving }) => serving).length;
    const following = peers.filter(({ state }) => state === ("following" satisfies PeerState)).length;
    return [
      gauge(
        "quorate_ready",
        "1 if the node has all its data and could take over, else 0.",
        Number(problems.length === 0),
      ),
      gauge("quorate_connected", "1 if the node is connected to NATS, else 0.", Number(connected)),
      gauge("quorate_cluster_nodes", "Nodes that belong to the cluster, running or not.", membership.nodes.length),
      gauge("quorate_ensembles_leading", "Ensembles that this node leads.", leading),
      gauge("quorate_ensembles_following", "Ensembles that this node follows.", following),
      gauge(
        "quorate_ensembles_waiting",
        "Ensembles of this node that have no leader here.",
        peers.length - leading - following,
      ),
      gauge("quorate_ensembles_copying", "Ensembles whose data this node does not have in full yet.", copying),
      formatLags(peers),
      ...sizeGauges.flatMap(([part, help]) => [
        header(`quorate_ensemble_${part}`, "gauge", help),
        ...peers.flatMap(({ ensemble, size }) =>
          size ? `quorate_ensemble_${part}{ensemble="${ensemble}"} ${size[part]}\n` : [],
        ),
      ]),
      gauge("quorate_index_bytes", "Memory that the indexes of this node's ensembles take.", indexBytes),
      gauge("quorate_ring_keys", "Keys of the ring that this node stores.", ring?.keys ?? 0),
      gauge("quorate_ring_tombstones", "Deleted keys of the ring that this node still records.", ring?.tombstones ?? 0),
      gauge(
        "quorate_ring_to_hand_off",
        "Entries of the ring that this node stores but does not own.",
        ring?.toHandOff ?? 0,
      ),
      gauge("quorate_ring_transfers", "Handoffs from this node that have not ended.", ring?.transfers.length ?? 0),
      counter("quorate_ring_sent_entries_total", "Entries that handoffs from this node have sent.", ringSent),
      header("quorate_disk_free_bytes", "gauge", "Free bytes on the file system of the data directory."),
      disk === undefined ? "" : `quorate_disk_free_bytes ${disk.freeBytes}\n`,
      header("quorate_disk_reserve_bytes", "gauge", "The disk counts as full when fewer bytes than this are free."),
      disk === undefined ? "" : `quorate_disk_reserve_bytes ${disk.reserveBytes}\n`,
      counter("quorate_elections_total", "How often this node has begun to lead an ensemble.", this.elections),
      counter("quorate_quorum_rounds_total", "How often its leaders have asked a quorum.", this.quorumRounds),
      counter("quorate_connection_losses_total", "Losses of the connection to NATS.", this.connectionLosses),
      counter("quorate_damages_total", "Damaged objects that were found on the disk.", this.damages),
      counter("quorate_repairs_total", "Damaged objects that were repaired.", this.repairs),
      counter("quorate_foreign_frames_total", "Refused messages of other clusters with the same name.", refused),
      counter("quorate_sent_bytes_total", "Bytes sent to NATS.", bytes.sent),
      counter("quorate_received_bytes_total", "Bytes received from NATS.", bytes.received),
      header(
        "quorate_errors_total",
        "counter",
        "Requests that this node has refused or could not finish, by error code.",
      ),
      ...[...this.#errors].map(([code, count]) => `quorate_errors_total{code="${code}"} ${count}\n`),
      this.#reads.format("quorate_read_seconds", "Time in which this node has answered reads of single keys."),
      this.#writes.format("quorate_write_seconds", "Time in which this node has answered writes, with their quorum."),
      this.#ringReads.format("quorate_ring_read_seconds", "Time in which this node has coordinated reads of the ring."),
      this.#ringWrites.format("quorate_ring_write_seconds", "Time in which it has coordinated writes of the ring."),
      this.#ringCommands.format("quorate_ring_command_seconds", "Time in which it has coordinated own commands."),
      this.#disk.format("quorate_disk_write_seconds", "Time of a write to disk, with its fsync."),
    ].join("");
  }
}

/** The client's Prometheus metrics. docs/reference/API.md lists them. */
import type { ErrorCode } from "#common/errors";
import type { Clock } from "#protocol/ports";
import type { ConnectionWatch } from "./connection-watch.ts";
import type { ObservedCall, Observers, RequestObserver } from "../rpc/sending/observers.ts";
import { counter, gauge, header, Histogram } from "../runtime/prometheus.ts";
import { operations } from "#protocol/operations/operations";

/** Error codes that are normal outcomes, and are not counted as errors. */
const expectedCodes: ReadonlySet<ErrorCode> = new Set(["PRECONDITION_FAILED", "LOCK_LOST"]);

const ringHistograms = { get: "read", put: "write", delete: "write", command: "write", ping: "none", keys: "none" };

export class ClientMetrics {
  readonly #clock: Clock;
  readonly #observers: Observers;
  readonly #connection: ConnectionWatch;
  #isMeasuring = false;
  readonly #reads = new Histogram();
  readonly #writes = new Histogram();
  readonly #errors = new Map<ErrorCode, number>();

  constructor(clock: Clock, observers: Observers, connection: ConnectionWatch) {
    this.#clock = clock;
    this.#observers = observers;
    this.#connection = connection;
  }

  #observe(call: ObservedCall): RequestObserver {
    const histogram = "bucket" in call ? ringHistograms[call.op] : operations[call.op].histogram;
    const sinceMs = this.#clock.now();
    return {
      sent: () => undefined,
      ended: (error) => {
        if (error !== null && !expectedCodes.has(error.code))
          this.#errors.set(error.code, (this.#errors.get(error.code) ?? 0) + 1);
        else if (histogram !== "none")
          (histogram === "write" ? this.#writes : this.#reads).add(this.#clock.now() - sinceMs);
      },
    };
  }

  /** Returns the metrics as text. Measuring starts with the first call of this method, so a client that never reads its metrics has no overhead. */
  format(): string {
    if (!this.#isMeasuring) this.#observers.add((command) => this.#observe(command));
    this.#isMeasuring = true;
    const { isConnected, losses } = this.#connection;
    return [
      gauge("quorate_client_connected", "1 if the client is connected to NATS, else 0.", Number(isConnected)),
      counter("quorate_client_connection_losses_total", "Losses of the connection to NATS.", losses),
      header("quorate_client_errors_total", "counter", "Requests that have failed, by error code."),
      ...[...this.#errors].map(([code, count]) => `quorate_client_errors_total{code="${code}"} ${count}\n`),
      this.#reads.format("quorate_client_read_seconds", "Time of reads."),
      this.#writes.format("quorate_client_write_seconds", "Time of writes."),
    ].join("");
  }
}

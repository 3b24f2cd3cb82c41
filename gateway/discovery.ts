/**
 * The replies with which `nats micro` finds a gateway and reads its statistics, as ADR-32 of NATS specifies them.
 * docs/internals/decisions/0038-gateway.md says why no library makes them.
 */
import type { Clock } from "#protocol/ports";
import { header } from "#services/runtime/prometheus";
import type { ApiSubjects } from "#transport/api-subjects";
import type { Reply } from "./replies.ts";
import { type CallName, callNames, interfaceVersion } from "./schema.ts";

export const serviceName = "quorate";
/** The default queue group of NATS services. */
export const queueGroup = "q";

/** Readers parse a time as a signed 64-bit integer, which 1,000 waiting calls fill in 107 days. */
const maxNanoseconds = 2 ** 63 - 1024;

interface Counts {
  requests: number;
  errors: number;
  totalMs: number;
  lastError: string;
}

export class Discovery {
  readonly #identity: object;
  readonly #subjects: ApiSubjects;
  readonly #started: string;
  readonly #counts = new Map<string, Counts>(
    callNames.map((call) => [call, { requests: 0, errors: 0, totalMs: 0, lastError: "" }]),
  );

  constructor(id: string, cluster: string, subjects: ApiSubjects, clock: Clock) {
    this.#identity = { name: serviceName, id, version: interfaceVersion, metadata: { cluster } };
    this.#subjects = subjects;
    this.#started = new Date(clock.wall()).toISOString();
  }

  record(call: string, { error }: Reply, durationMs: number): void {
    const counts = this.#counts.get(call);
    if (counts === undefined) return;
    counts.requests += 1;
    counts.totalMs += durationMs;
    if (error === undefined) return;
    counts.errors += 1;
    // Only the code is kept, because a message names the keys of its user.
    counts.lastError = error.text.slice(0, error.text.indexOf(":"));
  }

  /** Returns the statistics in the text format of Prometheus. */
  metrics(): string {
    const byCall = (name: string, help: string, read: (counts: Counts) => number): string =>
      header(name, "counter", help) +
      Array.from(this.#counts, ([call, counts]) => `${name}{call="${call}"} ${read(counts)}\n`).join("");
    return (
      byCall("quorate_gateway_requests_total", "Requests that were answered.", ({ requests }) => requests) +
      byCall("quorate_gateway_errors_total", "Requests that were answered with an error.", ({ errors }) => errors) +
      byCall(
        "quorate_gateway_seconds_total",
        "The time of the requests, with their waits.",
        ({ totalMs }) => totalMs / 1000,
      )
    );
  }

  /** Returns undefined for an unknown verb. */
  answer(verb: string): Reply | undefined {
    const fields = this.#fieldsOf(verb);
    const type = `io.nats.micro.v1.${verb.toLowerCase()}_response`;
    return fields && { body: JSON.stringify({ type, ...this.#identity, ...fields }) };
  }

  #fieldsOf(verb: string): object | undefined {
    if (verb === "PING") return {};
    if (verb === "STATS") return { started: this.#started, endpoints: callNames.map((call) => this.#statsOf(call)) };
    if (verb !== "INFO") return undefined;
    const endpoints = callNames.map((call) => ({ ...this.#endpointOf(call), metadata: {} }));
    return { description: "Linearizable keys, commits, changes and locks as JSON", endpoints };
  }

  #endpointOf(call: CallName): object {
    return { name: call, subject: this.#subjects.ofCall("*", call), queue_group: queueGroup };
  }

  #statsOf(call: CallName): object {
    const { requests, errors, totalMs, lastError } = this.#counts.get(call) as Counts;
    const nanoseconds = Math.round(totalMs * 1e6);
    return {
      ...this.#endpointOf(call),
      num_requests: requests,
      num_errors: errors,
      last_error: lastError,
      processing_time: Math.min(nanoseconds, maxNanoseconds),
      average_processing_time: Math.floor(nanoseconds / Math.max(1, requests)),
    };
  }
}

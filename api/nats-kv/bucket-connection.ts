/**
 * Calls the JetStream API for an import. It repeats a call after a passing failure, and reports a lasting one in the
 * server's own words.
 */
import { setTimeout as sleep } from "node:timers/promises";
import { JetStreamApiCodes, JetStreamApiError, type JetStreamManager, jetstreamManager } from "@nats-io/jetstream";
import { errors, type NatsConnection } from "@nats-io/transport-node";
import type { NatsTarget } from "../wiring/nats-target.ts";
import { systemClock, systemRandom } from "../wiring/system-ports.ts";
import { type ErrorCode, QuorateError } from "#common/errors";
import { Dialer } from "#transport/nats/dialer";

export interface BucketAddress {
  readonly bucket: string;
  readonly target: NatsTarget;
  /** Whether the user has named the target apart from the cluster's, so that no error needs to advise that. */
  readonly isTargetNamed?: boolean;
  /** How long one step of the import may take. */
  readonly timeoutMs: number;
}

const pauseMs = 200;
const firstRequestMs = 2000;
/** A server that closes this many connections during one call will close the next one too. */
const maxDropsOfCall = 10;
const otherAccount = "If the bucket is in another account or on another server, add --source-nats or --source-config";

export class BucketConnection {
  readonly address: BucketAddress;
  /** How often the server has closed the connection. */
  drops = 0;
  readonly #dialer: Dialer;
  #connection: NatsConnection | undefined;
  #hasConnected = false;
  /**
   * A server without the stream's leader stays silent, so requests begin with a short timeout. It grows to fit a slow
   * link.
   */
  #requestMs = firstRequestMs;

  /** @throws QuorateError CONFIG */
  constructor(address: BucketAddress) {
    this.address = address;
    this.#dialer = new Dialer({ ...address.target, clock: systemClock, random: systemRandom });
  }

  /** The largest message that the server accepts. */
  get maxPayload(): number {
    return this.#connection?.info?.max_payload ?? 2 ** 20;
  }

  /** @param work may run several times. @throws QuorateError CONFIG, FORBIDDEN, UNAVAILABLE */
  async call<T>(work: (manager: JetStreamManager) => Promise<T>): Promise<T> {
    const untilMs = performance.now() + this.address.timeoutMs;
    const lastDrop = this.drops + maxDropsOfCall;
    for (;;) {
      try {
        this.#connection ??= (await this.#dialer.connect()).connection;
        this.#hasConnected = true;
        const timeout = Math.ceil(Math.max(pauseMs, Math.min(this.#requestMs, untilMs - performance.now())));
        return await work(await jetstreamManager(this.#connection, { timeout, checkAPI: false }));
      } catch (cause) {
        const isDropped = this.#connection?.isClosed() === true;
        if (isDropped) this.drops += 1;
        if (cause instanceof errors.TimeoutError) this.#requestMs *= 2;
        const error = this.#errorOf(cause as Error, isDropped);
        const isPassing = error.code === "UNAVAILABLE" && this.#hasConnected && this.drops < lastDrop;
        if (!isPassing || performance.now() + pauseMs >= untilMs) throw error;
        // A new connection discards the replies that are still on their way, and may reach a better server.
        await this.close();
        await sleep(pauseMs);
      }
    }
  }

  failure(code: ErrorCode, problem: string, cause?: unknown): QuorateError {
    const { bucket, target } = this.address;
    const message = `the bucket ${bucket} at ${target.servers.join(", ")} cannot be read: ${problem}. Nothing was written`;
    return new QuorateError(code, message, { cause });
  }

  async close(): Promise<void> {
    await this.#connection?.close();
    this.#connection = undefined;
  }

  #errorOf(cause: Error, isDropped: boolean): QuorateError {
    const failure = (code: ErrorCode, problem: string): QuorateError => this.failure(code, problem, cause);
    const advice = this.address.isTargetNamed === true ? "" : `. ${otherAccount}`;
    if (cause instanceof QuorateError) return failure(cause.code, cause.message.replace(/\.$/, ""));
    const denial = [cause, cause.cause].find((one) => one instanceof errors.PermissionViolationError);
    if (denial !== undefined) {
      const subjects = ["INFO", "MSG.GET"].map((call) => `$JS.API.STREAM.${call}.KV_${this.address.bucket}`);
      const needs = `The NATS user must publish to ${subjects.join(" and ")}, and subscribe to its inbox`;
      return failure("FORBIDDEN", `${denial.message}. ${needs}${advice}`);
    }
    // The library does not export the class of this error.
    if (cause.name === "JetStreamNotEnabled") {
      // A server that is starting has no responder yet.
      const code = this.drops > 0 ? "UNAVAILABLE" : "CONFIG";
      return failure(code, `${cause.message}${advice}`);
    }
    if (cause instanceof JetStreamApiError) {
      if (cause.code === JetStreamApiCodes.StreamNotFound)
        return failure("CONFIG", `this account has no KV bucket ${this.address.bucket}${advice}`);
      const code = cause.status >= 500 ? "UNAVAILABLE" : "CONFIG";
      return failure(code, `the server says "${cause.message}" (JetStream error ${cause.code})`);
    }
    if (isDropped)
      return failure(
        "UNAVAILABLE",
        "the server has closed the connection, and its log says why. Its max_pending must exceed 4/3 of the largest value",
      );
    const isLate = cause instanceof errors.TimeoutError;
    return failure("UNAVAILABLE", isLate ? "the bucket's leader does not answer within --timeout" : cause.message);
  }
}

/**
 * Runs the ring's quorum requests, with one actor for each. A crash of an actor fails only its own request. Source: riak_core "Quorum Requests",
 * `tanodb_write_fsm_sup`.
 */
import type { Actor } from "xstate";
import type { NodeName } from "#machines/protocol/identifiers";
import type { RingEnd, RingReply, RingRequest, VnodeCommand, VnodeReply } from "#machines/protocol/ring-messages";
import type { Clock, Log } from "#machines/protocol/ports";
import type { RingTerm } from "#machines/protocol/ring-key";
import type { Json } from "#machines/protocol/trace";
import { openPlacements, remainingOf } from "#machines/request/counting";
import { type RequestMachine, requestMachine } from "#machines/request/machine";
import type { RequestContext, RequestInput } from "#machines/request/types";
import { makeChart } from "../../runtime/actors.ts";
import type { Tracer } from "../../runtime/tracer.ts";

export interface RequestResult {
  readonly end: RingEnd;
  readonly replies: readonly RingReply[];
  readonly missing: readonly number[];
  readonly message: string;
}

export interface RingRequestsOptions {
  readonly self: NodeName;
  readonly clock: Clock;
  readonly log: Log;
  readonly tracer: Tracer;
  /** Request ids count up from here. The number differs in each boot, so that replies to an earlier boot match no request. */
  readonly firstReq: number;
  send(node: NodeName, command: VnodeCommand): void;
}

interface RunningRingRequest {
  readonly actor: Actor<RequestMachine>;
  readonly request: RingRequest;
  readonly cause: string;
  readonly ended: (result: RequestResult) => void;
  unfollow: () => void;
}

export class RequestSupervisor {
  readonly #options: RingRequestsOptions;
  readonly #open = new Map<number, RunningRingRequest>();
  readonly #machine: RequestMachine;
  #req: number;
  /** The number of requests in this boot, which is part of each actor's id. */
  #count = 0;

  constructor(options: RingRequestsOptions) {
    this.#options = options;
    this.#req = options.firstReq;
    // The actions are provided once for all requests, because `provide` costs more than running a request.
    this.#machine = requestMachine.provide({
      actions: {
        send: (_, { req, to }) => {
          const request = this.#open.get(req)?.request;
          if (request === undefined) return;
          const { op, bucket, key, value, stamp } = request;
          for (const { node, partition } of to) {
            options.tracer.ringMessage("vnodeCommand", () => {
              return { from: options.self, to: node, req, op, key: `partition ${partition}` };
            });
            options.send(node, { type: "vnodeCommand", req, partition, op, bucket, key, value, stamp });
          }
        },
      },
    });
  }

  get size(): number {
    return this.#open.size;
  }

  /** Starts a request. `ended` is called once, unless the supervisor is stopped first. */
  begin(
    request: RingRequest,
    input: Omit<RequestInput, "req" | "op">,
    cause: string,
    ended: (result: RequestResult) => void,
  ): void {
    const { clock, log, tracer, self } = this.#options;
    this.#req += 1;
    this.#count += 1;
    const req = this.#req;
    const id = `request:${self}#${this.#count}`;
    const actor = makeChart(this.#machine, {
      id,
      clock,
      input: { ...input, op: request.op, req },
      ended: () => this.#ended(req),
      crashed: (error) => {
        log.write("warn", "a ring request failed", { id, error: String(error) });
        this.#finish(req, { end: "failed", replies: [], missing: [], message: String(error) });
      },
    });
    const open: RunningRingRequest = { actor, request, cause, ended, unfollow: () => {} };
    this.#open.set(req, open);
    open.unfollow = tracer.followShortLived(id, "request", actor, (snapshot) =>
      formatForInspector((snapshot as { readonly context: RequestContext }).context),
    );
    tracer.causedBy(cause);
    tracer.ringMessage("request", () => {
      const { id: asked, op, key } = request;
      return { from: callerOf(cause), to: self, req: asked, op, key: textOf(key) };
    });
    actor.start();
    actor.send({ type: "begin" });
    tracer.causedBy("");
  }

  receive(from: NodeName, { req, partition, body }: VnodeReply): void {
    const open = this.#open.get(req);
    if (open === undefined) return;
    const { tracer, self } = this.#options;
    tracer.causedBy(open.cause);
    tracer.ringMessage("reply", () => ({ from, to: self, req, body: `${body.kind} of partition ${partition}` }));
    open.actor.send({ type: "reply", from, req, partition, body });
    this.#options.tracer.causedBy("");
  }

  /** Notifies the affected requests that the bus found no receiver for these commands. */
  undelivered(node: NodeName, commands: readonly VnodeCommand[]): void {
    const byReq = new Map<number, number[]>();
    for (const { req, partition } of commands) byReq.set(req, [...(byReq.get(req) ?? []), partition]);
    for (const [req, partitions] of byReq) {
      const open = this.#open.get(req);
      if (open === undefined) continue;
      this.#options.tracer.causedBy(open.cause);
      open.actor.send({ type: "nodeGone", node, partitions });
      this.#options.tracer.causedBy("");
    }
  }

  /** Stops all requests without a response. Their clients run into their own timeouts. */
  stop(): void {
    for (const { actor, unfollow } of this.#open.values()) {
      unfollow();
      actor.stop();
    }
    this.#open.clear();
  }

  #ended(req: number): void {
    const open = this.#open.get(req);
    if (open === undefined) return;
    const { context } = open.actor.getSnapshot();
    const { outcome, replies } = context;
    this.#finish(req, {
      end: outcome === "open" ? "failed" : outcome,
      replies,
      missing: outcome === "met" ? [] : openPlacements(context).map(({ partition }) => partition),
      message: "",
    });
  }

  #finish(req: number, result: RequestResult): void {
    const open = this.#open.get(req);
    if (open === undefined) return;
    this.#open.delete(req);
    open.unfollow();
    const { tracer, self } = this.#options;
    const { cause, request } = open;
    tracer.ringMessage("response", () => ({ from: self, to: callerOf(cause), req: request.id, code: result.end }));
    open.ended(result);
  }
}

/** Extracts the client from a trace cause of the form `<client>:<id>`. */
function callerOf(cause: string): string {
  return cause.slice(0, cause.lastIndexOf(":"));
}

function textOf(term: RingTerm): string {
  return typeof term === "string" ? term : term.atom;
}

/** Describes a request for the inspector: its preference list and the replies so far. It never includes a value. */
function formatForInspector(context: RequestContext): { readonly [key: string]: Json } {
  const { op, req, n, required, primaries, list, replies } = context;
  return {
    ...{ op, req, n, required, primaries, remaining: remainingOf(context) },
    preferenceList: list.map(({ partition, node, fallback }) => ({ partition, node, fallback })),
    replies: replies.map(({ partition, node, fallback, body }) => ({
      ...{ partition, node, fallback, kind: body.kind },
      ...(body.kind === "error" && { reason: body.reason }),
    })),
  };
}

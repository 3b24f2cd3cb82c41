/**
 * Remembers the results of XState's pure `transition` for the request chart, so that XState computes each step once for
 * all requests that take it. An actor for each request would cost more than the rest of the request together.
 *
 * Requests share their steps because the chart gets stand-ins for what it only passes on: the request's id, its timeout
 * and the values. Of the stamps, it gets only their order.
 */
import type { SnapshotFrom } from "xstate";
import { inertScope } from "#common/xstate-internals";
import type { Ring } from "#protocol/ring/ring";
import { stampOf, type VnodeBody } from "#protocol/ring/ring-messages";
import { compareStamps } from "#protocol/ring/ring-stamp";
import { type RequestMachine, requestMachine } from "#machines/request/machine";
import type { RequestContext, RequestEvent, RequestInput, RequestRepair, RequestSend } from "#machines/request/types";

export type RequestEffect =
  | { readonly type: "send"; readonly params: RequestSend }
  | { readonly type: "repair"; readonly params: RequestRepair }
  | { readonly type: "respond"; readonly params: { readonly context: RequestContext } }
  /** XState starts and cancels the timer of an `after` with these. No state of the chart has more than one. */
  | { readonly type: "xstate.raise"; readonly params: { readonly event: RequestEvent; readonly delay: number } }
  | { readonly type: "xstate.cancel" };

export interface RequestStep {
  readonly snapshot: SnapshotFrom<RequestMachine>;
  readonly effects: readonly RequestEffect[];
  /** The known following steps, by the name of their event. */
  readonly next: Map<string, RequestStep>;
}

export type ReplyEvent = Extract<RequestEvent, { type: "reply" }>;

/** A reply that the chart has counted. */
export interface RankedReply {
  readonly event: ReplyEvent;
  /** Ranks have the order of the stamps. */
  readonly rank: number;
}

/** The delay that stands for a request's own timeout. */
export const ownTimeout = Infinity;
const sharedReq = 0;
const noBytes = new Uint8Array();
/** A step takes about 2 KiB. Requests on 64 partitions need about 3,000, and further ones are computed each time. */
const maxSteps = 8192;
/** After this many computed steps all are forgotten, so that those of an earlier load make room. */
const maxComputed = 16 * maxSteps;

export class RequestSteps {
  readonly #first = new Map<string, RequestStep>();
  #ring: Ring | undefined;
  #former: Ring | undefined;
  #computed = 0;

  /** Returns the initial state of a request. */
  first(plan: Omit<RequestInput, "req" | "op">, op: RequestInput["op"]): RequestStep {
    const { ring, former, first, n, required, primaries, down } = plan;
    if (ring !== this.#ring || former !== this.#former || this.#computed >= maxComputed) {
      this.#first.clear();
      this.#computed = 0;
      this.#ring = ring;
      this.#former = former;
    }
    const name = `${op} ${first} ${n} ${required} ${primaries} ${down.join()}`;
    const known = this.#first.get(name);
    if (known !== undefined) return known;
    const input = { req: sharedReq, op, ring, former, first, n, required, primaries, down, timeoutMs: ownTimeout };
    return this.#compute(this.#first, name, (scope) => requestMachine.getInitialSnapshot(scope, input));
  }

  /** @param rank the result of `rankOf`, if the event is a reply. */
  after({ snapshot, next }: RequestStep, event: RequestEvent, rank: number): RequestStep {
    const name = nameOf(event, rank);
    const known = next.get(name);
    if (known !== undefined) return known;
    const shared = event.type === "reply" ? { ...event, req: sharedReq, body: standInFor(event.body, rank) } : event;
    return this.#compute(next, name, (scope) => requestMachine.transition(snapshot, shared, scope));
  }

  #compute(known: Map<string, RequestStep>, name: string, run: (scope: never) => RequestStep["snapshot"]): RequestStep {
    const effects: RequestEffect[] = [];
    const snapshot = run(
      inertScope(undefined, ({ type, params }) => void effects.push({ type, params } as RequestEffect)),
    );
    if (snapshot.status === "error") throw snapshot.error;
    const step = { snapshot, effects, next: new Map() };
    // A step grows with the number of vnodes, so a large one counts as several.
    this.#computed += Math.ceil(snapshot.context.n / 8);
    if (this.#computed <= maxSteps) known.set(name, step);
    return step;
  }
}

/** Returns a number that compares with the ranks of the earlier replies as the reply's stamp does with theirs. */
export function rankOf(body: VnodeBody, earlier: readonly RankedReply[]): number {
  const stamp = stampOf(body);
  if (stamp === null) return 0;
  let below = -Infinity;
  let above = Infinity;
  for (const { event, rank } of earlier) {
    const other = stampOf(event.body);
    if (other === null) continue;
    const order = compareStamps(stamp, other);
    if (order === 0) return rank;
    if (order > 0) below = Math.max(below, rank);
    else above = Math.min(above, rank);
  }
  if (below === -Infinity) return above === Infinity ? 0 : above - 1;
  return above === Infinity ? below + 1 : (below + above) / 2;
}

/** The name has all that the chart gets of an event. */
function nameOf(event: RequestEvent, rank: number): string {
  if (event.type === "nodeGone") return `nodeGone ${event.node} ${event.partitions.join()}`;
  if (event.type !== "reply") return event.type;
  const { from, partition, body, incomplete } = event;
  const content = body.kind === "error" ? body.reason : stampOf(body) === null ? "" : rank;
  return `${partition} ${from} ${body.kind} ${content}${incomplete === true ? " incomplete" : ""}`;
}

function standInFor(body: VnodeBody, rank: number): VnodeBody {
  const stamp = { ms: rank, count: 0, writer: "" };
  switch (body.kind) {
    case "ok":
      return body;
    case "found":
      return { kind: "found", value: noBytes, stamp };
    case "notFound":
      return { kind: "notFound", stamp: body.stamp && stamp };
    case "superseded":
      return { kind: "superseded", stamp };
    case "result":
      return { kind: "result", value: noBytes, stamp: body.stamp ? stamp : null };
    case "error":
      return { kind: "error", reason: body.reason, stamp: null };
  }
}

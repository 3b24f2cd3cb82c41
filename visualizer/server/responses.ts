/** Gives a response the ensemble and the operation of its request, which nodes up to 0.10.0 and the ring do not trace. */
import type { TraceRecord } from "#protocol/trace";
import { messageMachine } from "../history/active-state.ts";

const maxOpen = 10_000;

export class Responses {
  readonly #open = new Map<string, TraceRecord["data"]>();

  complete(record: TraceRecord): TraceRecord {
    const { machine, event, node, data } = record;
    if (machine !== messageMachine || (event !== "request" && event !== "response")) return record;
    const { ensemble, op, req, from, to } = data;
    const name = JSON.stringify([node, event === "request" ? from : to, req]);
    const asked = this.#open.get(name);
    this.#open.delete(name);
    if (event === "response")
      return asked === undefined || op !== undefined ? record : { ...record, data: { ...data, ...asked } };
    this.#open.set(name, { ...(ensemble !== undefined && { ensemble }), ...(op !== undefined && { op }) });
    const [oldest = ""] = this.#open.keys();
    if (this.#open.size > maxOpen) this.#open.delete(oldest);
    return record;
  }
}

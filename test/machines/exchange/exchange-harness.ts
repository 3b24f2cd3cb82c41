/** An exchange chart that is driven by hand: test/machines/exchange/machine*.test.ts. */
import { createActor } from "xstate";
import { exchangeMachine } from "#machines/exchange/machine";
import type { DeleteParams, ExchangeAsk, ExchangeInput } from "#machines/exchange/types";
import type { Views } from "#protocol/consensus/fact";
import type { LeafEntry, StoredObject } from "#protocol/consensus/object";
import type { ReplyBody } from "#protocol/messages";
import { treeHeight, type SegmentPage } from "#protocol/consensus/tree";
import { chartClock } from "#services/runtime/actors";
import { VirtualClock } from "#test/support/virtual-clock";

export const leaf = (key: string, seq = 1): LeafEntry => ({ key, ballot: { epoch: 1, seq }, hash: new Uint8Array(16) });
export const object = (key: string): StoredObject => ({ ...leaf(key), value: null, version: "v" });
/** An inner page with children 0 and 1, told apart by a byte. */
export const inner = (byte: number): Uint8Array => Uint8Array.from([0, 3, ...Buffer.alloc(32, byte)]);

export function make(input: Partial<ExchangeInput> = {}) {
  const clock = new VirtualClock();
  const asks: ExchangeAsk[] = [];
  const read: { readonly level: number; readonly indices: readonly number[] }[] = [];
  const stored: (readonly StoredObject[])[] = [];
  const deleted: DeleteParams[] = [];
  const machine = exchangeMachine.provide({
    actions: {
      ask: (_, ask) => void asks.push(ask),
      readPages: (_, { question }) => void read.push(question),
      store: (_, { objects }) => void stored.push(objects),
      deleteSurplus: (_, params) => void deleted.push(params),
    },
  });
  const views: Views = [["a", "b", "c"]];
  const actor = createActor(machine, {
    clock: chartClock(clock),
    input: {
      self: "a",
      ensemble: "demo",
      views,
      epoch: 5,
      sync: true,
      joined: [],
      trusted: true,
      damaged: [],
      timeoutMs: 1000,
      pages: 2,
      firstReq: 10,
      ...input,
    },
  });
  actor.start();
  const last = () => asks.at(-1) as ExchangeAsk;
  const reply = (from: string, body: ReplyBody, req = last().req, epoch = 5) =>
    actor.send({ type: "reply", from, req, epoch, body });
  const pages = (from: string, ...theirs: readonly Uint8Array[]) => reply(from, { kind: "pages", pages: theirs });
  const ownPages = (...ours: readonly Uint8Array[]) =>
    actor.send({ type: "pagesRead", answer: { kind: "inner", pages: ours } });
  const segmentsOf = (theirs: readonly Partial<SegmentPage>[]) =>
    theirs.map((page, n) => ({ index: read.at(-1)?.indices[n] ?? n, entries: [], ...page }));
  /** Descends to the first segment, the only one that differs. */
  const descend = (from: string) => {
    const differing = Uint8Array.from([0, 1, ...Buffer.alloc(16, 1)]);
    const other = Uint8Array.from([0, 1, ...Buffer.alloc(16, 2)]);
    for (let level = 0; level < treeHeight; level += 1) {
      pages(from, differing);
      ownPages(other);
    }
  };
  const segments = (
    from: string,
    theirs: readonly Partial<SegmentPage>[],
    ours: readonly Partial<SegmentPage>[] = [{}],
  ) => {
    const body = theirs.map((page) => ({ index: 0, entries: [], ...page }));
    reply(from, { kind: "segments", pages: body });
    actor.send({ type: "pagesRead", answer: { kind: "segments", pages: segmentsOf(ours) } });
  };
  return {
    clock,
    actor,
    asks,
    read,
    stored,
    deleted,
    last,
    reply,
    pages,
    ownPages,
    descend,
    segments,
    ready: (from: string, epoch = 5) => reply(from, { kind: "exchanging" }, last().req, epoch),
    refuse: (from: string) => reply(from, { kind: "nack", reason: "untrusted" }),
    verified: () => actor.send({ type: "upperVerified" }),
    objects: (from: string, objects: readonly StoredObject[], missing: readonly string[] = []) =>
      reply(from, { kind: "objects", trusted: true, objects, missing }),
    hold: (...keys: string[]) => actor.send({ type: "stored", keys }),
    state: () => actor.getSnapshot().value,
    context: () => actor.getSnapshot().context,
    reason: () => actor.getSnapshot().context.reason,
  };
}

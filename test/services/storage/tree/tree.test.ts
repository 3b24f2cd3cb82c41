// @module-tag slow
/** The tree against a plain map, and two trees against each other. Source: PROTOCOL P21. */
import { serialize } from "node:v8";
import fc from "fast-check";
import { describe, expect, it } from "vitest";
import {
  answered,
  type TreeAnswer,
  beginComparison,
  type Difference,
  nextQuestion,
  type Question,
} from "#machines/exchange/comparison";

import { isInnerPage, segmentCount, treeHeight, treeWidth } from "#protocol/consensus/tree";
import type { EnsembleIndex } from "#services/storage/index/ensemble-index";
import { segmentOf } from "#services/storage/tree/shape";
import { referenceTopHash } from "#test/support/reference-tree";
import { entryOf, indexOf, insert } from "../index/indexes.ts";

const isLocalOnly = ({ remote }: Difference): boolean => remote === null;
const isRemoteOnly = ({ local }: Difference): boolean => local === null;
const isDifferent = ({ local, remote }: Difference): boolean => local !== null && remote !== null;

function pagesOf(tree: EnsembleIndex, { level, indices }: Question): TreeAnswer {
  if (level === treeHeight) return { kind: "segments", pages: indices.map((index) => tree.segment(index)) };
  return { kind: "inner", pages: indices.map((index) => tree.pages.read(level, index)) };
}

interface Compared {
  readonly differences: Difference[];
  readonly answers: number;
  readonly bytes: number;
  readonly widest: number;
}

function compare(
  local: EnsembleIndex,
  ask: (question: Question) => TreeAnswer,
  batch = 64,
  pullsOnly = false,
): Compared {
  let state = beginComparison({ pullsOnly });
  const found: Compared["differences"] = [];
  let widest = 0;
  for (let question = nextQuestion(state, batch); question !== null; question = nextQuestion(state, batch)) {
    expect(question.indices.length).toBeLessThanOrEqual(batch);
    const step = answered(state, pagesOf(local, question), ask(question));
    // Plain data: it would survive any chart's context.
    state = structuredClone(step.state);
    widest = Math.max(
      widest,
      state.open.reduce((sum, { indices }) => sum + indices.length, 0),
    );
    found.push(...step.differences);
  }
  return { differences: found, answers: state.answers, bytes: state.bytes, widest };
}

const keysOf = (differences: readonly Difference[]): string[] => differences.map(({ key }) => key).sort();

describe("a tree", () => {
  // Few segments, so that keys share them: only the order of keys within one is left to the codec.
  const text = fc.oneof(fc.constantFrom("", "a", "aa", "b", "é", "～", "😀"), fc.string({ unit: "binary" }));
  const step = fc.record({
    kind: fc.constantFrom("insert" as const, "insert" as const, "remove" as const, "refresh" as const),
    key: text,
    seq: fc.integer({ min: 1, max: 5 }),
  });

  it("agrees with a map under any inserts, removals and refreshes; only its content counts", () => {
    fc.assert(
      fc.property(fc.array(step, { maxLength: 60 }), (steps) => {
        const tree = indexOf([]);
        const model = new Map<string, number>();
        for (const { kind, key, seq } of steps) {
          if (kind === "insert") {
            insert(tree, entryOf(key, seq));
            model.set(key, seq);
          } else if (kind === "remove") {
            tree.remove(key);
            model.delete(key);
          } else tree.pages.refresh(1);
        }
        for (const { key } of steps) {
          const seq = model.get(key);
          expect(tree.get(key)).toEqual(seq === undefined ? undefined : entryOf(key, seq));
        }
        const other = indexOf([...model].reverse().map(([key, seq]) => entryOf(key, seq)));
        expect([other.pages.topHash(), other.sum]).toEqual([tree.pages.topHash(), tree.sum]);
        expect(tree.pages.topHash()).toEqual(referenceTopHash([...model].map(([key, seq]) => entryOf(key, seq))));
      }),
    );
  });

  it("lists the keys of one segment by their UTF-8 bytes", () => {
    // Long enough a search gives keys that share a segment.
    const bySegment = new Map<number, string[]>();
    for (let n = 0; n < 20_000; n++) {
      const text = Buffer.from(entryOf(String(n)).hash).toString("base64");
      const key = n % 2 === 0 ? `～${text}` : `😀${text}`;
      const list = bySegment.get(segmentOf(key)) ?? [];
      bySegment.set(segmentOf(key), [...list, key]);
    }
    const shared = [...bySegment].filter(([, list]) => list.length > 1);
    expect(shared.length).toBeGreaterThan(50);
    for (const [segment, list] of shared) {
      const tree = indexOf(list.map((key) => entryOf(key)));
      const sorted = [...list].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
      expect(tree.segment(segment).entries.map(({ key }) => key)).toEqual(sorted);
      tree.remove(sorted[0] as string);
      expect(sorted.map((key) => tree.get(key)?.key)).toEqual([undefined, ...sorted.slice(1)]);
    }
  });

  it("spreads keys evenly over its segments", () => {
    const counts = new Uint32Array(treeWidth);
    for (let n = 0; n < 16_000; n++) {
      const segment = segmentOf(`key-${n}`);
      expect(segment).toBeLessThan(segmentCount);
      counts[segment >> 16] = (counts[segment >> 16] ?? 0) + 1;
    }
    for (const count of counts) expect(Math.abs(count - 1000)).toBeLessThan(200);
  });
});

describe("a comparison", () => {
  it("of 50 against 40 entries finds exactly the 10 differences, either way", () => {
    const fifty = indexOf(Array.from({ length: 50 }, (_, at) => entryOf(`k${at}`)));
    const forty = indexOf(Array.from({ length: 40 }, (_, at) => entryOf(`k${at}`)));
    const missing = Array.from({ length: 10 }, (_, at) => `k${40 + at}`).sort();
    const here = compare(fifty, (question) => pagesOf(forty, question));
    expect(keysOf(here.differences.filter(isLocalOnly))).toEqual(missing);
    expect(here.differences).toHaveLength(10);
    const there = compare(forty, (question) => pagesOf(fifty, question));
    expect(keysOf(there.differences.filter(isRemoteOnly))).toEqual(missing);
    expect(there.differences).toHaveLength(10);
  });

  it("through messages gives the same, in bytes and round trips of the differences times the height", () => {
    const entries = Array.from({ length: 5000 }, (_, at) => entryOf(`key ${at}`));
    const local = indexOf(entries);
    const batch = 64;
    for (const differing of [0, 1, 10, 100]) {
      const remote = indexOf(entries);
      for (let at = 0; at < differing; at++) insert(remote, entryOf(`key ${at * 37}`, 2));
      let wire = 0;
      let trips = 0;
      const remotely = compare(
        local,
        (question) => {
          trips += 1;
          const request = structuredClone(question);
          const reply = pagesOf(remote, request);
          wire += serialize(request).length + serialize(reply).length;
          return structuredClone(reply);
        },
        batch,
      );
      const inMemory = compare(local, (question) => pagesOf(remote, question), batch);
      expect(remotely).toEqual(inMemory);
      expect(remotely.differences.filter(isDifferent)).toHaveLength(differing);
      expect(remotely.answers).toBe(trips);
      const height = treeHeight + 1;
      expect(trips).toBeLessThanOrEqual(1 + differing * height);
      // Batches share round trips: far fewer than one a page.
      expect(trips).toBeLessThanOrEqual(1 + treeHeight * Math.ceil((2 * differing + 1) / batch) + 6 * height);
      const perPage = 2 + 16 * treeWidth;
      expect(remotely.bytes).toBeLessThanOrEqual(perPage * (1 + differing * height));
      expect(wire).toBeLessThanOrEqual((perPage + 400) * (1 + differing * height));
    }
  });

  it("remembers a bounded part, however many differences there are", () => {
    const none = indexOf([]);
    const many = indexOf(Array.from({ length: 20_000 }, (_, at) => entryOf(`key ${at}`)));
    const batch = 8;
    const found = compare(none, (question) => pagesOf(many, question), batch);
    expect(found.differences).toHaveLength(20_000);
    expect(found.widest).toBeLessThanOrEqual(batch * treeWidth * treeHeight);
    // Whoever only pulls has nothing to ask of an empty tree.
    expect(compare(many, (question) => pagesOf(none, question), batch, true)).toMatchObject({ answers: 1 });
  });

  it("of any trees finds exactly what is local only, remote only and different; after exchange, nothing", () => {
    const kind = fc.constantFrom("same", "local", "remote", "different");
    const model = fc.dictionary(fc.string({ unit: "grapheme", maxLength: 4 }), kind, {
      maxKeys: 60,
      noNullPrototype: true,
    });
    fc.assert(
      fc.property(model, fc.integer({ min: 1, max: 9 }), fc.boolean(), (kinds, batch, cut) => {
        const keys = Object.keys(kinds);
        const of = (...wanted: string[]) => keys.filter((key) => wanted.includes(kinds[key] as string));
        const local = indexOf(of("same", "local", "different").map((key) => entryOf(key)));
        const remote = indexOf(of("same", "remote").map((key) => entryOf(key)));
        for (const key of of("different")) insert(remote, entryOf(key, 2));
        // A peer may answer the first few pages only.
        const ask = (question: Question): TreeAnswer => {
          const answer = pagesOf(remote, question);
          return cut ? ({ ...answer, pages: answer.pages.slice(0, 2) } as TreeAnswer) : answer;
        };
        const { differences } = compare(local, ask, batch);
        expect(keysOf(differences.filter(isLocalOnly))).toEqual(of("local").sort());
        expect(keysOf(differences.filter(isRemoteOnly))).toEqual(of("remote").sort());
        expect(keysOf(differences.filter(isDifferent))).toEqual(of("different").sort());
        expect(keysOf(differences.filter((one) => !isLocalOnly(one)))).toEqual(of("remote", "different").sort());
        const pulled = compare(local, ask, batch, true).differences.filter((one) => !isLocalOnly(one));
        expect(keysOf(pulled)).toEqual(of("remote", "different").sort());
        for (const { remote: entry } of pulled) if (entry !== null) insert(local, entry);
        for (const { local: entry } of differences.filter(isLocalOnly)) if (entry !== null) insert(remote, entry);
        expect(compare(local, ask, batch).differences).toEqual([]);
        expect(local.pages.topHash()).toEqual(remote.pages.topHash());
      }),
    );
  });

  it("leaves the state as it is when an answer has no page, and knows bytes that are no page", () => {
    const state = beginComparison();
    expect(answered(state, { kind: "inner", pages: [new Uint8Array(0)] }, { kind: "inner", pages: [] }).state).toBe(
      state,
    );
    const page = indexOf([entryOf("a")]).pages.read(0, 0);
    expect([page, new Uint8Array(0)].every(isInnerPage)).toBe(true);
    expect([page.subarray(1), page.subarray(0, 2), new Uint8Array(2), new Uint8Array(1)].some(isInnerPage)).toBe(false);
  });
});

/** The order of an index's rows, against a sorted array. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { probeKey } from "#services/storage/index/row";
import { leafRows } from "#services/storage/index/sorted-rows";
import { entryOf, indexOf, insert } from "./indexes.ts";

const byBytes = (a: string, b: string): number => Buffer.compare(Buffer.from(a), Buffer.from(b));

it("keeps the order, and finds each position, while leaves split, merge and vanish", () => {
  // A small alphabet makes keys share prefixes, and be prefixes of each other.
  const key = fc
    .tuple(
      fc.constantFrom("", "tenant/orders/"),
      fc.string({ unit: fc.constantFrom("\0", "a", "b", "é", "😀"), maxLength: 6 }),
    )
    .map((parts) => parts.join(""));
  const keys = fc.array(key, { minLength: 2 * leafRows, maxLength: 5 * leafRows });
  const step = fc.record({ added: keys, isAscending: fc.boolean(), from: fc.nat(600), count: fc.nat(600) });
  const law = fc.property(fc.array(step, { minLength: 3, maxLength: 5 }), (steps) => {
    const index = indexOf([]);
    const { sorted, rows } = index;
    let model: string[] = [];
    for (const { added, isAscending, from, count } of steps) {
      for (const one of isAscending ? added.toSorted(byBytes) : added) insert(index, entryOf(one));
      model = [...new Set([...model, ...added])].sort(byBytes);
      for (const one of model.splice(from % 2 === 0 ? 0 : from, count)) index.remove(one);
      const found: string[] = [];
      for (let at = 0; at < sorted.end; at = sorted.after(at)) found.push(rows.key(sorted.rowAt(at)));
      expect(found).toEqual(model);
      const probes = added.slice(0, 40);
      const positions = probes.map((one) => sorted.seek(probeKey(one), 0));
      expect(positions.map((at) => (at === sorted.end ? undefined : rows.key(sorted.rowAt(at))))).toEqual(
        probes.map((one) => model.find((other) => byBytes(other, one) >= 0)),
      );
    }
  });
  fc.assert(law, { numRuns: 15 });
});

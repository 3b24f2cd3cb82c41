/** A leader's background reads are bounded, and none is lost. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { KeyRepairs } from "#services/consensus/leader/key-repairs";

it("reads every key that was added, at most 32 at a time, and none twice at once", () => {
  fc.assert(
    fc.property(fc.array(fc.nat(99).map(String), { maxLength: 300, size: "max" }), (keys) => {
      const running = new Map<string, () => void>();
      const read = new Set<string>();
      const repairs = new KeyRepairs({ defer: (run) => run() }, (key, done) => {
        expect([running.has(key), running.size < 32]).toEqual([false, true]);
        running.set(key, done);
        read.add(key);
      });
      for (const key of keys) repairs.add(key);
      for (const [key, done] of running) {
        running.delete(key);
        done();
      }
      expect(read).toEqual(new Set(keys));
    }),
  );
});

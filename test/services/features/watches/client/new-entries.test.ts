/** A watch's listing has each older entry once and in order, and ends however fast writers append keys. */
import fc from "fast-check";
import { expect, test } from "vitest";
import { newEntries } from "#services/features/watches/client/new-entries";

const prefix = fc.constantFrom("a", "b", "c", "d");

test("a listing ends while writers append two pages for each one that it reads", async () => {
  const existing = fc.uniqueArray(
    fc.tuple(prefix, fc.nat(99)).map((parts) => parts.join("")),
    { maxLength: 80, size: "max" },
  );
  const writers = fc.uniqueArray(prefix, { maxLength: 3 });
  const law = fc.asyncProperty(existing, writers, fc.boolean(), async (keys, prefixes, values) => {
    const entryOf = (key) => ({ key, version: "1", value: values ? Buffer.from(key) : null });
    const stored = [...keys];
    const pushed = [];
    let pages = 0;
    async function readPage({ start = "", end = "z" }, options) {
      const found = stored.filter((key) => key > options.after && key >= start && key < end).toSorted();
      const entries = found.slice(0, 5).map((key) => ({ ...entryOf(key), ...(!options.values && { value: null }) }));
      // A request with `start` reads one value, beside the other ones of its page.
      if (start === "") append();
      return { entries, next: found.length > 5 ? found[4] : "" };
    }
    function append() {
      expect((pages += 1)).toBeLessThan(2000);
      for (const name of prefixes.flatMap((one) => Array(10).fill(one))) {
        stored.push(`${name}5/${String(stored.length).padStart(6, "0")}`);
        pushed.push(entryOf(stored.at(-1)));
      }
    }
    const listed = [];
    for await (const page of newEntries({ after: "", last: "" }, { readPage, values, pushed })) listed.push(...page);
    const listedKeys = [...new Set([...keys, ...listed.map(({ key }) => key)])].toSorted();
    expect(listed).toEqual(listedKeys.map(entryOf));
  });
  await fc.assert(law, { seed: 1, numRuns: 40 });
});

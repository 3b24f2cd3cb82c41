/** Law: the pages of a history have each of its revisions once, whatever their size. */
import fc from "fast-check";
import { expect, it } from "vitest";
import { historyPage } from "#gateway/history-page";

it("pages of drawn histories", () =>
  fc.assert(
    fc.property(
      fc.array(fc.option(fc.nat(200)), { maxLength: 20 }),
      fc.integer({ min: 400, max: 900 }),
      (sizes, maxBytes) => {
        const revisions = sizes.map((size, atMs) =>
          size === null
            ? { type: "delete" as const, atMs }
            : { type: "put" as const, atMs, version: `1.${atMs}`, value: "x".repeat(size) },
        );
        const times: number[] = [];
        let cursor: string | null = null;
        do {
          const page = JSON.parse(historyPage("k", revisions, cursor, maxBytes));
          times.push(...page.revisions.map(({ atMs }: { atMs: number }) => atMs));
          ({ cursor } = page);
        } while (cursor !== null);
        expect(times).toEqual(sizes.map((_, at) => at));
      },
    ),
  ));

it.each(["zz", "!!", "-1", "99999", "1.2-", "end-x"])("the cursor %j is refused", (cursor) => {
  expect(() => historyPage("k", [], cursor, 1000)).toThrow(expect.objectContaining({ code: "INVALID_ARGUMENT" }));
});

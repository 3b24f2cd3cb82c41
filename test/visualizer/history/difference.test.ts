/** What a step has changed in a context. Source: docs/reference/INSPECTOR_PAGE.md, "What a step has changed". */
import fc from "fast-check";
import { expect, it } from "vitest";
import { toPlain } from "#visualizer/application/plain-data";
import { differences, unseenPaths } from "#visualizer/history/difference";

const changesOf = (before, after) => differences(toPlain(before), toPlain(after));
const todos = (length: number) => Array.from({ length }, (_, id) => ({ id, title: `Chore ${id}`, done: false }));

const leaf = fc.oneof(fc.nat(3), fc.boolean(), fc.constantFrom(null, "a", "b"));
const name = fc.constantFrom("id", "a", "b", "c");
const { value } = fc.letrec((tie) => ({
  value: fc.oneof({ maxDepth: 3 }, leaf, fc.array(tie("value"), { maxLength: 6 }), fc.dictionary(name, tie("value"))),
}));
const context = fc.dictionary(name, value).map((drawn) => JSON.parse(JSON.stringify(drawn)));

/** Rebuilds the later value from the earlier one and the rows, whose paths have only plain names. */
function patched(before, rows, path = "") {
  const own = rows.find((row) => row.path === path && !row.isItem);
  if (own !== undefined) return own.after;
  if (typeof before !== "object" || before === null) return before;
  if (!Array.isArray(before)) {
    const fields = ["id", "a", "b", "c"].map((key) => [key, patched(before[key], rows, path ? `${path}.${key}` : key)]);
    return Object.fromEntries(fields.filter(([, field]) => field !== undefined));
  }
  const item = (at: number, side: string) =>
    rows.find((row) => row.isItem && row.path === `${path}[${at}]` && row[side] !== undefined);
  const kept = before.filter((_, at) => item(at, "before") === undefined);
  const after = [];
  while (kept.length > 0 || item(after.length, "after") !== undefined) {
    const inserted = item(after.length, "after");
    after.push(inserted === undefined ? patched(kept.shift(), rows, `${path}[${after.length}]`) : inserted.after);
  }
  return after;
}

it("the rows turn the context before into the context after", () => {
  fc.assert(
    fc.property(context, context, (before, after) => {
      expect(patched(before, changesOf(before, after))).toEqual(after);
      expect([changesOf(before, before), unseenPaths(toPlain(before))]).toEqual([[], []]);
    }),
    { numRuns: 500 },
  );
});

it("an item that is inserted or removed is one row", () => {
  fc.assert(
    fc.property(fc.array(value, { maxLength: 12 }), value, fc.nat(), (list, item, place) => {
      const longer = list.toSpliced(place % (list.length + 1), 0, item);
      expect(changesOf({ list }, { list: longer })).toMatchObject([{ isItem: true, before: undefined }]);
      expect(changesOf({ list: longer }, { list })).toMatchObject([{ isItem: true, after: undefined }]);
    }),
  );
});

it("that also holds in a list that is cut, and beside an edit of another item", () => {
  fc.assert(
    fc.property(fc.integer({ min: 10, max: 80 }), fc.nat(7), fc.nat(7), (length, gone, edited) => {
      const list = todos(length);
      const shorter = list.toSpliced(gone, 1);
      expect(changesOf({ list: shorter }, { list })).toEqual([
        { path: `list[${gone}]`, after: list[gone], isItem: true },
      ]);
      const after = shorter.with(edited, { ...shorter[edited], done: true });
      const paths = changesOf({ list }, { list: after }).map(({ path }) => path);
      expect(paths.toSorted()).toEqual([`list[${gone}]`, `list[${edited}].done`].toSorted());
    }),
  );
});

it("a change beyond any bound is listed, or lies within a path that is named as unseen", () => {
  const wrappers = [
    (inner) => ({ inner }),
    (inner) => [inner],
    (inner) => [...todos(55), inner],
    (inner) => ({ ...Object.fromEntries(todos(210).map(({ id }) => [id, 0])), inner }),
  ];
  class Counter {
    #count: number;
    constructor(count: number) {
      this.#count = count;
    }
    read() {
      return this.#count;
    }
  }
  const leaves = [
    (n) => n,
    (n) => `${"x".repeat(600)}${n}`,
    (n) => ({ [`${"x".repeat(600)}${n}`]: 0 }),
    (n) => Uint8Array.of(n),
    (n) => () => n,
    (n) => new Counter(n),
    (n) => Object.assign(new TypeError("refused"), { status: n }),
    (n) => new Map([[{ id: n }, true]]),
    (n) => new URL(`http://localhost/${n}`),
    (n) => Object.defineProperty({}, "n", { get: () => n, enumerable: true }),
  ];
  fc.assert(
    fc.property(
      fc.array(fc.constantFrom(...wrappers), { maxLength: 9 }),
      fc.constantFrom(...leaves),
      (around, make) => {
        const [before, after] = [1, 2].map((n) =>
          toPlain({ other: 0, holder: around.reduce((inner, wrap) => wrap(inner), make(n)) }),
        );
        const paths = [...differences(before, after).map(({ path }) => path), ...unseenPaths(before, after)];
        expect(new Set(paths.map((path) => /^\w*/.exec(path)?.[0]))).toEqual(new Set(["holder"]));
      },
    ),
  );
});

it.each([
  [{ players: [{}, {}, {}] }, { players: [{}, {}, { role: "civil" }] }, ["players[2].role"]],
  [{ board: [null, null, null] }, { board: [null, "X", null] }, ["board[1]"]],
  [{ row: ["P", null, null] }, { row: [null, null, "P"] }, ["row[0]", "row[2]"]],
  [{ hosts: { "a.b": 1 } }, { hosts: { "a.b": 2 } }, ['hosts["a.b"]']],
  [{ list: todos(60) }, { list: todos(61) }, ["list.length"]],
  [{ hand: [] }, { hand: todos(13) }, ["hand"]],
])("names the paths of example %#", (before, after, paths) => {
  expect(changesOf(before, after).map(({ path }) => path)).toEqual(paths);
});

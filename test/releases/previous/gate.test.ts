/** The gate of the previous release's tests selects the right files, and excuses only what is listed. */
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { differences } from "./differences.mjs";
import { complaintsAbout } from "./judge.mjs";
import { followMoves, movedModuleOf, publicTestsIn, withoutRepeats } from "./selection.mjs";

const known = { file: "a.test.ts", test: "prints" };
const failed = { ...known, state: "failed" };

it("accepts a listed failure, and ignores the entries of files that have not run", () => {
  expect(complaintsAbout([failed], [known, { file: "b.test.ts", test: "other" }])).toEqual([]);
});

it.each([
  ["another failure in that file", [failed, { ...failed, test: "prints more" }]],
  ["the same name in another file", [failed, { ...failed, file: "b.test.ts" }]],
  ["a skipped test", [failed, { ...failed, test: "stores", state: "skipped" }]],
  ["a listed test that passes", [{ ...known, state: "passed" }]],
  ["an empty run", []],
])("refuses %s", (_, results) => {
  expect(complaintsAbout(results, [known])).toHaveLength(1);
});

it("a test that depends on speed may pass, and may fail only in the listed way", () => {
  const listed = [{ ...known, when: /progress/ }];
  expect(complaintsAbout([{ ...known, state: "passed" }], listed)).toEqual([]);
  expect(complaintsAbout([{ ...failed, errors: "progress" }], listed)).toEqual([]);
  expect(complaintsAbout([{ ...failed, errors: "exit code 1" }], listed)).toHaveLength(1);
});

it("each difference has an accepted kind and a reason", () => {
  const kinds = ["wrong result", "break", "wording", "internal", "speed"];
  expect(differences.filter(({ kind, reason }) => !kinds.includes(kind) || !reason)).toEqual([]);
});

it("selects tests of entries and commands, and none of internal parts", () => {
  const selected = publicTestsIn(join(import.meta.dirname, "../../.."));
  for (const name of ["actors/steps", "cli/commands/up.e2e", "system/docs/getting-started.e2e"])
    expect(selected).toContain(`test/${name}.test.ts`);
  for (const name of ["transport/codec", "services/consensus/reap-floor", "verification/gates/docs"])
    expect(selected).not.toContain(`test/${name}.test.ts`);
});

const old = {
  "package.json": JSON.stringify({ exports: { ".": { "quorate-source": "./api/entry.ts" } } }),
  "common/inner.ts": "",
  "test/a.test.ts": '/** Source: docs/README.md. */\nimport "#api/entry";\nimport { b } from "#test/b";\n',
  "test/b.ts": 'export { b } from "./c.ts";\nstart("program.mjs");\ncopy("fixtures/charts");\n',
  "test/c.ts": '// A comment.\nimport "#common/inner";\n',
  "test/program.mjs": "",
  "test/fixtures/charts/door.mjs": "",
  "test/other.ts": "",
};

/** A file whose text is undefined is missing. */
function treeWith(edits: Record<string, string | undefined> = {}): string {
  const tree = mkdtempSync(join(tmpdir(), "quorate-selection-"));
  onTestFinished(() => rmSync(tree, { recursive: true }));
  for (const [file, text] of Object.entries({ ...old, ...edits })) {
    mkdirSync(dirname(join(tree, file)), { recursive: true });
    if (text !== undefined) writeFileSync(join(tree, file), text);
  }
  return tree;
}

it.each(["a.test.ts", "b.ts", "c.ts", "program.mjs", "fixtures/charts/door.mjs"])(
  "runs an old test if %s has changed or is gone",
  (file) => {
    for (const text of ["changed();\n", undefined])
      expect(withoutRepeats(["test/a.test.ts"], treeWith(), treeWith({ [`test/${file}`]: text }))).toHaveLength(1);
  },
);

it("skips an old test if only comments and unrelated files have changed", () => {
  const edits = { "test/other.ts": "changed();\n", "test/c.ts": '/** Reworded. */\nimport "#common/inner";\n' };
  expect(withoutRepeats(["test/a.test.ts"], treeWith(), treeWith(edits))).toEqual([]);
});

it.each([
  ["skips an old test if it, its helper and a module have only moved", "", 0],
  ["runs an old test that has moved and changed", "changed();\n", 1],
])("%s", (_, addition, count) => {
  const tree = treeWith({ "test/a.test.ts": 'import {\n  c,\n} from "./c.ts";\nstart("../dist/main.js");\n' });
  const moves = new Map([
    ["test/a.test.ts", "test/system/a.test.ts"],
    ["test/c.ts", "test/support/c.ts"],
    ["common/inner.ts", "protocol/inner.ts"],
  ]);
  const root = treeWith({
    ...Object.fromEntries(Array.from(moves.keys(), (file) => [file, undefined])),
    "test/system/a.test.ts": `import { c } from "#test/support/c";\nstart("../../dist/main.js");\n${addition}`,
    "test/support/c.ts": 'import "#protocol/inner";\n',
  });
  expect(withoutRepeats(["test/a.test.ts"], tree, root, moves)).toHaveLength(count);
});

it("forwards a moved module whose folder is gone, and leaves the old tests' helpers alone", () => {
  const tree = treeWith({ "test/c.ts": 'import "#machines/protocol/ports";\n' });
  const moves = [
    ["machines/protocol/ports.ts", "protocol/ports.ts"],
    ["test/b.ts", "test/support/b.ts"],
  ] as const;
  followMoves(tree, new Map(moves));
  expect(movedModuleOf(tree, "test/a.test.ts")).toBeUndefined();
  expect(moves.map(([from]) => readFileSync(join(tree, from), "utf8"))).toEqual([
    'export * from "#protocol/ports";\n',
    old["test/b.ts"],
  ]);
});

it("runs an unchanged test whose helper reads the manual", () => {
  const tree = treeWith({ "test/c.ts": 'read("README.md");\n' });
  expect(withoutRepeats(["test/a.test.ts"], tree, tree)).toHaveLength(1);
});

it("excuses a missing internal module, but no missing entry", () => {
  expect(movedModuleOf(treeWith(), "test/a.test.ts")).toBeUndefined();
  expect(movedModuleOf(treeWith({ "common/inner.ts": undefined }), "test/a.test.ts")).toBe("#common/inner");
});

/** Chooses the tests of a release that stand for users' programs: those that need only public entries or commands. */
import { existsSync, mkdirSync, readdirSync, readFileSync, statSync, writeFileSync } from "node:fs";
import { dirname, join, posix } from "node:path";

/** These tests judge the repository and its own tools, or need the builds of further releases. */
const aboutTheProject =
  /^test\/(system\/|verification\/)?(bench|fixtures|gates|generated|models|mutation|platforms|procedures\/releases|releases|simulation|support)\/|planted/;
/** These tests find their way by the markup of the inspector's page, which no program reads. */
const ofThePage = /^test\/(visualizer\/|system\/acceptance\/inspector)/;
/** These tests call public entries and commands, and import internal modules only to prepare or observe them. */
const alwaysPublic = /^test\/(actors\/|gateway\/|(cli|coverage)\/.*\.e2e\.)/;
/** These modules are the command itself, the public class of errors, and means to find or watch a process. */
const harmless = ["#cli/program", "#common/errors", "#cli/up/nats-server", "#cli/input/process-identity"];
/** A helper that imports one of these assembles the product from its parts, which no program can do. */
const parts = /^#(simulation\/cluster|services\/(node|ring|storage|runtime|client\/client)|machines\/\w+\/machine)/;
/** Code that names a page or the folder of the manual may run its examples. */
const readsTheManual = /\bdocs\b|\.md\b/;

const read = (tree, file) => readFileSync(join(tree, file), "utf8");
const withoutComments = (source) => source.replaceAll(/^ *(?:\/\/.*|\/\*(?:(?!\*\/)[^])*\*\/)\n/gm, "");

const isFile = (tree, file) => statSync(join(tree, file), { throwIfNoEntry: false })?.isFile() === true;

const filesIn = (tree) =>
  readdirSync(join(tree, "test"), { recursive: true, encoding: "utf8" })
    .map((name) => `test/${name.replaceAll("\\", "/")}`)
    .filter((file) => isFile(tree, file));

const entriesOf = (tree) =>
  Object.values(JSON.parse(read(tree, "package.json")).exports).map((entry) =>
    entry["quorate-source"]?.replace(/^\.\/(.*)\.ts$/, "#$1"),
  );

const importsOf = (tree, file) =>
  Array.from(read(tree, file).matchAll(/^(?:import (?!type )|export [{*])[^;]*?"([#.][^"]+)";/gm), ([, name]) =>
    name.startsWith(".") ? posix.join(file, "..", name) : name.replace(/^#(test\/.*)/, "$1.ts"),
  );

/** Returns a test with its helpers as `files`, and the product's modules that they import as `modules`. */
function reachOf(tree, test) {
  const files = new Set([test]);
  const modules = new Set();
  for (const file of files)
    for (const name of importsOf(tree, file))
      if (name.startsWith("#")) modules.add(name);
      else if (name.startsWith("test/") && isFile(tree, name)) files.add(name);
  return { files: [...files], modules: [...modules] };
}

/** @param tree a directory with the release's `test/`, and with the current sources and package.json. */
export function publicTestsIn(tree) {
  const allowed = [...entriesOf(tree), ...harmless];
  const isPublic = (file) =>
    importsOf(tree, file).every((name) => !name.startsWith("#") || allowed.includes(name)) &&
    !reachOf(tree, file).modules.some((name) => parts.test(name));
  return filesIn(tree)
    .filter((file) => file.endsWith(".test.ts") && !aboutTheProject.test(file))
    .filter((file) => !ofThePage.test(file) || !reachOf(tree, file).files.includes("test/support/chromium.ts"))
    .filter((file) => alwaysPublic.test(file) || isPublic(file));
}

/**
 * Lets the old tests in `tree` find the internal modules that have moved, through a forwarding file at each former path.
 * @param moves the current path of each moved file, by its former path.
 */
export function followMoves(tree, moves) {
  for (const [from, to] of moves) {
    if (!to.endsWith(".ts") || [from, to].some((file) => /^(test|docs)\//.test(file))) continue;
    mkdirSync(dirname(join(tree, from)), { recursive: true });
    writeFileSync(join(tree, from), `export * from "#${to.slice(0, -".ts".length)}";\n`);
  }
}

/** Returns an internal module that an old test imports and that has moved, if there is one. No program can notice that. */
export function movedModuleOf(tree, test) {
  const entries = entriesOf(tree);
  return reachOf(tree, test).modules.find(
    (name) => !entries.includes(name) && !existsSync(join(tree, `${name.slice(1)}.ts`)),
  );
}

/**
 * Returns a file's code in a form that moves do not change. Each path starts at the root and goes through `follow`, so
 * `"./b.ts"` in test/a.ts equals `"#test/b"`. Imports lose their line breaks, which depend on the length of the path.
 */
function portableCodeOf(tree, file, follow) {
  return withoutComments(read(tree, file))
    .replaceAll(/^(?:import|export) (?:type )?\{[^}]*\}/gm, (names) => names.replaceAll(/,?\s*\}|\s/g, ""))
    .replaceAll(/(?<=["`])(?:#\w+\/|\.\.?\/)[\w./-]*/g, (path) =>
      follow(path.startsWith("#") ? `${path.slice(1)}.ts` : posix.join(file, "..", path)),
    );
}

/**
 * Leaves out the old tests that the checkout `root` runs in the same form: their code, helpers and fixtures are
 * unchanged apart from `moves`, and they read no page of the manual.
 */
export function withoutRepeats(tests, tree, root, moves = new Map()) {
  const isFixture = (file) => file.includes("/fixtures/");
  const current = (file) => moves.get(file) ?? file;
  const contentOf = (dir, file, follow = (path) => path) =>
    isFixture(file) ? readFileSync(join(dir, file), "latin1") : portableCodeOf(dir, file, follow);
  const changed = filesIn(tree).filter(
    (file) =>
      !existsSync(join(root, current(file))) || contentOf(tree, file, current) !== contentOf(root, current(file)),
  );
  // A test also reads or starts files by their paths, and copies whole folders of fixtures.
  const names = changed.flatMap((file) => [posix.basename(file), ...(/fixtures\/[^/]+/.exec(file) ?? [])]);
  const differs = (file) => {
    const code = withoutComments(read(tree, file));
    return changed.includes(file) || readsTheManual.test(code) || names.some((name) => code.includes(name));
  };
  return tests.filter((test) => reachOf(tree, test).files.some(differs));
}

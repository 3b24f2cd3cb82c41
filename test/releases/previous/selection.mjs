/** Chooses the tests of a release that stand for users' programs: those that need only public entries or commands. */
import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join, posix } from "node:path";

/** These tests judge the repository and its own tools, or need the builds of further releases. */
const aboutTheProject =
  /^test\/(bench|fixtures|gates|generated|platforms|procedures\/releases|releases|simulation|support)\/|planted/;
/** These tests call public entries and commands, and import internal modules only to prepare or observe them. */
const alwaysPublic = /^test\/(actors\/|gateway\/|(cli|coverage)\/.*\.e2e\.)/;
/** These modules are the command itself, the public class of errors, and means to find or watch a process. */
const harmless = ["#cli/program", "#common/errors", "#cli/up/nats-server", "#cli/input/process-identity"];
/** A helper that imports one of these assembles the product from its parts, which no program can do. */
const parts = /^#(simulation\/cluster|services\/(node|ring|storage|runtime|client\/client)|machines\/\w+\/machine)/;

/** @param tree a directory with the release's `test/`, and with a package.json. */
export function publicTestsIn(tree) {
  const read = (file) => readFileSync(join(tree, file), "utf8");
  const entries = Object.values(JSON.parse(read("package.json")).exports).map((entry) =>
    entry["quorate-source"]?.replace(/^\.\/(.*)\.ts$/, "#$1"),
  );
  const importsOf = (file) =>
    Array.from(read(file).matchAll(/^import (?!type )[^;]*?"([#.][^"]+)";/gm), ([, name]) =>
      name.startsWith(".") ? posix.join(file, "..", name) : name.replace(/^#(test\/.*)/, "$1.ts"),
    );
  const isPublic = (file) => {
    const reached = new Set(importsOf(file));
    if ([...reached].some((name) => name.startsWith("#") && ![...entries, ...harmless].includes(name))) return false;
    for (const name of reached)
      if (name.startsWith("test/") && existsSync(join(tree, name))) importsOf(name).forEach((one) => reached.add(one));
    return ![...reached].some((name) => parts.test(name));
  };
  return readdirSync(join(tree, "test"), { recursive: true, encoding: "utf8" })
    .map((name) => `test/${name.replaceAll("\\", "/")}`)
    .filter((file) => file.endsWith(".test.ts") && !aboutTheProject.test(file))
    .filter((file) => alwaysPublic.test(file) || isPublic(file));
}

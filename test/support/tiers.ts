/** Sorts the test files by their suffixes and their lines `@module-tag`. CONTRIBUTING.md, "Tests", explains both. */
import { readdirSync, readFileSync } from "node:fs";
import { join, sep } from "node:path";

export interface TestFile {
  readonly path: string;
  /** The tier says what the file may use. */
  readonly tier: "plain" | "sim" | "e2e";
  /** This step of the gate runs the file. `npm test` is the step `quick`. */
  readonly step: string;
  readonly tags: readonly string[];
}

/** The first of these tags that a file has replaces its default step. */
export const stepTags = ["quick", "slow", "sweeps", "repeats", "long"];

function defaultStep(path: string, tier: TestFile["tier"]): string {
  if (path.startsWith("test/system/platforms/")) return "installs";
  if (path.startsWith("test/system/procedures/releases/")) return "upgrades";
  if (tier === "plain") return "quick";
  const isOfCluster = /^test\/(actors|services|simulation|verification\/(availability|planted|scenarios))\//.test(path);
  return tier === "sim" && isOfCluster ? "sweeps" : "slow";
}

export function testFile(path: string): TestFile {
  const tier = (["sim", "e2e"] as const).find((suffix) => path.endsWith(`.${suffix}.test.ts`)) ?? "plain";
  const text = readFileSync(join(import.meta.dirname, "../..", path), "utf8");
  const tags = Array.from(text.matchAll(/^\/\/ @module-tag (\S+)/gm), ([, tag = ""]) => tag);
  return { path, tier, tags, step: stepTags.find((tag) => tags.includes(tag)) ?? defaultStep(path, tier) };
}

/** Lists the test files outside of the files and folders in `leftOut`. An editor's hidden files are no tests. */
export function testFiles(leftOut: readonly string[]): TestFile[] {
  return readdirSync(join(import.meta.dirname, ".."), { recursive: true, encoding: "utf8" })
    .map((name) => `test/${name.replaceAll(sep, "/")}`)
    .filter((path) => path.endsWith(".test.ts") && !path.includes("/."))
    .filter((path) => !leftOut.some((other) => `${path}/`.startsWith(`${other}/`)))
    .map(testFile);
}

/** Each row of docs/reference/LIMITS.md has a test in test/system/limits, which takes its figures and codes from that row. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";
import { projectFilesIn } from "#test/support/project-files";
import { limitsPage, rowsIn, tablesIn } from "../../system/limits/rows.ts";

const root = join(import.meta.dirname, "../../..");
/** The sources are searched, because some tests are defined only in the release run. */
const tested = projectFilesIn("test/system/limits")
  .filter((file) => file.endsWith(".test.ts"))
  .flatMap((file) => [...readFileSync(join(root, file), "utf8").matchAll(/^ *limit\("(.+)", async/gm)])
  .map(([, start = ""]) => start);

/** Returns the subjects that no test selects. A test selects the first row that begins with its text. */
function untestedIn(page: string): string[] {
  const subjects = rowsIn(page).map(({ subject }) => subject);
  const selected = new Set(tested.map((start) => subjects.findIndex((subject) => subject.startsWith(start))));
  expect(selected).not.toContain(-1);
  return subjects.filter((_, at) => !selected.has(at));
}

it("every row has a test", () => {
  expect(untestedIn(limitsPage)).toEqual([]);
});

it("no row of the table goes unread", () => {
  const lines = tablesIn(limitsPage).match(/^\|(?! Subject |---)/gm);
  expect(rowsIn(limitsPage)).toHaveLength(lines?.length ?? -1);
});

it("a new row without a test is found, even if it begins like another", () => {
  const row = "| bigint in a key | 8 bytes | `INVALID_ARGUMENT` |\n";
  expect(untestedIn(limitsPage.replace("\n## Many keys", `${row}$&`))).toEqual(["bigint in a key"]);
});

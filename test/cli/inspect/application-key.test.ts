/** The key that `quorate inspect --app` keeps. Source: docs/guides/INSPECTOR.md, "In a browser". */
import { chmodSync, mkdtempSync, rmSync, statSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { beforeEach, expect, it } from "vitest";
import { applicationKey } from "#cli/inspect/application-key";
import { isWindows, shownMode } from "#test/support/system";

let home: string;
let file: string;
let warnings: string;

beforeEach(() => {
  home = mkdtempSync(join(tmpdir(), "quorate-home-"));
  file = join(home, ".local/state/quorate/application-key");
  warnings = "";
  return () => rmSync(home, { recursive: true });
});

function key(renews = false): string {
  const env = { HOME: home, XDG_STATE_HOME: "relative" };
  return applicationKey({ env, out: () => undefined, err: (text) => void (warnings += text) }, renews);
}

it("stays in the user's folder, for its owner alone, until it is renewed", () => {
  const first = key();
  expect(key()).toBe(first);
  const renewed = key(true);
  expect(renewed).not.toBe(first);
  expect(key()).toBe(renewed);
  expect(statSync(file).mode & 0o777).toBe(shownMode(0o600));
  expect(warnings).toBe("");
});

it.for<[string, () => void]>([
  ["was open to other users", () => chmodSync(file, 0o644)],
  ["held no key", () => writeFileSync(file, "")],
])("is replaced if its file %s", ([problem, spoil], { skip }) => {
  skip(isWindows && problem.includes("other users"), "Windows has no permission bits");
  const first = key();
  spoil();
  const second = key();
  expect(second).not.toBe(first);
  expect(key()).toBe(second);
  expect(warnings).toContain(problem);
  expect(warnings).not.toContain(first);
});

it("lasts for one run if it cannot be saved, but a renewal then fails", () => {
  writeFileSync(join(home, ".local"), "");
  expect(key()).toHaveLength(30);
  expect(warnings).toContain("cannot be kept");
  expect(() => key(true)).toThrow(expect.objectContaining({ code: "CONFIG" }));
});

/** A restore adds access rules, and replaces none (docs/operations/BACKUPS.md). */
import { expect, it } from "vitest";
import { planAccess } from "#services/backup/restore-access";

const rights = (...write: string[]) => ({ read: [], write });

it("adds the rules of users who have none, and lets rights follow a renamed ensemble", () => {
  const saved = { ada: rights("old/a", "*"), same: rights("old/"), other: rights("*") };
  const present = { same: rights("new/"), other: rights("x/") };
  expect(planAccess(saved, present, (name) => name.replace("old", "new"))).toEqual({
    added: [["ada", rights("new/a", "*")]],
    kept: ["other"],
  });
});

/** A restore adds access rules, and replaces none (docs/operations/BACKUPS.md). */
import { expect, it } from "vitest";
import { applyAccess, planAccess } from "#services/backup/restore-access";
import { QuorateError } from "#common/errors";
import { wording } from "./jobs.ts";
import { Steps } from "./steps.ts";

const rights = (...write: string[]) => ({ read: [], write });

it("adds the rules of users who have none, and lets rights follow a renamed ensemble", () => {
  const saved = { ada: rights("old/a", "*"), same: rights("old/"), other: rights("*") };
  const present = { same: rights("new/"), other: rights("x/") };
  expect(planAccess(saved, present, (name) => name.replace("old", "new"))).toEqual({
    added: [["ada", rights("new/a", "*")]],
    kept: ["other"],
  });
});

it.each([
  ["FORBIDDEN", "FORBIDDEN"],
  ["INVALID_ARGUMENT", "CONFIG"],
] as const)("stops at a rule that fails with %s, and names the users who have none", async (cause, code) => {
  const steps = new Steps().fail("b", new QuorateError(cause, "refused"));
  const set = steps.of(
    (user: string) => user,
    async (_: string) => undefined,
  );
  const plan = { added: ["a", "b", "c"].map((user) => [user, rights()] as const), kept: [] };
  await expect(applyAccess(plan, set, wording)).rejects.toMatchObject({
    code,
    message: expect.stringMatching(
      /^refused\. All data is restored, but not the access rules of b, c\. They are in the first line/,
    ),
  });
  expect(steps.done).toEqual(["a", "b"]);
});

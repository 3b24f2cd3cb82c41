/** A request of the ring on the page, beside three node processes. It checks: visible in the inspector. */
import type { Page } from "playwright-core";
import { expect } from "vitest";
import type { QuorateClient } from "#api/client";
import { eventually } from "#test/support/cluster";
import { setFilter, showView } from "./views.ts";

/** A part of cluster.test.ts. It needs all three nodes. */
export async function followRingRequest(page: Page, client: QuorateClient): Promise<void> {
  await showView(page, "chart");
  await page.getByLabel("Machine", { exact: true }).selectOption("request");
  await page.getByRole("region", { name: "Requests" }).getByText("No request of the ring runs now").waitFor();
  await showView(page, "log");
  await setFilter(page, "machine:request");
  expect(await client.ring<number>("users").put("carol", 1, { w: 3 })).toHaveLength(3);
  const rows = page.locator("[data-log]");
  await rows.filter({ hasText: "waiting → stop" }).waitFor();
  const logged = (await rows.allInnerTexts()).toReversed();
  const places = ["init → prepare", "prepare → execute", "execute → waiting", "waiting → stop"];
  const at = places.map((place) => logged.findIndex((row) => row.includes(place)));
  expect(at).toEqual(at.toSorted((a, b) => a - b));
  expect(at).not.toContain(-1);

  // From the moment in which it was sent on: one reply more with each.
  await rows.filter({ hasText: "execute → waiting" }).getByRole("button").click();
  await page.locator('[data-request][data-remaining="3"]').waitFor();
  await expect.poll(() => page.locator("[data-partition]").count()).toBe(3);
  await expect.poll(() => page.locator('[data-reply="…"]').count()).toBe(3);
  const inside = page.getByLabel("steps inside states too");
  await inside.check();
  await setFilter(page, "machine:request event:reply");
  await rows.nth(3).waitFor();
  for (const remaining of [2, 1, 0]) {
    // Newest first; the topmost is the step to its end that the last reply brought about.
    await rows
      .nth(remaining + 1)
      .getByRole("button")
      .click();
    await page.locator(`[data-request][data-remaining="${remaining}"]`).waitFor();
    await expect.poll(() => page.locator('[data-reply="ok"]').count()).toBe(3 - remaining);
  }
  await inside.uncheck();
  await page.getByRole("button", { name: "Live", exact: true }).click();
  await showView(page, "sequence");
  await setFilter(page, "machine:messages");
  await page.locator('[data-arrow][data-label="put carol"]').first().waitFor();
  // Its own vnode's reply needs no arrow.
  await eventually(
    "replies and the answer are there",
    async () =>
      (await page.locator('[data-arrow][data-label^="ok of partition"]').count()) >= 2 &&
      (await page.locator('[data-arrow][data-label^="met"]').count()) === 1,
  );
}

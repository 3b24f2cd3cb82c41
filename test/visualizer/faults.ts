/** What is wrong with the look of a page. */
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { expect } from "vitest";

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

/** Texts with less than 11 pixels on the screen, and whether the page sticks out sideways. */
export function sizeFaults(page: Page): Promise<string[]> {
  return page.evaluate(`[...document.body.querySelectorAll("*")]
    .filter((one) => [...one.childNodes].some((node) => node.nodeType === 3) && one.getClientRects().length > 0)
    .filter((one) => parseFloat(getComputedStyle(one).fontSize) * (one.getScreenCTM?.().a ?? 1) < 11)
    .map((one) => "too small: " + one.textContent)
    .concat(document.documentElement.scrollWidth > document.documentElement.clientWidth ? ["too wide"] : [])`);
}

/** The same, and what axe finds by these rules, or by all. */
export async function faultsOf(page: Page, rules?: readonly string[]): Promise<string[]> {
  if (await page.evaluate("typeof axe === 'undefined'")) await page.evaluate(axe);
  const options = JSON.stringify({ resultTypes: ["violations"], runOnly: rules });
  const found = await page.evaluate<string[]>(
    `axe.run(document, ${options}).then(({ violations }) => violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ": " + html.slice(0, 160))))`,
  );
  return [...found, ...(await sizeFaults(page))];
}

/** If this folder is named, `checkLook` saves each width in both colour schemes there. */
export const screenshotFolder = process.env["QUORATE_SCREENSHOTS"];

/** Expects no fault on a dark phone and on a light desktop, and leaves the page as the latter. */
export async function checkLook(page: Page, name: string): Promise<void> {
  for (const [width, checked, other] of [
    [390, "dark", "light"],
    [1440, "light", "dark"],
  ] as const) {
    await page.setViewportSize({ width, height: 900 });
    // The page fits its chart again 150 ms after a resize. Only the pictures depend on that.
    if (screenshotFolder !== undefined) await page.waitForTimeout(400);
    for (const colorScheme of screenshotFolder === undefined ? [checked] : [other, checked]) {
      await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
      if (screenshotFolder === undefined) continue;
      await page.screenshot({ path: join(screenshotFolder, `${name}-${width}-${colorScheme}.png`) });
    }
    expect.soft(await faultsOf(page), `${name} at ${width}`).toEqual([]);
  }
}

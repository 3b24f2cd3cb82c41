/** How tests move about the page. */
import type { Page } from "playwright-core";

export async function showView(page: Page, view: string): Promise<void> {
  await page.locator(`[data-view="${view}"]`).press("Enter");
  await page.locator(`main.view-${view}`).waitFor();
}

export function setFilter(page: Page, text: string): Promise<void> {
  return page.locator("input.filter").first().fill(text);
}

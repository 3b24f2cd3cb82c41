/** A real browser for tests: Debian's Chromium, driven by playwright-core, with a fresh profile and no network of its own. */
import { type Browser, type BrowserContext, chromium } from "playwright-core";
import { chromiumTool, findTool } from "./tools.ts";

const flags = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

/** The browser's path, or undefined when there is none and global-setup.ts could not fetch one. */
export function findChromium(): string | undefined {
  return findTool(chromiumTool);
}

export const whyNoChromium = `no Chromium: ${chromiumTool.howToInstall}`;

export interface TestBrowser {
  readonly context: BrowserContext;
  close(): Promise<void>;
}

/** @throws when no browser is installed: ask `findChromium` first. */
export async function launchChromium(): Promise<TestBrowser> {
  const browser = await launchBrowser();
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  // The test's own limit is what ends a wait: a busy machine is slow.
  context.setDefaultTimeout(300_000);
  return { context, close: () => browser.close() };
}

/** For tests that need several pages which know nothing of each other. @throws when no browser is installed. */
export function launchBrowser(): Promise<Browser> {
  const executablePath = findChromium();
  if (executablePath === undefined) throw new Error(whyNoChromium);
  return chromium.launch({ executablePath, args: flags });
}

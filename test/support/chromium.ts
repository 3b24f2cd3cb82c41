/** A real browser for tests: Debian's Chromium, driven by playwright-core, with a fresh profile and no network of its own. */
import { execFileSync } from "node:child_process";
import { accessSync, constants } from "node:fs";
import { type Browser, type BrowserContext, chromium } from "playwright-core";

const flags = [
  "--no-sandbox",
  "--disable-gpu",
  "--disable-quic",
  "--no-first-run",
  "--disable-background-networking",
  "--disable-component-update",
  "--disable-sync",
];

const candidates = [
  process.env["CHROMIUM_BIN"] ?? "",
  // The same engine without windows: a page costs half as much.
  "/usr/bin/chromium-headless-shell",
  "/usr/bin/chromium",
  "/usr/bin/chromium-browser",
  "/usr/bin/google-chrome",
];

function find(): string | undefined {
  return candidates.find((path) => {
    try {
      if (path === "") return false;
      accessSync(path, constants.X_OK);
      return true;
    } catch {
      return false;
    }
  });
}

/** On a Debian-like CI machine the browser is fetched; nobody's own machine is changed by a test. */
function install(): void {
  if (process.env["CI"] === undefined || process.getuid?.() !== 0) return;
  const apt = (...args: string[]) => execFileSync("apt-get", args, { stdio: "ignore", timeout: 600_000 });
  try {
    apt("update", "-qq");
    apt("install", "-y", "-qq", "--no-install-recommends", "chromium-headless-shell", "fonts-dejavu-core");
  } catch {
    // Reported by whyNoChromium.
  }
}

/** The browser's path, or undefined when none can be had. */
export function findChromium(): string | undefined {
  if (find() === undefined) install();
  return find();
}

export const whyNoChromium =
  "no Chromium: install it (Debian: apt-get install chromium-headless-shell) or set CHROMIUM_BIN to a Chromium or Chrome";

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

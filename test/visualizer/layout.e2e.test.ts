// @module-tag repeats
/** Every view fits half a screen, two laptops and a phone. QUORATE_SCREENSHOTS names a folder for pictures. */
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createActor, createMachine } from "xstate";
import { durable } from "#api/actors";
import { connect } from "#api/client";
import { inspectActor } from "#api/inspector";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { findNatsServer } from "#test/support/cluster";
import { faultsOf, screenshotFolder, sizeFaults } from "./faults.ts";
import { startInspect } from "./inspect-process.ts";
import { claim } from "./long-names.ts";
import { startUp } from "./up-process.ts";
import { rewind, showView } from "./views.ts";

const windows = [
  { width: 960, height: 950 },
  { width: 1280, height: 720 },
  { width: 1366, height: 650 },
  { width: 390, height: 844 },
];

/**
 * Lists the controls that a click misses even after scrolling, and the side panes that hide a part of their content.
 * A chart is panned instead of scrolled, and the timeline's marks may overlap, because a list has them too.
 */
const unreachable = `(() => {
  const all = (selector) => [...document.querySelectorAll(selector)];
  const offsets = all("*").map((one) => [one, one.scrollLeft, one.scrollTop]);
  const missed = all("button, input, select, summary, a").filter((one) => {
    if (!one.checkVisibility() || one.closest(".chart, .marks")) return false;
    one.scrollIntoView({ block: "center", inline: "center" });
    const { x, y, width, height } = one.getClientRects()[0];
    return !one.contains(document.elementFromPoint(x + width / 2, y + height / 2));
  });
  for (const [one, left, top] of offsets) one.scrollTo(left, top);
  const clipped = all(".side > .pane").filter((one) => one.scrollHeight > one.clientHeight + 1 || one.scrollWidth > one.clientWidth + 1);
  return [...missed, ...clipped].map((one) => one.outerHTML.slice(0, 120));
})()`;

let browser: TestBrowser;
let page: Page;

const see = (selector: string): Promise<void> => page.locator(selector).first().waitFor();
const patiently = { timeout: 30_000 };

async function expectInView(selector: string): Promise<void> {
  const share = `new Promise((resolve) => new IntersectionObserver(([one]) => resolve(one.intersectionRatio))
    .observe(document.querySelector(${JSON.stringify(selector)})))`;
  await expect.poll(() => page.evaluate<number>(share), { ...patiently, message: selector }).toBeGreaterThan(0.98);
}

/** @param faults the check of the look. axe is slow, so it sees only the views that other tests do not show it. */
async function expectFit(name: string, faults = sizeFaults): Promise<void> {
  const label = `${name}-${page.viewportSize()?.width}`;
  await page.locator('[data-layout="pending"]').waitFor({ state: "detached" });
  if (screenshotFolder !== undefined) await page.screenshot({ path: join(screenshotFolder, `layout-${label}.png`) });
  expect.soft(await page.evaluate(unreachable), label).toEqual([]);
  expect.soft(await faults(page), label).toEqual([]);
}

/** A lower frame makes a chart open with less detail, so no pane may stand above or below it. */
async function expectChartOfFullHeight(): Promise<void> {
  const [chart, side, log] = await Promise.all(
    [".chart-pane", ".side", ".log"].map(async (selector) => (await page.locator(selector).boundingBox())!),
  );
  expect(chart.y).toBeCloseTo(side.y, 0);
  expect(chart.y + chart.height).toBeCloseTo(log.y + log.height, 0);
  await expectInView(".log");
}

async function inEachWindow(check: (isWide: boolean) => Promise<void>): Promise<void> {
  for (const [at, size] of windows.entries()) {
    await page.setViewportSize(size);
    await page.emulateMedia({ reducedMotion: "reduce", colorScheme: at % 2 === 0 ? "dark" : "light" });
    await check(size.width > 1000);
  }
}

async function expectReplayInView(name: string): Promise<void> {
  await rewind(page);
  for (let step = 0; step < 2; step += 1) await page.keyboard.press("ArrowRight");
  for (const part of [".player-bar", ".stage", ".narration"]) await expectInView(part);
  if (page.viewportSize()!.width > 1000) await expectInView('[data-transcript] [aria-current="step"]');
  await expectFit(name, faultsOf);
}

describe.skipIf(findNatsServer() === undefined || findChromium() === undefined)("the layout", () => {
  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.context.newPage();
  });
  afterAll(() => browser?.close());

  it("of an application with six actors", async () => {
    let url = "";
    for (let count = 0; count < 6; count += 1) {
      const actor = createActor(claim).start();
      const inspection = await inspectActor(actor, { port: 0 });
      onTestFinished(inspection.stop);
      actor.send({ type: "submitForIndependentAssessment" });
      url = inspection.url;
    }
    await inEachWindow(async (isWide) => {
      await page.goto(url);
      await see("[data-log]");
      if (isWide) await expectInView("[data-event]:last-child");
      if (isWide) await expectChartOfFullHeight();
      await expectFit("application", faultsOf);
      await page.getByRole("button", { name: "Replay" }).click();
      await expectReplayInView("application-replay");
      await page.locator('[data-view="sequence"]').click();
      await page.locator("[data-log] button").first().click();
      if (isWide) await expectInView("[data-detail] .headline-record");
      await expectFit("application-sequence");
    });
  });

  it.each([
    { width: 1280, height: 585 },
    { width: 1001, height: 599 },
    { width: 1000, height: 600 },
    { width: 390, height: 750 },
  ])("has a chosen step right above the log in $width × $height, where the whole page scrolls", async (size) => {
    const actor = createActor(claim).start();
    const inspection = await inspectActor(actor, { port: 0 });
    onTestFinished(inspection.stop);
    actor.send({ type: "submitForIndependentAssessment" });
    await page.setViewportSize(size);
    await page.goto(inspection.url);
    await page.locator("[data-log] button").first().click();
    await see("[data-detail]");
    const step = (await page.locator(".detail").boundingBox())!;
    const log = (await page.locator(".log").boundingBox())!;
    expect(Math.abs(log.y - step.y - step.height)).toBeLessThan(20);
  });

  it("shows a chosen step after the side panes were scrolled, and Tab follows the panes' order", async () => {
    const types = Array.from({ length: 14 }, (_, n) => `NEXT_TRACK_${n}`);
    const on = Object.fromEntries(types.map((type) => [type, ".busy"]));
    const context = { volume: 5, position: 0, track: "Intro" };
    const actor = createActor(createMachine({ context, on, initial: "idle", states: { idle: {}, busy: {} } })).start();
    const inspection = await inspectActor(actor, { port: 0 });
    onTestFinished(inspection.stop);
    actor.send({ type: types[0] });
    await page.setViewportSize({ width: 1366, height: 650 });
    await page.goto(inspection.url);
    await see("[data-log]");
    await page.evaluate(
      'document.querySelector(".side").scrollTop = document.querySelector(".actors").offsetHeight + 1',
    );
    await expect.poll(() => page.evaluate('document.querySelector(".side").scrollTop')).toBeGreaterThan(0);
    await page.locator("[data-log] button").first().click();
    await expectInView("[data-detail] .headline-record");
    await page.locator("[data-actor]").last().press("Tab");
    await expect.poll(() => page.locator(".detail :focus").count()).toBe(1);
  });

  it("of a source file", async () => {
    const { child, url } = startInspect([join(import.meta.dirname, "long-names.ts")]);
    onTestFinished(() => void child.kill());
    await page.goto(await url);
    await page.locator("[data-input]").first().click();
    await inEachWindow(async (isWide) => {
      if (isWide) await expectChartOfFullHeight();
      expect((await page.locator('[data-step="1"] .step-name').boundingBox())?.height).toBeLessThan(40);
      await expectFit("file", faultsOf);
    });
  });

  it("of a cluster", async () => {
    const up = await startUp();
    onTestFinished(up.stop);
    const client = await connect({ cluster: "demo", servers: up.servers, timeoutMs: 60_000 });
    onTestFinished(() => client.close());
    const store = client.ensemble("demo");
    for (let count = 0; count < 6; count += 1) await durable(claim, { store }).start(`${claim.id}-${count}`);
    await store.acquire(claim.id, { session: await store.session({ ttlMs: 3_600_000 }) });
    await page.goto(up.url);
    for (const [name, kind] of [
      ["Put a key", "put"],
      ["Kill the leader", "election"],
    ] as const) {
      await page.getByRole("button", { name, disabled: false }).click();
      await see(`[data-replay="${kind}"]`);
    }
    const contents = {
      nodes: "[data-placed-node]",
      chart: "[data-peer]",
      sequence: "[data-label]",
      log: "[data-log]",
      why: "[data-story]",
      keys: "[data-key]",
      locks: "[data-lock]",
      actors: '[data-census="6"]',
      controls: "[data-cut]",
      cluster: "[data-token]",
    };
    await inEachWindow(async () => {
      for (const [view, content] of Object.entries(contents)) {
        await showView(page, view);
        await see(content);
        await expectFit(view);
      }
      for (const kind of ["put", "election"]) {
        await page.locator(`[data-episode="${kind}"]`).first().click();
        await expectReplayInView(kind);
      }
      await expect
        .poll(() => page.locator("[data-token] text").allTextContents())
        .toContainEqual(expect.stringMatching(/n\d/));
    });
  });
});

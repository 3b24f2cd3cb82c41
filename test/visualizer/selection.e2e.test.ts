// @module-tag repeats
/** A selection changes only by the user's hand, and the page lists what the cluster has. Source: docs/guides/INSPECTOR.md. */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createActor, createMachine } from "xstate";
import { inspectActor } from "#api/inspector";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { faultsOf } from "./faults.ts";
import { startInspectedCluster } from "./memory-cluster.ts";
import { showView } from "./views.ts";

describe.skipIf(findChromium() === undefined)("the page", () => {
  let browser: TestBrowser;
  let page: Page;
  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.context.newPage();
  });
  afterAll(() => browser.close());

  const choice = (label: string) => page.getByLabel(label, { exact: true });

  it("offers no events of another actor when the chosen one has ended", async () => {
    const upload = createMachine({ id: "upload", on: { CANCEL: { actions: () => undefined } } });
    const states = { busy: { invoke: { id: "upload", src: upload }, on: { DONE: "idle" } }, idle: {} };
    const actor = createActor(createMachine({ id: "form", initial: "busy", on: { CANCEL: ".idle" }, states }));
    const { url, stop } = await inspectActor(actor, { port: 0, name: "form" });
    onTestFinished(stop);
    actor.start();
    await page.goto(url);
    await page.locator('[data-actor="form/upload"]').click();
    actor.send({ type: "DONE" });
    await page.locator('[data-actor="form/upload"]').waitFor({ state: "detached" });
    await expect.poll(() => page.locator("[data-event]").count()).toBe(0);
    await expect.poll(() => page.locator("main").innerText()).toContain("form/upload does not run");
    expect(await faultsOf(page)).toEqual([]);
    await page.locator('[data-actor="form"]').click();
    await page.getByRole("heading", { name: "Send an event to form" }).waitFor();
  });

  it("turns to no other lock when the chosen one is released", async () => {
    const { client, inspector } = await startInspectedCluster();
    const demo = client.ensemble("demo");
    const session = await demo.session({ ttlMs: 3_600_000 });
    await demo.acquire("backup", { session });
    const report = await demo.acquire("report", { session });
    await page.goto(inspector.url);
    await showView(page, "locks");
    await page.locator('[data-lock="report"] button').click();
    await report.release();
    await page.locator('[data-lock="report"]').waitFor({ state: "detached" });
    expect(await page.locator('[data-lock="backup"] button').getAttribute("aria-pressed")).toBe("false");
  });

  it("explains the elections of an ensemble after a keyspace or another machine was chosen", async () => {
    const { client, inspector } = await startInspectedCluster();
    await client.admin.ensureKeyspace("shop", { shards: 2 }, { timeoutMs: 300_000 });
    await page.goto(inspector.url);
    await showView(page, "chart");
    await choice("Machine").selectOption("manager");
    await showView(page, "why");
    expect.soft(await choice("Ensemble").inputValue()).toBe("demo");
    await showView(page, "keys");
    await choice("Ensemble").selectOption("shop");
    await showView(page, "why");
    expect(await choice("Ensemble").inputValue()).toBe("shop__shard0of2");
  });

  it("stays with the owner of any machine when its node dies", async () => {
    const { nodes, client, inspector } = await startInspectedCluster();
    await client.admin.ensureEnsemble("solo", { members: ["n3"] }, { timeoutMs: 300_000 });
    await page.goto(inspector.url);
    await showView(page, "chart");
    await choice("Machine").selectOption("supervisor");
    await choice("Ensemble").selectOption("solo");
    nodes.get("n3")!.kill();
    await page.locator('[data-node="n3"].gone').waitFor();
    expect(await choice("Ensemble").inputValue()).toBe("solo");
  });

  it("names a node in its header that died before the inspector saw it", async () => {
    const { nodes, inspector } = await startInspectedCluster();
    nodes.get("n3")!.kill();
    await page.goto(inspector.url);
    await page.locator('.gone[data-cell="peer demo n3"]').waitFor();
    await expect.poll(() => page.locator('[data-node="n3"].gone').count()).toBe(1);
  });
});

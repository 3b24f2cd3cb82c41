// @module-tag repeats
/**
 * The first screen says whether users get their work done, and real calls agree with it. The tests share one cluster of
 * processes. Source: docs/reference/INSPECTOR_PAGE.md, "The first screen". QUORATE_SCREENSHOTS names a folder for pictures.
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, onTestFinished, vi } from "vitest";
import { fromPromise, setup } from "xstate";
import { durable } from "#api/actors";
import { frequentElections } from "#services/node/election-findings";
import type { EnsembleClient, QuorateClient } from "#services/types/public-types";
import { findChromium, launchChromium } from "#test/support/chromium";
import { eventually, findNatsServer, ProcessCluster, putSurely } from "#test/support/cluster";
import { longTimeouts } from "#test/support/long-timeouts";
import { checkLook } from "./faults.ts";
import { startInspect } from "./inspect-process.ts";
import { showView } from "./views.ts";

const payment = setup({ actors: { charge: fromPromise(() => Promise.resolve()) } }).createMachine({
  id: "payment",
  initial: "charging",
  states: { charging: { invoke: { src: "charge", onDone: "paid" } }, paid: {} },
});

let cluster: ProcessCluster;
let client: QuorateClient;
let shop: EnsembleClient;
let page: Page;
const undo: (() => unknown)[] = [];
const errors: string[] = [];

const see = (selector: string, hasText: string | RegExp = ""): Promise<void> =>
  page.locator(selector, { hasText }).first().waitFor();
const seeHeadline = (tone: string, text: string): Promise<void> => see(`[data-health="${tone}"] .verdict`, text);

/** A node whose status is late also counts against the majority, so the headline alone does not show that n2 is full. */
async function seeRefusal(finding: string, headline: string): Promise<void> {
  await see(`[data-finding="${finding}"] button`, "n2");
  await seeHeadline("bad", headline);
}

/** Begins a fault of strained-host.cjs, and returns the function that ends it. */
function strain(node: string, fault: "hung" | "full" | "ballast"): () => void {
  const marker = join(cluster.directory, `${node}.${fault}`);
  const end = (): void => rmSync(marker, { force: true });
  writeFileSync(marker, "");
  onTestFinished(end);
  return end;
}

/** A handover is refused while its target still joins or copies, and another member can win the election. */
async function moveLeader(ensemble: string, to: string): Promise<void> {
  await vi.waitFor(() => client.admin.stepDown(ensemble, { to }), { timeout: 300_000 });
}

async function moveLeadersToN1(): Promise<void> {
  for (const ensemble of ["root", "shop"]) await moveLeader(ensemble, "n1");
}

/** Also expects that no remedy is cut off. */
async function checkScreen(name: string): Promise<void> {
  await checkLook(page, `first-${name}`);
  const cut = `[...document.querySelectorAll("[data-health] .link")].filter((one) => one.scrollWidth > one.clientWidth)`;
  await expect.poll(() => page.evaluate(`${cut}.map((one) => one.textContent)`)).toEqual([]);
}

describe.skipIf(findNatsServer() === undefined || findChromium() === undefined)("the first screen", () => {
  beforeAll(async () => {
    vi.stubEnv("QUORATE_SET", `${longTimeouts} memoryLimitBytes=${256 * 2 ** 20}`);
    vi.stubEnv("NODE_OPTIONS", `--require ${JSON.stringify(join(import.meta.dirname, "strained-host.cjs"))}`);
    cluster = await ProcessCluster.form(["n1", "n2", "n3"]);
    undo.push(() => cluster.stop());
    client = await cluster.client(60_000);
    await client.admin.ensureEnsemble("shop", { members: ["n1", "n2", "n3"] });
    await moveLeadersToN1();
    shop = client.ensemble("shop");
    const payments = durable(payment, { store: shop });
    await Promise.all(Array.from({ length: 150 }, (_, n) => payments.start(`p${n}`)));
    const inspector = startInspect(["--nats", cluster.url, "--cluster", cluster.name]);
    undo.push(() => inspector.child.kill("SIGKILL"));
    const browser = await launchChromium();
    undo.push(() => browser.close());
    page = await browser.context.newPage();
    page.on("pageerror", (error) => errors.push(String(error)));
    await page.goto(await inspector.url);
  });
  afterEach(() => {
    if (errors.length > 0) throw new Error(`the page has thrown:\n${errors.splice(0).join("\n")}`);
  });
  afterAll(async () => {
    for (const step of undo.toReversed()) await step();
    vi.unstubAllEnvs();
  });

  it("leads to the user's keys, without the internal ones of actors", async () => {
    const own = ["account", "actors/hepburn/films", "basket"];
    for (const key of own) await putSurely(shop, key, 1);
    await showView(page, "keys");
    await see('[data-key="basket"]', "--show-values");
    await expect.poll(() => page.locator("[data-key] th").allInnerTexts()).toEqual(own);
    await checkLook(page, "first-keys");
    await page.getByLabel("Prefix").fill("a");
    await page.locator('[data-key="basket"]').waitFor({ state: "detached" });
    await page.getByRole("button", { name: "Show them" }).click();
    await see('[data-key^="actors/payment/"]');
  });

  it("shows the jobs that wait, until a worker runs", async () => {
    await showView(page, "cluster");
    await seeHeadline("weak", "150 jobs are waiting");
    await checkScreen("worker");
    await page.getByRole("button", { name: "payment in shop: 150 jobs are waiting for a worker," }).click();
    await see('[data-census="150"]');
    const working = new AbortController();
    onTestFinished(() => working.abort());
    const payments = durable(payment, { store: shop });
    void payments.work({ signal: working.signal });
    await eventually("no job is due", async () => /^quorate_actors_due_jobs\S* 0$/m.test(await payments.metrics()));
    await showView(page, "cluster");
    await seeHeadline("good", "Healthy");
    const colours = `[...document.querySelectorAll(".node .dot, .card .lamp")].map((one) => getComputedStyle(one).backgroundColor)`;
    expect(new Set(await page.evaluate<string[]>(colours)).size).toBe(1);
  });

  it("shows a lagging replica, and then its hung disk", async () => {
    // The finding of the hung disk soon replaces that of the lag, so a page that has missed the lag gets another hang.
    const endHang = await eventually("the page names the lag", async () => {
      await moveLeadersToN1();
      await seeHeadline("good", "Healthy");
      const end = strain("n3", "hung");
      await putSurely(shop, "basket", 2);
      const headline = await page.locator("[data-health] .verdict", { hasText: /lagging|hung/ }).innerText();
      if (headline === "Working, with a lagging replica on n3") return end;
      end();
      return false;
    });
    await see('.behind[data-cell="peer shop n3"]', /lag [\d.]+ (s|min)/);
    await see('[data-cell="peer shop n2"]', "no lag");
    await checkScreen("lag");
    await seeHeadline("weak", "Working, with a hung disk on n3");
    await see('[data-finding="disk-hung"]', "Check its storage");
    await putSurely(shop, "basket", 4);
    await checkScreen("hung");
    endHang();
    await see('[data-cell="peer shop n3"]', "no lag");
  });

  it("shows frequent elections", async () => {
    for (let count = 0; count < frequentElections; count += 1) await moveLeader("shop", count % 2 === 0 ? "n2" : "n1");
    await seeHeadline("weak", "Frequent elections interrupt calls to shop");
    await see('[data-finding="frequent-elections"]', /shop has had \d+ elections/);
    await checkScreen("elections");
  });

  it("says that writes are refused only when a majority of the disks is full", async () => {
    strain("n3", "full");
    await seeHeadline("weak", "Working, with a full disk on n3");
    await putSurely(shop, "basket", 5);
    strain("n2", "full");
    await seeRefusal("disk-full", "Writes to shop are refused");
    await expect(shop.put("basket", 6)).rejects.toMatchObject({ code: "NO_SPACE" });
    await checkScreen("disks");
  });

  it("says that new keys are refused only when a majority has no memory left", async () => {
    strain("n3", "ballast");
    await seeHeadline("weak", "Working, with full memory on n3");
    await putSurely(shop, "coupon", 1);
    strain("n2", "ballast");
    await seeRefusal("memory-full", "New keys in shop are refused");
    await expect(shop.put("discount", 1)).rejects.toMatchObject({ code: "NO_SPACE" });
    await putSurely(shop, "account", 2);
    await checkScreen("memory");
    await page.locator('[data-finding="memory-full"] button', { hasText: "n3" }).click();
    await see('[data-placed-node="n3"] [data-memory="full"]');
    await checkLook(page, "first-memory-nodes");
  });
});

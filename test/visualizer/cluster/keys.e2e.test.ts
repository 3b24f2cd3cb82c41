/** The panes of a store, on real nodes. Source: docs/reference/INSPECTOR_PAGE.md. */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { putSurely } from "#test/support/cluster";
import { startInspectedCluster } from "../memory-cluster.ts";
import { showView } from "../views.ts";

describe.skipIf(findChromium() === undefined)("the page", () => {
  let browser: TestBrowser;
  let page: Page;
  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.context.newPage();
  });
  afterAll(() => browser?.close());

  const texts = (selector: string) => () => page.locator(selector).allTextContents();
  async function openKeys(values: Record<string, unknown>): Promise<void> {
    const { client, inspector } = await startInspectedCluster({ showValues: true, controls: true });
    for (const [key, value] of Object.entries(values)) await putSurely(client.ensemble("demo"), key, value);
    await page.setViewportSize({ width: 1024, height: 600 });
    await page.goto(`${inspector.url}#/c/test/e/demo?view=keys`);
  }
  async function call(operation: string, key: string, value: string, result: string) {
    await page.locator('[name="key"]').fill(key);
    await page.locator('[name="value"]').fill(value);
    await page.locator(`[data-operation="${operation}"]`).click();
    const cell = page.locator(`tr:first-child[data-result="${result}"] td`).nth(2);
    await cell.waitFor();
    return cell;
  }

  it("shows a long integer as it can be written back", async () => {
    await openKeys({ big: { id: 9007199254740993n } });
    await expect.poll(texts('[data-key="big"] .changed')).toEqual(['{"id":9007199254740993}']);
  });

  it("updates a key that was typed again with the version of its put", async () => {
    await openKeys({});
    await call("put", "alice", "1", "ok");
    await call("update", "alice", "2", "ok");
    await expect.poll(texts('[data-key="alice"] .changed')).toEqual(["2"]);
  });

  it("colours a failed call", async () => {
    await openKeys({});
    const colourOf = async (result: string) =>
      (await call("create", "alice", "1", result)).evaluate(
        (cell) => cell.ownerDocument.defaultView.getComputedStyle(cell).color,
      );
    expect(await colourOf("ok")).not.toBe(await colourOf("PRECONDITION_FAILED"));
  });

  it("leaves room for the results beside a long key", async () => {
    await openKeys({});
    const cell = await call("put", "k".repeat(300), "some words of a value", "ok");
    const table = await page.locator(".results").boundingBox();
    expect((await cell.boundingBox())!.width).toBeGreaterThan(table!.width / 4);
  });

  it("applies a prefix while it is paused", async () => {
    await openKeys({ alice: 1, bob: 2 });
    await expect.poll(texts("[data-key] th")).toEqual(["alice", "bob"]);
    await page.getByRole("button", { name: "Pause", exact: true }).click();
    await page.getByText("Paused: the list is not updated").waitFor();
    await page.getByLabel("Prefix").fill("b");
    await expect.poll(texts("[data-key] th")).toEqual(["bob"]);
  });

  it("has the messages and the locks of all shards of a keyspace", async () => {
    const { client, inspector } = await startInspectedCluster();
    await client.admin.ensureKeyspace("shop", { shards: 4 }, { timeoutMs: 300_000 });
    const [shop, names] = [client.keyspace("shop"), ["apple", "bread", "cheese", "dates"]];
    await page.goto(`${inspector.url}#/c/test/e/shop?view=locks`);
    await page.getByText("knows of no lock in use").waitFor();
    for (const name of names) await shop.put(name, 1);
    await showView(page, "sequence");
    for (const name of names) {
      await page.locator("input.filter").fill(name);
      await page.locator(`[data-label*="${name}"]`).first().waitFor();
    }
    const session = await shop.session({ ttlMs: 3_600_000 });
    for (const name of names) await shop.acquire(name, { session });
    await showView(page, "locks");
    await expect.poll(texts("[data-lock] strong")).toEqual(names);
  });
});

/** The panes of a store, on real nodes. Source: docs/reference/INSPECTOR_PAGE.md. */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { putSurely } from "#test/support/cluster";
import { faultsOf } from "../faults.ts";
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
  const field = (name: string) => page.locator(`[name="${name}"]`);
  const result = (code: string, hasText = "") => page.locator(`[data-result="${code}"]`, { hasText });
  async function openKeys(values: Record<string, unknown>, query = "") {
    const { client, inspector } = await startInspectedCluster({ showValues: true, controls: true });
    for (const [key, value] of Object.entries(values)) await putSurely(client.ensemble("demo"), key, value);
    await page.setViewportSize({ width: 1024, height: 600 });
    await page.goto(`${inspector.url}#/c/test/e/demo?view=keys${query}`);
    return client.ensemble("demo");
  }
  async function call(operation: string, key: string, value: string, code: string) {
    await field("key").fill(key);
    await field("value").fill(value);
    await page.locator(`[data-operation="${operation}"]`).click();
    await result(code, operation).waitFor();
    return result(code);
  }

  it("shows a lifetime, keeps it when the key is edited, and removes it on request", async () => {
    const demo = await openKeys({});
    await demo.put("lease", "v1", { ttlMs: 36_000_000 });
    await expect.poll(texts('[data-key="lease"] [data-expires]')).toEqual([expect.stringMatching(/^in [\d.]+ h$/)]);
    await page.locator('[data-key="lease"] button').click();
    await result("ok", "get lease").waitFor();
    await field("value").fill("v2");
    await field("value").press("Enter");
    await result("ok", "update lease").waitFor();
    expect(await demo.get("lease")).toMatchObject({ value: "v2", expiresInMs: expect.any(Number) });
    await field("lifetime").fill("forever");
    await field("lifetime").press("Enter");
    await page.locator("[data-stored]", { hasText: "expires never" }).waitFor();
  });

  it("opens a linked value whole and indented, and refuses its edit after somebody else's write", async () => {
    const order = { items: Array.from({ length: 30 }, (_, n) => ({ sku: `article-${n}` })) };
    const demo = await openKeys({ order }, "&key=order");
    await expect.poll(() => field("value").inputValue()).toBe(JSON.stringify(order, null, 2));
    for (const part of [field("key"), field("value"), page.locator("[data-stored]"), result("ok")]) {
      const { y, width, height } = (await part.boundingBox())!;
      expect({ isWide: width > 400, isInSight: y > 0 && y + height < 550 }).toEqual({ isWide: true, isInSight: true });
    }
    await demo.put("order", "theirs");
    await field("value").fill("mine");
    await field("value").press("Enter");
    await result("PRECONDITION_FAILED").waitFor();
    expect([await field("value").inputValue(), (await demo.get("order"))?.value]).toEqual(["mine", "theirs"]);
    expect(await faultsOf(page)).toEqual([]);
  });

  it("puts a new key on Enter, shows the spaces of its text, and has the put in the log", async () => {
    await openKeys({});
    await field("key").fill("pad");
    await field("value").fill('"  pad  "');
    await field("value").press("Enter");
    await result("ok", "put pad").waitFor();
    expect(await page.locator('[data-key="pad"] .changed').innerText()).toBe('"  pad  "');
    await showView(page, "log");
    await page.locator("[data-log]", { hasText: "demo put pad" }).waitFor();
  });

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

  it("applies a prefix while it is paused", async () => {
    await openKeys({ alice: 1, bob: 2 });
    await expect.poll(texts("[data-key] th")).toEqual(["alice", "bob"]);
    await page.getByRole("button", { name: "Pause", exact: true }).click();
    await page.getByText("Paused: the list is not updated").waitFor();
    await page.getByLabel("Prefix").fill("b");
    await expect.poll(texts("[data-key] th")).toEqual(["bob"]);
  });

  it("names the ensemble that has no locks, leads to the one that has, and pages through them", async () => {
    const { client, inspector } = await startInspectedCluster();
    await client.admin.ensureEnsemble("accounts", { members: ["n1", "n2", "n3"] }, { timeoutMs: 300_000 });
    const demo = client.ensemble("demo");
    const session = await demo.session({ ttlMs: 3_600_000 });
    await Promise.all(Array.from({ length: 51 }, (_, n) => demo.acquire(`job-${100 + n}`, { session })));
    await page.goto(`${inspector.url}#/c/test?view=locks`);
    await page.getByText("No lock is in use in accounts").waitFor();
    await page.locator("[data-elsewhere] button", { hasText: "demo" }).click();
    await page.getByRole("button", { name: "Next page" }).click();
    await expect.poll(texts("[data-lock] strong")).toEqual(["job-150"]);
    await page.getByLabel("Find a lock").fill("107");
    await expect.poll(texts("[data-lock] strong")).toEqual(["job-107"]);
    expect(await faultsOf(page)).toEqual([]);
  });

  it("has the messages and the locks of all shards of a keyspace", async () => {
    const { client, inspector } = await startInspectedCluster();
    await client.admin.ensureKeyspace("shop", { shards: 4 }, { timeoutMs: 300_000 });
    const [shop, names] = [client.keyspace("shop"), ["apple", "bread", "cheese", "dates"]];
    await page.goto(`${inspector.url}#/c/test/e/shop?view=locks`);
    await page.getByText("No lock is in use in shop").waitFor();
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

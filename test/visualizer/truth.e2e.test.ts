/**
 * What only a browser shows of the page's laws, on the built-in NATS server. The tests share one cluster, and the last
 * ones end it. Source: docs/reference/INSPECTOR_PAGE.md.
 */
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { createActor, createMachine } from "xstate";
import { inspectActor } from "#api/inspector";
import { distPath } from "#common/dist-path";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { faultsOf, screenshotFolder } from "./faults.ts";
import { startUp, type UpProcess } from "./up-process.ts";

describe.skipIf(findChromium() === undefined)("the page", () => {
  let up: UpProcess;
  let browser: TestBrowser;
  let page: Page;
  const errors: string[] = [];
  beforeAll(async () => {
    [up, browser] = await Promise.all([
      startUp({ bin: process.execPath, script: distPath("cli/up/builtin-nats/main.js") }),
      launchChromium(),
    ]);
    browser.context.on("weberror", (error) => errors.push(String(error.error())));
    page = await browser.context.newPage();
    await page.goto(up.url);
  });
  afterAll(async () => {
    await browser?.close();
    await up?.stop();
    if (errors.length > 0) throw new Error(`a page complained:\n${errors.join("\n")}`);
  });

  const see = (text: string | RegExp, selector = "body") => page.locator(selector, { hasText: text }).first().waitFor();
  const button = (name: string) => page.getByRole("button", { name, exact: true });
  const open = (view: string) => page.evaluate(`location.hash = "#/c/demo/e/demo${view}"`);
  const control = async (name: string): Promise<void> => {
    await page.locator(`[data-control="${name}"]`).click();
    await see(`Done: ${name}`);
  };

  async function checkLaptops(name: string): Promise<void> {
    for (const size of [
      { width: 1024, height: 600 },
      { width: 1366, height: 657 },
    ]) {
      await page.setViewportSize(size);
      if (screenshotFolder === undefined) continue;
      // The page fits its chart again 150 ms after a resize. Only the pictures depend on that.
      await page.waitForTimeout(1000);
      await page.screenshot({ path: join(screenshotFolder, `${name}-${size.width}.png`) });
    }
    expect(await faultsOf(page)).toEqual([]);
  }

  it("sends one event for a double click, takes one Tab for a list, and keeps the focus and a replay in sight", async () => {
    const own = await browser.context.newPage();
    onTestFinished(() => own.close());
    const sent: string[] = [];
    const actions = ({ event }: { event: { type: string } }) => void sent.push(event.type);
    const states = {
      open: { on: { COMPLETE: { target: "done", actions } } },
      done: { on: { DELETE: { target: "open", actions } } },
    };
    const invoke = ["a", "b", "c"].map((id) => ({ id, src: createMachine({ id }) }));
    const actor = createActor(createMachine({ id: "todo", initial: "open", invoke, states }));
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    actor.start();
    for (const type of ["COMPLETE", "DELETE"]) actor.send({ type });
    await own.setViewportSize({ width: 1024, height: 600 });
    await own.goto(url);
    await own.locator('[data-event="COMPLETE"]').click();
    await own.locator('[data-event="DELETE"]').hover();
    await own.mouse.down({ clickCount: 2 });
    await own.mouse.up({ clickCount: 2 });
    await own.locator('[data-actor="todo"]').press("ArrowDown");
    expect(await own.locator(":focus").getAttribute("data-actor")).toBe("todo/a");
    await own.keyboard.press("Tab");
    expect(await own.locator(":focus").getAttribute("data-event")).toBe("DELETE");
    expect(sent).toEqual(["COMPLETE", "DELETE", "COMPLETE"]);
    await own.keyboard.press("Enter");
    await own.locator("section.send:focus").waitFor();
    await own.getByRole("button", { name: "Replay", exact: true }).click();
    await own.locator(".replaying .transcript").waitFor();
    if (screenshotFolder !== undefined) await own.screenshot({ path: join(screenshotFolder, "application-1024.png") });
    expect((await own.locator(".replaying .stage").boundingBox())?.height).toBeGreaterThan(150);
  });

  it("never mixes two keys in its form, words each result truly, and has the key in its link", async () => {
    await open("?view=keys");
    const write = async (key: string, value: string, operation: string, result: string | RegExp): Promise<void> => {
      await page.locator('[name="key"]').fill(key);
      await page.locator('[name="value"]').fill(value);
      await page.locator(`[data-operation="${operation}"]`).click();
      await see(result, "[data-result]");
    };
    await write("alice", "1", "put", /put alice.*ok/);
    await write("big", "x".repeat(2 ** 22), "put", /INVALID_ARGUMENT.*Nothing was sent/);
    await write("nobody", "", "delete", "absent now");
    await write("note", "oops", "put", /put note.*ok/);
    await page.locator('[data-key="alice"] button').click();
    await see(/get alice.*ok/, "[data-result]");
    await see(/hidden/, "[data-stored]");
    expect(await page.locator('[name="value"]').inputValue()).toBe("");
    expect(await page.locator('[data-operation="update"]').isDisabled()).toBe(true);
    await page.getByLabel("Prefix").fill("al");
    await page.reload();
    await page.locator('[data-key="alice"]').waitFor();
    expect([await page.locator('[name="key"]').inputValue(), await page.locator("[data-key]").count()]).toEqual([
      "alice",
      1,
    ]);
  });

  it("shows the branches of a repair, and then equal trees side by side", async () => {
    await open("");
    await button("Write some keys").click();
    await see("Wrote 200 keys");
    // A wipe is refused until the other members have confirmed every write.
    await expect
      .poll(async () => {
        await button("Wipe a follower").click();
        await page.locator('dialog, [data-tried="false"]').first().waitFor();
        return page.locator("dialog").count();
      })
      .toBe(1);
    await page.locator('dialog [value="wipe"]').click();
    await page.locator('[data-replay="exchange"]').waitFor();
    await page.locator(".progress input").press("End");
    const counts = await page.locator('.branches [data-differs="true"]').allInnerTexts();
    expect(counts.reduce((sum, keys) => sum + Number(keys), 0)).toBe(202);
    await checkLaptops("repair");
    await button("Close the transcript").press("Enter");
    await page.locator("body :focus").waitFor();
    await open("/p/n1?view=chart");
    await see(/^tree([\da-f]{6})\1\1$/, '[data-fact="tree"]');
    await see(/held/, '[data-fact="lease"]');
    await checkLaptops("facts");
    await open("?view=chart&machine=exchange");
    await see(/The last repair, of n\d at .*, fetched 202 keys/);
  });

  it("kills one follower for a double click", async () => {
    await open("");
    await page.locator('[data-health="good"]').waitFor();
    await button("Kill a follower").click();
    await see(/Until you heal everything, n\d is dead/);
    await button("Kill a follower").hover();
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
    await button("Heal everything").click();
    await page.locator('[data-health="good"]').waitFor();
    await open("?view=log&f=%22was+killed%22");
    await see("was killed", "[data-note]");
    expect(await page.locator("[data-note]").count()).toBe(1);
  });

  it("says that a refused change of the network was not done", async () => {
    await open("?view=controls");
    await page.locator('[name="delay"]').fill("-5");
    await page.locator('[data-control="network"]').click();
    await see(/Not done: delayMs/);
    await page.locator('[name="delay"]').fill("0");
  });

  it("keeps the level of detail in its link, and says when a linked moment is gone", async () => {
    await open("?drawn=details&at=n1:gone:1");
    await see("no longer has that moment", "[data-notice]");
    await page.locator('[aria-pressed="true"]', { hasText: "Details" }).waitFor();
    await button("Overview").click();
    expect(page.url()).toMatch(/drawn=overview$/);
  });

  it("replays a put whose outcome is unknown", async () => {
    // The put must reach the leader before that has noticed the loss of its followers.
    await expect
      .poll(async () => {
        await open("");
        await button("Heal everything").click();
        await page.locator('[data-health="good"]').waitFor();
        await open("?view=controls");
        await page.locator('[name="drop"]').fill("100");
        await control("network");
        await open("");
        await button("Put a key").click();
        return page.locator('[data-replay="put"] h2').innerText();
      })
      .toContain("was not confirmed");
    await page.locator(".progress input").press("End");
    await see("The write may still take effect", ".narration");
    await button("Heal everything").click();
  });

  it("shows a dead cluster as last known after a reload, with the remedy that works", async () => {
    await open("?view=controls");
    for (const node of ["n1", "n2", "n3"]) await control(`kill ${node}`);
    await page.locator('[data-control="resume n1"]').click();
    await see("Not done: quorate up runs no process of n1");
    await open("");
    await page.reload();
    await see(/Heal everything.*last known/, "[data-notice]");
    await see("Nobody leads demo");
    expect(await page.locator("body").innerText()).not.toContain("Every ensemble has a leader");
    await checkLaptops("outage");
    const episode = await page.locator('[data-episode="put"]', { hasText: "not confirmed" }).first().boundingBox();
    expect(episode!.height).toBeLessThan(80);
    expect(await page.getByLabel("Ensemble", { exact: true }).inputValue()).toBe("demo");
    await button("Put a key").click();
    await see("A put to demo failed: n1, n2 and n3 are dead", "[data-episode]");
    await open("?view=why");
    await see(/n\d (leads|was elected to lead) demo/, ".why");
    await open("?view=log&f=%22was+killed%22+-n2");
    await expect
      .poll(async () => (await page.locator("[data-note] .whole").allInnerTexts()).slice(0, 2))
      .toEqual(["n3 was killed", "n1 was killed"]);
  });

  it("knows nothing without its inspector", async () => {
    await open("");
    await up.stop();
    await see("The leader is not known without the inspector");
    expect(await page.locator("body").innerText()).not.toMatch(/Nobody leads|has no leader|can vote/);
    expect(await page.locator("[data-leader]").count()).toBe(0);
  });
});

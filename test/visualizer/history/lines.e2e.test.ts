/** The panes show the same lines live, reloaded and recorded. Source: docs/reference/INSPECTOR_PAGE.md, "Look into the past". */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { catalogue } from "#machines/catalogue";
import { type Inspector, startInspector } from "#visualizer/server/server";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { startInspect } from "../inspect-process.ts";
import { clock, random, ScriptedBus, TracingNode } from "../support.ts";
import { useTool } from "../views.ts";

describe.skipIf(findChromium() === undefined)("the page", () => {
  let browser: TestBrowser;
  let inspector: Inspector;
  let page: Page;
  const bus = new ScriptedBus();
  const open = async (view: string, url = inspector.url): Promise<void> => {
    await page.goto("about:blank");
    await page.goto(`${url}#/c/demo/e/demo?${view}`);
  };
  const texts = (selector: string) => () => page.locator(selector).allTextContents();

  // An election and two puts lie before more entries than a new page is sent.
  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.context.newPage();
    const still = { ...clock, now: () => 0 };
    const machines = { peer: catalogue.peer };
    inspector = await startInspector({
      bus,
      clock: still,
      random,
      port: 0,
      machines,
      cluster: "demo",
      log: { write() {} },
    });
    await open("view=log");
    await page.locator('[data-connection="open"]').waitFor();
    const [n1, n2] = ["n1", "n2"].map((name) => new TracingNode(bus, catalogue.peer, name, ["probe.asking"])) as [
      TracingNode,
      TracingNode,
    ];
    const at = Date.now();
    const put = (key: string) =>
      n1.record({
        machine: "messages",
        actor: "messages:n1",
        event: "put",
        data: { from: "n2", to: "n1", ensemble: "demo", key },
      });
    for (const node of [n1, n2]) node.snapshot();
    n1.send([n1.record({ at, event: "early", before: ["prelead"], after: ["leading"] })]);
    n2.send([n2.record({ at: at - 10, event: "early", before: ["election"], after: ["prefollow"] })]);
    n1.send([put("alice1"), put("alice2")]);
    for (let round = 0; round < 700; round += 1)
      n1.send([put("bob"), n1.record({ event: "late", before: ["election"], after: ["probe.asking"] })]);
    n1.send([n1.record({ before: ["prelead"], after: ["leading"] }), put("carol1"), put("carol2"), put("carol3")]);
  });
  afterAll(async () => {
    await browser?.close();
    await inspector?.close();
  });

  it.each(["a link", "a recording"])("finds old lines in %s, in the order of time", async (source) => {
    let url = inspector.url;
    if (source === "a recording") {
      await open("view=log");
      const [download] = await Promise.all([page.waitForEvent("download"), useTool(page, "Save recording")]);
      const played = startInspect(["--recording", await download.path()]);
      onTestFinished(() => void played.child.kill("SIGTERM"));
      url = await played.url;
    }
    await open("view=log&f=early", url);
    await expect.poll(texts("[data-log] .way")).toEqual(["demo prelead → leading", "demo election → prefollow"]);
    await open("view=sequence&f=alice", url);
    await expect.poll(texts(".seq-label")).toEqual(["put alice1", "put alice2"]);
  });

  it.each([
    ["log", "steps inside states too"],
    ["sequence", "heartbeats"],
    ["sequence", "every machine"],
  ])("has the box of %s, %s, in its link", async (view, name) => {
    await open(`view=${view}`);
    await page.getByRole("checkbox", { name }).check();
    await page.reload();
    expect(await page.getByRole("checkbox", { name }).isChecked()).toBe(true);
  });

  it("steps through the rows of the sequence, with the timeline and with the arrow keys", async () => {
    await open("view=sequence&f=carol");
    await page.locator('[data-label="put carol3"]').click();
    await page.locator('.chosen[data-label="put carol3"]').waitFor();
    await page.keyboard.press("ArrowUp");
    expect(await page.locator(":focus").getAttribute("data-label")).toBe("put carol2");
    await page.getByRole("button", { name: "Step back" }).click();
    await expect.poll(texts(".seq-row .chosen .seq-label")).toEqual(["put carol2"]);
  });

  it("goes from mark to mark with the arrow keys", async () => {
    await open("view=log");
    const marks = page.getByLabel("Go to a mark");
    await marks.locator("option").nth(2).waitFor({ state: "attached" });
    for (const place of [1, 2]) {
      const before = page.url();
      await marks.press("ArrowDown");
      await expect.poll(() => page.url()).not.toBe(before);
      await expect.poll(() => marks.inputValue()).toBe(await marks.locator("option").nth(place).getAttribute("value"));
    }
  });

  it("says in Locks that a linked moment is gone", async () => {
    await open("view=locks&at=n1:gone:1");
    await expect.poll(texts("[data-notice]")).toEqual([expect.stringContaining("no longer has that moment")]);
  });

  it("names the remedy for a lost NATS server that nothing starts again", async () => {
    await open("view=log");
    await page.locator('[data-connection="open"]').waitFor();
    bus.emit((events) => events.status?.("disconnected"));
    await expect
      .poll(texts("[data-notice]"))
      .toEqual([expect.stringContaining("stop that command and start it again")]);
  });
});

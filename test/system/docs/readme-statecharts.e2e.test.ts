/** The statechart of the README is drawn, tested and inspected as printed. */
import { afterAll, beforeAll, expect, it, onTestFinished } from "vitest";
import { findChromium, launchChromium } from "#test/support/chromium";
import { blocksOf, PrintedPage } from "#test/support/printed";

const blocks = ["README.md", "docs/guides/INSPECTOR.md"].flatMap(blocksOf);
const blockWith = (part: string): string =>
  blocks.find(({ text }) => text.includes(part))?.text ?? expect.unreachable(`no block has ${part}`);
const unindented = (text: string): string => text.replaceAll(/^ +/gm, "");
let page: PrintedPage;

beforeAll(async () => {
  page = await PrintedPage.open([
    ["quorate inspect", "inspector  http"],
    ["env INSPECTOR=", ""],
  ]);
  page.save("door.mjs", blockWith("export const door"));
});
afterAll(() => page.close());

it("the commands draw the machine, and write the test that is shown", async () => {
  await page.run(blockWith("quorate draw").replaceAll("npx ", ""));
  expect(page.read("door.svg")).toContain("unlock");
  await page.run(blockWith("quorate coverage").replaceAll("npx ", ""));
  expect(unindented(page.read("test/door.coverage.test.mjs"))).toContain(unindented(blockWith("startChart")));
});

it.skipIf(findChromium() === undefined)("an application connects through Stately's client", async () => {
  page.save("stately.mjs", blockWith("createWebSocketInspector"));
  await page.run("quorate inspect --app");
  const [url = "", server] = page.outputOf("--app").match(/\w+:\/\/\S+/g) ?? [];
  await page.run(`env INSPECTOR='${server}' node stately.mjs`);
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const shown = await browser.context.newPage();
  await shown.goto(url);
  await shown.locator('.on[data-state="locked"]').waitFor();
  await expect.poll(() => shown.locator("[data-actor] strong").allInnerTexts()).toEqual(["door"]);
});

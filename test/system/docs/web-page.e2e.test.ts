/** The recipe of docs/guides/COVERAGE.md for web pages, as printed: it passes on the page that it is for, and finds what is broken in others. */
import { readFileSync, rmSync, writeFileSync } from "node:fs";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type Browser, type Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { planTests, runPath, type Model, type Plan, type Sut } from "#coverage/coverage";
import { makeProject } from "#test/coverage/project";
import { findChromium, launchBrowser } from "#test/support/chromium";
import { describeLong } from "#test/support/long";
import { blocksOf } from "#test/support/printed";

const html = readFileSync(join(import.meta.dirname, "../../../docs/examples/checkout.html"), "utf8");

/** Written before anybody knew which of them the tests find: what stands in the page, and what in the broken one. */
const bugs = {
  "back leads to the wrong step": [`Back: () => show("address")`, `Back: () => show("cart")`],
  "any text is an email address": [
    String.raw`/^\S+@\S+$/.test(element("email").value)`,
    `element("email").value !== ""`,
  ],
  "refused payments are not counted": ["refusals += 1;", ""],
  "a timer goes on when its step is left": ["clearTimeout(timer);", ""],
  "one can pay twice": [`show("paying");`, `element("paying").hidden = false;`],
} as const;

let directory: string;
let server: Server;
let browser: Browser;
let checkoutModel: Model;
let onPage: (page: Page) => Sut;

/**
 * The recipe gives a page five seconds, so a slow machine would look like a fault. This page changes at once, except after a payment. So here
 * nothing has a time limit, and what is not there at once is a failure.
 */
function withoutTimeLimits(page: Page, force: boolean): Sut {
  const getByRole = page.getByRole.bind(page);
  page.setDefaultTimeout(0);
  page.setDefaultTimeout = () => undefined;
  page.getByRole = (...args) => {
    const locator = getByRole(...args);
    const click = locator.click.bind(locator);
    locator.waitFor = async (options) => {
      if ((await locator.isVisible()) === (options?.state === "hidden")) throw new Error("locator is not as expected");
    };
    locator.click = () => locator.waitFor().then(() => click({ force }));
    return locator;
  };
  const sut = onPage(page);
  return {
    ...sut,
    settle: async (...args) => {
      await sut.settle?.(...args);
      await getByRole("heading", { name: "One moment" }).waitFor({ state: "hidden" });
    },
  };
}

/** What the first path that fails says; empty if all pass. Each page has a browser profile and a clock of its own. */
async function firstFailure(plan: Plan, bug: keyof typeof bugs | ""): Promise<string> {
  const { port } = server.address() as AddressInfo;
  const context = await browser.newContext({ baseURL: `http://127.0.0.1:${port}/${encodeURIComponent(bug)}/` });
  try {
    // Only the right page checks that each button stands still and is not covered: that takes frames.
    const sut = withoutTimeLimits(await context.newPage(), bug !== "");
    for (const path of plan.tests) await runPath(plan, path, sut);
    return "";
  } catch (error) {
    return (error as Error).message.replace(/: locator.*/, "");
  } finally {
    await context.close();
  }
}

describe.skipIf(findChromium() === undefined)("docs/guides/COVERAGE.md: a real web page", () => {
  beforeAll(async () => {
    directory = await makeProject();
    for (const { info, text } of blocksOf("docs/guides/COVERAGE.md")) {
      const name = info.split(" ")[1] ?? "";
      if (name.startsWith("checkout.")) writeFileSync(join(directory, name), text);
    }
    const load = (name: string): Promise<unknown> => import(/* @vite-ignore */ join(directory, name));
    ({ checkoutModel } = (await load("checkout.mjs")) as { checkoutModel: Model });
    ({ onPage } = (await load("checkout.page.mjs")) as { onPage: (page: Page) => Sut });
    server = createServer(({ url = "" }, answer) => {
      const [right, wrong] = bugs[decodeURIComponent(url.split("/")[1] ?? "") as keyof typeof bugs] ?? ["", ""];
      answer.setHeader("content-type", "text/html").end(html.replace(right, wrong));
    });
    await new Promise<void>((resolve) => void server.listen(0, "127.0.0.1", resolve));
    browser = await launchBrowser();
  });
  afterAll(async () => {
    await browser.close();
    server.close();
    rmSync(directory, { recursive: true });
  });

  it("passes on the page, with everything covered", async () => {
    const plan = planTests(checkoutModel, { maxSteps: 10 });
    for (const { ratio } of plan.coverage.criteria) expect(ratio).toBe(1);
    expect(await firstFailure(plan, "")).toBe("");
  });

  it("has a shorter plan for states and transitions alone", () => {
    const stepsOf = (options: object): number => planTests(checkoutModel, { ...options, maxSteps: 10 }).steps;
    expect(stepsOf({ cover: ["states", "transitions"] })).toBeLessThan(stepsOf({}));
  });

  it("finds a fault, and says which steps lead there", async () => {
    const failure = await firstFailure(planTests(checkoutModel, { maxSteps: 10 }), "any text is an email address");
    expect(failure).toBe('order, send:wrong: it does not look like "address"');
  });

  describeLong(() => {
    it(
      "finds four of the five faults, the fifth when time passes in each state, and says which steps lead there",
      { timeout: 600_000 },
      async () => {
        for (const [right] of Object.values(bugs)) expect(html).toContain(right);
        const plan = planTests(checkoutModel, { maxSteps: 10 });
        const names = Object.keys(bugs) as (keyof typeof bugs)[];
        const found: [string, string][] = [];
        for (const name of names) found.push([name, await firstFailure(plan, name)]);
        const patient = planTests({ ...checkoutModel, waits: [600_000] }, { maxSteps: 10 });
        expect(Object.fromEntries(found)).toEqual({
          "back leads to the wrong step": 'order, send:right, back: it does not look like "address"',
          "any text is an email address": 'order, send:wrong: it does not look like "address"',
          "refused payments are not counted":
            'order, send:right, pay, pay=error, pay, pay=error, pay, pay=error: it does not look like "refused"',
          "a timer goes on when its step is left": "",
          "one can pay twice": "order, send:right, pay, back: the step failed",
        });
        expect(await firstFailure(patient, "a timer goes on when its step is left")).toBe(
          'order, send:right, pay, wait 600000: it does not look like "paying"',
        );
      },
    );
  });
});

/** Planned tests on the page: what they cover as heat, and each of them step by step. */
import { execFileSync } from "node:child_process";
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { makeProject } from "#test/coverage/project";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { faultsOf } from "./faults.ts";
import { command, startInspect } from "./inspect-process.ts";

const trip = `
  import { assign, createMachine } from "xstate";
  export const trip = createMachine({
    id: "trip", context: { nights: 0 }, initial: "planning",
    states: {
      planning: {
        initial: "dates", onDone: "booked", on: { cancel: "cancelled" },
        states: {
          dates: { on: { next: { target: "hotel", actions: assign({ nights: 2 }) } } },
          hotel: { on: { next: "ready" } },
          ready: { type: "final" },
          lost: { on: { found: "dates" } },
        },
      },
      booked: { on: { cancel: "cancelled" } },
      cancelled: {},
      forgotten: { on: { remember: "planning" } },
    },
  });
`;

let directory: string;
let inspecting: ReturnType<typeof startInspect>;
let browser: TestBrowser;

describe.skipIf(findChromium() === undefined)("quorate coverage --report recording, in the inspector", () => {
  beforeAll(async () => {
    directory = await makeProject();
    writeFileSync(join(directory, "trip.mjs"), trip);
    const args = [command, "coverage", "trip.mjs", "--report", "recording"];
    writeFileSync(join(directory, "trip.ndjson"), execFileSync(process.execPath, args, { cwd: directory }));
    inspecting = startInspect(["--recording", join(directory, "trip.ndjson")]);
  });
  afterAll(async () => {
    await browser?.close();
    inspecting.child.kill("SIGTERM");
    rmSync(directory, { recursive: true });
  });

  async function open(colorScheme: "light" | "dark"): Promise<Page> {
    browser ??= await launchChromium();
    const page = await browser.context.newPage();
    await page.emulateMedia({ colorScheme });
    await page.goto(await inspecting.url);
    await page.locator("main.view-tests").waitFor();
    return page;
  }

  it("shows how often the tests take each transition, and what none of them takes", async () => {
    const page = await open("light");
    const seen = (edge: string) => page.locator(`g.edge[data-edge="${edge}"]`).getAttribute("data-seen");
    expect(Number(await seen("planning->booked"))).toBeGreaterThan(0);
    expect(await seen("forgotten->planning")).toBe("0");
    await page.locator('[data-state="forgotten"]', { hasText: "never" }).waitFor();
    await page.locator('.heat0[data-state="planning.lost"]').waitFor();
    await expect.poll(() => page.locator('.heat0[data-state^="planning."]').count()).toBe(1);
    expect(await page.locator("[data-step]").innerText()).not.toBe("step 0 of 0");
    await page.getByText(/^Not covered: 4$/).click();
    await page.getByText("transition forgotten --remember--> planning").waitFor();
  });

  it("names the guard that refuses a step", async () => {
    const gate = `import { createMachine } from "xstate";
      const isPaid = ({ event }) => event.cents >= 50;
      export const gate = createMachine({ initial: "shut", states: { shut: { on: { push: { guard: isPaid, target: "open" } } }, open: {} } });`;
    writeFileSync(join(directory, "gate.mjs"), gate);
    const args = [command, "coverage", "gate.mjs", "--report", "recording"];
    writeFileSync(join(directory, "gate.ndjson"), execFileSync(process.execPath, args, { cwd: directory }));
    const { child, url } = startInspect(["--recording", join(directory, "gate.ndjson")]);
    onTestFinished(() => void child.kill("SIGTERM"));
    const page = await open("light");
    await page.goto(await url);
    await page
      .getByRole("button", { name: /isPaid|refus|stays/ })
      .first()
      .click();
    await page.getByText("refused by [isPaid]").first().waitFor();
  });

  it("plays a test step by step, by the keys and by the mouse", async () => {
    const page = await open("dark");
    const token = (place: string) => page.locator(`.on[data-state="${place}"]`).waitFor();
    const step = (number: number) => page.locator(`[data-step="${number}"]`).waitFor();
    await page.getByRole("button", { name: /^goes from \w+ through .* to cancelled on/ }).click();
    await token("planning");
    await page.keyboard.press("ArrowRight");
    await step(1);
    await page.locator('.on[data-state="planning.hotel"]').waitFor();
    await page.getByText("nights = 2").waitFor();
    await page.keyboard.press("ArrowRight");
    await token("booked");
    await page.locator('.edge.last[data-edge="planning->booked"]').waitFor();
    await page.keyboard.press("ArrowLeft");
    await token("planning");
    await page.getByRole("button", { name: "Step forward" }).click();
    await page.getByRole("button", { name: /^cancel/ }).click();
    await token("cancelled");
    // The address alone leads there again.
    await page.reload();
    await token("cancelled");
    await page.keyboard.press("ArrowUp");
    await step(0);
    expect(await faultsOf(page)).toEqual([]);
  });
});

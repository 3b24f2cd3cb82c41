/** What an application's page sends, lists and reports. Source: docs/guides/INSPECTOR.md, "Your own statecharts". */
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { type AnyStateMachine, assign, createActor, createMachine } from "xstate";
import { inspectActor } from "#api/inspector";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";

describe.skipIf(findChromium() === undefined)("the page", () => {
  let browser: TestBrowser;
  let page: Page;
  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.context.newPage();
  });
  afterAll(() => browser?.close());

  async function inspected(machine: AnyStateMachine, id = machine.id) {
    const actor = createActor(machine, { id });
    actor.subscribe({ error: () => {} });
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    return { actor: actor.start(), url };
  }

  it("sends the typed event for a wildcard, and a typed payload after a refused event", async () => {
    const got: object[] = [];
    const keep = { actions: ({ event }) => void got.push(event) };
    const on = { "mouse.*": keep, ADD: keep, PAY: { guard: () => false } };
    const { actor, url } = await inspected(createMachine({ id: "pad", on }));
    actor.send({ type: "ADD" });
    await page.goto(url);
    for (const [event, payload, answer] of [
      ["mouse.*", '{"type":"mouse.down"}', "mouse.down was taken"],
      ["PAY", '{"cents":1}', "PAY caused no transition"],
      ["ADD", '{"id":7}', "ADD was taken"],
    ] as const) {
      await page.getByLabel("Payload").fill(payload);
      await page.locator(`[data-event="${event}"]`).click();
      await page.getByText(answer).waitFor();
    }
    expect(got).toEqual([{ type: "ADD" }, { type: "mouse.down" }, { type: "ADD", id: 7 }]);
  });

  it("lists all steps from before it was opened", async () => {
    const { actor, url } = await inspected(createMachine({ id: "clock", on: { tick: { actions: "count" } } }));
    await page.goto(url);
    const count = () => page.locator(".log .count").innerText();
    // The application drops what exceeds 500 steps between two of its reports.
    for (const total of [400, 800, 1200]) {
      for (let step = 0; step < 400; step += 1) actor.send({ type: "tick" });
      await expect.poll(count).toBe(String(total));
    }
    await page.reload();
    await expect.poll(count).toBe("1200");
  });

  const fragile = createMachine({ id: "todo", on: { drop: { actions: assign(() => JSON.parse("{")) } } });

  it("counts the failures beyond three, and shows that of the chosen actor", async () => {
    const all = [];
    for (const id of ["a", "b", "c", "d", "e"]) all.push(await inspected(fragile, id));
    await page.goto(all[0]!.url);
    await page.locator('[data-actor="a"]').click();
    for (const { actor } of all) actor.send({ type: "drop" });
    await page.locator(".failure", { hasText: "2 more" }).waitFor();
    expect(await page.locator("[data-failure]").first().getAttribute("data-failure")).toBe("a");
  });

  it("names a spawned child in a banner as the list does", async () => {
    const parent = createMachine({ id: "list", context: ({ spawn }) => ({ child: spawn(fragile) }) });
    const { actor, url } = await inspected(parent);
    await page.goto(url);
    const name = await page.locator("[data-actor] strong", { hasText: "todo#" }).innerText();
    actor.getSnapshot().context.child.send({ type: "drop" });
    await expect.poll(() => page.locator('[data-failure="list"]').innerText()).toContain(`because ${name} failed`);
  });
});

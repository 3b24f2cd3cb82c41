/** The page of applications: in a browser tab and in Node.js, with parallel regions, children and large charts. */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { build, preview } from "vite";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { type AnyStateMachine, createActor, createMachine } from "xstate";
import { inspectActor, type InspectActorOptions } from "#api/inspector";
import { chartDefinition } from "#visualizer/chart/definition";
import { forApplications, startInspector } from "#visualizer/server/server";
import { closeCodes } from "#visualizer/history/stream";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { eventually } from "#test/support/cluster";
import { faultsOf, sizeFaults } from "./faults.ts";
import { doorMachine } from "./fixture-machine.ts";
import { startInspect } from "./inspect-process.ts";
import { clock, random } from "./support.ts";

const application = `<p></p><script type="module">
  import { createActor } from "xstate";
  import { inspectActor } from "quorate/inspector/browser";
  import { player } from "../../test/visualizer/player.ts";
  const actor = createActor(player);
  inspectActor(actor, { server: location.hash.slice(1) });
  actor.subscribe(({ value, context }) => (document.querySelector("p").textContent = value.sound.volume + " " + context.level));
  actor.start().send({ type: "play" });
</script>`;

const pages = Array.from({ length: 300 }, (_, n) => [`p${n}`, { on: n < 299 ? { next: `p${n + 1}` } : {} }] as const);
const wizard = createMachine({
  id: "wizard",
  initial: "p0",
  on: { noise: { actions: "count" } },
  states: Object.fromEntries(pages),
});

describe.skipIf(findChromium() === undefined)("the page", () => {
  let browser: TestBrowser;
  let page: Page;
  const problems: string[] = [];
  beforeAll(async () => {
    browser = await launchChromium();
    browser.context.on("weberror", (error) => problems.push(String(error.error())));
    page = await browser.context.newPage();
  });
  afterAll(async () => {
    await browser?.close();
    if (problems.length > 0) throw new Error(`a page complained:\n${problems.join("\n")}`);
  });

  const active = (path: string) => page.locator(`.on[data-state="${path}"]`).waitFor();
  const send = (type: string) => page.locator(`[data-event="${type}"]`).press("Enter");
  /** The first press for an event that has not been seen only opens the payload field. */
  const sendNew = async (type: string): Promise<void> => {
    await send(type);
    await page.getByRole("button", { name: "Send", exact: true }).press("Enter");
  };

  async function inspected(machine: AnyStateMachine, options: InspectActorOptions = {}) {
    const actor = createActor(machine).start();
    const { url, stop } = await inspectActor(actor, { port: 0, ...options });
    onTestFinished(stop);
    return { actor, url };
  }

  it("shows a Vite application in another tab, with its regions, children and past; an event from the page moves it", async () => {
    // Inside the package, so that "quorate" means this build.
    const root = mkdtempSync(join(import.meta.dirname, "../../dist/.application-"));
    const inspect = startInspect(["--app"]);
    onTestFinished(() => void inspect.child.kill("SIGTERM"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    writeFileSync(join(root, "index.html"), application);
    const config = { root, configFile: false, logLevel: "warn", preview: { host: "127.0.0.1", port: 0 } } as const;
    await build(config);
    const site = await preview(config);
    onTestFinished(() => site.close());
    const tab = await browser.context.newPage();
    await tab.goto(`${site.resolvedUrls?.local[0]}#${await inspect.printed("server")}`);
    await tab.getByText("audible 5").waitFor();

    await page.goto(await inspect.url);
    for (const path of ["track.loading", "sound.volume.audible", "sound.output.speaker"]) await active(path);
    await page.locator("[data-log]", { hasText: "stopped → loading" }).waitFor();
    await expect.poll(() => page.locator("[data-actor] strong").allInnerTexts()).toEqual(["player", "cover", "remote"]);
    await expect
      .poll(() => page.locator("[data-event]").allInnerTexts())
      .toEqual(["loaded", "fail", "mute", "setLevel", "plug"]);
    for (const [payload, answer] of [
      ["[", "as a JSON object"],
      ['{"level":11}', "caused no transition"],
      ['{"level":7}', "was taken"],
    ] as const) {
      await page.getByLabel("Payload").fill(payload);
      await send("setLevel");
      await page.getByText(answer).waitFor();
    }
    await sendNew("mute");
    await tab.getByText("muted 7").waitFor();
    await active("sound.volume.muted");
    expect(await page.locator("body").ariaSnapshot()).not.toMatch(/ensemble|cluster|leader|\bnode|peer|epoch/i);
    await page.locator('[data-layout]:not([data-layout="pending"])').waitFor();
    expect(await faultsOf(page)).toEqual([]);

    await page.getByRole("button", { name: "States within track", exact: true }).press("Enter");
    await page.locator('.collapsed.on[data-state="track"]').waitFor();
    await expect.poll(() => page.locator('[data-state^="track."]').count()).toBe(0);
    await page.locator('[data-actor="player/remote"]').press("Enter");
    await sendNew("pair");
    await active("paired");

    // With a wrong token the application runs all the same.
    const warned = tab.waitForEvent("console", (message) => message.text().includes("inspector is not connected"));
    await tab.goto(`${tab.url().replace("#", "?again#")}wrong`);
    await warned;
    await tab.getByText("audible 5").waitFor();
    await page.getByText("No actor is connected").waitFor();
    await tab.close();
  });

  it("follows the active state of a long chart; keys, wheel and pinch move it, and no text gets too small", async () => {
    const { actor, url } = await inspected(wizard);
    await page.goto(url);
    const view = page.locator(".chart-view");
    const inSight = (path: string) =>
      eventually(`${path} is in sight`, async () => {
        const [frame, box] = [
          await view.boundingBox(),
          await page.locator(`[data-state="${path}"] .box`).boundingBox(),
        ];
        if (frame === null || box === null) return false;
        return box.x > frame.x && box.x < frame.x + frame.width && box.y > frame.y && box.y < frame.y + frame.height;
      });
    const changes = async (selector: string, attribute: string, act: () => Promise<unknown>): Promise<void> => {
      const read = () => page.locator(selector).getAttribute(attribute);
      const before = await read();
      await act();
      await eventually(`${attribute} has changed`, async () => (await read()) !== before);
      expect(await sizeFaults(page)).toEqual([]);
    };
    await page.getByRole("button", { name: "Details" }).click();
    await page.locator(".minimap").waitFor();
    await inSight("p0");
    for (let n = 0; n < 299; n += 1) actor.send({ type: "next" });
    await active("p299");
    await inSight("p299");
    const motion = "getComputedStyle(document.querySelector('.pulse')).animationDuration";
    await expect.poll(() => page.evaluate(motion)).toBe("0.2s");
    await page.emulateMedia({ reducedMotion: "reduce" });
    await eventually("nothing moves", async () => (await page.evaluate(motion)) !== "0.2s");

    await changes(".canvas", "style", () => view.press("ArrowUp"));
    await page.getByRole("button", { name: "Follow", pressed: false }).waitFor();
    await view.hover();
    await changes(".canvas", "style", () => page.mouse.wheel(0, -100));
    for (const key of ["-", "0", "+", "f"]) await changes(".chart", "width", () => view.press(key));
    await changes(".chart", "width", () => view.dispatchEvent("wheel", { deltaY: -20, ctrlKey: true }));
    const session = await browser.context.newCDPSession(page);
    const touch = (type: "touchStart" | "touchMove" | "touchEnd", ...xs: number[]) =>
      session.send("Input.dispatchTouchEvent", { type, touchPoints: xs.map((x, id) => ({ x, y: 400, id })) });
    await touch("touchStart", 400, 500);
    await changes(".chart", "width", () => touch("touchMove", 350, 550));
    await touch("touchEnd");
    await page.getByLabel("Find a state").fill("p3");
    await page.keyboard.press("Enter");
    await inSight("p3");
  });

  it("knows where an actor is after a flood of other steps, and sends it nothing without controls", async () => {
    const door = await inspected(
      createMachine({ initial: "a", states: { a: { on: { go: "b" } }, b: { on: { go: "a" } } } }),
      { controls: false, name: "door" },
    );
    const { actor } = await inspected(wizard);
    door.actor.send({ type: "go" });
    for (let n = 0; n < 600; n += 1) actor.send({ type: "noise" });
    await page.goto(`${door.url}#/p/door`);
    await active("b");
    await sendNew("go");
    await page.getByText("controls: false").waitFor();
    expect(door.actor.getSnapshot().value).toBe("b");
  });
});

it("an application's token opens no page, a page's token takes no application, and malformed frames end the connection", async () => {
  const inspector = await startInspector({ ...forApplications, port: 0, clock, random, log: { write: () => {} } });
  onTestFinished(() => inspector.close());
  const [ofPage, ofApplication] = [new URL(inspector.url), new URL(inspector.applicationUrl)];
  expect((await fetch(new URL(ofApplication.search, ofPage))).status).toBe(401);
  await expect(once(new WebSocket(new URL(ofPage.search, ofApplication)), "open")).rejects.toThrow("401");
  const door = chartDefinition(doorMachine);
  const cyclic = { ...door, states: door.states.map((state) => ({ ...state, children: [state.path] })) };
  const machines = [cyclic, { ...door, transitions: [null] }].map((definition) => ({
    type: "machine",
    key: "k",
    definition,
  }));
  for (const frame of [null, { type: "records", records: [{}], gap: 0 }, ...machines]) {
    const socket = new WebSocket(ofApplication);
    await once(socket, "open");
    socket.send(JSON.stringify(frame));
    expect((await once(socket, "close"))[0]).toBe(closeCodes.malformed);
  }
});

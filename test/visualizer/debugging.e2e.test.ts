/** The page keeps an application's crash, causes none, and outlasts restarts. Source: docs/guides/INSPECTOR.md. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, rmSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocketServer } from "ws";
import { assign, createActor, createMachine, fromPromise } from "xstate";
import { inspectActor } from "#api/inspector";
import { readApplicationFrame } from "#visualizer/application/application-frames";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { checkLook } from "./faults.ts";
import { startInspect } from "./inspect-process.ts";

const root = join(import.meta.dirname, "../..");
const till = `import { assign, createActor, createMachine } from "xstate";
  const jam = { actions: assign(() => { throw new Error("out of paper"); }) };
  const till = createMachine({ id: "till", initial: "idle", states: { idle: { on: { scan: "busy", jam } }, busy: {} } });`;

let browser: TestBrowser;
let page: Page;

const see = (selector: string, hasText = ""): Promise<void> => page.locator(selector, { hasText }).first().waitFor();

async function startForApplications(stateHome: string, ...flags: string[]) {
  const { child, url, printed } = startInspect(["--app", ...flags], { XDG_STATE_HOME: stateHome });
  const ended = once(child, "close");
  const stop = async (): Promise<void> => {
    child.kill();
    await ended;
  };
  onTestFinished(stop);
  return { url: await url, server: await printed("server"), stop };
}

function newFolder(): string {
  const folder = mkdtempSync(join(tmpdir(), "quorate-state-"));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  return folder;
}

/** Opens a tab in which `mount()` inspects a new actor until it fails, as a React component does. */
async function openApplication(server: string, source = till): Promise<Page> {
  const contents = `${source} import { inspectActor } from "quorate/inspector/browser";
    window.mount = () => {
      window.actor = createActor(till);
      actor.subscribe({ error: inspectActor(actor, { server: ${JSON.stringify(server)} }).stop });
      actor.start();
    };`;
  const { outputFiles } = await build({ stdin: { contents, resolveDir: root }, bundle: true, write: false });
  const site = createServer((_, response) => response.setHeader("content-type", "text/html").end("<p>"));
  await once(site.listen(0, "127.0.0.1"), "listening");
  const tab = await browser.context.newPage();
  onTestFinished(() => tab.close().then(() => void site.close()));
  await tab.goto(`http://127.0.0.1:${(site.address() as AddressInfo).port}`);
  await tab.addScriptTag({ content: outputFiles[0]!.text });
  return tab;
}

describe.skipIf(findChromium() === undefined)("the page of an application", () => {
  beforeAll(async () => {
    browser = await launchChromium();
    page = await browser.context.newPage();
  });
  afterAll(() => browser?.close());

  const gated = (key: string) => `import { createActor, createMachine } from "xstate";
    const on = { open: { guard: { type: "hasKey", params: { key: "${key}" } }, target: "busy" } };
    const till = createMachine({ id: "till", initial: "idle", states: { idle: { on }, busy: {} } });`;

  it("shows the params of a tab's guards, until another tab has other ones", async () => {
    const { url, server } = await startForApplications(newFolder());
    await (await openApplication(server, gated("a"))).evaluate("mount()");
    await page.goto(url);
    await see('[data-state="idle"]');
    await expect.poll(() => page.locator("body").textContent()).toContain('hasKey(key: "a")');
    await (await openApplication(server, gated("b"))).evaluate("mount()");
    await see("svg", "[hasKey]");
    await expect.poll(() => page.locator("body").textContent()).not.toContain('key: "a"');
  });

  it("sends the same chart for any params, because 0.7.0 keeps each different one", async () => {
    // Like some relays, this server selects no subprotocol.
    const server = new WebSocketServer({ host: "127.0.0.1", port: 0, handleProtocols: () => false });
    onTestFinished(() => server.close());
    await once(server, "listening");
    const charts = new Set();
    server.on("connection", (socket) =>
      socket.on("message", (data: Buffer) => {
        const frame = readApplicationFrame(data.toString());
        if (frame.type === "machine") charts.add(JSON.stringify(frame.definition));
        else server.emit("recorded");
      }),
    );
    for (const key of ["a", "b", "c) and (d"]) {
      const tab = await openApplication(`ws://127.0.0.1:${server.address().port}`, gated(key));
      await Promise.all([once(server, "recorded"), tab.evaluate("mount()")]);
    }
    expect([...charts]).toEqual([expect.stringContaining('"guard":"hasKey"')]);
  });

  it.each([true, false])("keeps a crash that ends the inspection; the socket was open: %s", async (isOpen) => {
    const { url, server } = await startForApplications(newFolder());
    const tab = await openApplication(server);
    await page.goto(url);
    if (isOpen) await tab.evaluate("mount()").then(() => see("[data-actor]"));
    await tab.evaluate(`${isOpen ? "" : "mount();"} actor.send({ type: "jam" })`);
    await see("[data-failure]", "till failed on jam: out of paper");
    await page.reload();
    await see("[data-notice]", "last state");
    await see('.on.failed[data-state="idle"]');
    await expect.poll(() => page.locator("[data-event]").count()).toBe(0);
    await checkLook(page, "crash");
    await tab.evaluate("mount()");
    await see('[data-event="scan"]');
    await see("[data-failure]", "An earlier till failed");
    if (isOpen) await page.getByRole("button", { name: "Dismiss" }).click();
    else {
      await tab.close();
      await see("[data-notice]", "last state");
      await (await openApplication(server)).evaluate("mount()");
    }
    await page.locator("[data-failure]").waitFor({ state: "detached" });
  });

  it("keeps the crash of a program that serves the page, and lets it end that program", async () => {
    const source = `${till} import { inspectActor } from "quorate/inspector";
      const actor = createActor(till).start();
      console.log((await inspectActor(actor, { port: 0 })).url);
      process.stdin.on("data", () => actor.send({ type: "jam" }));`;
    const program = spawn(process.execPath, ["--input-type=module", "--eval", source], { cwd: root });
    onTestFinished(() => void program.kill());
    await page.goto(String(await once(program.stdout, "data")));
    await see('[data-event="jam"]');
    program.stdin.write("\n");
    expect(await once(program, "exit")).toEqual([1, null]);
    await see("[data-notice]", "last state");
    await see("[data-failure]", "out of paper");
    await see('.on.failed[data-state="idle"]');
  });

  it("gets its application back after a restart, with a new key for the page only", async () => {
    const folder = newFolder();
    const first = await startForApplications(folder);
    const port = ["--port", new URL(first.url).port];
    const tab = await openApplication(first.server);
    await tab.evaluate("mount()");
    await page.goto(first.url);
    await see('[data-event="scan"]');
    await first.stop();
    await tab.evaluate('actor.send({ type: "scan" })');
    const second = await startForApplications(folder, ...port);
    expect(second.server).toBe(first.server);
    await see("[data-notice]", "from an earlier start");
    await page.goto(second.url);
    await see('.on[data-state="busy"]');
    await second.stop();
    const renewed = await startForApplications(folder, ...port, "--new-key");
    await page.goto(renewed.url);
    await see(".log", "was refused");
  });

  it("sends no payload that nobody has seen, and marks what a step changes", async () => {
    let runs = 0;
    const machine = createMachine({
      context: { owner: { name: "Ada" }, basket: { cents: 0 } },
      on: {
        ping: { actions: () => void (runs += 1) },
        add: {
          actions: assign({ basket: ({ context, event }) => ({ cents: context.basket.cents + event["item"].cents }) }),
        },
      },
    });
    const actor = createActor(machine).start();
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    actor.send({ type: "ping" });
    await page.goto(url);
    await see("[data-log]", "ping");
    await page.locator('[data-event="add"]').dblclick();
    await see(".send", "Not sent yet");
    await page.getByLabel("Payload").fill('{"item":{"cents":5}}');
    await page.keyboard.press("Enter");
    await see(".send", "add was taken");
    await page.locator('[data-event="ping"]').click();
    await see(".send", "ping was taken");
    expect(runs).toBe(2);
    await see(".log .count", "3");
    await page.locator('[data-event="add"]').click();
    await expect.poll(() => page.getByLabel("Payload").inputValue()).toBe('{"item":{"cents":5}}');
    await page.keyboard.press("Enter");
    await see('[data-field="cents"][data-changed="true"]', "5 10");
    expect(await page.locator('[data-field="name"]').count()).toBe(0);
    await page.locator('[data-field="owner"] button').press("Enter");
    await see('[data-field="name"][data-changed="false"]', "Ada");
    await checkLook(page, "context");
  });

  it("names DOM nodes, and counts a long list beside the small fields", async () => {
    const { url, server } = await startForApplications(newFolder());
    const tab = await openApplication(
      server,
      `import { createActor, createMachine } from "xstate";
      const rows = Array.from({ length: 120 }, (_, id) => ({ id, text: "word ".repeat(99) }));
      const node = Object.assign(document.createElement("video"), { id: "film", fiber: { rows } });
      const till = createMachine({ context: { rows, node, document, window, chosen: 4711 } });`,
    );
    await tab.evaluate("mount()");
    await page.goto(url);
    await see('[data-field="chosen"]', "4711");
    await expect
      .poll(() => page.locator(".context [data-field]").allInnerTexts())
      .toEqual([
        "rows: [120 items]",
        'node: "(DOM <video#film>)"',
        'document: "(DOM HTMLDocument)"',
        'window: "(Window)"',
        "chosen: 4711",
      ]);
    await page.locator('[data-field="rows"] button').press("Enter");
    await see("[data-cut-off]", "more items, not shown");
  });

  it("keeps a changed field's name on one line beside a long value", async () => {
    const address = { street: "Lange Straße 1", city: "Köln", note: "Ring twice, and wait at the side door." };
    const load = { actions: assign({ customer: () => ({ billing: address, shipping: address }) }) };
    const actor = createActor(
      createMachine({ id: "shop", context: { customer: null }, on: { load, ping: {} } }),
    ).start();
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    for (const type of ["ping", "load"]) actor.send({ type });
    await page.goto(url);
    await page.locator("[data-log] button", { hasText: "load" }).click();
    await see(".difference ins", "side door");
    const lines = `(() => {
      const name = document.createRange();
      name.selectNodeContents(document.querySelector(".difference tbody th"));
      return name.getClientRects().length;
    })()`;
    await expect.poll(() => page.evaluate(lines)).toBe(1);
  });

  it("says what each step has changed, and walks through the log by keys", async () => {
    const todos = Array.from({ length: 60 }, (_, id) => ({ id, done: false }));
    const toggle = assign({
      todos: ({ context, event }) => context.todos.with(event.id, { id: event.id, done: true }),
    });
    const machine = createMachine({ context: { todos }, on: { toggle: { actions: toggle } } });
    for (const [name, context] of [
      ["cut", undefined],
      ["hidden", () => ({})],
      ["whole", undefined],
    ]) {
      const actor = createActor(name === "whole" ? createMachine({ context: { n: 1 } }) : machine).start();
      const { url, stop } = await inspectActor(actor, { port: 0, name, context });
      onTestFinished(stop);
      for (const id of name === "cut" ? [2, 57] : [2]) actor.send({ type: "toggle", id });
      await page.goto(url);
    }
    await page.locator("[data-log] button", { hasText: "whole" }).click();
    await see(".changes", "nothing that is visible");
    await page.keyboard.press("ArrowDown");
    await see(".changes", /No change is visible.*option “context”/);
    // An arrow key also moves onto the line that is already chosen.
    await page.locator("[data-log] button", { hasText: "whole" }).focus();
    await page.keyboard.press("ArrowDown");
    await see("[data-log].chosen :focus");
    await page.keyboard.press("ArrowDown");
    await see(".changes", /No change is visible.*cut.*: todos\./);
    await page.keyboard.press("End");
    await see('[data-change="todos[2].done"]', "false → true");
    await see("[data-log]:last-child :focus");
  });

  it("does not call a new order of a Map's keys nothing", async () => {
    const touch = assign({ cache: ({ context }) => new Map([...context.cache].toReversed()) });
    const cache = new Map(Object.entries({ a: 1, b: 2 }));
    const actor = createActor(createMachine({ context: { cache }, on: { touch: { actions: touch } } })).start();
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    actor.send({ type: "touch" });
    await page.goto(url);
    await page.locator("[data-log] button", { hasText: "touch" }).click();
    await see(".changes", /Only the order of keys has changed/);
  });

  it("finds an actor among many, and remembers the width of the side column", async () => {
    const track = createMachine({ id: "track", on: { mute: {} } });
    const context = ({ spawn }) => ({
      tracks: Array.from({ length: 20 }, (_, n) => spawn(track, n === 7 ? { id: "bass" } : {})),
    });
    const { url, stop } = await inspectActor(createActor(createMachine({ id: "mixer", context })).start(), { port: 0 });
    onTestFinished(stop);
    await page.setViewportSize({ width: 1280, height: 720 });
    await page.goto(url);
    await see('[data-actor^="mixer/x:"]', /track#\d+/);
    await page.getByLabel("Find an actor").fill("BASS");
    await expect.poll(() => page.locator("[data-actor] strong").allInnerTexts()).toEqual(["mixer/bass"]);

    const width = async () => Math.round((await page.locator(".actors").boundingBox())!.width);
    const usual = await width();
    const handle = page.getByRole("separator");
    await handle.press("ArrowLeft");
    const { x } = (await handle.boundingBox())!;
    await page.mouse.move(x + 4, 300);
    await page.mouse.down();
    await page.mouse.move(x - 96, 300);
    await page.mouse.up();
    await page.reload();
    await expect.poll(width).toBe(usual + 24 + 100);
    await handle.press("Enter");
    expect(await width()).toBe(usual);
  });

  it("names the active states within a collapsed one while it is live", async () => {
    const region = (first: string) => ({ initial: first, states: { [first]: { on: { next: "last" } }, last: {} } });
    const states = { open: { type: "parallel", states: { a: region("one"), b: region("two") } } };
    const actor = createActor(createMachine({ initial: "open", states })).start();
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    await page.goto(url);
    await page.getByRole("button", { name: "Overview" }).click();
    await see(".inner-state", "a.one, b.two");
    actor.send({ type: "next" });
    await see(".inner-state", "a.last, b.last");
  });

  it("lists a promise below its parent, and keeps the log in sight beside a chosen step", async () => {
    const load = fromPromise(async () => ({ name: "Ada" }));
    const on = Object.fromEntries(Array.from({ length: 10 }, (_, n) => [`field${n}.changed`, { actions: "note" }]));
    const invoke = { id: "load", src: load, input: { id: 7 } };
    const actor = createActor(createMachine({ id: "form", context: { ...on }, invoke, on })).start();
    const { url, stop } = await inspectActor(actor, { port: 0 });
    onTestFinished(stop);
    for (const type of Object.keys(on)) actor.send({ type });
    await page.goto(url);
    await page.locator('[data-task="form/load"] button', { hasText: "done" }).press("Enter");
    await see('[data-task] [data-field="input"]', "{ id }");
    await see('[data-task] [data-field="output"]', "{ name }");
    await checkLook(page, "task");
    await page.setViewportSize({ width: 1366, height: 650 });
    await page.locator("[data-log] button").first().click();
    await see("[data-detail]");
    const [third, timeline] = [page.locator("[data-log]").nth(2), page.locator(".timeline")];
    const { y, height } = (await third.boundingBox())!;
    expect(y + height).toBeLessThan((await timeline.boundingBox())!.y);
    const log = (await page.locator(".log").boundingBox())!;
    expect(y + height).toBeLessThan(log.y + log.height);
  });
});

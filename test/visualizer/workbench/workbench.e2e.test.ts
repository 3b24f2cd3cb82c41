/** Trying a source file, and seeing what went wrong in an application or a cluster, in a real browser. Source: docs/guides/INSPECTOR.md. */
import { execFile } from "node:child_process";
import { once } from "node:events";
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { hostname, tmpdir } from "node:os";
import { join } from "node:path";
import { promisify } from "node:util";
import { createWebSocketInspector, createWebSocketReceiver } from "@statelyai/inspect";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { WebSocket } from "ws";
import { type AnyStateMachine, assign, createActor, createMachine, fromPromise, sendTo } from "xstate";
import { inspectActor } from "#api/inspector";
import { forApplications, startInspector } from "#visualizer/server/server";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { eventually, putSurely } from "#test/support/cluster";
import { checkLook, faultsOf } from "../faults.ts";
import { startInspect } from "../inspect-process.ts";
import { startInspectedCluster } from "../memory-cluster.ts";
import { clock, random } from "../support.ts";

const order = `import { assign, fromPromise, setup } from "xstate";
import { limit } from "./limit.mjs";
export const order = setup({
  actors: { charge: fromPromise(async () => process.exit(7)) },
  actions: { mail: () => process.exit(8) },
  guards: { isOpen: () => false },
}).createMachine({
  id: "order",
  initial: "cart",
  context: { total: 0 },
  states: {
    cart: { on: { PAY: { guard: ({ event }) => event.total > limit, target: "paying", actions: assign({ total: ({ event }) => event.total }) } } },
    paying: { entry: "mail", invoke: { src: "charge", onDone: "paid", onError: "cart" } },
    paid: { after: { 500: { guard: "isOpen", target: "shipped" } } },
    shipped: { type: "final" },
  },
});
`;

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
  const press = (name: string) => page.getByRole("button", { name, exact: true }).click();
  const logged = (text: string | RegExp) => page.locator("[data-log]", { hasText: text }).waitFor();

  async function inspected(machine: AnyStateMachine) {
    const actor = createActor(machine);
    actor.subscribe({ error: () => {} });
    const inspection = await inspectActor(actor, { port: 0 });
    onTestFinished(inspection.stop);
    await page.goto(inspection.url);
    return { actor: actor.start(), ...inspection };
  }

  async function openFile(text: string): Promise<string> {
    const root = mkdtempSync(join(import.meta.dirname, "../../../dist/.workbench-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    writeFileSync(join(root, "file.mjs"), `import { assign, createMachine, setup } from "xstate";\n${text}`);
    const inspect = startInspect([join(root, "file.mjs")]);
    onTestFinished(() => void inspect.child.kill("SIGTERM"));
    await page.goto(await inspect.url);
    return join(root, "file.mjs");
  }

  it("opens on the parent, fits a laptop, takes Enter, and forgets a saved test at the next edit", async () => {
    const size = page.viewportSize()!;
    onTestFinished(() => page.setViewportSize(size));
    await page.setViewportSize({ width: 1366, height: 657 });
    const file = await openFile(`export const audit = createMachine({ id: "audit" });
      const keep = { actions: assign({ got: ({ event }) => event.item }) };
      const on = Object.fromEntries([..."abcdefgh"].map((type) => [type, keep]));
      export const shop = createMachine({ id: "shop", context: { got: 0 }, initial: "cart", states: { cart: { on, invoke: { src: audit } } } });`);
    await active("cart");
    await page.locator('[data-searching="false"]').waitFor();
    const context = await page.locator(".context .tree").boundingBox();
    expect(context!.y + context!.height).toBeLessThan((await page.locator(".path").boundingBox())!.y);
    await page.getByLabel("payload of a", { exact: true }).fill('{"item":"mine"}');
    await page.keyboard.press("Enter");
    await page.locator(".context", { hasText: "mine" }).waitFor();
    await press("Save as test");
    await page.getByText("Saved as").waitFor();
    writeFileSync(file, readFileSync(file, "utf8").replace("event.item", "evnt.item"));
    await page.locator("[data-feedback]", { hasText: "Step 1 throws: " }).waitFor();
  });

  const path = () => page.locator(".path .step-name").allInnerTexts();
  const cursorAt = (step: number) => page.locator(`[data-step="${step}"] [aria-current]`).waitFor();
  async function openCart(): Promise<string> {
    const file = await openFile(`export const cart = createMachine({ id: "cart", initial: "empty",
      states: { empty: { on: { add: "full" } }, full: { on: { clear: "empty" } } } });`);
    await page.locator('[data-searching="false"]').waitFor();
    return file;
  }
  /** The second click of a double click can come after the page has changed. */
  async function clickAgain(): Promise<void> {
    await page.mouse.down({ clickCount: 2 });
    await page.mouse.up({ clickCount: 2 });
  }

  it("gives a typed payload to the clicked transition only", async () => {
    await openCart();
    await page.getByLabel("payload of add").fill('{"id":7}');
    await page.locator('[data-edge="empty->full"]').first().dispatchEvent("click");
    await active("full");
    await page.locator('[data-input="clear"]').click();
    await expect.poll(path).toEqual(["start", 'add {"id":7}', "clear"]);
  });

  it("saves one test for a double click", async () => {
    const file = await openCart();
    await page.locator('[data-input="add"]').click();
    await press("Save as test");
    await clickAgain();
    await page.locator('[data-input="clear"]').click();
    await expect.poll(path).toEqual(["start", "add", "clear"]);
    expect(readdirSync(join(file, "..")).filter((name) => name.includes(".path-"))).toHaveLength(1);
  });

  it("goes one step back for each of several quick clicks", async () => {
    await openCart();
    for (const event of ["add", "clear"]) await page.locator(`[data-input="${event}"]`).click();
    await expect.poll(path).toEqual(["start", "add", "clear"]);
    await press("Step back");
    await cursorAt(1);
    await clickAgain();
    await cursorAt(0);
    expect(await path()).toEqual(["start", "add", "clear"]);
    await press("Step forward");
    await active("full");
    await press("Delete the later steps");
    await expect.poll(path).toEqual(["start", "add"]);
  });

  it("gives an event one row, and restarts with the machine's input, whatever payload is typed", async () => {
    await openFile(`export const bank = createMachine({ id: "bank", context: ({ input }) => ({ sum: input.sum }), on: {
      take: [5, 50].map((n) => ({ guard: ({ event }) => event.cents === n, actions: assign({ sum: n }) })) } });`);
    await page.getByLabel("Proposals for take").waitFor();
    expect(await page.locator("[data-input]").allInnerTexts()).toEqual(["take"]);
    await page.getByLabel("input of the machine").fill('{"sum":7}');
    await page.getByLabel("payload of take").fill('{"sum":1,"cents":50}');
    await press("take");
    await cursorAt(1);
    await press("Restart");
    await expect.poll(path).toEqual(['start {"sum":7}', 'take {"sum":1,"cents":50}']);
    await page.locator(".context", { hasText: "sum: 7" }).waitFor();
    expect(await faultsOf(page)).toEqual([]);
  });

  it("links a state and a transition to their lines in the editor, also after an edit has moved them", async () => {
    const file = await openCart();
    const link = () => page.locator("[data-source] a").getAttribute("href");
    await page.locator('[data-edge="empty->full"]').first().dispatchEvent("click");
    await expect.poll(link).toBe(`vscode://file${file}:3`);
    writeFileSync(file, readFileSync(file, "utf8").replace("states: {", "\nstates: {").replace("full: {", "\nfull: {"));
    await expect.poll(link).toBe(`vscode://file${file}:4`);
    await page.locator('[data-state="full"] .title').click();
    await expect.poll(link).toBe(`vscode://file${file}:5`);
  });

  it("opens the invoked and the spawned children of a file from their states, and keeps the parent's path", async () => {
    await openFile(`const child = (id) => createMachine({ id, initial: id + "Idle", states: { [id + "Idle"]: {} } });
      const bill = child("bill");
      export const shop = setup({ actors: { parcel: child("parcel"), mail: child("mail") } }).createMachine({
        id: "shop", initial: "cart", context: {},
        states: {
          cart: { on: { PAY: { target: "shipping", actions: assign({ bill: ({ spawn }) => spawn(bill) }) } } },
          shipping: { invoke: { src: "parcel", onError: "lost" } },
          lost: { entry: assign(({ spawn }) => ({ mail: spawn("mail") })) },
        },
      });`);
    await press("PAY");
    await active("shipping");
    await expect.poll(() => page.locator(".inputs").innerText()).toContain("Resolve bill");
    await checkLook(page, "file-children");
    for (const [state, child] of Object.entries({ shipping: "parcel", cart: "bill", lost: "mail" })) {
      await page.locator(`[data-child-of="${state}"]`).click();
      await active(`${child}Idle`);
      await press("‹ Parent");
      await active("shipping");
    }
    await press("Reject parcel");
    await active("lost");
    await expect.poll(() => page.locator("[data-last-transition] code").innerText()).toBe("parcel failed");
  });

  it("opens each child of a state that invokes several", async () => {
    await openFile(`const child = (id) => createMachine({ id, initial: id + "Idle", states: { [id + "Idle"]: {} } });
      export const shop = setup({ actors: { parcel: child("parcel"), bill: child("bill") } }).createMachine({
        id: "shop", initial: "shipping", states: { shipping: { invoke: [{ src: "parcel" }, { src: "bill" }] } },
      });`);
    const children = page.locator('[data-child-of="shipping"]');
    await children.first().waitFor();
    expect(await children.allTextContents()).toEqual(["parcel ›", "bill ›"]);
    await children.last().click();
    await active("billIdle");
  });

  it("plays the path that violates an invariant", async () => {
    await openFile(`import { defineModel } from "quorate/coverage";
      const count = assign({ pushes: ({ context }) => context.pushes + 1 });
      const gate = createMachine({
        id: "gate", initial: "shut", context: { pushes: 0 },
        states: { shut: { on: { push: { actions: count }, pay: "open" } }, open: {} },
      });
      export const rules = defineModel(gate, {
        invariants: { "a worn gate stays shut": (now) => !(now.matches("open") && now.context.pushes >= 2) },
      });`);
    const violation = page.locator("[data-invariant]", { hasText: "a worn gate stays shut" });
    await violation.waitFor();
    await active("open");
    await expect.poll(() => page.locator(".step-name").allInnerTexts()).toEqual(["start", "push", "push", "pay"]);
    await checkLook(page, "file-invariant");
    await press("Step back");
    await active("shut");
    await press("Delete step 1");
    await press("Replace the path by its steps");
    await violation.filter({ hasText: "Step 3" }).waitFor();
  });

  it("says which buttons wait for the search, and saves a test for node:test in a project without a runner", async () => {
    const root = mkdtempSync(join(tmpdir(), "quorate-bare-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    mkdirSync(join(root, "node_modules"));
    symlinkSync(join(import.meta.dirname, "../../../node_modules/xstate"), join(root, "node_modules/xstate"));
    // Each of the search's hundreds of steps takes a second once it has counted to 3.
    writeFileSync(
      join(root, "lamp.mjs"),
      `import { assign, createMachine } from "xstate";
      const cell = new Int32Array(new SharedArrayBuffer(4));
      const isWorn = ({ context }) => Atomics.wait(cell, 0, 0, 1000 * Math.sign((context.n / 3) | 0)) === "ok";
      const flip = [{ guard: isWorn }, { actions: assign({ n: ({ context }) => context.n + 1 }) }];
      const dim = { actions: assign({ level: ({ event }) => event.level }) };
      export const lamp = createMachine({ id: "lamp", context: { n: 0, level: 0 }, on: { flip, dim } });`,
    );
    const inspect = startInspect(["lamp.mjs"], { NODE_PATH: "" }, root);
    onTestFinished(() => void inspect.child.kill("SIGTERM"));
    await page.goto(await inspect.url);
    await press("dim");
    await page.getByText("Your step follows").waitFor();
    await expect.poll(() => page.locator("li:has([data-waiting]) [data-input]").allInnerTexts()).toEqual(["dim"]);
    await checkLook(page, "file-waiting");
    await press("flip");
    await press("Save as test");
    await page.getByText("Saved as").waitFor();
    expect(readFileSync(join(root, "lamp.path-1.test.mjs"), "utf8")).toContain('from "node:test"');
  });

  it("names the actor whose error has ended an application's machine", async () => {
    const book = fromPromise(() => Promise.reject(new Error("sold out")));
    await inspected(
      createMachine({ id: "trip", initial: "a", states: { a: { invoke: { src: "book" } } } }, { actors: { book } }),
    );
    await expect
      .poll(() => page.locator("[data-failure]").innerText())
      .toMatch(/^trip failed because book failed: .*sold out/);
    expect(await page.locator("#app").innerHTML()).not.toContain("xstate.");
  });

  it("opens a file, is clicked to the final state, saves the path as a test, and follows edits", async () => {
    // Inside the package, so that "quorate" means this build.
    const root = mkdtempSync(join(import.meta.dirname, "../../../dist/.workbench-"));
    onTestFinished(() => rmSync(root, { recursive: true }));
    const save = (name: string, text: string): void => {
      writeFileSync(join(root, "unfinished"), text);
      renameSync(join(root, "unfinished"), join(root, name));
    };
    save("limit.mjs", "export const limit = 10;");
    save("order.mjs", order);
    const inspect = startInspect([join(root, "order.mjs"), "--runner", "node:test"]);
    onTestFinished(() => void inspect.child.kill("SIGTERM"));
    await page.goto(await inspect.url);
    await active("cart");
    await page.locator('[data-layout="final"]').waitFor();
    await page.locator(".chart text", { hasText: "[event.total > limit]" }).click();
    await active("paying");
    await page.getByText("not run: mail").waitFor();
    await expect
      .poll(() => page.locator("[data-source] a").getAttribute("href"))
      .toBe(`vscode://file${root}/order.mjs:12`);
    await page.locator('[data-state="shipped"] .title').click();
    await page.locator("[data-source]", { hasText: "order.mjs:15" }).waitFor();
    await press("Reject charge");
    await active("cart");
    await page.getByLabel("payload of PAY").fill('{"total": 3}');
    await page.locator('[data-input^="PAY"]').first().click();
    await page.locator("[data-step]", { hasText: "refused by [event.total > limit]" }).waitFor();
    await press("Delete step 3");
    await page.locator('[data-step="3"]').waitFor({ state: "detached" });
    await page.getByLabel("payload of PAY").fill('{"total": 42}');
    await page.locator('[data-input^="PAY"]').first().click();
    await press("Resolve charge");
    await active("paid");
    await page.getByRole("group", { name: "Result of isOpen" }).getByText("true").click();
    await page.getByText("→ shipped", { exact: true }).waitFor();
    expect(await faultsOf(page)).toEqual([]);
    await press("Wait 500 ms");
    await page.getByText("has reached its final state").waitFor();

    await press("Save as test");
    await page.getByText("Saved as").waitFor();
    const written = join(root, "order.path-1.test.mjs");
    expect(readFileSync(written, "utf8")).toMatch(/total: 42[^]*advance\(500, "if isOpen", [^]*"shipped"/);
    const { stdout } = await promisify(execFile)(process.execPath, ["--test-reporter=tap", written]);
    expect(stdout).toMatch(/# pass 2\n# fail 0/);

    await press("Step back");
    await active("paid");
    save(
      "order.mjs",
      order.replace("shipped: {", "lost: {},\nshipped: {").replace('target: "paying"', 'target: "paid"'),
    );
    await page.locator('[data-state="lost"]').waitFor();
    await page.locator('[data-step="2"][data-blocked="true"]').waitFor();
    await active("paid");
    save("limit.mjs", "\nexport const limit = ;");
    await page.locator("[data-load-error]", { hasText: "limit.mjs:2" }).waitFor();
    await active("paid");
    save("limit.mjs", "export const limit = 1;");
    await page.locator("[data-load-error]").waitFor({ state: "detached" });
  });

  it("shows ignored events, refusing guards and a crash, also to Stately's receiver", async () => {
    const fail = assign(() => {
      throw new Error("no \u202estock");
    });
    const { actor, statelyUrl } = await inspected(
      createMachine({
        id: "shop",
        initial: "open",
        invoke: { id: "bell", src: createMachine({ on: { ring: { actions: () => {} } } }) },
        states: {
          open: {
            on: {
              ORDER: {
                guard: ({ event }) => event["n"] > 0,
                target: "packing",
                actions: sendTo("bell", { type: "ring" }),
              },
            },
          },
          packing: { on: { PACK: { actions: fail } } },
        },
      }),
    );
    for (const event of [{ type: "NOPE" }, { type: "ORDER", n: 0 }, { type: "ORDER", n: 1 }, { type: "PACK" }])
      actor.send(event);
    await logged(/ignored.*NOPE/);
    await logged(/refused by \[event.*n.* > 0\].*ORDER/);
    await logged(/failed: no \\u202estock.*PACK/);
    await expect.poll(() => page.locator("[data-failure]").innerText()).toBe("shop failed on PACK: no \\u202estock");
    await page.locator('.failed[data-state="packing"]').waitFor();
    await expect.poll(() => page.locator("[data-event]").count()).toBe(0);
    expect(await faultsOf(page)).toEqual([]);
    await press("Sequence");
    await page.locator('[data-arrow="shop>shop/bell"][data-label="ring"]').waitFor();

    const received: unknown[] = [];
    createWebSocketReceiver({ server: statelyUrl }).subscribe((event) => void received.push(event));
    await eventually("the receiver has the failure", () =>
      /"PACK".*"status":"error".*stock/.test(JSON.stringify(received)),
    );
  });

  it("logs why an invoked promise failed", async () => {
    const src = fromPromise(() => Promise.reject(new Error("503 down")));
    await inspected(createMachine({ initial: "a", states: { a: { invoke: { src, onError: "b" } }, b: {} } }));
    await logged("503 down (a → b)");
  });

  it("opens a big chart at a level that fits, with the log in sight; its details have a minimap", async () => {
    const range = (count: number, make: (n: number) => object) =>
      Object.fromEntries(Array.from({ length: count }, (_, n) => [`s${n}`, make(n)]));
    const inner = range(20, (n) => ({ on: { [`next${n}`]: `s${Math.min(n + 1, 19)}` } }));
    const states = range(6, (n) => ({ initial: "s0", states: inner, on: { skip: `s${Math.min(n + 1, 5)}` } }));
    const on = range(40, () => ({ actions: "note" }));
    await inspected(
      createMachine({
        initial: "s0",
        context: range(40, () => ({})),
        states: { ...states, s0: { ...states["s0"], on } },
      }),
    );
    await page.locator('[data-layout="final"] .collapsed[data-state="s5"]').waitFor();
    await page.locator(".minimap").waitFor({ state: "detached" });
    const [log, timeline] = [await page.locator(".log").boundingBox(), await page.locator(".timeline").boundingBox()];
    expect(log!.y + log!.height).toBeLessThanOrEqual(timeline!.y);
    await press("Details");
    await page.locator('[data-layout="final"] [data-state="s0.s0"]').waitFor();
    const map = (await page.locator(".minimap").boundingBox())!;
    const before = await page.locator(".canvas").getAttribute("style");
    await page.mouse.click(map.x + map.width - 2, map.y + map.height - 2);
    await eventually(
      "the camera has moved",
      async () => (await page.locator(".canvas").getAttribute("style")) !== before,
    );
    await press("Fit");
    await page.locator('.collapsed[data-state="s5"] .title').waitFor();
  });

  const ring = (count: number) => {
    const states = Array.from({ length: count }, (_, n) => [
      `step${n}`,
      { on: { next: `step${(n + 1) % count}`, skip: `step${(n * 7) % count}` } },
    ]);
    return createMachine({ initial: "step0", states: Object.fromEntries(states) });
  };

  it("opens a huge flat chart whole, with every name", async () => {
    await inspected(ring(300));
    await page.locator('[data-layout="final"]:not(:has(.minimap)) .on[data-state="step0"]').waitFor();
    await expect.poll(() => page.locator(".chart text", { hasText: /^step\d+$/ }).count()).toBe(300);
  });

  it("opens a tall chart of 13 states whole, with its event names", async () => {
    const states = Array.from({ length: 13 }, (_, n) => [
      `step${n}`,
      { on: { [`NEXT_${n}`]: { target: `step${(n + 1) % 13}`, actions: "note" } } },
    ]);
    await inspected(createMachine({ initial: "step0", states: Object.fromEntries(states) }));
    await page.locator('[data-layout="final"]:not(:has(.minimap)) .edge-label', { hasText: "NEXT_12" }).waitFor();
    await expect.poll(() => page.locator(".edge-label").count()).toBe(13);
  });

  it.each([5, 6, 7])("opens a chart of %i states whole, with its guards", async (count) => {
    const next = (n: number) => ({ target: `step${n + 1}`, guard: "isComplete" });
    const states = Array.from({ length: count }, (_, n) => [
      `step${n}`,
      {
        on: {
          ...(n + 1 < count && { NEXT: next(n) }),
          ...(n === 0 && { SKIP: "step2" }),
          ...(n === 4 && { BACK: "step3" }),
        },
      },
    ]);
    const guards = { isComplete: () => true };
    await inspected(createMachine({ initial: "step0", states: Object.fromEntries(states) }, { guards }));
    // The search for a level passes through pictures that are whole but too small to read.
    const readGuards = `[...document.querySelectorAll('[data-layout="final"]:not(:has(.minimap)) .edge-label text')]
      .filter((label) => label.textContent.includes("isComplete") && label.getScreenCTM().a >= 0.92).length`;
    expect(await eventually("the guards are readable", async () => (await page.evaluate(readGuards)) || false)).toBe(
      count - 1,
    );
    await press("Overview");
    await page.locator(".chart tspan.guard").first().waitFor({ state: "detached" });
    await press("Details");
    await expect.poll(() => page.evaluate(readGuards), { timeout: 30_000 }).toBe(count - 1);
  });

  it("fits a chart again when the window is resized", async () => {
    onTestFinished(() => page.setViewportSize({ width: 1440, height: 900 }));
    await page.setViewportSize({ width: 390, height: 400 });
    await inspected(ring(13));
    await page.getByText("Too large for arrows").waitFor();
    await page.setViewportSize({ width: 2000, height: 2000 });
    await page.locator('[data-layout="final"] .edge-label', { hasText: "skip" }).first().waitFor();
    await page.setViewportSize({ width: 390, height: 400 });
    await page.getByText("Too large for arrows").waitFor();
    await press("Details");
    await page.locator(".minimap").waitFor();
  });

  it("names the election that happened while no page was open, and the lock that outlived it; Pause stops the keys", async () => {
    const { nodes, client, inspector, skip, endWatch, drainTraces } = await startInspectedCluster();
    const demo = client.ensemble("demo");
    await demo.acquire("report", { session: await demo.session({ ttlMs: 3_600_000 }) });
    const leaderOf = async () => (await client.status()).ensembles["demo"]?.leader ?? undefined;
    // If one kill caused two elections, the time between them would decide which one the page names.
    const killed = await eventually("demo and root have different leaders", async () => {
      const { ensembles } = await client.status();
      const [leader, rootLeader] = [ensembles["demo"]?.leader, ensembles["root"]?.leader];
      if (typeof leader !== "string" || typeof rootLeader !== "string") return false;
      if (leader !== rootLeader) return leader;
      await client.admin.stepDown("demo");
      return false;
    });
    await page.goto(inspector.url);
    await page.locator(`[data-last-election="${killed}"]`).waitFor();
    await page.goto("about:blank");
    await endWatch();
    nodes.get(killed)!.kill();
    const change = await eventually("status has the change", async () =>
      (await client.status()).leaderChanges.find(
        ({ ensemble, previous }) => ensemble === "demo" && previous === killed,
      ),
    );
    expect(change).toMatchObject({
      leader: await eventually("a new leader", leaderOf),
      cause: expect.stringMatching(/\w/),
    });
    expect(change.electedAtMs).toBeGreaterThanOrEqual(change.lostAtMs!);

    await drainTraces();
    await page.goto(inspector.url);
    await page.locator("[data-last-election]", { hasText: `${change.leader} took over demo from ${killed}` }).waitFor();
    await press("All steps");
    await page
      .locator(`[data-story="${change.leader}"]`, { hasText: /after that was noticed.*not seen its steps/ })
      .waitFor();
    await page.locator(".track-end").first().waitFor();
    await press("Locks");
    await page.locator('[data-lock="report"] [data-holder]', { hasText: `${hostname().slice(0, 64)} for ` }).waitFor();

    await putSurely(demo, "before", 1);
    await press("Keys");
    await page.locator('[data-key="before"]').waitFor();
    await press("Pause");
    await page.getByText("Paused: the list is not updated").waitFor();
    await putSurely(demo, "after", 1);
    await page.locator('input[name="key"]').fill("after");
    await press("get");
    await page.locator('[data-result="ok"]').waitFor();
    await expect.poll(() => page.locator("[data-key]").count()).toBe(1);
    await press("Live");
    await page.locator('[data-key="after"]').waitFor();

    await press("Locks");
    nodes.get(change.leader)!.kill();
    await eventually("the page says that the locks are unknown", () => {
      skip(1000);
      return page.locator("[data-locks-unknown]").isVisible();
    });
  });

  it("shows the actors of Stately's client, and says why a client without the token is refused", async () => {
    const warnings: string[] = [];
    const log = { write: (_: string, text: string) => void warnings.push(text) };
    const inspector = await startInspector({ ...forApplications, port: 0, clock, random, log });
    const stately = createWebSocketInspector({ url: inspector.applicationUrl });
    onTestFinished(async () => {
      stately.stop();
      await inspector.close();
    });
    const machine = createMachine({
      id: "door",
      initial: "closed",
      states: {
        closed: { on: { open: [{ guard: ({ event }) => event["key"] === 1, target: "opening" }] } },
        opening: { invoke: { id: "motor", src: fromPromise(async () => 1), onDone: "opened" } },
        opened: {},
      },
    });
    const actor = createActor(machine, { inspect: stately.inspect }).start();
    await page.goto(inspector.url);
    await active("closed");
    for (const event of [{ type: "knock" }, { type: "open" }, { type: "open", key: 1 }]) actor.send(event);
    await active("opened");
    await logged(/ignored.*knock/);
    await logged(/refused by \[inline guard\].*open/);
    await logged(/opening → opened.*motor done/);
    await expect.poll(() => page.locator("[data-actor] strong").allInnerTexts()).toEqual(["door", "motor"]);
    expect(warnings).toEqual([]);
    await expect(once(new WebSocket(`ws://127.0.0.1:${inspector.port}`), "open")).rejects.toThrow("403");
    expect(warnings).toEqual([expect.stringContaining("with its token")]);
  });
});

/** The inspector's tab "Actors" (docs/guides/ACTORS.md), in a browser beside `quorate up`. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { assign, createMachine, fromPromise, setup } from "xstate";
import { durable } from "#api/actors";
import { connect } from "#api/client";
import { forEachOf } from "#cli/bench/load";
import type { UpFile } from "#cli/input/up-file";
import { findNatsServer } from "#cli/up/nats-server";
import { findChromium, launchChromium } from "#test/support/chromium";
import { eventually } from "#test/support/cluster";
import { longTimeouts } from "#test/support/long-timeouts";
import { faultsOf } from "./faults.ts";
import { command } from "./inspect-process.ts";
import { showView } from "./views.ts";

const canRun = (await findNatsServer()) !== null && findChromium() !== undefined;
const markup = "<img src=x onerror=alert(1)>";

const order = setup({
  types: { input: {} as { note: string }, context: {} as { note: string } },
  actors: { charge: fromPromise(async () => 1) },
  actions: {
    mail: () => {
      throw new Error(markup);
    },
  },
}).createMachine({
  id: "order",
  context: ({ input }) => input,
  initial: "waiting",
  states: {
    waiting: { on: { PAY: "charging" }, after: { 86_400_000: "expired" } },
    charging: { invoke: { src: "charge", onDone: "paid" } },
    paid: { entry: "mail", initial: "packing", states: { packing: {} } },
    expired: { type: "final" },
  },
});

const payment = setup({
  actors: { charge: fromPromise(() => Promise.reject(new Error("the bank is silent"))) },
}).createMachine({
  id: "payment",
  context: { asked: 0 },
  initial: "charging",
  states: {
    charging: { invoke: { src: "charge", onError: "inDoubt" } },
    inDoubt: { on: { ASK: { actions: assign({ asked: ({ context }) => context["asked"] + 1 }) } } },
  },
});

it.skipIf(!canRun)("counts the actors of each state, lists them, and replays one, with its texts as text", async () => {
  const directory = mkdtempSync(join(tmpdir(), "quorate-actors-"));
  const set = longTimeouts.split(" ").flatMap((setting) => ["--set", setting]);
  const up = spawn(process.execPath, [command, "up", "--data", directory, "--port", "0", "--show-values", ...set], {
    stdio: ["ignore", "pipe", "ignore"],
    env: { ...process.env, NATS_URL: "" },
  });
  const ended = once(up, "close");
  onTestFinished(() => (up.kill("SIGTERM"), ended.then(() => rmSync(directory, { recursive: true }))));
  let out = "";
  up.stdout.on("data", (chunk: Buffer) => (out += chunk.toString()));
  await eventually("up is ready", () => /^ready$/m.test(out));
  const file = JSON.parse(readFileSync(join(directory, "up.json"), "utf8")) as UpFile;
  const client = await connect({ cluster: file.cluster, servers: file.nats.url ?? "", timeoutMs: 60_000 });
  onTestFinished(() => client.close());
  const browser = await launchChromium();
  onTestFinished(() => browser.close());
  const page = await browser.context.newPage();
  const problems: string[] = [];
  page.on("pageerror", (error) => problems.push(String(error)));
  await page.goto(file.inspector?.url ?? "");
  await page.locator("[data-live]").waitFor();
  await showView(page, "actors");
  await page.getByText("This ensemble has no durable actors").waitFor();

  const orders = durable(order, {
    store: client.ensemble("demo"),
    index: ({ context }) => [`note:${context.note}`],
    onError: () => undefined,
  });
  void orders.work({ signal: new AbortController().signal });
  await forEachOf(0, 120, 16, (n) => orders.start(`order-${n}`, { input: { note: "" } }));
  await orders.start(markup, { input: { note: markup } });
  await orders.send(markup, { type: "PAY" });
  await page.locator('[data-count="waiting"]', { hasText: /^120$/ }).waitFor();
  await page.locator('[data-count="paid.packing"]', { hasText: /^1$/ }).waitFor();
  await page.getByLabel("Index term").fill(`note:${markup}`);
  await page.getByRole("button", { name: "Look up" }).click();
  await page.getByText("1–1 of 1", { exact: true }).waitFor();
  await page.getByLabel("Index term").fill("");
  await page.getByText("1–100 of 121").waitFor();
  await page.locator('[data-state="waiting"]').click();
  await page.getByText("1–100 of 120").waitFor();
  await page.getByRole("button", { name: "Next", exact: true }).click();
  await page.getByText("101–120 of 120").waitFor();
  await page.getByLabel("Id", { exact: true }).fill("order-1");
  await page.getByRole("button", { name: "order-1", exact: true }).click();
  await page.locator(".durable-actor :focus").waitFor();
  await page.locator('[data-job="timer"]').waitFor();

  await page.getByRole("button", { name: "1 failing" }).click();
  await page.getByRole("button", { name: markup, exact: true }).click();
  await page.locator('[data-job="action"] .problem', { hasText: markup }).waitFor();
  await expect.poll(() => page.locator("[data-context]").textContent()).toContain(markup);
  await page.locator('.on[data-state="paid.packing"]').waitFor();
  const size = page.viewportSize()!;
  await page.setViewportSize({ width: 1024, height: 600 });
  expect((await page.getByRole("button", { name: "Replay" }).boundingBox())?.height).toBeGreaterThan(10);
  await page.setViewportSize(size);
  await page.getByRole("button", { name: "Replay" }).click();
  await page.locator("[data-transcript] li button").last().click();
  await page.locator('[data-replay]:has([data-ended="true"]) .on[data-state="paid.packing"]').waitFor();
  await page.getByRole("button", { name: "Back to live" }).click();
  await page.locator('[data-step="2"] button').click();
  await page.locator('.on[data-state="charging"]').waitFor();
  await page.getByLabel("Event", { exact: true }).fill(markup);
  await page.locator('[data-action="send"]').click();
  await page.getByText("Drops to reconcile: 1").click();
  await page.locator("[data-drop] pre", { hasText: markup }).waitFor();
  await page.getByText("Causes and stack").click();
  await page.locator("[data-diagnosis] pre", { hasText: "actors.e2e.test.ts" }).waitFor();
  for (const colorScheme of ["light", "dark"] as const) {
    await page.emulateMedia({ colorScheme, reducedMotion: "reduce" });
    expect(await faultsOf(page)).toEqual([]);
  }
  expect([await page.locator("img").count(), problems]).toEqual([0, []]);
  await page.locator('[data-action="acknowledge"]').click();
  await page.locator("[data-drop] [data-confirm]").click();
  await page.getByText("Drops to reconcile: 0").waitFor();

  const store = client.ensemble("demo");
  const earlier = durable(createMachine({ id: "payment", initial: "legacy", states: { legacy: {} } }), { store });
  await earlier.start("old");
  const payments = durable(payment, { store, effects: { charge: { attempts: 1 } }, onError: () => undefined });
  void payments.work({ signal: new AbortController().signal });
  await payments.start("doubtful");
  await page.getByLabel("Kind").selectOption("payment");
  await page.getByRole("button", { name: "1 in an old state" }).click();
  await page.getByRole("button", { name: "old", exact: true }).click();
  await page.locator('[data-standing="outdated"]', { hasText: "legacy" }).waitFor();
  await page.getByRole("button", { name: "1 after an error" }).click();
  await page.getByRole("button", { name: "doubtful", exact: true }).click();
  await page
    .locator('[data-standing="erred"]', { hasText: /inDoubt, because charge failed.*the bank is silent/s })
    .waitFor();
  for (let count = 0; count < 149; count += 1) await payments.send("doubtful", { type: "ASK" });
  await page.getByText("The steps before step 52 are no longer stored").waitFor();
});

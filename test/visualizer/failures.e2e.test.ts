// @module-tag repeats
/**
 * In each kind of failure, the page agrees with the command line, and has the cause within two clicks. The tests share
 * one cluster of processes, and damage it further in their order. QUORATE_SCREENSHOTS names a folder for pictures.
 */
import { rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, describe, expect, it, vi } from "vitest";
import { createMachine, fromPromise, setup } from "xstate";
import type { ActorDetails } from "#actors/calls/overview";
import { durable } from "#api/actors";
import type { ClusterHealth } from "#protocol/cluster/health";
import type { QuorateClient } from "#services/types/public-types";
import { findChromium, launchChromium } from "#test/support/chromium";
import { eventually, findNatsServer, ProcessCluster, putSurely } from "#test/support/cluster";
import { longTimeouts } from "#test/support/long-timeouts";
import { checkLook, screenshotFolder } from "./faults.ts";
import { startInspect } from "./inspect-process.ts";
import { startLossyProxy } from "./lossy-proxy.ts";
import { showView } from "./views.ts";

const broken = new Set(["crashed", "hung", "failing", "skipped"]);

const order = setup({
  types: { input: {} as { id: string }, context: {} as { id: string } },
  actors: {
    book: fromPromise<void, string>(async ({ input }) => {
      if (broken.has(input))
        await (input === "hung" ? new Promise(() => {}) : Promise.reject(new Error(`the ledger refuses ${input}`)));
    }),
    parcel: createMachine({
      id: "parcel",
      initial: "packing",
      states: { packing: { on: { PACKED: "sent" } }, sent: { type: "final" } },
    }),
  },
}).createMachine({
  id: "order",
  context: ({ input }) => input,
  initial: "booking",
  states: {
    booking: { invoke: { src: "book", input: ({ context }) => context.id, onDone: "waiting" } },
    waiting: { on: { PAY: "shipping" } },
    shipping: { invoke: { src: "parcel", onDone: "closed" } },
    closed: { type: "final" },
  },
});

let cluster: ProcessCluster;
let client: QuorateClient;
let page: Page;
let url: string;
const working = new AbortController();
const undo: (() => unknown)[] = [];
const errors: string[] = [];

function inspect(...flags: string[]): Promise<string> {
  const started = startInspect(["--nats", cluster.url, "--cluster", cluster.name, ...flags]);
  undo.push(() => started.child.kill("SIGKILL"));
  return started.url;
}

const see = (selector: string, hasText: string | RegExp = ""): Promise<void> =>
  page.locator(selector, { hasText }).first().waitFor();

async function checkTabs(name: string): Promise<void> {
  for (const view of "cluster nodes chart sequence log why keys locks actors controls".split(" ")) {
    await showView(page, view);
    await page.getByText("Not known yet.").first().waitFor({ state: "detached" });
    if (name === "quorum" && (view === "keys" || view === "actors")) await see('main .problem[role="alert"]');
    await checkLook(page, `tabs-${name}-${view}`);
  }
}

/** Most tabs look alike in most failures, so only a run that saves pictures visits all of them each time. */
async function pictureTabs(name: string): Promise<void> {
  if (screenshotFolder !== undefined) await checkTabs(name);
}

/** Finds a finding of `quorate cluster health` on the first screen, and follows its link to `place`. */
async function followFinding(kind: string, subject: string, place: string): Promise<void> {
  await showView(page, "cluster");
  await see(`[data-finding="${kind}"]`, subject);
  const link = await eventually(`the page and the command agree on ${kind}`, async () => {
    const { problems, warnings } = JSON.parse(
      (await cluster.run("cluster", "health", "--json")).stdout,
    ) as ClusterHealth;
    const found = [...problems, ...warnings].find((one) => one.kind === kind && one.message.includes(subject));
    const shown = found && page.locator("[data-health] button", { hasText: found.message });
    return (await shown?.count()) === 1 && shown;
  });
  await checkLook(page, `${kind}-${subject}-cluster`);
  await link.click();
  await see(`${place} [data-finding="${kind}"]`, subject);
  await checkLook(page, `${kind}-${subject}-nodes`);
}

/** Opens a failing actor from the first screen, and returns what the command line says about it. */
async function openActor(id: string): Promise<ActorDetails> {
  await showView(page, "cluster");
  await page.locator(`[data-health] [data-failing="${id}"]`).click();
  await see(`[data-member="${id}"]`);
  return JSON.parse(
    (await cluster.run("actors", "get", "order", id, "--ensemble", "shop", "--json")).stdout,
  ) as ActorDetails;
}

describe.skipIf(findNatsServer() === undefined || findChromium() === undefined)(
  "the page of a cluster in trouble",
  () => {
    beforeAll(async () => {
      vi.stubEnv("QUORATE_SET", `${longTimeouts} changeTimeoutMs=2500`);
      vi.stubEnv("NODE_OPTIONS", `--require ${JSON.stringify(join(import.meta.dirname, "full-disk.cjs"))}`);
      cluster = await ProcessCluster.form(["n1", "n2", "n3"]);
      undo.push(
        () => cluster.stop(),
        () => working.abort(),
      );
      client = await cluster.client(60_000);
      await client.admin.ensureEnsemble("shop", { members: ["n1", "n2", "n3"] });
      await client.admin.ensureEnsemble("archive", { members: ["n3"] });
      const book = { attempts: 9, delayMs: 3_600_000, retryIf: (error: unknown) => !String(error).includes("crashed") };
      const orders = durable(order, { store: client.ensemble("shop"), effects: { book }, onError: () => undefined });
      void orders.work({ signal: working.signal });
      for (const id of broken) await orders.start(id, { input: { id } });
      const browser = await launchChromium();
      undo.push(() => browser.close());
      page = await browser.context.newPage();
      page.on("pageerror", (error) => errors.push(String(error)));
      url = await inspect("--controls", "--show-values");
    });
    afterEach(() => {
      if (errors.length > 0) throw new Error(`the page has thrown:\n${errors.splice(0).join("\n")}`);
    });
    afterAll(async () => {
      for (const step of undo.toReversed()) await step();
      vi.unstubAllEnvs();
    });

    it("gets no values and no controls without their flags", async () => {
      let frames = "";
      page.once("websocket", (socket) => socket.on("framereceived", ({ payload }) => (frames += String(payload))));
      await page.goto(await inspect());
      await showView(page, "actors");
      for (const id of ["crashed", "failing"]) {
        await page.locator(`[data-failing="${id}"]`).click();
        await see(`[data-member="${id}"] .problem`, "hidden without --show-values");
      }
      expect(frames).toContain("booking");
      expect(frames).not.toMatch(/the ledger|actors\.(send|retry|skip|delete)/);
      expect(await page.locator("[data-action]").count()).toBe(0);
    });

    it("counts a crashed actor apart, shows its error, and asks before it deletes it", async () => {
      await page.goto(url);
      await pictureTabs("actors");
      const { status } = await openActor("crashed");
      await see(`[data-status="${status}"] [data-error]`, "the ledger refuses crashed");
      await see('[data-count="booking"]', "3 + 1 crashed");
      await see("[data-step]", "book failed");
      await checkLook(page, "crashed");
      for (const key of ["Escape", "Enter"]) {
        await page.locator('[data-action="delete"]').press("Enter");
        await page.locator('[role="alertdialog"] :focus', { hasText: "Cancel" }).press(key);
        await page.locator("section:focus").waitFor();
      }
      await page.locator('[data-action="delete"]').click();
      await see('[role="alertdialog"]', "order crashed in shop");
      await page.locator("[data-confirm]").click();
      await see('[data-filter="error"]', "0 crashed");
    });

    it("retries a failing job, sends an event, and opens the child from its state", async () => {
      const { jobs } = await openActor("failing");
      await see("[data-job]", jobs[0]!.failure!.message);
      await see("[data-job]", "Attempts: 1. Next try");
      await checkLook(page, "failing");
      broken.delete("failing");
      await page.locator('[data-action="retry"]').click();
      await see('.on[data-state="waiting"]');
      await page.getByLabel("Event", { exact: true }).fill('{"type":"PAY","cents":1250}');
      await page.locator('[data-action="send"]').click();
      await page.locator("[data-step] button", { hasText: "PAY" }).click();
      await see("[data-payload]", "1250");
      await page.getByLabel("Id", { exact: true }).fill("fail");
      await page.reload();
      await see("[data-payload]", "1250");
      expect(await page.getByLabel("Id", { exact: true }).inputValue()).toBe("fail");
      await page.locator('[data-child-of="shipping"]').press("Space");
      await see('.on[data-state="packing"]');
      await checkLook(page, "child");
      await page.reload();
      await see('.on[data-state="packing"]');
      await page.getByRole("button", { name: "Parent" }).click();
      await see('.on[data-state="shipping"]');
    });

    it("shows a skipped job as dropped, and says that a pause does not apply", async () => {
      await openActor("skipped");
      await page.locator('[data-action="skip"]').click();
      await page.locator("[data-confirm]").click();
      await see("[data-dropped]", "an operator has skipped it");
      await page.getByRole("button", { name: "Pause", exact: true }).click();
      await see(".durable-head", "this tab shows the present");
      await page.getByRole("button", { name: "Live", exact: true }).click();
    });

    it("shows the load of the nodes, and a full disk", async () => {
      await showView(page, "nodes");
      await eventually("a latency appears", async () => {
        await putSurely(client.ensemble("archive"), "key", 1);
        return /^[\d.]+ ms$/.test(await page.locator('[data-placed-node="n3"] [data-latency]').innerText());
      });
      const marker = join(cluster.directory, "n2.full");
      writeFileSync(marker, "");
      await followFinding("disk-full", "n2", "tbody[aria-current]");
      await see('[data-placed-node="n2"] [data-disk="full"]', "reserve");
      await see('[data-placed-node="n2"] [data-memory="free"]', "left for keys");
      await pictureTabs("disk");
      rmSync(marker);
    });

    it("shows a stalled move", async () => {
      await eventually("the disk has room", async () => (await client.health()).healthy);
      for (const name of ["media", "users"]) {
        await client.admin.ensureEnsemble(name, { replicas: 3 });
        await putSurely(client.ensemble(name), "large", new Uint8Array(100_000));
      }
      const proxy = await startLossyProxy(cluster.url, 50_000);
      undo.push(() => proxy.close());
      cluster.startProcess("n4", "n4", "--join", "n1", "--nats", proxy.url);
      await followFinding("move-stalled", "n4", '[aria-label="Moves"]');
      await see('[data-placed-node="n4"][data-state="running"]');
      await pictureTabs("move");
    });

    it("shows a hung job, and starts it again", async () => {
      const { jobs } = await openActor("hung");
      await see('[data-phase="hung"]', jobs[0]!.failure!.message);
      await checkLook(page, "hung");
      broken.delete("hung");
      await page.locator('[data-action="retry"]').click();
      await see('.on[data-state="waiting"]');
      working.abort();
    });

    it("keeps a lost ensemble chosen and listed, and counts it on its dead node", async () => {
      await page.goto("about:blank");
      await page.goto(url);
      await showView(page, "keys");
      await see(".key-form h2", "a key of archive");
      const held = Object.values((await client.status()).ensembles).filter(({ views }) =>
        views[0]?.some((peer) => peer.startsWith("n3")),
      );
      await cluster.kill("n3");
      await see('[data-node="n3"].gone');
      expect(await page.getByLabel("Ensemble", { exact: true }).inputValue()).toBe("archive");
      await followFinding("node-down", "n3", "tbody[aria-current]");
      await see(`[data-placed-node="n3"][data-replicas="${held.length}"]`);
      await followFinding("no-leader", "archive", "li[aria-current]");
      await see('[data-ensemble="archive"]', "n3 (down)");
      await showView(page, "cluster");
      await see('.gone[data-cell="peer archive n3"]');
      await pictureTabs("lost");
    });

    it("shows a lost quorum", async () => {
      await cluster.kill("n2");
      await followFinding("no-leader", "shop", "li[aria-current]");
      await see('[data-ensemble="shop"]', "n1, n2 (down), n3 (down)");
      await checkTabs("quorum");
      await showView(page, "why");
      await see(".why [data-outage]", "No answer from n2, n3. shop can elect no leader");
    });

    it("shows a lost connection to NATS", async () => {
      await showView(page, "cluster");
      await cluster.kill("nats");
      await see("[data-notice]", "lost its connection to NATS");
      await see('[data-health="unknown"]', "NATS");
      const { code, stdout, stderr } = await cluster.run("cluster", "health");
      expect([code === 0, stdout + stderr]).toEqual([false, expect.stringContaining("NATS")]);
      await see(".cell.absent", /not known|\?/);
      expect(await page.locator(".glance").innerText()).not.toMatch(/Nobody leads|is gone/);
      await checkLook(page, "nats");
      await pictureTabs("nats");
    });
  },
);

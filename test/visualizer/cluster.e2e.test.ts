// @module-tag repeats
/**
 * The page beside a real cluster: three node processes over a real nats-server.
 * One cluster for the whole file: each test goes on where the one before ended.
 */
import { type ChildProcess, execFileSync, spawn } from "node:child_process";
import { mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { connect, type QuorateClient } from "#api/client";
import { findNatsServer } from "#cli/up/nats-server";
import type { UpFile } from "#cli/input/up-file";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { eventually, putSurely } from "#test/support/cluster";
import { faultsOf } from "./faults.ts";
import { command, startInspect } from "./inspect-process.ts";
import { followRingRequest } from "./ring-request.ts";
import { setFilter, showView, useTool } from "./views.ts";

const canRun = (await findNatsServer()) !== null && findChromium() !== undefined;
/** Patient, so that a busy machine changes no leader by itself. */
const settings = [
  "tickMs=200",
  "leaseMs=1500",
  "followerTimeoutMs=8000",
  "quorumTimeoutMs=6000",
  "prefollowTimeoutMs=1500",
];

let directory: string;
let up: ChildProcess;
let ended: Promise<unknown>;
let browser: TestBrowser;
let page: Page;
let client: QuorateClient;
let file: UpFile;
const problems: string[] = [];

const show = (view: string, of = page) => showView(of, view);
const filter = (text: string, of = page) => setFilter(of, text);

async function showAllRows(): Promise<void> {
  const more = page.getByRole("button", { name: /other machines/ });
  if ((await more.count()) > 0) await more.click();
}

/** Panes follow at a pace of their own: what they show is waited for. */
async function counted(selector: string, count: number): Promise<void> {
  await eventually(`${count} of ${selector}`, async () => (await page.locator(selector).count()) === count);
}

/** A step beyond the last line has led there already. */
async function goLive(): Promise<void> {
  if ((await page.locator("[data-live]").getAttribute("data-live")) === "false")
    await page.locator("[data-live]").click();
  await page.locator('[data-live="true"]').waitFor();
}

async function leaderOf(of: Page = page): Promise<string> {
  return (await of.locator("[data-leader]").first().getAttribute("data-leader")) ?? "";
}

function someLeader(): Promise<string> {
  return eventually("a leader", async () => (await leaderOf()) || undefined);
}

async function choose(label: string, name: string): Promise<void> {
  await page.getByLabel(label, { exact: true }).selectOption(name);
}

/** @returns `ok`, or the code of the error: on a busy machine any call can fail. */
async function operate(operation: string): Promise<string | null> {
  await page.locator(`[data-operation="${operation}"]`).click();
  return page.locator(`[data-result]:not([data-result=waiting]):has-text("${operation} ")`).getAttribute("data-result");
}

/** Opened: on a busy machine further elections may have followed. */
async function explainElectionKill() {
  const story = page.locator("[data-story]", { hasText: "was killed" });
  if ((await story.getAttribute("open")) === null) await story.locator("summary").click();
  return story;
}

async function openAt(url: string): Promise<Page> {
  const opened = await browser.context.newPage();
  await opened.emulateMedia({ reducedMotion: "reduce" });
  opened.on("pageerror", (error) => problems.push(String(error)));
  await opened.goto(url);
  await opened.locator("[data-live]").waitFor();
  return opened;
}

describe.skipIf(!canRun)("the page beside a real cluster", () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "quorate-inspector-"));
    const set = settings.flatMap((setting) => ["--set", setting]);
    const args = ["up", "--data", directory, "--port", "0", "--controls", "--show-values", ...set];
    up = spawn(process.execPath, [command, ...args], {
      stdio: ["ignore", "pipe", "ignore"],
      env: { ...process.env, NATS_URL: "" },
    });
    ended = new Promise((resolve) => up.once("close", resolve));
    let out = "";
    up.stdout?.on("data", (chunk: Buffer) => (out += chunk.toString()));
    await eventually("up is ready", () => /^ready$/m.test(out));
    file = JSON.parse(readFileSync(join(directory, "up.json"), "utf8")) as UpFile;
    client = await connect({ cluster: file.cluster, servers: file.nats.url ?? "", timeoutMs: 60_000 });
    browser = await launchChromium();
    page = await openAt(file.inspector?.url ?? "");
    await page.locator('[data-token][data-at="leading"]').first().waitFor();
  }, 600_000);

  afterAll(async () => {
    await browser?.close();
    await client?.close();
    up?.kill("SIGTERM");
    await ended;
    rmSync(directory, { recursive: true, force: true });
    if (problems.length > 0) throw new Error(`the page complained:\n${problems.join("\n")}`);
  });

  it("grid: shows every peer with its state, epoch and leader, and each node's supervisor", async () => {
    await eventually(
      "two follow",
      async () => (await page.locator('[data-cell^="peer demo "][data-cell-state="following"]').count()) === 2,
    );
    const leader = await someLeader();
    await page
      .locator(`[data-cell="peer demo ${leader}"][data-cell-state="leading"]`, { hasText: /★ leading\s+epoch \d+/ })
      .waitFor();
    await page.locator('[data-health="good"]').waitFor();
    await showAllRows();
    await counted('[data-cell^="supervisor n"][data-cell-state="running"]', 3);
  });

  it("ring: shows a request's preference list, and the replies as they arrive", async () => {
    await followRingRequest(page, client);
    await show("chart");
    await choose("Machine", "peer");
  });

  it("sequence: a put appears with its arrows, in the order of cause", async () => {
    await show("sequence");
    await filter("machine:messages");
    await putSurely(client.ensemble("demo"), "alice", 1);
    const order = /c\w+>(n\d) put alice[^]*\1>(n\d) put alice[^]*\2>\1 stored/;
    await eventually("request, replication, acknowledgement and answer", async () => {
      const rows = await page
        .locator("[data-arrow]")
        .evaluateAll((all) =>
          all.map((each) => `${each.getAttribute("data-arrow")} ${each.getAttribute("data-label")}`).join("\n"),
        );
      return order.test(rows) && /n\d>c\w+ ok \(put\)/.test(rows);
    });
    // A row has the time of its step, and not the time at which the inspector received it.
    await page.locator('[data-label="put alice"]').first().click();
    const when = await page.locator('dt:text-is("when") + dd').textContent();
    await expect.poll(() => page.locator(".chosen .seq-time").textContent()).toBe(when);
    await goLive();
    await filter("");
  });

  it("keys: lists, watches, reads and writes", async () => {
    await show("keys");
    await page.locator('[data-key="alice"]').waitFor();
    await putSurely(client.ensemble("demo"), "orders/1", "by another client");
    await page.locator('[data-key="orders/1"]', { hasText: "by another client" }).waitFor();
    await page.getByLabel("Prefix").fill("al");
    await counted("[data-key]", 1);
    await page.getByLabel("Prefix").fill("");
    await page.locator('input[name="key"]').fill("alice");
    await page.locator('[name="value"]').fill('{"balance":10}');
    await eventually(
      "put and update",
      async () => (await operate("put")) === "ok" && (await operate("update")) === "ok",
    );
    await page.locator('[data-key="alice"]', { hasText: '{"balance":10}' }).waitFor();
    await putSurely(client.ensemble("demo"), "alice", { balance: 11 });
    await eventually("refused", async () => (await operate("update")) === "PRECONDITION_FAILED");
    await eventually("read", async () => (await operate("get")) === "ok");
    await expect.poll(() => page.locator('[name="value"]').inputValue()).toContain('"balance": 11');
    // Keys and values are text, whatever they hold.
    await page.locator('input[name="key"]').fill("<b class=foreign>bob</b>");
    await page.locator('[name="value"]').fill("<img class=foreign src=x>");
    await eventually("written", async () => (await operate("put")) === "ok");
    await page.locator('[data-result="ok"]', { hasText: "<b class=foreign>bob</b>" }).first().waitFor();
    await page.locator("[data-key]", { hasText: "<img class=foreign src=x>" }).first().waitFor();
    expect(await page.locator(".foreign").count()).toBe(0);
  });

  let killed = "";
  let next = "";

  it("controls: killing the leader is told right in each pane", async () => {
    await show("controls");
    killed = await someLeader();
    await page.locator(`[data-control="kill ${killed}"]`).click();
    await page.locator('[data-said="true"]').waitFor();
    await eventually(
      "another leads",
      async () =>
        ![killed, ""].includes(await leaderOf()) && (await page.locator(`[data-node="${killed}"].gone`).count()) === 1,
    );
    next = await someLeader();

    await show("cluster");
    await page.locator(`[data-cell="peer demo ${next}"][data-cell-state="leading"]`).waitFor();
    await page.locator(`[data-cell="peer demo ${killed}"]`, { hasText: "dead" }).waitFor();
    await counted(`[data-token="${killed}"]`, 0);
    await page.locator(`[data-token="${next}"][data-at="leading"]`).waitFor();

    await show("log");
    await filter(`node:${next} machine:peer to:leading`);
    await page.locator("[data-log]", { hasText: "prelead → leading" }).first().waitFor();
    // Without the peers' own steps: only the rows in sight are in the page.
    await filter(`${killed} gone -machine:peer`);
    await page
      .locator('[data-note="node"]', { hasText: `${killed} is gone` })
      .first()
      .waitFor();
    await filter("killed");
    await page.locator('[data-note="note"]', { hasText: `${killed} was killed` }).waitFor();

    await show("sequence");
    await filter("machine:peer prelead");
    await page.locator('[data-label="prelead → leading"]').first().waitFor();
    await filter("");
    // Marks are renewed once a second.
    await page.locator('[data-mark="leader"]').first().waitFor({ state: "attached" });
    await page.locator('[data-mark="command"]').waitFor({ state: "attached" });
  });

  it("why: one click tells the chain, from the kill to the new leader, each step a link to its moment", async () => {
    await show("why");
    const story = await explainElectionKill();
    await story.getByText(`${killed}, which led, fell silent`).waitFor();
    next = (await story.getAttribute("data-story")) ?? "";
    await story.locator('[data-story-line="lead"]').click();
    await page.locator("[data-detail]", { hasText: "prelead → leading" }).waitFor();
  });

  it("detail: shows what changed, what was sent, and jumps to the cause", async () => {
    const detail = page.getByRole("region", { name: "Detail" });
    await detail.filter({ hasText: /event\s*quorumMet/ }).waitFor();
    await detail.locator("[data-jump]").first().click();
    const told = async () => Number(await page.locator("[data-detail]").getAttribute("data-detail"));
    await page.locator("[data-detail]", { hasText: next }).waitFor();
    const before = await told();
    await show("why");
    await (await explainElectionKill()).locator('[data-story-line="lead"]').click();
    await eventually("the election is later than its cause", async () => (await told()) > before);
  });

  it("timeline: scrubbing back shows the state before, a step forward the next, and live the present", async () => {
    await (await explainElectionKill()).locator("[data-story-line]").first().click();
    await page.locator('[data-live="false"]').waitFor();
    await show("chart");
    // The killed leader leads again, and the address says so.
    await page.locator(`[data-token="${killed}"][data-at="leading"]`).waitFor();
    await eventually("it leads", async () => (await leaderOf()) === killed);
    expect(page.url()).toMatch(/at=(n\d%3A\w+%3A\d+|entry%3A\d+)/);
    await page.reload();
    await page.locator(`[data-token="${killed}"][data-at="leading"]`).waitFor();
    await page.locator("[data-log]").first().waitFor();
    const moment = async () => Number(await page.locator("[data-moment]").getAttribute("data-moment"));
    const then = await moment();
    await page.getByRole("button", { name: "Step forward" }).click();
    await eventually("a later moment", async () => (await moment()) > then);
    await page.getByRole("button", { name: "Step back" }).click();
    await eventually("the kill again", async () => (await moment()) === then);
    await goLive();
    await counted(`[data-token="${killed}"]`, 0);
  });

  it("controls: a restarted node comes back, a cut one cannot lead, a step down moves the leader", async () => {
    await goLive();
    await show("controls");
    await page.locator(`[data-control="restart ${killed}"]`).click();
    await page.locator('[data-said="true"]', { hasText: "restart" }).waitFor();
    await page
      .locator(`[data-peer="${killed}"]:is([data-peer-state="following"], [data-peer-state="leading"])`)
      .waitFor();
    const cut = await someLeader();
    await page.locator(`[data-cut="${cut}"]`).check();
    await page.locator('[data-control="network"]').click();
    await eventually("another leads", async () => ![cut, ""].includes(await leaderOf()));
    await show("cluster");
    await page.locator('[data-health="weak"]', { hasText: `node ${cut}: ` }).waitFor();
    await show("controls");
    await page.locator('[data-control="heal"]').click();
    await page.locator(`[data-peer="${cut}"]:is([data-peer-state="following"], [data-peer-state="leading"])`).waitFor();
    // If its successor is slow, the same node can win again.
    const old = await eventually("it stepped down", async () => {
      const before = await someLeader();
      await page.locator('[data-control="stepDown demo"]').click();
      const hasChanged = async () => ![before, ""].includes(await leaderOf()) && before;
      return eventually("another leads", hasChanged, 30_000).catch(() => undefined);
    });
    await show("why");
    // Another election may have followed, and then its story comes first.
    const told = async () => (await page.locator("[data-story-line]").allTextContents()).join("\n");
    await eventually("told", async () => (await told()).includes(`${old} was told to step down`));
  });

  it("grid and chart: members that come and go, the root ensemble and the managers", async () => {
    const peer = (name: string) => page.locator(`[data-cell="peer demo ${name}"]`);
    const administer = (...args: string[]) =>
      execFileSync(process.execPath, [command, "cluster", ...args, "--data", directory], { timeout: 600_000 });
    await show("cluster");
    const gone = ["n1", "n2", "n3"].find((name) => name !== killed) ?? "";
    const stay = ["n1", "n2", "n3"].filter((name) => name !== gone);
    administer("members", "demo", "--remove", gone);
    await show("controls");
    await page.locator('[data-views="1"]', { hasText: stay.join(", ") }).waitFor();
    await page.locator("[data-keys]", { hasText: "tombstones" }).waitFor();
    await show("cluster");
    await peer(gone).filter({ hasText: "none" }).waitFor();
    administer("members", "demo", "--add", gone);
    await eventually("it is back", async () =>
      /^(following|leading)$/.test((await peer(gone).getAttribute("data-cell-state")) ?? ""),
    );
    // The change was seen in the leader's views, and both views stood in what it committed.
    await show("log");
    await page.getByLabel("steps inside states too").check();
    await filter("machine:peer leading.views.joint");
    await page.locator("[data-log]", { hasText: "views" }).first().click();
    await page.locator("[data-detail]", { hasText: "views" }).waitFor();
    await filter("");
    await page.getByLabel("steps inside states too").uncheck();
    await show("cluster");
    await goLive();

    await counted('[data-cell^="peer root n"][data-cell-state="leading"]', 1);
    await counted('[data-cell^="peer root n"][data-cell-state="following"]', 2);
    await showAllRows();
    await page.locator('[data-cell="manager n1"][data-cell-state="enabled"]', { hasText: "knows 3 nodes" }).click();
    await page.locator('main.view-chart [data-token="n1"][data-at="enabled"]').waitFor();
    await counted('[data-token][data-at="enabled"]', 3);
    for (const machine of ["exchange", "lease", "supervisor", "peer"]) {
      await choose("Machine", machine);
      await page.locator(`svg[aria-label="Statechart ${machine}"]`).waitFor();
    }
    await choose("Ensemble", "root");
    await page.locator('[data-token][data-at="leading"]').first().waitFor();
    await counted('[data-token][data-at="following"]', 2);
    await choose("Ensemble", "demo");
  });

  it("a saved recording plays back the same", async () => {
    await show("log");
    // Elections are few: all of them are in sight.
    const rowsOf = async (of: Page) => {
      await filter("ensemble:demo from:prelead to:leading", of);
      return eventually("the elections", async () => {
        const rows = await of.locator("[data-log]").allTextContents();
        return rows.length >= 3 && rows.every((row) => row.includes("prelead → leading")) && rows;
      });
    };
    const here = await rowsOf(page);
    await filter("");
    await page.getByRole("button", { name: "Pause" }).click();
    await page.locator('[data-live="false"]').waitFor();
    const downloading = page.waitForEvent("download");
    await useTool(page, "Save recording");
    const download = await downloading;
    const path = join(directory, "saved.ndjson");
    await download.saveAs(path);

    const { child, url } = startInspect(["--recording", path]);
    try {
      const player = await openAt(await url);
      // Events are called as the charts call them once those are there.
      await player.locator(".chart").waitFor();
      await show("log", player);
      expect(await rowsOf(player)).toEqual(expect.arrayContaining(here.slice(0, 3)));
      await show("why", player);
      const title = await player.locator("[data-story] summary").first().innerText();
      await show("why");
      await page.getByText(title).waitFor();
      await player.locator('[data-story-line="lead"]').first().click();
      await show("cluster", player);
      await player.locator("[data-token]").first().waitFor();
      await expect.poll(() => player.locator(".connection").innerText()).toContain("recording");
      await player.close();
    } finally {
      child.kill("SIGTERM");
    }
    await goLive();
  });

  it("a chart is exported as SVG, PNG and Mermaid", async () => {
    await show("cluster");
    await page.locator('.collapsed[data-state="leading"]').waitFor();
    for (const [name, start] of [
      ["SVG", "<svg"],
      ["PNG", "\x89PNG"],
      ["Mermaid", "stateDiagram-v2"],
    ] as const) {
      const downloading = page.waitForEvent("download");
      await useTool(page, name);
      const download = await downloading;
      const path = join(directory, download.suggestedFilename());
      await download.saveAs(path);
      expect(readFileSync(path, "latin1").slice(0, start.length)).toBe(start);
    }
  });

  it("locks: shows the holder and the queue, on the charts of a lock, a candidate and a session", async () => {
    const demo = client.ensemble("demo");
    const session = await eventually("a session", () => demo.session({ ttlMs: 3_600_000 }).catch(() => undefined));
    const first = await demo.acquire("report", { session });
    for (let n = 0; n < 2; n += 1) demo.acquire("report", { session }).catch(() => undefined);
    await show("locks");
    await page.locator('[data-lock="report"] [data-claims="2"]').waitFor();
    await page.locator('[data-lock="report"] button').click();
    for (const state of ["held", "claiming.waiting"]) await page.locator(`.on[data-state="${state}"]`).waitFor();
    await first?.release();
    await page.locator('[data-lock="report"] td:last-child[data-claims="1"]').waitFor();
    await demo.election("boss").campaign({ session });
    await page.locator('[data-lock="boss"] button').click();
    await page.locator('[aria-label="Statechart candidate"] .on[data-state="leading"]').waitFor();
    await choose("Machine", "session");
    await page.locator('.on[data-state="alive"]').waitFor();
  });

  it("in each view axe finds nothing, no text is too small, and nothing sticks out: light and wide, dark and narrow", async () => {
    await show("chart");
    await choose("Machine", "peer");
    // A chosen moment gives the detail content, and the page stands still.
    await page.getByRole("button", { name: "Pause" }).click();
    for (const [colorScheme, width, rules] of [
      ["dark", 390, ["color-contrast", "scrollable-region-focusable"]],
      ["light", 1440, undefined],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize({ width, height: 900 });
      for (const view of ["cluster", "nodes", "chart", "sequence", "log", "why", "keys", "locks", "controls"]) {
        await show(view);
        await counted('.chart-pane:not([data-layout="final"])', 0);
        // axe takes several turns, and may meet a pane that changes: a fault counts when it is there twice.
        if ((await faultsOf(page, rules)).length > 0)
          expect(await faultsOf(page, rules), `${colorScheme} ${view}`).toEqual([]);
      }
    }
    await page.close();
  });

  it("the keyboard alone is enough: views, a put, a line of the log, scrubbing, and back to now", async () => {
    const of = await openAt(file.inspector?.url ?? "");
    const { keyboard } = of;
    /** With Tab only, as a person without a mouse does. */
    const reach = async (selector: string, key = "Tab"): Promise<void> => {
      for (let presses = 0; presses < 400; presses += 1) {
        if (await of.evaluate<boolean>(`document.activeElement?.matches(${JSON.stringify(selector)}) ?? false`)) return;
        await keyboard.press(key);
      }
      throw new Error(`Tab does not reach ${selector}`);
    };
    await of.locator('[data-token][data-at="leading"]').first().waitFor();
    await reach('[data-cell^="peer demo "]');
    await keyboard.press("Enter");
    await of.locator("main.view-chart").waitFor();
    await reach('[data-state="leading"] > .fold');
    await reach('[data-view="keys"]', "Shift+Tab");
    await keyboard.press("Enter");
    await of.locator("main.view-keys").waitFor();
    await reach('input[name="key"]');
    await keyboard.type("bob");
    await reach('[name="value"]');
    await keyboard.type("1");
    await reach('[data-operation="put"]');
    await keyboard.press("Enter");
    await of.locator("[data-result]:not([data-result=waiting])", { hasText: "put bob" }).waitFor();
    await reach('[data-view="log"]', "Shift+Tab");
    await keyboard.press(" ");
    await of.locator("main.view-log [data-log]").first().waitFor();
    // Few lines, so that Tab soon gets past them.
    await reach("input.filter");
    await keyboard.insertText("from:prelead to:leading");
    await reach(".row-button");
    await keyboard.press("Enter");
    await of.locator("[data-detail]").waitFor();
    const moment = async () => Number(await of.locator("[data-moment]").getAttribute("data-moment"));
    const chosen = await moment();
    await reach('.track input[type="range"]');
    await keyboard.press("ArrowLeft");
    await eventually("one entry back", async () => (await moment()) === chosen - 1);
    await reach("[data-live]", "Shift+Tab");
    await keyboard.press("Enter");
    await of.locator('[data-live="true"]').waitFor();
    await reach('[data-view="controls"]', "Shift+Tab");
    await keyboard.press("Enter");
    await reach('[data-control="kill n1"]');
    await of.close();
  });
});

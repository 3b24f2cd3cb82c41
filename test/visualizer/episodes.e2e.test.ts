// @module-tag repeats
/**
 * Each button of the first screen causes an episode on real processes, and its replay agrees with the trace. The tests
 * share one cluster, and use only the keyboard. Source: docs/guides/WATCH.md. QUORATE_SCREENSHOTS names a folder for pictures.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, describe, expect, it, onTestFinished } from "vitest";
import { assign, createActor, createMachine } from "xstate";
import { inspectActor } from "#api/inspector";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { eventually, findNatsServer } from "#test/support/cluster";
import { startNatsServer } from "#cli/up/nats-server";
import { catalogue } from "#machines/catalogue";
import { chartDefinition } from "#visualizer/chart/definition";
import { isWithin } from "#visualizer/chart/parts";
import type { LogEntry, StreamEntry } from "#visualizer/history/stream";
import { faultsOf, screenshotFolder } from "./faults.ts";
import { command, startInspect } from "./inspect-process.ts";
import { rewind, setFilter, showView, useTool } from "./views.ts";

/** These timeouts are long, so that a busy machine changes no leader by itself. */
const settings = [
  "tickMs=200",
  "leaseMs=1500",
  "followerTimeoutMs=6000",
  "quorumTimeoutMs=4000",
  "prefollowTimeoutMs=1500",
];
const laptop = { width: 1280, height: 720 };

let directory: string;
let nats: Awaited<ReturnType<typeof startNatsServer>>;
let browser: TestBrowser;
let page: Page;
let stopUp: (() => Promise<unknown>) | undefined;
const errors: string[] = [];

async function restartUp(...flags: string[]): Promise<void> {
  await stopUp?.();
  const args = ["up", "--nats", nats.url, "--data", directory, "--port", "0", ...flags];
  const up = spawn(process.execPath, [command, ...args, ...settings.flatMap((one) => ["--set", one])], {
    stdio: ["ignore", "pipe", "ignore"],
  });
  const ended = once(up, "close");
  stopUp = () => {
    up.kill("SIGTERM");
    return ended;
  };
  let out = "";
  up.stdout.on("data", (chunk: Buffer) => (out += chunk.toString()));
  await eventually("up is ready", () => /^ready$/m.test(out));
  await page.goto(/http:\S+/.exec(out)?.[0] ?? "");
  await see('[data-health="good"]');
}

const see = (selector: string, hasText: string | RegExp = ""): Promise<void> =>
  page.locator(selector, { hasText }).first().waitFor();
const press = (name: string | RegExp): Promise<void> =>
  page.getByRole("button", { name, exact: true, disabled: false }).press("Enter");
const attributes = (selector: string, name: string): Promise<string[]> =>
  page.locator(selector).evaluateAll((all, wanted) => all.map((one) => one.getAttribute(wanted) ?? ""), name);
const leader = (): Promise<string> =>
  eventually("a leader", async () => (await attributes("[data-leader]", "data-leader"))[0] || undefined);
const recording = (): Promise<string> =>
  page.evaluate('fetch("/recording.ndjson").then((response) => response.text())');

const placeOfButtons = (): Promise<unknown> => page.locator('[data-try="sample.ring"]').boundingBox();

async function expectWholeChart(): Promise<void> {
  await see('[data-layout="final"] .chart:not(.far)');
  await page.locator(".minimap").waitFor({ state: "detached" });
}

async function savePictures(name: string): Promise<void> {
  if (screenshotFolder === undefined) return;
  for (const size of [{ width: 1440, height: 900 }, laptop])
    for (const colorScheme of ["dark", "light"] as const) {
      await page.setViewportSize(size);
      await page.emulateMedia({ colorScheme });
      // The page fits its chart again 150 ms after a resize. Only the pictures depend on that.
      await page.waitForTimeout(300);
      await page.screenshot({ path: join(screenshotFolder, `${name}-${size.width}-${colorScheme}.png`) });
    }
}

/** Steps through the open replay, and compares each scene with the trace. @returns the states that it has entered. */
async function checkReplay(kind: string, sentence: RegExp): Promise<string> {
  await see(`[data-replay="${kind}"][data-layout="final"] [data-scene="0"]`);
  await see(".connection", "replay");
  await expect.poll(() => page.locator(".reason").innerText()).toMatch(sentence);
  const frames = (await recording()).trim().split("\n");
  const trace = frames.flatMap((line) => (JSON.parse(line) as { entries?: StreamEntry[] }).entries ?? []);
  const drawn = await attributes(".chart [data-state]", "data-state");
  const entered: string[] = [];
  await see(".toggle-pause:focus");
  while ((await page.locator('[data-ended="true"]').count()) === 0) {
    await page.keyboard.press("ArrowRight");
    const serial = Number(await page.locator(`[data-scene="${entered.length + 1}"]`).getAttribute("data-step"));
    const { record } = trace.find((entry) => entry.serial === serial) as LogEntry;
    const active = await attributes(`.state.on[aria-label*=" ${record.node}"]`, "data-state");
    expect(active).toEqual(drawn.filter((state) => record.after.some((path) => isWithin(path, state))));
    const taken = chartDefinition(catalogue[record.machine]!).transitions.find(
      ({ id }) => id === record.transitions[0],
    );
    const reason = await page.locator(".reason").innerText();
    if (!reason.includes("again, for the same reasons")) expect(reason).toContain(taken?.description);
    await see('[data-transcript] [aria-current="step"]', reason);
    entered.push(active.join(" "));
    if (entered.length === (kind === "exchange" ? 8 : kind === "election" ? 6 : 2)) await savePictures(kind);
  }
  return entered.join(" ");
}

async function heal(): Promise<void> {
  await press("Heal everything");
  await see("[data-tried]", "All nodes run");
  // On a busy machine, the return of a node can cause an election.
  const newest = page.locator('[data-episode="return"], [data-episode="election"]').first();
  await newest.and(page.locator(":not([aria-current])")).press("Enter");
  await rewind(page);
  const kind = await page.locator("[data-replay]").getAttribute("data-replay");
  expect(await checkReplay(kind ?? "", /(follows n\d in|lead) demo/)).toContain("following");
  await press("Back to live");
  await see('[data-health="good"]');
}

/** @returns whether the page asks for confirmation. */
async function askToWipe(): Promise<boolean> {
  await press("Wipe a follower");
  await see('dialog, [data-tried="false"]');
  return page.locator("dialog").isVisible();
}

/** @returns the page's answer. */
async function wipe(): Promise<string> {
  if (await askToWipe()) await press(/^Wipe n\d$/);
  await page.locator("dialog").waitFor({ state: "detached" });
  return page.locator("[data-tried]", { hasText: /Not done|empty disk/ }).innerText();
}

describe.skipIf(findNatsServer() === undefined || findChromium() === undefined)("the episodes of quorate up", () => {
  beforeAll(async () => {
    directory = mkdtempSync(join(tmpdir(), "quorate-episodes-"));
    nats = await startNatsServer({ bin: findNatsServer() ?? "" });
    browser = await launchChromium();
    page = await browser.context.newPage();
    page.on("pageerror", (error) => errors.push(String(error)));
    await page.setViewportSize(laptop);
    // With reduced motion, a replay that a button has caused waits at its opening scene.
    await page.emulateMedia({ reducedMotion: "reduce" });
    await restartUp();
  });
  afterAll(async () => {
    await browser?.close();
    await stopUp?.();
    await nats?.stop();
    rmSync(directory, { recursive: true, force: true });
    if (errors.length > 0) throw new Error(`the page has thrown:\n${errors.join("\n")}`);
  });

  it("fits a laptop, with ten tabs in one line", async () => {
    await savePictures("live");
    await expectWholeChart();
    await expect.poll(() => page.locator(".views button").count()).toBe(10);
    expect((await page.locator("header").boundingBox())?.height).toBeLessThan(50);
  });

  it("kills the leader, replays the election, and refuses a wipe until all is healed", async () => {
    const old = await leader();
    const place = await placeOfButtons();
    await press("Kill the leader");
    await see(`[data-scene="0"]`);
    await see(`[data-token="${old}"][data-at="leading"]`);
    const states = await checkReplay("election", new RegExp(`^${old} was killed, and n\\d was elected to lead demo`));
    expect(states).toMatch(/prepare.* prefollow.* prelead.* following.* leading/);
    expect(await page.evaluate("document.getAnimations().length")).toBe(0);
    await expectWholeChart();
    expect(await faultsOf(page)).toEqual([]);
    expect(await placeOfButtons()).toEqual(place);
    await page.keyboard.press("Escape");
    await see('[data-try="node.kill"]:focus');
    await savePictures("killed");
    expect(await placeOfButtons()).toEqual(place);
    await press("Wipe a follower");
    await see("[data-tried]", "heal everything first");
    expect(await page.locator("dialog").count()).toBe(0);
    await heal();
  });

  it("cuts the leader off, and replays the election", async () => {
    const old = await leader();
    await press("Cut it off");
    expect(await checkReplay("election", new RegExp(`^${old} was cut off`))).toMatch(/prelead.* leading/);
    await heal();
  });

  it("wipes a follower after a question, and replays its exchange and the change of members", async () => {
    await press("Write some keys");
    await see("[data-tried]", "Wrote 200 keys");
    await eventually("no replica lags", askToWipe);
    await see("dialog :focus", "Cancel");
    await savePictures("question");
    expect(await faultsOf(page)).toEqual([]);
    await page.keyboard.press("Enter");
    await page.locator("dialog").waitFor({ state: "detached" });
    expect(await recording()).not.toContain("was wiped");
    await eventually("no replica lags", async () => (await wipe()).includes("empty disk"));
    const states = await checkReplay("exchange", /^n\d had lost its disk, and copied 200 keys of demo from n\d/);
    expect(states).toMatch(/verifying.*comparing.*pulling.*complete$/);
    await see('[data-fetched="200"]', /Compared [1-9]/);
    await expectWholeChart();
    await page.emulateMedia({ colorScheme: "dark" });
    expect(await faultsOf(page)).toEqual([]);
    await page.locator('[data-episode="members"]').first().press("Enter");
    await rewind(page);
    expect(await checkReplay("members", /replaced n\d's lost replica of demo/)).toMatch(
      /proposed.*joint.*settling.*stable$/,
    );
  });

  it("writes to the ring, and replays the request", async () => {
    await see('[data-health="good"]');
    await press("Write to the ring");
    expect(await checkReplay("request", /put to the ring.*quorum of 2 replies/)).toMatch(/execute waiting.*stop$/);
  });

  it("says that a link leaves the replay out, and closes that notice on Escape or a click elsewhere", async () => {
    for (const dismiss of [() => page.locator(".toggle-pause").press("Escape"), () => page.locator("h1").click()]) {
      await useTool(page, "Copy link");
      await see(".copied", "without the replay");
      await savePictures("copied");
      await dismiss();
      await page.locator(".copied").waitFor({ state: "detached" });
      await see(".replaying");
    }
  });

  it("adds a node, and plays its join by itself", async () => {
    await page.emulateMedia({ reducedMotion: "no-preference" });
    await page.getByLabel("Speed").selectOption("4×");
    await press("Add a node");
    await see('[data-transcript="join"][data-ended="true"]');
    await page.locator("[data-replay]").waitFor({ state: "detached" });
    await page.emulateMedia({ reducedMotion: "reduce" });
    await rewind(page);
    expect(await checkReplay("join", /^n4 .*joined the cluster/)).toMatch(/disabled.*joining.*enabled$/);
    await expectWholeChart();
    await press("Back to live");
  });

  it("opens the chart of a line in the log, and lists a finished exchange beside its chart", async () => {
    await showView(page, "log");
    await setFilter(page, "machine:exchange ensemble:demo to:pulling");
    await page.locator("[data-log] button").first().press("Enter");
    await see('[aria-label="Statechart exchange"] .on[data-state="pulling"]');
    await savePictures("log");
    await press("Live");
    await showView(page, "chart");
    await see("[data-log]", "comparing → pulling");
    await expectWholeChart();
  });

  it("copies a link that opens the same view in another browser, and keeps the key out of recordings", async () => {
    await browser.context.grantPermissions(["clipboard-read", "clipboard-write"]);
    await useTool(page, "Copy link");
    await see(".copied", "holds the access key");
    const link = await page.evaluate<string>("navigator.clipboard.readText()");
    expect(await recording()).not.toContain(new URL(link).searchParams.get("token"));
    expect((await fetch(new URL("/key", link))).status).toBe(401);
    const other = await browser.context.browser()!.newPage();
    await other.goto(link, { timeout: 0 });
    await other.locator('[aria-label="Statechart exchange"]').waitFor({ timeout: 0 });
    await other.close();
  });

  it("plays the episodes of a recording", async () => {
    const path = join(screenshotFolder ?? directory, "episodes.ndjson");
    writeFileSync(path, await recording());
    const { child, url } = startInspect(["--recording", path]);
    onTestFinished(() => void child.kill());
    await page.goto(await url);
    await page.locator("[data-episode]", { hasText: "had lost its disk" }).press("Enter");
    await page.locator("[data-transcript] li button").last().press("Enter");
    await see('[data-ended="true"] [data-fetched="200"]');
  });

  it("plays the steps of an application's actor, with its descriptions and its context at the time", async () => {
    const push = { target: "open", description: "Somebody wants in.", actions: assign({ visitor: "Ada" }) };
    const shut = { target: "closed", actions: assign({ visitor: "nobody" }) };
    const actor = createActor(
      createMachine({ id: "door", initial: "closed", states: { closed: { on: { push } }, open: { on: { shut } } } }),
    );
    const { url, stop } = await inspectActor(actor.start(), { port: 0 });
    onTestFinished(stop);
    for (const type of ["push", "shut"]) actor.send({ type });
    await page.goto(url);
    await see("[data-log]", "shut");
    await press("Replay");
    await rewind(page);
    await page.locator(".progress input").press("End");
    await see('.on[data-state="closed"]');
    await press("Previous step");
    await see('.on[data-state="open"]');
    await see(".reason", push.description);
    await see(".context", /Ada|left out/);
    await savePictures("application");
  });

  it("starts an added node again, and removes it for good", async () => {
    await restartUp();
    await see(".nodes", "4 nodes live");
    await press("Remove n4");
    expect(await checkReplay("leave", /^n4 was told to leave/)).toMatch(/leaving|removed/);
    expect(existsSync(join(directory, "nodes/n4"))).toBe(false);
    for (const file of ["cluster.json", "up.json"])
      expect(readFileSync(join(directory, file), "utf8")).not.toContain('"n4"');
    await press("Back to live");
    await page.locator('[data-node="n1"]').waitFor({ state: "attached" });
    expect(await attributes("[data-node]", "data-node")).toEqual(["n1", "n2", "n3"]);
  });

  it("calls no node gone when only the inspector is known to have stopped", async () => {
    await stopUp?.();
    await see('[data-connection="unreachable"]');
    await expect.poll(() => page.locator(".nodes").count()).toBe(0);
  });

  it("offers none of this with --no-controls", async () => {
    await restartUp("--no-controls");
    await see(".episodes");
    expect(await page.locator(".try").count()).toBe(0);
    expect(await page.locator("#opening").textContent()).not.toMatch(
      /"(node\.(wipe|add|remove)|cluster\.heal|sample\.\w+)"/,
    );
  });

  it("adds at most four nodes, which move neither the buttons nor the header", async () => {
    await restartUp();
    await page.setViewportSize({ width: 1440, height: 900 });
    const place = await placeOfButtons();
    // The replay of the join before can take the focus at any time, and would then get the Enter key.
    const add = (): Promise<void> =>
      page.getByRole("button", { name: "Add a node", disabled: false }).dispatchEvent("click");
    for (const live of [4, 5, 6, 7]) {
      await add();
      await see(".nodes", `${live} nodes live`);
      expect(await placeOfButtons()).toEqual(place);
    }
    await add();
    await see("[data-tried]", "at most 4 nodes");
    await page.setViewportSize(laptop);
    await savePictures("seven");
    expect((await page.getByLabel("Find in the table").boundingBox())?.width).toBeGreaterThan(130);
    const { nodes } = JSON.parse(readFileSync(join(directory, "up.json"), "utf8")) as { nodes: { pid: number }[] };
    onTestFinished(() => nodes.forEach(({ pid }) => process.kill(pid, "SIGCONT")));
    for (const { pid } of nodes) process.kill(pid, "SIGSTOP");
    await see(".nodes", "+4");
    await savePictures("gone");
    expect((await page.locator("header").boundingBox())?.height).toBeLessThan(50);
  });
});

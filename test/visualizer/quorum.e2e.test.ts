/**
 * The page of `quorate up` shows a put's quorum, and stays true under any order of its buttons. The tests share one
 * cluster of processes. Source: docs/reference/INSPECTOR_PAGE.md. QUORATE_SEED chooses another order.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { join } from "node:path";
import fc from "fast-check";
import type { Page } from "playwright-core";
import { afterAll, beforeAll, beforeEach, describe, expect, it, onTestFinished, vi } from "vitest";
import { connect } from "#api/client";
import type { QuorateClient } from "#services/types/public-types";
import { findChromium, launchChromium, type TestBrowser } from "#test/support/chromium";
import { eventually, findNatsServer, putSurely } from "#test/support/cluster";
import { sized } from "#test/support/short-run";
import { faultsOf } from "./faults.ts";
import { command } from "./inspect-process.ts";
import { settingFlags, startUp, type UpProcess } from "./up-process.ts";

const names = ["n1", "n2", "n3"];
const seed = Number(process.env["QUORATE_SEED"] ?? 1);
/** In this order, a node is removed, another one is cut off, and a third one joins. */
const membersSeed = Number(process.env["QUORATE_SEED"] ?? 2);

let up: UpProcess;
let client: QuorateClient;
let browser: TestBrowser;
let page: Page;
const errors: string[] = [];
/** What the test has done to the nodes. */
const done = { dead: new Set<string>(), paused: new Set<string>(), "cut off": new Set<string>() };
const added: string[] = [];
const commands = new Map<number, string>();
/** Once a node was wiped or added, the faults alone no longer tell whether there is a majority. */
let haveMembersChanged = false;

const conditionOf = (node: string): string => Object.entries(done).find(([, nodes]) => nodes.has(node))?.[0] ?? "live";
const attributes = (selector: string, name: string): Promise<string[]> =>
  page.locator(selector).evaluateAll((all, wanted) => all.map((one) => one.getAttribute(wanted) ?? ""), name);
const settled = <T>(check: () => Promise<T>): Promise<T> =>
  vi.waitFor(check, { timeout: 120_000, interval: 300 }).catch(explain);

/** Adds what the page and `up` say to an error, in its first line. */
async function explain(error: Error): Promise<never> {
  const said = await page.locator("[data-tried], [data-health], dialog").allInnerTexts();
  const seats = await attributes("[data-seat]", "data-condition");
  const state = JSON.stringify({ errors, seats, said, up: up.output().slice(-200) });
  throw new Error(`${error.message.replaceAll(/\s+/g, " ").slice(0, 160)} ${state}`, { cause: error });
}

const see = (selector: string, hasText: string | RegExp = ""): Promise<void> =>
  page.locator(selector, { hasText }).first().waitFor().catch(explain);

/** The page chooses the node of a button, so the test reads that from the command that the page sends. */
function noteCommand(frame: string): void {
  const { id, name, args: { node = "" } = {} } = JSON.parse(frame);
  commands.set(id, name);
  if (name === "node.kill") done.dead.add(node);
  if (name === "node.pause") done.paused.add(node);
  if (name === "node.cut") done["cut off"].add(node);
  if (name === "node.resume") done.paused.delete(node);
  if (name === "node.restart") for (const nodes of [done.dead, done.paused]) nodes.delete(node);
  if (name === "cluster.heal") for (const nodes of Object.values(done)) nodes.clear();
}

/** The page's own report of a command can vanish at once, so the test reads the server's answer. */
function noteAnswer(frame: string): void {
  if (!frame.startsWith('{"type":"done"')) return;
  const { id, ok, result } = JSON.parse(frame);
  if (ok && commands.get(id) === "node.add") added.push(result);
  if (ok && commands.get(id) === "node.remove") added.pop();
}

const finished = (): Promise<void> =>
  page
    .locator("[data-tried]", { hasText: /Working|Checking/ })
    .waitFor({ state: "detached" })
    .catch(explain);

/** A button that is off is pressed too, and must do nothing. */
async function press(name: string): Promise<void> {
  // A replay can open and take the focus at any time, and would then get the Enter key.
  await page.getByRole("button", { name, exact: true }).dispatchEvent("click");
  await finished();
}

async function showView(view: string): Promise<void> {
  await page.locator(`[data-view="${view}"]`).dispatchEvent("click");
  await see(`main.view-${view}`);
}

async function control(name: string): Promise<void> {
  await showView("controls");
  await page.locator(`[data-control="${name}"]`).click();
  await see('[data-said]:not([data-said=""])');
  await showView("cluster");
}

/** The page may refuse each of these, as it does while there are faults. */
const memberButtons: Record<string, () => Promise<void>> = {
  async wipe() {
    await press("Wipe a follower");
    await page.evaluate("new Promise(requestAnimationFrame)");
    const confirmation = page.locator('dialog [value="wipe"]');
    if (!(await confirmation.isVisible())) return;
    await confirmation.dispatchEvent("click");
    // The dialog goes when the command begins.
    await confirmation.waitFor({ state: "detached" });
    await finished();
  },
  async add() {
    if (added.length > 0) return;
    await press("Add a node");
    await settled(async () => expect(added).toHaveLength(1));
  },
  async remove() {
    if (added.length === 0) return;
    await press(`Remove ${added[0]}`);
  },
};

/** @returns the leader on which the page and the cluster agree, or null if the faults leave no majority. */
function expectAgreement(): Promise<string | null> {
  return settled(async () => {
    if (await page.locator("[data-replay]").isVisible()) await press("Back to live");
    const all = [...names, ...added];
    const conditions = all.map(conditionOf);
    expect(await attributes("[data-seat]", "data-condition")).toEqual(conditions);
    // With more than three nodes, the bar names only those with a fault.
    const named = conditions.filter((condition) => added.length === 0 || condition !== "live");
    expect(await attributes("[data-node]", "data-node-state")).toEqual(named.slice(0, 3));
    const status = await client.status({ timeoutMs: 2000 }).catch(() => undefined);
    const { leader = null, peers = [] } = status?.ensembles["demo"] ?? {};
    const answering = peers.filter(({ state }) => state !== "offline").map(({ node }) => node);
    const running = all.filter((node) => !done.dead.has(node) && !done.paused.has(node));
    const live = all.filter((node) => conditionOf(node) === "live");
    if (haveMembersChanged) {
      expect(running).toEqual(expect.arrayContaining(answering));
      expect(live.length === all.length ? live : [...live, null]).toContain(leader);
    } else {
      expect(answering.toSorted()).toEqual(running);
      expect(live.length >= 2 ? live : [null]).toContain(leader);
    }
    expect(await attributes('[data-leads="true"]', "data-seat")).toEqual(leader === null ? [] : [leader]);
    expect((await attributes("[data-leader]", "data-leader"))[0]).toBe(leader ?? "");
    return leader;
  });
}

async function expectKeyCounts(): Promise<void> {
  const sentences = await page.locator(".episodes").innerText();
  expect(sentences).not.toMatch(/(n\d) [a-z ]+, and \1 was elected/);
  await showView("chart");
  await settled(async () => {
    const keys: string[] = [];
    for await (const { key } of client.ensemble("demo").list()) keys.push(key);
    expect(await attributes("[data-keys]", "data-keys")).toEqual([String(keys.length)]);
    for (const [, copied = ""] of sentences.matchAll(/copied ([\d,]+) keys? of demo/g))
      expect(Number(copied.replaceAll(",", ""))).toBeLessThanOrEqual(keys.length);
  });
  await showView("cluster");
}

async function heal(): Promise<void> {
  await showView("cluster");
  await press("Heal everything");
  await see('[data-tried="true"]', "All nodes run");
  await eventually("the cluster is healthy", async () => (await client.health()).healthy).catch(explain);
  // So many faults in a row earn the warning of frequent elections, which is true.
  await see("[data-health] .verdict", /Healthy|Frequent elections/);
  // With reduced motion a replay waits at its start, so one that the healing had begun would still be open.
  expect(await page.locator("[data-replay]").count()).toBe(0);
  await expectAgreement();
}

const buttons = [
  "Put a key",
  "Kill a follower",
  "Kill the leader",
  "Cut it off",
  "Write some keys",
  "Write to the ring",
  "Heal everything",
];
const controls = names.flatMap((node) => [`pause ${node}`, `restart ${node}`]);
const action = fc.oneof(
  { weight: 3, arbitrary: fc.constantFrom(...buttons) },
  { weight: 1, arbitrary: fc.constantFrom(...controls) },
);

/** Makes the steps, some without waiting for the one before to settle, and heals the cluster. */
async function playRound(round: readonly (readonly [name: string, settles: boolean])[]): Promise<void> {
  for (const [name, settles] of round) {
    await (memberButtons[name] ?? (buttons.includes(name) ? press : control))(name);
    if (settles) await expectAgreement();
  }
  if ((await expectAgreement()) !== null) await expectKeyCounts();
  await heal();
  await expectKeyCounts();
}

/** Puts a key until the replay opens with this sentence, because a busy machine can make any put time out. */
function replayPut(sentence: RegExp): Promise<void> {
  return settled(async () => {
    await press("Put a key");
    expect(await page.locator('[data-replay="put"] .reason').innerText()).toMatch(sentence);
  });
}

const goToStep = (hasText: string): Promise<void> =>
  page.locator(".put-steps button", { hasText }).first().press("Enter");

describe.skipIf(findNatsServer() === undefined || findChromium() === undefined)("the page of quorate up", () => {
  beforeAll(async () => {
    up = await startUp();
    client = await connect({ cluster: "demo", servers: up.servers, timeoutMs: 60_000 });
    browser = await launchChromium();
    page = await browser.context.newPage();
    page.on("pageerror", (error) => errors.push(String(error)));
    page.on("websocket", (socket) => {
      socket.on("framesent", ({ payload }) => noteCommand(String(payload)));
      socket.on("framereceived", ({ payload }) => noteAnswer(String(payload)));
    });
    await page.emulateMedia({ reducedMotion: "reduce" });
    await page.goto(up.url);
  });
  beforeEach(heal);
  afterAll(async () => {
    await browser?.close();
    await client?.close();
    await up?.stop();
    if (errors.length > 0) throw new Error(`the page has thrown:\n${errors.join("\n")}`);
  });

  it("explains its terms and arrows, and keeps its own polling out of the sequence", async () => {
    for (const term of ["ensemble", "epoch", "root", "quorum"]) {
      await page.locator(`[data-term="${term}"]`).first().focus();
      await see(".tip", `${term} is`);
    }
    await page.locator('[data-edge="repair->probe"]').dispatchEvent("pointerenter");
    await see(".arrow-name", "repairComplete");
    await showView("keys");
    await see("[data-values-hidden]", "--show-values");
    await putSurely(client.ensemble("demo"), "a", 0);
    await see('[data-key="a"]');
    await showView("sequence");
    await see('[data-label="put a"]');
    expect((await attributes("[data-label]", "data-label")).join()).not.toMatch(/\b(list|watch)\b/);
  });

  it("shows heartbeats, a client's call and each node's keys, and offers the faults of a node", async () => {
    // Dots keep coming, although the ensemble is at rest.
    for (let count = 0; count < 3; count += 1) {
      const dot = await page.locator('[data-traffic^="heartbeat"]').first().elementHandle();
      await page.waitForFunction((one) => one?.isConnected === false, dot);
    }
    await putSurely(client.ensemble("demo"), "b", 0);
    await see("[data-last-call]", "put b");
    for (const stage of ["request", "copy", "stored", "response"]) await see(`[data-traffic^="${stage}"]`);
    const { length } = await client.ensemble("demo").list().toArray();
    for (const node of names) await see(`[data-seat="${node}"] .key-count`, new RegExp(`^${length} key`));
    for (const [action, condition] of [
      ["Pause", "paused"],
      ["Resume", "live"],
      ["Cut off", "cut off"],
      ["Reconnect", "live"],
      ["Kill", "dead"],
      ["Restart", "live"],
    ]) {
      await page.locator('[data-seat="n2"]').press("Enter");
      await see('.node-pane [data-fact="epoch"] .chosen', action === "Restart" ? "not known" : /\d/);
      if (action === "Pause") expect(await faultsOf(page)).toEqual([]);
      await page.getByRole("button", { name: `${action} n2`, disabled: false }).press("Enter");
      await see(`[data-seat="n2"][data-condition="${condition}"]:focus`);
    }
  });

  it("counts neither the records of a transaction nor deleted keys as copied", async () => {
    await press("Kill a follower");
    const demo = client.ensemble("demo");
    await demo.transaction(async (tx) => {
      for (const key of ["a", "b", "c"]) tx.put(key, 1);
    });
    await demo.delete("c");
    await heal();
    await see('[data-episode="exchange"]', "of demo");
    await expectKeyCounts();
  });

  it("replays every message of its put among many others, each with its subject", async () => {
    const load = new AbortController();
    const writers = Array.from({ length: 16 }, async (_, n) => {
      while (!load.signal.aborted) await putSurely(client.ensemble("demo"), `load/${n}`, n);
    });
    expect(await page.locator('[data-episode="put"]').count()).toBe(0);
    await replayPut(/once 2 of 3 had it on disk/).finally(() => load.abort());
    await Promise.all(writers);
    await see(".progress", "of 6");
    const [leader] = await attributes('[data-leads="true"]', "data-seat");
    const follower = names.find((node) => node !== leader);
    for (const [step, packet, subject] of [
      ["asks", `put ${leader}`, `client.${leader}.any`],
      ["sends copies", `copy ${follower}`, `peer.${follower}`],
      ["acknowledges", `stored ${leader}`, `peer.${leader}`],
      ["responds", "ok (client)", "reply.any."],
    ] as const) {
      await goToStep(step);
      await page.locator(`[data-packet="${packet}"]:not(.missed)`).focus();
      await see(".tip", `quorate.demo.${subject}`);
    }
    await see('.met[data-votes="2 of 3"]');
    expect(await page.evaluate("document.getAnimations().length")).toBe(0);
    expect(await faultsOf(page)).toEqual([]);
  });

  it("replays a get with its witness, each message with its subject", async () => {
    await settled(async () => {
      await press("Get");
      expect(await page.locator('[data-replay="put"] .reason').innerText()).toMatch(/witnessed by n\d/);
    });
    const [leader] = await attributes('[data-leads="true"]', "data-seat");
    const [witness] = /n\d(?=\.)/.exec(await page.locator('[data-replay="put"] .reason').innerText()) ?? [];
    for (const [step, packet, subject] of [
      ["asks", `get ${leader}`, `client.${leader}.any`],
      ["asks", `still leader? ${witness}`, `client.${witness}.any`],
      ["says yes", "yes (client)", "reply.any."],
    ] as const) {
      await goToStep(step);
      await page.locator(`[data-packet="${packet}"]`).focus();
      await see(".tip", `quorate.demo.${subject}`);
    }
    await see('.met[data-votes="2 of 3"]');
  });

  it("reaches 2 of 3 without a follower, and says why a put fails without two", async () => {
    await press("Kill a follower");
    await expectAgreement();
    await replayPut(/once 2 of 3/);
    await goToStep("sends copies");
    await see(`.missed[data-packet="copy ${[...done.dead].join()}"]`);
    await press("Kill a follower");
    await replayPut(/n\d and n\d are dead, so (n\d has no|no node has a) majority/);
    await page.locator(".progress input").press("End");
    await see("[data-votes]:not(.met)");
  });

  it("keeps the first cut at a second one, and at a change of the delay on a page that opens later", async () => {
    await press("Cut it off");
    await expectAgreement();
    await press("Cut it off");
    expect(await expectAgreement()).toBeNull();
    await see('[aria-label="Last change"]', "has lost its leader");
    await page.reload();
    await showView("controls");
    for (const node of done["cut off"]) await see(`[data-cut="${node}"]:checked`);
    await page.locator('[name="delay"]').fill("1");
    await control("network");
    await see("[data-tried]", /n\d and n\d are cut off and messages are 1 ms late/);
    expect(await expectAgreement()).toBeNull();
  });

  it("shows the loss of the leader as the last change, also after an exchange", async () => {
    await press("Kill a follower");
    await putSurely(client.ensemble("demo"), "missed", 1);
    await heal();
    await showView("controls");
    await page.locator('[name="drop"]').fill("100");
    await control("network");
    await settled(async () => {
      if (await page.locator("[data-replay]").isVisible()) await press("Back to live");
      expect(await page.locator('[aria-label="Last change"]').innerText()).toContain("has lost its leader");
    });
  });

  it(`agrees with the cluster after buttons in the random order of seed ${seed}, and always heals`, async () => {
    const rounds = fc.sample(fc.array(fc.tuple(action, fc.boolean()), { minLength: 5, maxLength: 5 }), {
      seed,
      numRuns: sized(3, 8),
      unbiased: true,
    });
    for (const round of rounds) await playRound(round);
  });

  it(`does so too while nodes are wiped, added and removed, in the order of seed ${membersSeed}`, async () => {
    haveMembersChanged = true;
    const step = fc.tuple(fc.oneof(action, fc.constantFrom(...Object.keys(memberButtons))), fc.boolean());
    const rounds = fc.sample(fc.array(step, { minLength: 3, maxLength: 3 }), {
      seed: membersSeed,
      numRuns: sized(3, 6),
      unbiased: true,
    });
    // Each round begins with one of these buttons, because a fault makes the page refuse two of them.
    for (const [at, round] of rounds.entries())
      await playRound([[Object.keys(memberButtons)[at % 3], false], ...round]);
  });

  it("advises its own button after a kill, which also works if the node was started by hand", async () => {
    const printed = up.output().length;
    await control("kill n3");
    await eventually("n3 has ended", () => /n3 ended.*"Heal everything".*\n/.test(up.output().slice(printed)));
    expect(up.output()).not.toContain("start it again with");
    const args = ["node", "--nats", up.servers, "--name", "n3", "--cluster", "demo", "--members", names.join()];
    const node = spawn(
      process.execPath,
      [command, ...args, "--data", join(up.directory, "nodes/n3"), ...settingFlags],
      { stdio: "ignore" },
    );
    const ended = once(node, "close");
    onTestFinished(async () => {
      node.kill("SIGKILL");
      await ended;
    });
    // If n3 was the leader, the page replays its election, and shows it dead until it is back to live.
    done.dead.delete("n3");
    await expectAgreement();
    await heal();
  });
});

/** The page in a real browser. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { gzipSync } from "node:zlib";
import type { Browser, BrowserContext, Page } from "playwright-core";
import { afterAll, afterEach, beforeAll, beforeEach, describe, expect, it } from "vitest";
import { catalogue } from "#machines/catalogue";
import { peerMachine } from "#machines/peer/machine";
import { pageDirectory, readPageFiles } from "#visualizer/server/page-files";
import { type Inspector, startInspector } from "#visualizer/server/server";
import { findChromium, launchBrowser, whyNoChromium } from "#test/support/chromium";
import { eventually } from "#test/support/cluster";
import { clock, random, ScriptedBus, TracingNode } from "./support.ts";
import { showView, useTool } from "./views.ts";

const asking = ["probe.asking"];
const following = ["following.leader.inContact", "following.tree.ready"];
const leading = ["leading.tree.syncing", "leading.commit.committing"];

describe("the built page", () => {
  it("carries at most 100 KB of script, and asks nobody else for anything", async () => {
    const files = [...(await readPageFiles())];
    const scripts = files.filter(([name]) => name.endsWith(".js"));
    expect(scripts.length).toBeGreaterThan(0);
    const size = scripts.reduce((sum, [, { body }]) => sum + gzipSync(body).length, 0);
    expect(size).toBeLessThanOrEqual(100_000);
    const html = readFileSync(join(pageDirectory(), "index.html"), "utf8");
    expect(html).not.toMatch(/https?:|<script(?![^>]*src=)/);
  });

  it.each(["preact", "@preact/signals", "@preact/signals-core"])("carries the licence of %s", (name) => {
    const licence = readFileSync(join(import.meta.dirname, "../../node_modules", name, "LICENSE"), "utf8");
    expect(readFileSync(join(pageDirectory(), "THIRD-PARTY-LICENSES.md"), "utf8")).toContain(licence.trim());
  });
});

const chromium = findChromium();

describe.skipIf(chromium === undefined)(
  `the page in Chromium${chromium === undefined ? ` (${whyNoChromium})` : ""}`,
  () => {
    let bus: ScriptedBus;
    let inspector: Inspector;
    let browser: Browser;
    let context: BrowserContext;
    let nodes: TracingNode[];
    let beats: NodeJS.Timeout;
    /** The inspector's time passes only with signs of life: no node falls silent because the machine is slow. */
    let now = 0;
    const silent = new Set<string>();

    beforeAll(async () => {
      browser = await launchBrowser();
      context = await browser.newContext({ viewport: { width: 1440, height: 900 }, reducedMotion: "reduce" });
      context.setDefaultTimeout(300_000);
    });
    afterAll(() => browser?.close());

    beforeEach(async () => {
      bus = new ScriptedBus();
      silent.clear();
      nodes = ["n1", "n2", "n3"].map((name) => new TracingNode(bus, peerMachine, name, asking));
      inspector = await start();
      beats = setInterval(() => {
        now += 1000;
        for (const node of nodes) if (!silent.has(node.name)) node.heartbeat();
      }, 250);
    });

    function start(options: { readonly port?: number; readonly maxPages?: number } = {}): Promise<Inspector> {
      return startInspector({
        bus,
        clock: { ...clock, now: () => now },
        random,
        port: 0,
        machines: { peer: peerMachine, exchange: catalogue.exchange, manager: catalogue.manager },
        cluster: "demo",
        log: { write: () => {} },
        ...options,
      });
    }

    afterEach(async () => {
      clearInterval(beats);
      for (const page of context.pages()) await page.close();
      await inspector.close();
    });

    const problems: string[] = [];
    afterAll(() => {
      if (problems.length > 0) throw new Error(`the page complained:\n${problems.join("\n")}`);
    });

    async function openPage(): Promise<Page> {
      const page = await context.newPage();
      page.on("pageerror", (error) => problems.push(String(error)));
      page.on("console", (message) => {
        if (
          message.type() === "error" &&
          !/ERR_CONNECTION_(REFUSED|RESET)|ERR_FAILED|401|no valid credentials/.test(message.text())
        )
          problems.push(message.text());
      });
      page.on("request", (request) => {
        if (new URL(request.url()).host !== `127.0.0.1:${inspector.port}`) problems.push(`asked for ${request.url()}`);
      });
      await page.goto(inspector.url);
      await page.locator('[data-connection="open"]').waitFor();
      for (const node of nodes) node.snapshot();
      await page.locator('[data-token="n3"][data-at="probe"]').waitFor();
      await page.locator('[data-layout="final"]').waitFor();
      return page;
    }

    /** n1 wins an election, the others follow it. */
    function elect(leader: TracingNode, followers: readonly TracingNode[]): void {
      leader.step("probe.asking|quorumMet|3", ["election"]);
      leader.step("election|xstate.after.electionTimeout.peer.election|0", ["prepare"]);
      for (const follower of followers) follower.step("|prepare|1", ["prefollow"]);
      leader.step("prepare|quorumMet|0", ["prelead"]);
      for (const follower of followers) follower.step("prefollow|newEpoch|0", following);
      leader.step("prelead|quorumMet|0", leading);
    }

    it("draws every state of the real peer, and a token for each node where its state is", async () => {
      const page = await openPage();
      const states = await page
        .locator("[data-state]")
        .evaluateAll((all) => all.map((each) => each.getAttribute("data-state")));
      expect(new Set(states)).toEqual(new Set(Object.keys(peerMachine.states)));
      await expect.poll(() => page.locator("[data-token]").count()).toBe(3);
      await expect.poll(() => page.locator("[data-node-state=live]").count()).toBe(3);
      elect(nodes[0]!, nodes.slice(1));
      await page.locator('[data-token="n1"][data-at="leading"]').waitFor();
      for (const [node, state] of [
        ["n1", "leading"],
        ["n2", "following"],
        ["n3", "following"],
      ]) {
        // The chart may still move between the two measurements.
        await eventually(`${node} lies within ${state}`, async () => {
          const token = await page.locator(`[data-token="${node}"]`).boundingBox();
          const box = await page.locator(`[data-state="${state}"] .box`).boundingBox();
          if (token === null || box === null || token.x < box.x || token.y < box.y) return false;
          return token.x + token.width <= box.x + box.width && token.y + token.height <= box.y + box.height;
        });
      }
      // The overview fills its pane.
      await eventually("all of the chart", async () => {
        const [frame, chart] = [
          (await page.locator(".chart-view").boundingBox())!,
          (await page.locator(".chart").boundingBox())!,
        ];
        return (
          chart.width <= frame.width + 1 &&
          chart.height <= frame.height + 1 &&
          chart.width * chart.height > 0.7 * frame.width * frame.height
        );
      });
      await page.getByRole("button", { name: "Details" }).click();
      for (const path of [...leading, ...following]) await page.locator(`.on[data-state="${path}"]`).waitFor();
    });

    it("moves tokens, marks the last transition until the next, and logs each", async () => {
      const page = await openPage();
      const [n1, n2, n3] = nodes as [TracingNode, TracingNode, TracingNode];
      n1.step("probe.asking|quorumMet|3", ["election"]);
      await page.locator('[data-token="n1"][data-at="election"]').waitFor();
      const marked = page.locator(".edge.last");
      await page.locator('.edge.last[data-edge="probe->election"]').waitFor({ state: "attached" });
      n1.send([n1.record({ event: "reply", transitions: ["|reply|0"] })]);
      n1.step("election|xstate.after.electionTimeout.peer.election|0", ["prepare"]);
      await page.locator('[data-token="n1"][data-at="prepare"]').waitFor();
      await page.locator('.edge.last[data-edge="election->prepare"]').waitFor({ state: "attached" });
      await expect.poll(() => marked.count()).toBe(1);
      n2.step("|prepare|1", ["prefollow"]);
      // This record arrives last, but happened before the election.
      const late = n3.record({
        event: "prepare",
        transitions: ["|prepare|1"],
        after: ["prefollow"],
        at: Date.now() - 1,
      });
      n1.step("prepare|quorumMet|0", ["prelead"]);
      n1.step("prelead|quorumMet|0", leading);
      n3.send([late]);
      await page.locator('[data-token="n1"][data-at="leading"]').waitFor();
      await page.locator('[data-leader="n1"]').waitFor();
      await showView(page, "chart");
      await page.locator("[data-log]").nth(5).waitFor();
      const rows = await page.locator("[data-log]").allInnerTexts();
      expect(rows).toHaveLength(6);
      expect(rows[0]).toMatch(/n1[\s\S]*prelead → leading[\s\S]*quorumMet/);
      expect(rows[5]).toMatch(/n1[\s\S]*probe → election[\s\S]*quorumMet[\s\S]*else/);
      await page.getByLabel("steps inside states too").check();
      await page.locator("[data-log]", { hasText: "reply" }).first().waitFor();
      await page.locator('[data-view="log"]').click();
      await page.locator('[data-peer="n1"]', { hasText: /leading7\d+n1yes/ }).waitFor();
    });

    it("takes a killed leader's token away, says so, and shows the next one's way", async () => {
      const page = await openPage();
      const [n1, n2, n3] = nodes as [TracingNode, TracingNode, TracingNode];
      elect(n1, [n2, n3]);
      await page.locator('[data-leader="n1"]').waitFor();
      silent.add("n1");
      await page.locator('[data-node="n1"]', { hasText: "n1: gone" }).waitFor();
      await page.locator('[data-token="n1"]').waitFor({ state: "detached" });
      await page.locator('[data-leader=""]').waitFor({ state: "attached" });
      await page.getByRole("region", { name: "Last change" }).getByText("n1 is gone").waitFor();
      n2.step("following.leader.inContact|xstate.after.followerTimeout.peer.following.leader.inContact|0", asking);
      for (const state of ["probe", "election", "prepare", "prelead", "leading"]) {
        if (state === "election") n2.step("probe.asking|quorumMet|3", ["election"]);
        if (state === "prepare") n2.step("election|xstate.after.electionTimeout.peer.election|0", ["prepare"]);
        if (state === "prelead") n2.step("prepare|quorumMet|0", ["prelead"]);
        if (state === "leading") n2.step("prelead|quorumMet|0", leading);
        await page.locator(`[data-token="n2"][data-at="${state}"]`).waitFor();
      }
      await page.locator('[data-leader="n2"]').waitFor();
      // Traces alone give no verdict.
      await page.locator('[data-health="unknown"]').waitFor();
      await page
        .locator("[data-last-election]", { hasText: /n2 took over demo from n1.*n1, which led, fell silent/ })
        .waitFor();
      const back = new TracingNode(bus, peerMachine, "n1", ["setup"], "second-boot");
      nodes[0] = back;
      silent.clear();
      back.snapshot();
      await page.locator('[data-token="n1"][data-at="setup"]').waitFor();
      await page.locator('[data-seat="n1"][data-condition="live"]').waitFor();
    });

    it("speaks of no missing leader when a follower is lost", async () => {
      const page = await openPage();
      elect(nodes[0]!, nodes.slice(1));
      silent.add("n3");
      await page
        .getByRole("region", { name: "Last change" })
        .filter({ hasText: /n3 is gone.*Every ensemble has a leader/ })
        .waitFor();
    });

    it("says so when NATS is lost, and when no node answers", async () => {
      const page = await openPage();
      bus.emit((events) => events.status?.("disconnected"));
      await page.locator("[data-notice]", { hasText: "NATS" }).waitFor();
      bus.emit((events) => events.status?.("connected"));
      for (const node of nodes) silent.add(node.name);
      bus.emit((events) => events.undelivered?.({ kind: "watch" }, 1));
      await page.locator("[data-notice]", { hasText: "No node" }).waitFor();
    });

    it("says what to do when the inspector goes away, and when its next start has another key", async () => {
      const page = await openPage();
      const { port } = inspector;
      await inspector.close();
      await page.locator("[data-notice]", { hasText: "start it again" }).waitFor();
      await eventually("no token", async () => (await page.locator("[data-token]").count()) === 0);
      inspector = await start({ port });
      await page.locator("[data-notice]", { hasText: "from an earlier start" }).waitFor();
      await expect.poll(() => page.locator('[data-connection="refused"]').count()).toBe(1);
    });

    it("says what to do with a wrong key", async () => {
      const page = await context.newPage();
      await page.goto(inspector.url.replace(/.$/, (last) => (last === "a" ? "b" : "a")));
      await page.getByText("Open the address").waitFor();
    });

    it("says what to do when too many pages are open, and when the inspector is of another version", async () => {
      await inspector.close();
      inspector = await start({ maxPages: 1 });
      const page = await openPage();
      const second = await page.context().newPage();
      await second.goto(inspector.url);
      await second.locator("[data-notice]", { hasText: "Close one of them" }).waitFor();
      const third = await page.context().newPage();
      await third.routeWebSocket(/stream/, (socket) => socket.send(JSON.stringify({ type: "hello", version: 999 })));
      await third.goto(inspector.url);
      await third.locator("[data-notice]", { hasText: "Reload the page" }).waitFor();
    });

    it("says what to do in a browser that is too old", async () => {
      const old = await context.newPage();
      await old.addInitScript("delete Array.prototype.toSorted");
      await old.goto(inspector.url);
      await old.getByText("use one of 2023 or later").waitFor();
    });

    it("has the chart and its state in the first response, whatever text a context holds", async () => {
      const page = await openPage();
      // The inspector's time stands still, so it forgets nothing while no page is connected.
      clearInterval(beats);
      nodes[0]!.send([nodes[0]!.record({ after: leading, context: { leader: "</script><!-- $& $'" } })]);
      await page.locator('[data-leader="n1"]').waitFor();
      // The key has left the address bar, and the page still reloads.
      expect(page.url()).not.toContain("token");
      await page.routeWebSocket(/stream/, () => undefined);
      // Its timers stand still, or it would give up the silent connection.
      await page.addInitScript("{ const set = setTimeout; setTimeout = (run, ms) => (ms > 1000 ? 0 : set(run, ms)); }");
      await page.reload();
      await page.locator('[data-layout="final"] [data-token="n1"][data-at="leading"]').waitFor();
      await page.route(/\.js$/, (route) => route.abort());
      await page.reload();
      await page.locator('.preview .on[data-state="leading"]', { hasText: "n1" }).waitFor();
      await page.getByText("scripts are blocked").waitFor();
    });

    it("ends the sequence with the newest messages after each flood of them", async () => {
      const page = await openPage();
      await page.locator('[data-view="sequence"]').click();
      for (const flood of ["a", "b"]) {
        const keys = Array.from({ length: 100 }, (_, n) => `${flood}${n}`);
        const data = { from: "n2", to: "n1", ensemble: "demo", untold: 1 };
        nodes[0]!.send(
          keys.map((key) => nodes[0]!.record({ machine: "messages", event: "put", data: { ...data, key } })),
        );
        await eventually("the last twenty", async () => {
          const labels = await page.locator(".seq-label").allTextContents();
          return (
            labels.slice(-20).join() ===
            keys
              .slice(-20)
              .map((key) => `put ${key}`)
              .join()
          );
        });
      }
      await page.locator("[data-untold]").waitFor();
    });

    it("goes to the moment of an address that is put in while it is open", async () => {
      const page = await openPage();
      elect(nodes[0]!, nodes.slice(1));
      await page.locator('[data-token="n1"][data-at="leading"]').waitFor();
      await showView(page, "chart");
      await page.locator("[data-log]", { hasText: "election → prepare" }).click();
      await page.locator('[data-token="n1"][data-at="prepare"]').waitFor();
      const then = new URL(page.url()).hash;
      await page.getByRole("button", { name: "Live", exact: true }).click();
      await page.locator('[data-token="n1"][data-at="leading"]').waitFor();
      await page.evaluate(`location.hash = ${JSON.stringify(then)}`);
      await page.locator('[data-token="n1"][data-at="prepare"]').waitFor();
      await page.goBack();
      await page.locator('[data-token="n1"][data-at="leading"]').waitFor();
    });

    async function openElection(): Promise<Page> {
      const page = await openPage();
      elect(nodes[0]!, nodes.slice(1));
      await page.locator('[data-episode="election"]').waitFor();
      return page;
    }

    it("is live again at the end of a replay and keeps its transcript, unless the user has stepped", async () => {
      const page = await openElection();
      const lines = page.locator("[data-transcript] li button");
      await page.locator("[data-episode]").click();
      await lines.first().waitFor();
      await expect.poll(() => lines.count()).toBe(6);
      await expect.poll(() => lines.nth(2).innerText()).toMatch(/n2\s*n3\s*probe → prefollow\s+.*promises/);
      await lines.nth(4).click();
      await page.locator('[data-replay] [data-token="n1"][data-at="prelead"]').waitFor();
      expect(await lines.nth(4).getAttribute("aria-current")).toBe("step");
      await page.getByLabel("Speed").selectOption("4×");
      await page.getByRole("button", { name: "Play", exact: true }).click();
      await page.locator("[data-replay] .toggle-pause", { hasText: "Again" }).waitFor();
      await page.locator("[data-episode]").click();
      await page.locator('[data-leader="n1"]').waitFor();
      await page.locator("[data-episode]:focus").waitFor();
      expect([await lines.count(), await page.locator("[data-replay]").count()]).toEqual([6, 0]);
      await page.getByRole("button", { name: "Close the transcript" }).click();
      await expect.poll(() => lines.count()).toBe(0);
    });

    it("switches between three live charts, and keeps the chart of a transcript", async () => {
      const page = await openElection();
      const [n1, n2] = nodes;
      const other = (machine: string, actor: string, before: string, after: string) => ({
        machine,
        actor,
        before: [before],
        after: [after],
      });
      const chosen = () => page.locator('.chart-switch [aria-pressed="true"]').getAttribute("data-machine");
      n1.send([n1.record({ ...other("manager", "manager:n1", "joining.asking", "joining.asking"), kind: "snapshot" })]);
      await page.locator('[data-machine="manager"]').press("Enter");
      await page.locator('[data-token="n1"][data-at="joining"]').waitFor();
      await page.locator(".inner-state", { hasText: "asking" }).waitFor();
      await expect.poll(() => page.locator(".arrow-words").count()).toBe(11);
      await expect.poll(() => page.locator('[data-seat="n1"]').innerText()).toContain("leading");

      await page.locator('[data-machine="exchange"]').click();
      await page.locator('[data-last-run=""]').waitFor();
      n2.send([n2.record(other("exchange", "exchange:demo/n2", "asking", "verifying"))]);
      await page.locator('[data-token="n2"][data-at="verifying"]').waitFor();
      expect([await page.locator(".arrow-words").count(), await page.locator("[data-last-run]").count()]).toEqual([
        11, 0,
      ]);
      const end = other("exchange", "exchange:demo/n2", "verifying", "failed");
      n2.send([n2.record(end), n2.record({ ...end, kind: "stopped" })]);
      await page.locator('[data-last-run="n2"]').waitFor();
      await page.locator('[data-token="n2"][data-at="failed"]').waitFor();

      await page.locator('[data-episode="election"]').click();
      await page.getByRole("button", { name: "Back to live" }).click();
      expect(await chosen()).toBe("peer");
      await expect.poll(() => page.locator("[data-transcript] time").innerText()).toMatch(/\d\d:\d\d:\d\d/);
      await page.locator('[data-machine="manager"]').click();
      expect([await chosen(), await page.locator("[data-transcript]").count()]).toEqual(["manager", 1]);
    });

    it("labels the arrows of an election, and drops a label once the pointer is elsewhere", async () => {
      const page = await openElection();
      await expect.poll(() => page.locator(".arrow-words").count()).toBe(15);
      // Each element leaves the document under the pointer, and so gets no `pointerleave`.
      await page.locator('[data-edge="repair->probe"] .head').hover({ force: true });
      await page.locator(".arrow-name").waitFor();
      await showView(page, "keys");
      await page.locator("h1").hover();
      await showView(page, "cluster");
      await page.locator('[data-layout="final"] .chart').waitFor();
      expect(await page.locator(".arrow-name").count()).toBe(0);
      await page.locator('[data-term="epoch"]').focus();
      await page.locator(".tip").waitFor();
      await page.locator(".connection").hover();
      await expect.poll(() => page.locator(".tip").count()).toBe(0);
    });

    it("moves a dot only for a traced message, and keeps the lanes of many clients on the screen", async () => {
      const page = await openElection();
      expect(await page.locator("[data-traffic]").count()).toBe(0);
      const clients = ["c1", "c2", "c3", "c4", "c5", "c6"];
      const call = (from: string) => ({ from, to: "n1", ensemble: "demo", op: "put", key: from });
      nodes[0]!.send(
        clients.map((from) => nodes[0]!.record({ machine: "messages", event: "request", data: call(from) })),
      );
      await page.locator("[data-last-call]", { hasText: "put c6" }).waitFor();
      await expect.poll(() => page.locator("[data-traffic]").getAttribute("data-traffic")).toBe("request (client) n1");
      await showView(page, "sequence");
      await page.locator('[data-arrow="c6>n1"]').waitFor();
      const pane = (await page.locator(".sequence-scroll").boundingBox())!;
      const last = (await page.locator(".lane-heads .client").last().boundingBox())!;
      expect(last.x + last.width).toBeLessThanOrEqual(pane.x + pane.width);
    });

    it("can be read without the picture: the chart is also a table", async () => {
      const page = await openPage();
      elect(nodes[0]!, nodes.slice(1));
      await page.locator('[data-leader="n1"]').waitFor();
      await useTool(page, "Table");
      const row = page.getByRole("row", { name: /prelead.*quorumMet.*leading/ });
      await row.waitFor();
      await page.getByRole("rowheader", { name: "leading (n1)", exact: true }).waitFor();
      await page.getByRole("group", { name: "following: n2, n3" }).waitFor();
    });
  },
);

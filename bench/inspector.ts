/**
 * `node dist/bench/inspector.js`: the figures of docs/guides/INSPECTOR.md, measured on the real page in Chromium. A part of them with
 * `--only 1,2,5`; `--minutes M` sets how long target 3 runs (10 in full), `--blocks B` how
 * often target 7 measures each kind, `--rate R` at how many puts a second (0: as many as it can).
 */
import { execFileSync } from "node:child_process";
import { readFileSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { parseArgs } from "node:util";
import { gzipSync } from "node:zlib";
import { chromium, type Browser, type Page } from "playwright-core";
import { catalogue } from "#machines/catalogue";
import type { TraceRecord } from "#machines/protocol/trace";
import { systemClock, systemRandom } from "#api/wiring/system-ports";
import { chartDefinition } from "#visualizer/chart/definition";
import { countCrossings, findFaults } from "#visualizer/chart/geometry";
import { drawingOf } from "#visualizer/chart/drawings";
import { readPageFiles } from "#visualizer/server/page-files";
import { startInspector, type Inspector } from "#visualizer/server/server";
import { MemoryNetwork } from "#transport/memory-bus";
import { pairedCost, type Share } from "./inspector-cost.ts";
import { besideCluster, type Finding, withLargeMachine } from "./inspector-trace.ts";
import { median, round } from "#cli/bench/load";

const { values } = parseArgs({
  options: {
    only: { type: "string", default: "1,2,3,4,5,7,8,9,10" },
    minutes: { type: "string", default: "10" },
    blocks: { type: "string", default: "10" },
    rate: { type: "string", default: "2000" },
    out: { type: "string" },
  },
});

type Result = Finding & { readonly target: number };

const results: Result[] = [];
function printResult(result: Result): void {
  results.push(result);
  console.log(
    `${result.target} ${result.met ? "met" : "MISSED"}: ${result.what}: ${result.measured} (wanted ${result.wanted})`,
  );
}

/** Generates the trace of 15 actors on three nodes, at a given rate. No node runs. */
class SyntheticCluster {
  readonly #network = new MemoryNetwork({
    cluster: "bench",
    defer: (deliver) => void setImmediate(deliver),
    codec: false,
  });
  readonly #names = ["n1", "n2", "n3"];
  readonly #buses = new Map(this.#names.map((name) => [name, this.#network.bus(name, `${name}boot`)]));
  readonly #n = new Map<string, number>();
  readonly #at = new Map<string, number>();
  #timer: NodeJS.Timeout | null = null;
  /** Signs of life, as nodes give them. */
  readonly #beats = setInterval(() => {
    for (const node of this.#names) this.send(node, []);
  }, 500);

  get inspectorBus() {
    return this.#network.bus("inspector", "iboot");
  }

  record(node: string, actor: number): TraceRecord {
    const n = (this.#n.get(node) ?? 0) + 1;
    this.#n.set(node, n);
    const name = `peer:e${actor}/${node}`;
    const step = (this.#at.get(name) ?? 0) + 1;
    this.#at.set(name, step);
    const path = ["probe.asking", "election", "prepare", "prelead", "leading.commit.idle"];
    // Mostly heartbeats; every twentieth step goes to another state.
    const before = path[Math.floor((step - 1) / 20) % path.length] ?? "";
    const after = path[Math.floor(step / 20) % path.length] ?? "";
    return {
      node,
      boot: `${node}boot`,
      n,
      at: Date.now(),
      actor: name,
      machine: "peer",
      kind: "step",
      event: "reply",
      data: { from: "n1", req: n, body: "granted" },
      transitions: ["|reply|0"],
      before: [before],
      after: [after],
      effects: ["collectReply"],
      cause: "",
      context: { epoch: 7, candidate: "n1", fact: { epoch: 7, seq: n, leader: "n1" }, leader: "n1", trusted: true },
    };
  }

  send(node: string, records: readonly TraceRecord[]): void {
    this.#buses
      .get(node)
      ?.publish({ kind: "trace", node }, [{ type: "trace", node, boot: `${node}boot`, records, gap: 0 }]);
  }

  /** So many a second, in batches each 20 ms, until `stop`. */
  stream(perSecond: number): void {
    let dueEvents = 0;
    let last = performance.now();
    this.#timer = setInterval(() => {
      const now = performance.now();
      dueEvents += ((now - last) / 1000) * perSecond;
      last = now;
      const count = Math.min(Math.floor(dueEvents), 4000);
      dueEvents -= count;
      for (const [index, node] of this.#names.entries()) {
        const own = Math.floor((count + index) / 3);
        this.send(
          node,
          Array.from({ length: own }, (_, each) => this.record(node, each % 5)),
        );
      }
    }, 20);
  }

  stop(): void {
    if (this.#timer !== null) clearInterval(this.#timer);
    clearInterval(this.#beats);
  }
}

async function open(cluster: SyntheticCluster): Promise<Inspector> {
  return startInspector({
    bus: cluster.inspectorBus,
    clock: systemClock,
    random: systemRandom,
    port: 0,
    machines: catalogue,
    cluster: "bench",
    log: { write: () => {} },
  });
}

async function openPage(browser: Browser, inspector: Inspector): Promise<Page> {
  const context = await browser.newContext({ viewport: { width: 1440, height: 900 } });
  const page = await context.newPage();
  await page.goto(inspector.url);
  await page.locator('[data-connection="open"]').waitFor();
  await page.locator(".chart").waitFor({ timeout: 60_000 });
  return page;
}

// ------------------------------------------------------------------------------------------------------------- targets

async function eventToPixels(browser: Browser): Promise<void> {
  const cluster = new SyntheticCluster();
  const inspector = await open(cluster);
  const page = await openPage(browser, inspector);
  for (const node of ["n1", "n2", "n3"]) cluster.send(node, [{ ...cluster.record(node, 0), kind: "snapshot" }]);
  await page.locator('[data-token="n1"]').waitFor();
  // Watches the token itself, after the frame in which it changed was painted.
  await page.evaluate(`
    window.painted = new Map();
    new MutationObserver(() => {
      const at = document.querySelector('[data-token="n1"]')?.getAttribute('data-at');
      requestAnimationFrame(() => window.painted.has(at) || window.painted.set(at, Date.now()));
    }).observe(document.querySelector('.canvas'), { attributes: true, childList: true, subtree: true });
  `);
  const took: number[] = [];
  const control: number[] = [];
  const places = ["election", "prepare", "prelead", "probe"];
  for (let i = 0; i < 100; i += 1) {
    const place = places[i % places.length] ?? "";
    // Not waitForFunction: it compiles text in the page, which the page's policy forbids.
    const painted = page.evaluate<number>(`
      window.painted.clear();
      new Promise((resolve) => {
        const look = () => {
          const at = window.painted.get(${JSON.stringify(place)});
          if (at === undefined) setTimeout(look, 5);
          else resolve(at);
        };
        look();
      })
    `);
    await page.evaluate("0");
    const sent = Date.now();
    cluster.send("n1", [{ ...cluster.record("n1", 0), before: [places[(i + 3) % 4] ?? ""], after: [place] }]);
    took.push((await painted) - sent);
    // Beside each: what the browser alone takes to paint two frames, on this machine now.
    const asked = Date.now();
    await page.evaluate("new Promise((resolve) => requestAnimationFrame(() => requestAnimationFrame(resolve)))");
    control.push(Date.now() - asked);
  }
  took.sort((a, b) => a - b);
  control.sort((a, b) => a - b);
  const p95 = took[94] ?? Infinity;
  printResult({
    target: 1,
    what: "event on a node to pixels, p95 of 100",
    wanted: "<= 100 ms",
    measured: `${p95} ms (median ${median(took)} ms; two frames of an idle page between them: p95 ${control[94]} ms, median ${median(control)} ms)`,
    met: p95 <= 100,
  });
  cluster.stop();
  await page.context().close();
  await inspector.close();
}

const frameProbe = `
  window.frames = [];
  (() => { let last = performance.now(); const next = (now) => { window.frames.push(now - last); last = now; requestAnimationFrame(next); }; requestAnimationFrame(next); })();
  window.longTasks = [];
  new PerformanceObserver((list) => { for (const entry of list.getEntries()) window.longTasks.push(entry.duration); }).observe({ entryTypes: ['longtask'] });
`;

async function smoothness(browser: Browser): Promise<void> {
  for (const throttle of [1, 6]) {
    const cluster = new SyntheticCluster();
    const inspector = await open(cluster);
    const page = await openPage(browser, inspector);
    const session = await page.context().newCDPSession(page);
    // Beside it: the same page with nothing to show, on this machine now.
    await page.evaluate(frameProbe);
    await session.send("Emulation.setCPUThrottlingRate", { rate: throttle });
    const idleFrom = await metrics(session);
    await page.waitForTimeout(4000);
    const idleBusy = round(((await metrics(session)) - idleFrom) * 250);
    const idle = await page.evaluate<number[]>("window.frames.splice(0).slice(1)");
    cluster.stream(2000);
    await page.waitForTimeout(3000);
    await page.evaluate("window.frames.length = 0, window.longTasks.length = 0");
    const before = await metrics(session);
    await page.waitForTimeout(10_000);
    const after = await metrics(session);
    const frames = await page.evaluate<number[]>("window.frames.slice(1)");
    const longTasks = await page.evaluate<number[]>("window.longTasks");
    cluster.stop();
    const fps = rateOf(frames);
    const worst = round(Math.max(...frames));
    const late = lateOf(frames);
    const busy = round(((after - before) / 10) * 1000);
    const measured = `${fps} frames/s, worst ${worst} ms, ${late} of ${frames.length} over 33 ms, ${longTasks.length} tasks over 50 ms, page busy ${busy} ms of each second; idle before it: ${rateOf(idle)} frames/s, ${lateOf(idle)} of ${idle.length} over 33 ms, busy ${idleBusy} ms`;
    printResult(
      throttle === 1
        ? { target: 2, what: "2,000 events/s, 15 actors", wanted: "no frame over 33 ms", measured, met: late === 0 }
        : { target: 2, what: "the same, CPU six times slower", wanted: ">= 50 frames/s", measured, met: fps >= 50 },
    );
    await page.context().close();
    await inspector.close();
  }
}

function rateOf(frames: readonly number[]): number {
  return round((1000 * frames.length) / frames.reduce((sum, each) => sum + each, 0));
}

function lateOf(frames: readonly number[]): number {
  return frames.filter((each) => each > 33.4).length;
}

/** Seconds that the page's main thread has computed: its own time, whatever else the machine does. */
async function metrics(session: {
  send(method: "Performance.getMetrics"): Promise<{ metrics: { name: string; value: number }[] }>;
  send(method: "Performance.enable", options: { timeDomain: "threadTicks" }): Promise<unknown>;
}): Promise<number> {
  await session.send("Performance.enable", { timeDomain: "threadTicks" });
  const { metrics: list } = await session.send("Performance.getMetrics");
  return list.find(({ name }) => name === "TaskDuration")?.value ?? 0;
}

async function flood(browser: Browser): Promise<void> {
  const minutes = Number(values.minutes);
  const cluster = new SyntheticCluster();
  const inspector = await open(cluster);
  const page = await openPage(browser, inspector);
  cluster.stream(20_000);
  const heap = async (): Promise<number> =>
    Math.round((await page.evaluate<number>("(globalThis.gc?.(), performance.memory.usedJSHeapSize)")) / 1e6);
  const samples: { readonly page: number; readonly server: number }[] = [];
  const steps = 10;
  for (let step = 0; step < steps; step += 1) {
    await page.waitForTimeout((minutes * 60_000) / steps);
    (globalThis as { gc?: () => void }).gc?.();
    const { heapUsed, arrayBuffers } = process.memoryUsage();
    samples.push({ page: await heap(), server: Math.round((heapUsed + arrayBuffers) / 1e6) });
  }
  const gap = await page.locator("[data-gap]").innerText();
  cluster.stop();
  // The first third fills what is kept.
  const settled = samples.slice(Math.floor(steps / 3));
  const growth = (name: "page" | "server"): number => (settled.at(-1)?.[name] ?? 0) / (settled[0]?.[name] ?? 1);
  printResult({
    target: 3,
    what: `20,000 events/s for ${minutes} minutes`,
    wanted: "gaps shown, memory flat",
    measured: `page ${samples.map((one) => one.page).join(" ")} MB, server ${samples.map((one) => one.server).join(" ")} MB; "${gap.slice(0, 60)}"`,
    met: growth("page") < 1.3 && growth("server") < 1.2 && /records are not shown/.test(gap),
  });
  await page.context().close();
  await inspector.close();
}

async function lateJoiner(browser: Browser): Promise<void> {
  const cluster = new SyntheticCluster();
  const inspector = await open(cluster);
  const first = await openPage(browser, inspector);
  cluster.send("n1", [{ ...cluster.record("n1", 0), before: ["probe"], after: ["prepare"] }]);
  await first.locator('[data-token="n1"][data-at="prepare"]').waitFor();
  // Beside it: a page that joins when next to nothing is retained, on this machine now.
  const fresh = await joinMs(first, inspector, "prepare");
  // 200,000 entries, then one that says where n1 is.
  for (let batch = 0; batch < 200; batch += 1) {
    for (const node of ["n1", "n2", "n3"]) {
      cluster.send(
        node,
        Array.from({ length: 340 }, (_, each) => cluster.record(node, each % 5)),
      );
    }
    await new Promise((resolve) => void setImmediate(resolve));
  }
  cluster.send("n1", [{ ...cluster.record("n1", 0), before: ["prepare"], after: ["prelead"] }]);
  await first.locator('[data-token="n1"][data-at="prelead"]').waitFor({ timeout: 60_000 });
  const took = await joinMs(first, inspector, "prelead");
  const page = await first.context().newPage();
  await page.goto(inspector.url);
  // The timeline's ends are renewed once a second.
  await page.waitForTimeout(1500);
  const oldest = Number(await page.locator(".track input").getAttribute("min"));
  const newest = Number(await page.locator(".track input").getAttribute("max"));
  printResult({
    target: 4,
    what: `a late joiner, ${newest - oldest} events retained, from navigation to the right token`,
    wanted: "<= 1,000 ms",
    measured: `${took} ms (with nothing retained ${fresh} ms)`,
    met: took <= 1000,
  });
  cluster.stop();
  await first.context().close();
  await inspector.close();
}

/** From navigation until n1's token is in its place. */
async function joinMs(other: Page, inspector: Inspector, place: string): Promise<number> {
  const page = await other.context().newPage();
  const began = performance.now();
  await page.goto(inspector.url);
  await page.locator(`[data-token="n1"][data-at="${place}"]`).waitFor();
  const took = Math.round(performance.now() - began);
  await page.close();
  return took;
}

async function weight(browser: Browser): Promise<void> {
  const files = [...(await readPageFiles())].filter(([name]) => name.endsWith(".js"));
  const bytes = files.reduce((sum, [, { body }]) => sum + gzipSync(body).length, 0);
  const cluster = new SyntheticCluster();
  const inspector = await open(cluster);
  const context = await browser.newContext();
  const page = await context.newPage();
  const foreign: string[] = [];
  page.on("request", (request) => {
    if (new URL(request.url()).host !== `127.0.0.1:${inspector.port}`) foreign.push(request.url());
  });
  await page.goto(inspector.url);
  await page.locator(".chart").waitFor({ timeout: 60_000 });
  printResult({
    target: 5,
    what: "script of the live page, gzip; requests to elsewhere",
    wanted: "<= 70 KB; none",
    measured: `${round(bytes / 1024)} KB; ${foreign.length}`,
    met: bytes <= 70_000 && foreign.length === 0,
  });
  cluster.stop();
  await context.close();
  await inspector.close();
}

async function charts(): Promise<void> {
  const lines: string[] = [];
  let faults = 0;
  for (const [name, machine] of Object.entries(catalogue)) {
    const drawing = await drawingOf(chartDefinition(machine));
    faults += findFaults(drawing).length;
    lines.push(`${name} ${findFaults(drawing).length} faults, ${countCrossings(drawing.edges)} crossings`);
  }
  printResult({
    target: 8,
    what: "overlaps and edges through boxes",
    wanted: "none",
    measured: lines.join("; "),
    met: faults === 0,
  });
}

async function cost(browser: Browser): Promise<void> {
  const found = await pairedCost(browser, Number(values.blocks), Number(values.rate));
  const { attached, painted, absent, nothing, opsPerRun, opsPerSecond, microsecondsPerOp, idle } = found;
  printResult({
    target: 7,
    what: `CPU seconds an operation of the node processes, ${values.blocks} blocks of four runs of ${opsPerRun} puts`,
    wanted: "attached <= +5%, absent nothing",
    measured:
      `attached ${share(attached)}, absent ${share(absent)}, with a page painted on the same machine ${share(painted)}; ` +
      `nothing beside nothing ${share(nothing)}; without ${Math.round(microsecondsPerOp)} us a put at ${Math.round(opsPerSecond)} puts/s; ` +
      `nodes that do nothing ${round(idle.without)} ms CPU a second, attached ${round(idle.attached)}`,
    met: attached.median <= 5 && absent.low <= 0,
  });
}

function share({ median: middle, low, high }: Share): string {
  return `${signed(middle)} (95 %: ${signed(low)} to ${signed(high)})`;
}

function signed(percent: number): string {
  return `${percent > 0 ? "+" : ""}${round(percent)}%`;
}

async function main(): Promise<void> {
  const wanted = new Set(values.only.split(",").map(Number));
  const executablePath = process.env["CHROMIUM_BIN"] ?? "/usr/bin/chromium";
  const browser = await chromium.launch({
    executablePath,
    args: ["--no-sandbox", "--disable-gpu", "--enable-precise-memory-info", "--js-flags=--expose-gc"],
  });
  console.log(
    `${execFileSync("nproc").toString().trim()} cores, load ${readFileSync("/proc/loadavg", "utf8").slice(0, 14)}`,
  );
  try {
    if (wanted.has(5)) await weight(browser);
    if (wanted.has(8)) await charts();
    if (wanted.has(1)) await eventToPixels(browser);
    if (wanted.has(2)) await smoothness(browser);
    if (wanted.has(4)) await lateJoiner(browser);
    if (wanted.has(9))
      for await (const found of besideCluster(browser, Number(values.rate))) printResult({ target: 9, ...found });
    if (wanted.has(10)) for await (const found of withLargeMachine(browser)) printResult({ target: 10, ...found });
    if (wanted.has(7)) await cost(browser);
    if (wanted.has(3)) await flood(browser);
  } finally {
    await browser.close();
  }
  if (values.out !== undefined) await writeFile(values.out, `${JSON.stringify(results, null, 2)}\n`);
}

await main();

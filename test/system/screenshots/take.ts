/**
 * Takes the screenshots in docs/pictures from the real page: of a cluster, of generated tests, and of an application.
 * It needs the programs `apngasm` and `pngquant`. The pictures look best with the font Inter.
 */
import { type ChildProcess, execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { promisify } from "node:util";
import { setTimeout as delay } from "node:timers/promises";
import { chromium, type Page } from "playwright-core";
import { it } from "vitest";
import { createActor } from "xstate";
import { connect } from "#api/client";
import { inspectActor } from "#api/inspector";
import { findNatsServer, startNatsServer } from "#cli/up/nats-server";
import { findChromium } from "#test/support/chromium";
import { orderCount, startOrders } from "./orders.ts";
import { player } from "../../visualizer/player.ts";

const target = resolve(import.meta.dirname, "../../../docs/pictures");
const main = resolve(import.meta.dirname, "../../../dist/cli/main.js");
const size = { width: 1440, height: 900 };
const laptop = { width: 1280, height: 720 };
/** The README shows two of these side by side. */
const mainPane = { x: 0, y: 0, width: 1000, height: 420 };
/** Patient, so that a busy machine changes no leader by itself, and two candidates seldom stand at once. */
const settings = [
  "leaseMs=1500",
  "followerTimeoutMs=2500",
  "quorumTimeoutMs=2000",
  "prefollowTimeoutMs=1500",
  "electionJitterMs=800",
];

async function untilReady(up: ChildProcess): Promise<void> {
  let out = "";
  up.stdout?.on("data", (chunk: Buffer) => (out += chunk.toString()));
  for (let waited = 0; !/^ready$/m.test(out); waited += 100) {
    if (waited > 120_000) throw new Error(`the cluster did not get ready:\n${out}`);
    await delay(100);
  }
}

/** Until nothing moves any more. */
async function settle(page: Page): Promise<void> {
  await page.locator('[data-layout="pending"]').waitFor({ state: "detached" });
  await delay(1200);
  await page.evaluate("Promise.allSettled(document.getAnimations().map((animation) => animation.finished))");
}

/** Reduces a picture to a palette. */
async function shrink(path: string): Promise<void> {
  await promisify(execFile)("pngquant", ["--nofs", "--strip", "--force", "--output", path, path]);
}

async function take(page: Page, name: string, part: { readonly clip?: typeof mainPane } = {}): Promise<void> {
  await settle(page);
  await page.mouse.move(0, 0);
  await page.screenshot({ path: join(target, `page-${name}.png`), ...part });
  await shrink(join(target, `page-${name}.png`));
}

async function show(page: Page, view: string): Promise<void> {
  await page.locator(`[data-view="${view}"]`).click();
  await page.locator(`main.view-${view}`).waitFor();
}

async function record(page: Page, data: string): Promise<void> {
  await page.locator('[data-token][data-at="leading"]').waitFor({ timeout: 60_000 });
  await promisify(execFile)(process.execPath, [main, "kv", "put", "demo", "alice", "10", "--data", data]);
  await show(page, "sequence");
  await page.locator("input.filter").fill("machine:messages");
  await page.locator('[data-label="ok (put)"]').click();
  await take(page, "sequence", { clip: mainPane });
  await page.getByRole("button", { name: "Live", exact: true }).click();
  await page.locator("input.filter").fill("");

  await page.setViewportSize(laptop);
  await show(page, "cluster");
  await page.locator('[data-health="good"]').waitFor();
  const film = new Film(page, data);
  await page.emulateMedia({ reducedMotion: "no-preference" });
  await film.addTraffic(() =>
    promisify(execFile)(process.execPath, [main, "kv", "put", "demo", "bob", "20", "--data", data]),
  );
  await page.emulateMedia({ reducedMotion: "reduce" });
  await press(page, "Put a key");
  await film.addReplay("put", "confirms the put");
  await press(page, "Kill the leader");
  await page.locator('[data-health="weak"]').waitFor();
  await film.addReplay("election", "promises to follow");
  await film.save("cluster");
  await press(page, "Back to live");
  await page.setViewportSize(size);
  await show(page, "why");
  await page.locator('[data-story-line="way"]').first().click();
  // An election that needed a second round has more steps than the usual height holds.
  const story = await page.locator("[data-story]").first().boundingBox();
  const height = Math.max(mainPane.height, story === null ? 0 : Math.ceil(story.y + story.height));
  await take(page, "why", { clip: { ...mainPane, height } });
  await showEpisodes(page);
}

const press = (page: Page, name: string | RegExp): Promise<void> =>
  page.getByRole("button", { name, exact: true }).click();

/** Collects the frames of an animated picture. */
class Film {
  readonly #page: Page;
  readonly #folder: string;
  #count = 0;

  constructor(page: Page, folder: string) {
    this.#page = page;
    this.#folder = folder;
  }

  /** Adds the live picture while the messages of a real call pass. */
  async addTraffic(call: () => Promise<unknown>): Promise<void> {
    const page = this.#page;
    await settle(page);
    await page.mouse.move(0, 0);
    // The dots are paused as they appear, because a screenshot takes longer than a frame.
    await page.evaluate(`window.dots = [];
    window.holder = new MutationObserver(() => {
      for (const one of document.querySelector(".traffic").getAnimations({ subtree: true })) {
        one.pause();
        one.playbackRate = 0;
        dots.push(one);
      }
    });
    holder.observe(document.querySelector(".traffic"), { childList: true })`);
    await call();
    await page.locator("[data-last-call]", { hasText: "bob" }).waitFor();
    await page.locator('[data-seat] :text-is("2 keys")').nth(2).waitFor();
    for (let ms = 0; ms < 2700; ms += 100) {
      await page.evaluate(`for (const one of dots)
        one.currentTime = ${ms} - (one.effect.target.matches(".heartbeat, .echo") ? ${ms} % 350 : 0)`);
      await this.#addFrame(100);
    }
    await page.evaluate("holder.disconnect(); for (const one of dots) one.cancel()");
  }

  /** Adds each scene of a replay. The scene with the text `still` also becomes a picture of its own. */
  async addReplay(kind: string, still: string): Promise<void> {
    const page = this.#page;
    await page.locator(`[data-replay="${kind}"]`).waitFor();
    await settle(page);
    await page.mouse.move(0, 0);
    await this.#addFrame(700);
    await page.emulateMedia({ reducedMotion: "no-preference" });
    while ((await page.locator('.narration[data-ended="true"]').count()) === 0) {
      await this.#addNextScene(kind === "put" ? 100 : 200);
      if ((await page.locator(".told").innerText()).includes(still)) await take(page, kind);
    }
    await this.#addFrame(2000);
    await page.emulateMedia({ reducedMotion: "reduce" });
  }

  /** All frames get one palette, which halves the size of the film. It is taken from a sheet of every eighth frame. */
  async save(name: string): Promise<void> {
    const frames = readdirSync(this.#folder)
      .filter((file) => /^frame\d+\.png$/.test(file))
      .map((file) => join(this.#folder, file));
    const samples = frames.filter((_, at) => at % 8 === 0).map((file) => readFileSync(file, "base64"));
    const sheet = await this.#page.context().browser()!.newPage();
    await sheet.setContent(samples.map((data) => `<img src="data:image/png;base64,${data}">`).join(""));
    const palette = join(this.#folder, "palette.png");
    await sheet.screenshot({ path: palette, fullPage: true });
    await sheet.close();
    await shrink(palette);
    await promisify(execFile)("pngquant", ["--nofs", "--map", palette, "--force", "--ext", ".png", ...frames]);
    await promisify(execFile)("apngasm", [join(target, `page-${name}.png`), join(this.#folder, "frame001.png"), "-z1"]);
  }

  /** The animations are paused and set to each frame's time, because a screenshot takes longer than a frame. */
  async #addNextScene(frameMs: number): Promise<void> {
    const lengthMs = await this.#page.evaluate<number>(`(async () => {
      document.querySelector('[aria-label="Next step"]').click();
      await new Promise(requestAnimationFrame);
      window.moving = document.querySelector(".picture").getAnimations({ subtree: true });
      for (const one of document.getAnimations()) moving.includes(one) ? one.pause() : one.finish();
      return Math.max(0, ...moving.map((one) => one.animationName === "travel" ? one.effect.getComputedTiming().endTime : 0));
    })()`);
    for (let ms = frameMs; ms < lengthMs; ms += frameMs) {
      await this.#page.evaluate(`for (const one of moving) one.currentTime = ${ms}`);
      await this.#addFrame(frameMs);
    }
    await this.#page.evaluate("for (const one of moving) one.finish()");
    await this.#addFrame(700);
  }

  async #addFrame(ms: number): Promise<void> {
    this.#count += 1;
    const name = join(this.#folder, `frame${String(this.#count).padStart(3, "0")}`);
    await this.#page.screenshot({ path: `${name}.png` });
    writeFileSync(`${name}.txt`, `delay=${ms}/1000`);
  }
}

/** Takes the scene of a replay that has this text. */
async function takeScene(page: Page, kind: string, text: string): Promise<void> {
  await page.locator(`[data-replay="${kind}"]`).waitFor();
  do await press(page, "Next step");
  while (!(await page.locator(".told").innerText()).includes(text));
  await take(page, kind);
  await press(page, "Back to live");
}

async function showEpisodes(page: Page): Promise<void> {
  await page.setViewportSize(laptop);
  await press(page, "Live");
  await show(page, "cluster");
  for (const name of ["Write some keys", "Heal everything"]) await press(page, name);
  await page.locator('[data-health="good"]').waitFor();
  for (const name of ["Wipe a follower", /^Wipe n/]) await press(page, name);
  await takeScene(page, "exchange", "storing → judging");
  await press(page, "Add a node");
  await takeScene(page, "join", "asking → requesting");
}

async function showActors(page: Page, servers: string): Promise<void> {
  const client = await connect({ cluster: "demo", servers, timeoutMs: 60_000 });
  const working = new AbortController();
  try {
    await startOrders(client, working.signal);
    await page.setViewportSize({ ...size, height: 820 });
    await show(page, "actors");
    await page.locator("[data-failing]").click();
    await page.locator(`[data-census="${orderCount}"]`).waitFor();
    await page.locator('[data-layout="final"]').waitFor();
    await take(page, "actors");
  } finally {
    working.abort();
    await client.close();
  }
}

async function showApplication(page: Page): Promise<void> {
  const actor = createActor(player).start();
  const { url, stop } = await inspectActor(actor, { port: 0 });
  await page.emulateMedia({ colorScheme: "dark" });
  await page.setViewportSize({ width: 1360, height: 800 });
  await page.goto(url);
  for (const event of ["play", "loaded", "mute"]) actor.send({ type: event });
  await page.locator('.on[data-state="sound.volume.muted"]').waitFor();
  await take(page, "application");
  await stop();
}

/** One of the tests that `quorate coverage` generates is played. */
async function showTests(page: Page): Promise<void> {
  const [, gate = ""] = /```js\n(.*?)```/s.exec(readFileSync(resolve(target, "../guides/COVERAGE.md"), "utf8")) ?? [];
  // Here, because the example imports xstate.
  const folder = mkdtempSync(resolve(main, "../../.tests-"));
  writeFileSync(join(folder, "gate.mjs"), gate);
  const coverage = [main, "coverage", join(folder, "gate.mjs"), "--report", "recording"];
  const recording = join(folder, "gate.ndjson");
  writeFileSync(recording, (await promisify(execFile)(process.execPath, coverage)).stdout);
  const inspect = spawn(process.execPath, [main, "inspect", "--recording", recording, "--port", "0"]);
  try {
    const [line] = (await once(inspect.stdout, "data")) as [Buffer];
    await page.setViewportSize({ width: 1180, height: 640 });
    await page.goto(/http\S+/.exec(line.toString())?.[0] ?? "");
    await page
      .getByRole("button", { name: /broken/ })
      .first()
      .click();
    for (let step = 0; step < 3; step += 1) await page.keyboard.press("ArrowRight");
    await take(page, "tests");
  } finally {
    inspect.kill("SIGTERM");
    rmSync(folder, { recursive: true });
  }
}

it("takes the screenshots", async () => {
  const bin = await findNatsServer();
  if (bin === null) throw new Error("no nats-server: set NATS_SERVER_BIN, or install the package nats-server");
  // The server gets a free port. That of `quorate up` would take the default port, where other programs may connect to it.
  const nats = await startNatsServer({ bin });
  const directory = mkdtempSync(join(tmpdir(), "quorate-pictures-"));
  const set = settings.flatMap((setting) => ["--set", setting]);
  const up = spawn(
    process.execPath,
    [main, "up", "--nats", nats.url, "--data", directory, "--port", "0", "--show-values", ...set],
    {
      stdio: ["ignore", "pipe", "inherit"],
    },
  );
  const ended = new Promise((done) => up.once("close", done));
  const browser = await chromium.launch({
    executablePath: findChromium() ?? "chromium",
    args: ["--no-sandbox", "--disable-gpu", "--disable-lcd-text", "--disable-background-networking"],
  });
  try {
    await untilReady(up);
    const file = JSON.parse(readFileSync(join(directory, "up.json"), "utf8")) as { inspector: { url: string } };
    // With reduced motion, a replay waits to be stepped through.
    const page = await browser.newPage({ viewport: size, reducedMotion: "reduce" });
    page.setDefaultTimeout(60_000);
    await page.goto(file.inspector.url);
    await record(page, directory);
    await showActors(page, nats.url);
    await showTests(page);
    await showApplication(page);
  } finally {
    await browser.close();
    up.kill("SIGTERM");
    await ended;
    await nats.stop();
    rmSync(directory, { recursive: true, force: true });
  }
});

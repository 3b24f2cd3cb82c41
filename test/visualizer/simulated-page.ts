/** The real page in a browser, and the real inspector, beside nodes that run in virtual time. */
import { setImmediate, setTimeout } from "node:timers/promises";
import type { BrowserContext, Page } from "playwright-core";
import { expect } from "vitest";
import { healthCommands } from "#cli/inspect/health-command";
import { placementCommands } from "#cli/inspect/placement-command";
import { catalogue } from "#machines/catalogue";
import type { Json } from "#protocol/trace";
import { views } from "#visualizer/history/address";
import type { CommandPort } from "#visualizer/server/commands";
import { type Inspector, startInspector } from "#visualizer/server/server";
import { type Act, restMs, retained, rollMs, type Scene } from "./cluster/scene.ts";
import { random } from "./support.ts";

/** The place of each pane and each chart in the address. */
export const places = [
  ...views.map((view) => `view=${view}`),
  ...Object.keys(catalogue).map((name) => `view=chart&machine=${name}`),
];

/** What a page may say only while it hears the nodes. */
const claims =
  /Nobody leads|(has|elect) no leader|has lost its leader|None runs|No exchange of|No request of|No node has handed|no lock|Healthy|network is whole|No replica is moving|can vote|n\d: (live|gone)/;

/** Notes each such claim that stands beside the loss of NATS, if only for one frame. */
const watchClaims = `window.lies = []; new MutationObserver(() => {
  if (!document.querySelector(".connection.stale")) return;
  const lie = document.querySelector("[data-leader]")?.textContent ?? ${String(claims)}.exec(document.body.innerText)?.[0];
  if (lie) lies.push(lie + " without NATS, at " + location.hash);
}).observe(document, { subtree: true, childList: true, characterData: true });`;

interface Seen {
  readonly text: string;
  readonly lies: readonly string[];
  /** The node and the state of each marker on the chart. */
  readonly tokens: readonly (readonly [string, string])[];
  /** The nodes that any pane marks as leader of `demo`. */
  readonly leaders: readonly string[];
  readonly health: string | null;
  readonly locks: readonly string[];
  readonly stories: readonly string[];
}

const read = `(() => {
  const all = (selector, of) => [...document.querySelectorAll(selector)].map(of);
  return {
    text: document.body.innerText,
    lies,
    tokens: all("[data-token]", (one) => [one.dataset.token, one.dataset.at]),
    leaders: [...all("[data-leader]", (one) => one.dataset.leader), ...all('[data-leads="true"]', (one) => one.dataset.seat)],
    health: document.querySelector("[data-health]")?.dataset.health ?? null,
    locks: all("[data-lock]", (one) => one.dataset.lock),
    stories: all("[data-story]", (one) => one.textContent),
  };
})()`;

export class SimulatedPage {
  readonly scene: Scene;
  readonly page: Page;
  readonly errors: string[] = [];
  readonly #inspector: Inspector;
  readonly #pump: Promise<void>;
  #untilMs = 0;
  #arrived = (): void => {};
  #isOpen = true;
  #isOffline = false;

  static async open(context: BrowserContext, scene: Scene): Promise<SimulatedPage> {
    const { api, clock } = scene.client;
    // As the controls of `quorate up` do, this causes a fault and announces it in one turn.
    const cause: CommandPort = {
      changes: true,
      args: ["act"],
      run: async ({ act }, noted) => {
        const note = scene.cause(act as unknown as Act);
        if (note !== undefined) noted?.(note);
        inspector.setFaults(scene.faults);
        return {};
      },
    };
    await scene.prepare();
    const inspector: Inspector = await startInspector({
      ...{
        bus: scene.bus,
        clock,
        random,
        port: 0,
        machines: catalogue,
        cluster: "simulated",
        retained,
        controls: true,
      },
      commands: { ...healthCommands(api), ...placementCommands(api), cause },
      log: { write: () => {} },
    });
    const opened = new SimulatedPage(scene, await context.newPage(), inspector);
    await opened.page.addInitScript(watchClaims);
    await opened.load();
    return opened;
  }

  private constructor(scene: Scene, page: Page, inspector: Inspector) {
    this.scene = scene;
    this.page = page;
    this.#inspector = inspector;
    page.on("pageerror", (error) => this.errors.push(String(error)));
    this.#pump = this.#keepTime();
  }

  /** Virtual time passes about as fast as real time, so that the page gets its answers, and much faster during `run`. */
  async #keepTime(): Promise<void> {
    while (this.#isOpen) {
      const isBehind = this.scene.cluster.nowMs < this.#untilMs;
      await this.scene.run(isBehind ? 500 : 100);
      if (this.scene.cluster.nowMs >= this.#untilMs) this.#arrived();
      await (isBehind ? setImmediate() : setTimeout(50));
    }
  }

  async run(ms: number): Promise<void> {
    this.#untilMs = this.scene.cluster.nowMs + ms;
    await Promise.race([this.#pump, new Promise<void>((resolve) => (this.#arrived = resolve))]);
  }

  async close(): Promise<void> {
    this.#isOpen = false;
    await this.#pump;
    await this.page.close();
    await this.#inspector.close();
    this.scene.cluster.destroy();
  }

  async load(): Promise<void> {
    await this.page.goto(`${this.#inspector.url}#/c/simulated/e/demo`);
    await this.page.locator('[data-connection="open"]').waitFor();
  }

  /** Closes the page for as long as `work` takes, and until the inspector has stopped watching. */
  async unwatched(work: () => Promise<unknown> = async () => {}): Promise<void> {
    await this.page.goto("about:blank");
    await this.run(restMs);
    await work();
    await this.load();
  }

  async setNats(what: "outage" | "blind", isUp: boolean): Promise<void> {
    this.#isOffline = !isUp;
    this.scene.setNats(what, isUp);
    await this.page.locator(".connection.stale").waitFor({ state: isUp ? "detached" : "attached" });
  }

  /** Does an act, and waits until the cluster has come to rest. @param offline runs while NATS is lost. */
  async act(act: Act, offline = async (): Promise<unknown> => undefined): Promise<void> {
    const [[what], before] = [act, this.scene.leader];
    if (what === "reload") await this.unwatched();
    else if (what === "outage" || what === "blind") {
      await this.setNats(what, false);
      await this.run(20_000);
      await offline();
      await this.setNats(what, true);
    } else if (what !== "roll") await this.#command("cause", { act: act as unknown as Json });
    await this.run(what === "roll" ? rollMs : restMs);
    this.scene.noteEnd(before, act);
  }

  #command(name: string, args: Json): Promise<unknown> {
    return this.page.evaluate(`new Promise((resolve) => {
      const socket = new WebSocket("ws://" + location.host + "/stream");
      socket.onopen = () => socket.send(${JSON.stringify(JSON.stringify({ type: "command", id: 1, name, args }))});
      socket.onmessage = ({ data }) => JSON.parse(data).type === "done" && resolve(socket.close());
    })`);
  }

  async see(place: string): Promise<Seen> {
    const hash = JSON.stringify(`#/c/simulated/e/demo?${place}`);
    const painted = "new Promise((resolve) => requestAnimationFrame(() => setTimeout(resolve)))";
    return this.page.evaluate<Seen>(`(location.hash = ${hash}, ${painted}).then(() => ${painted}).then(() => ${read})`);
  }

  /** Returns each statement at a place that is false, and each that is missing. */
  async liesAt(place: string): Promise<string[]> {
    const { text, lies, tokens, leaders, health, locks, stories } = await this.see(place);
    const { leader, running, faults } = this.scene;
    const machine = /machine=(\w+)/.exec(place)?.[1] ?? (/=(cluster|chart)$/.test(place) ? "peer" : "");
    const isEverywhere = ["peer", "lease", "manager"].includes(machine);
    const isFaultless = running.length === 3 && faults.cuts.length + faults.dropPercent === 0;
    const isSafe = (node: string, state: string): boolean =>
      machine !== "peer" ||
      ["leading", "following"].every((one) => (state === one) === (this.scene.peerOn(node)?.state === one));
    const checks = this.#isOffline
      ? {
          markers: tokens.length === 0,
          leader: leaders.length === 0,
          health: health !== "good",
          locks: locks.length === 0,
        }
      : {
          "no answer": !/not known (yet|without)|Searching …/i.test(text),
          leader:
            leaders.every((one) => one === (leader?.node ?? "")) && (place !== "view=cluster" || leaders.length > 0),
          "no leader": leader === undefined || !/Nobody leads demo|demo has (no|lost its) leader(?! here)/.test(text),
          markers: !isEverywhere || String(tokens.map(([node]) => node).sort()) === String(running),
          states: tokens.every(([node, state]) => isSafe(node, state)),
          "none runs": !isEverywhere || running.length === 0 || !text.includes("None runs"),
          health: health === null || (isFaultless ? health !== "bad" : health !== "good"),
          locks: place !== "view=locks" || (leader === undefined ? !/no lock/i.test(text) : String(locks) === "job"),
          nodes: [...text.matchAll(/(n\d): (live|dead|paused|gone)$/gm)].every(([, node = "", state]) =>
            (state === "live" ? running : state === "gone" ? [] : faults[state as "dead"]).includes(node),
          ),
          election:
            place !== "view=why" ||
            !leader ||
            new RegExp(`^[\\d: -]+${leader.node} .*?epoch ${leader.epoch}\\D`).test(stories[0] ?? ""),
        };
    const told = stories.map((story) => ({ story, epoch: Number(/in epoch (\d+)/.exec(story)?.[1]) }));
    const ofCauses = this.scene.ends.flatMap((end) => {
      const next = told.findLast(({ epoch }) => epoch > end.epoch);
      const [, again, previous = again] =
        /(n\d) (?:was elected|took over demo from (n\d))/.exec(next?.story ?? "") ?? [];
      return next === undefined ? [] : this.scene.liesInStory(next.epoch, previous ?? "", next.story);
    });
    const failed = Object.entries(checks).flatMap(([what, holds]) => (holds ? [] : `${what} at ${place}: ${text}`));
    return [...failed, ...ofCauses, ...lies, ...this.errors];
  }
}

/** Panes follow at a pace of their own, so each gets the time to arrive at the truth. */
export async function expectTruth(shown: SimulatedPage, where: readonly string[] = places): Promise<void> {
  for (const place of where) await expect.poll(() => shown.liesAt(place)).toEqual([]);
}
